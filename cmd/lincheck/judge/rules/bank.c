/* bank: check that transfers between accounts never change the total. */

#include <stdlib.h>

#include "rules.h"
#include "cmd/lincheck/judge/order/model/bind_ops_to_model.h"

/* An audit sums up the balances that one read returned. */
struct audit {
	uint32_t op;
	int64_t sum, lowest;
	bool lacks_balance;
};

struct bank {
	struct op_history *history;
	const struct rules_bank *conf;
	struct finding *finding;
	/* The bank uses "bound" only to number keys and to split lists. */
	struct linz_bound bound;
	struct audit *first;		/* The first read of each key. */
	size_t reads, wrong;
};

bool
rules_looks_like_bank(const struct op_history *history)
{
	bool any = false, changed = false, negative = false;
	uint32_t last = OP_NIL;
	int64_t balance;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		size_t cnt;
		const uint32_t *items =
		    op_items(history->values, op->result, &cnt);

		if (op_fn(history->values, op->f) != OP_READ ||
		    op->key != OP_NIL)
			return false;
		if (op->class != OP_OK)
			continue;
		if (op_kind(history->values, op->result) != OP_MAP)
			return false;
		for (size_t j = 1; j < cnt; j += 2) {
			if (linz_parse_integer(history->values, items[j],
			    &balance) == -1)
				return false;
			negative |= balance < 0;
		}
		any |= cnt > 2;
		changed |= last != OP_NIL && last != op->result;
		last = op->result;
	}
	return any && (!changed || negative);
}

/* A read is a map from accounts to balances, or a list of balances. */
static int
sum_balances(struct bank *bank, struct audit *audit)
{
	const struct op *op = &bank->history->ops[audit->op];
	size_t stride = op_kind(bank->history->values, op->result) == OP_MAP ?
	    2 : 1;

	if ((op->lacks & OP_NO_RESULT) != 0)
		return finding_refuse_op(bank->finding, audit->op,
		    "no result was recorded");
	if (linz_parse_list(bank->history, &bank->bound, op->result,
	    false) == -1)
		return -1;
	if (op->key != OP_NIL && bank->bound.list_cnt == 1 &&
	    op_kind(bank->history->values, op->result) < OP_LIST)
		return finding_refuse_op(bank->finding, audit->op,
		    "a key names a whole bank, "
		    "not one account, so a read must return the balances of "
		    "all accounts");
	audit->lacks_balance = bank->bound.list_cnt == 0;
	for (size_t i = stride - 1; i < bank->bound.list_cnt; i += stride) {
		int64_t balance = 0;

		if (bank->bound.list[i] == OP_NIL)
			audit->lacks_balance = true;
		else if (linz_parse_integer(bank->history->values,
		    bank->bound.list[i], &balance) == -1 ||
		    __builtin_add_overflow(audit->sum, balance, &audit->sum))
			return finding_refuse_op(bank->finding, audit->op,
			    "balances and their "
			    "sum are whole numbers of at most 64 bits");
		if (balance < audit->lowest)
			audit->lowest = balance;
	}
	return 0;
}

static void
check_balances(struct bank *bank, const struct audit *audit,
    const struct audit *first)
{
	int64_t total = bank->conf->has_total ? bank->conf->total : first->sum;
	struct finding *finding = bank->finding;

	bank->reads++;
	/* Count every wrong read, but describe only the first. */
	if ((!audit->lacks_balance && audit->sum == total &&
	    (audit->lowest >= 0 || bank->conf->overdraft)) || bank->wrong++ > 0)
		return;
	finding_add_described_op(finding, audit->op);
	if (audit->lacks_balance) {
		finding->anomaly = "missing balance";
		finding_printf(finding, &finding->words,
		    "%s lacks the balance of an account\n",
		    finding_op_label(finding, 0).text);
	} else if (audit->sum != total) {
		finding->anomaly = "wrong total";
		finding_printf(finding, &finding->words,
		    "%s's balances add up to %jd, ",
		    finding_op_label(finding, 0).text, (intmax_t)audit->sum);
		if (bank->conf->has_total) {
			finding_printf(finding, &finding->words, "not");
		} else {
			finding_add_described_op(finding, first->op);
			finding_printf(finding, &finding->words, "%s's",
			    finding_op_label(finding, 1).text);
		}
		finding_printf(finding, &finding->words, " to %jd\n",
		    (intmax_t)total);
	} else {
		finding->anomaly = "negative balance";
		finding_printf(finding, &finding->words,
		    "%s found a balance of %jd; --overdraft allows that\n",
		    finding_op_label(finding, 0).text, (intmax_t)audit->lowest);
	}
}

static int
check_bank_op(struct bank *bank, uint32_t op_index)
{
	const struct op *op = &bank->history->ops[op_index];
	enum op_fn fn = op_fn(bank->history->values, op->f);
	struct audit audit = { .op = op_index };
	uint32_t key;

	if (fn != OP_TRANSFER && fn != OP_READ)
		return finding_refuse_op(bank->finding, op_index,
		    "not a function of the model bank");
	bank->finding->ops += op->class != OP_FAIL;
	if (fn != OP_READ || op->class != OP_OK ||
	    (op->result == OP_NIL && bank->conf->nil_any))
		return 0;
	if (sum_balances(bank, &audit) == -1 ||
	    op_assign_dense_index(&bank->bound.keys, op->key, &key) == -1)
		return -1;
	if (key == bank->finding->keys)
		bank->first[bank->finding->keys++] = audit;
	check_balances(bank, &audit, &bank->first[key]);
	return 0;
}

int
rules_check_bank(struct op_history *history, const struct rules_bank *conf,
    struct finding *finding)
{
	struct bank bank = { .history = history, .conf = conf,
	    .finding = finding, .bound.item_kind = OP_ATOM };
	int rc = 0;

	*finding = (struct finding){ .history = history, .model = "bank",
	    .reason = "no completed read: nothing to check" };
	bank.first = calloc(history->cnt + 1, sizeof(*bank.first));
	if (bank.first == NULL)
		return -1;
	for (uint32_t i = 0; rc == 0 && i < history->cnt; i++)
		rc = check_bank_op(&bank, i);
	if (bank.reads > 0)
		finding->verdict = bank.wrong > 0 ? FINDING_NO : FINDING_YES;
	if (bank.wrong > 0)
		finding_printf(finding, &finding->words,
		    "wrong reads: %zu of %zu\n", bank.wrong, bank.reads);
	free(bank.first);
	linz_bound_release(&bank.bound);
	return rc == -1 ? -1 : finding_fail_if_out_of_memory(finding);
}
