/* bank: transfers move money between accounts, so every read has one total. */

#include <stdlib.h>

#include "cmd/lincheck/judge/order/model/bind.h"
#include "rules.h"

struct audit {				/* of one read */
	uint32_t op;
	int64_t sum, least;
	bool blank;			/* a balance is nil */
};

struct bank {
	struct op_history *h;
	const struct rules_bank *conf;
	struct finding *f;
	struct linz_bound b;		/* for its keys and its list */
	struct audit *first;		/* by key */
	size_t reads, wrong;
};

bool
rules_only_balances(const struct op_history *h)
{
	bool any = false, changed = false, negative = false;
	uint32_t last = OP_NIL;
	int64_t n;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];
		size_t cnt;
		const uint32_t *items = op_items(h->values, o->result, &cnt);

		if (op_fn(h->values, o->f) != OP_READ || o->key != OP_NIL)
			return false;
		if (o->class != OP_OK)
			continue;
		if (op_kind(h->values, o->result) != OP_MAP)
			return false;
		for (size_t j = 1; j < cnt; j += 2) {
			if (linz_whole(h->values, items[j], &n) == -1)
				return false;
			negative |= n < 0;
		}
		any |= cnt > 2;
		changed |= last != OP_NIL && last != o->result;
		last = o->result;
	}
	return any && (!changed || negative);
}

/* A read is a map from accounts to balances, or a list of balances. */
static int
add_up(struct bank *x, struct audit *a)
{
	const struct op *o = &x->h->ops[a->op];
	size_t stride = op_kind(x->h->values, o->result) == OP_MAP ? 2 : 1;

	if ((o->lacks & OP_NO_RESULT) != 0)
		return finding_refuse(x->f, a->op, "no result was recorded");
	if (linz_items(x->h, &x->b, o->result, false) == -1)
		return -1;
	if (o->key != OP_NIL && x->b.list_cnt == 1 &&
	    op_kind(x->h->values, o->result) < OP_LIST)
		return finding_refuse(x->f, a->op, "a key names a whole bank, "
		    "not one account, so a read must return the balances of "
		    "all accounts");
	a->blank = x->b.list_cnt == 0;
	for (size_t i = stride - 1; i < x->b.list_cnt; i += stride) {
		int64_t n = 0;

		if (x->b.list[i] == OP_NIL)
			a->blank = true;
		else if (linz_whole(x->h->values, x->b.list[i], &n) == -1 ||
		    __builtin_add_overflow(a->sum, n, &a->sum))
			return finding_refuse(x->f, a->op, "balances and their "
			    "sum are whole numbers of at most 64 bits");
		if (n < a->least)
			a->least = n;
	}
	return 0;
}

static void
compare(struct bank *x, const struct audit *a, const struct audit *first)
{
	int64_t total = x->conf->has_total ? x->conf->total : first->sum;
	struct finding *f = x->f;

	x->reads++;
	if ((!a->blank && a->sum == total &&
	    (a->least >= 0 || x->conf->overdraft)) || x->wrong++ > 0)
		return;
	finding_show(f, a->op);
	if (a->blank) {
		f->anomaly = "missing balance";
		finding_say(f, &f->words, "%s lacks the balance of an "
		    "account\n", finding_name(f, 0).s);
	} else if (a->sum != total) {
		f->anomaly = "wrong total";
		finding_say(f, &f->words, "%s's balances add up to %jd, ",
		    finding_name(f, 0).s, (intmax_t)a->sum);
		if (x->conf->has_total) {
			finding_say(f, &f->words, "not");
		} else {
			finding_show(f, first->op);
			finding_say(f, &f->words, "%s's", finding_name(f, 1).s);
		}
		finding_say(f, &f->words, " to %jd\n", (intmax_t)total);
	} else {
		f->anomaly = "negative balance";
		finding_say(f, &f->words, "%s found a balance of %jd; "
		    "--overdraft allows that\n", finding_name(f, 0).s,
		    (intmax_t)a->least);
	}
}

static int
check(struct bank *x, uint32_t op)
{
	const struct op *o = &x->h->ops[op];
	enum op_fn fn = op_fn(x->h->values, o->f);
	struct audit a = { .op = op };
	uint32_t key;

	if (fn != OP_TRANSFER && fn != OP_READ)
		return finding_refuse(x->f, op,
		    "not a function of the model bank");
	x->f->ops += o->class != OP_FAIL;
	if (fn != OP_READ || o->class != OP_OK ||
	    (o->result == OP_NIL && x->conf->nil_any))
		return 0;
	if (add_up(x, &a) == -1 || op_number(&x->b.keys, o->key, &key) == -1)
		return -1;
	if (key == x->f->keys)
		x->first[x->f->keys++] = a;
	compare(x, &a, &x->first[key]);
	return 0;
}

int
rules_bank(struct op_history *h, const struct rules_bank *conf,
    struct finding *f)
{
	struct bank x =
	    { .h = h, .conf = conf, .f = f, .b.item_kind = OP_ATOM };
	int rc = 0;

	*f = (struct finding){ .h = h, .model = "bank",
	    .reason = "no completed read: nothing to check" };
	x.first = calloc(h->cnt + 1, sizeof(*x.first));
	if (x.first == NULL)
		return -1;
	for (uint32_t i = 0; rc == 0 && i < h->cnt; i++)
		rc = check(&x, i);
	if (x.reads > 0)
		f->verdict = x.wrong > 0 ? FINDING_NO : FINDING_YES;
	if (x.wrong > 0)
		finding_say(f, &f->words, "wrong reads: %zu of %zu\n", x.wrong,
		    x.reads);
	free(x.first);
	linz_bound_release(&x.b);
	return rc == -1 ? -1 : finding_status(f);
}
