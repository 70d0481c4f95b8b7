/* unique_ids: check that no id was generated twice. */

#include "cmd/lincheck/judge/order/model/problem.h"
#include "rules.h"

static int
collect_ids(const struct op_history *history, struct linz_writers *ids,
    struct finding *finding)
{
	for (uint32_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];

		if (op_fn(history->values, op->f) != OP_GENERATE)
			return finding_refuse_op(finding, i,
			    "not a function of the model unique-ids");
		finding->ops += op->class != OP_FAIL;
		if (op->class != OP_OK)
			continue;
		if (op->result == OP_NIL)
			return finding_refuse_op(finding, i,
			    "it returned no id");
		if (linz_writers_add(ids, op->key, op->result, op->call,
		    i) == -1)
			return -1;
	}
	linz_writers_sort(ids);
	return 0;
}

int
rules_check_unique_ids(const struct op_history *history,
    struct finding *finding)
{
	struct linz_writers ids = { 0 };
	size_t repeats = 0;
	int rc;

	*finding = (struct finding){ .history = history, .model = "unique-ids",
	    .reason = "no completed operation: nothing to check" };
	rc = collect_ids(history, &ids, finding);
	for (size_t i = 0; rc == 0 && i < ids.cnt; i++) {
		const struct linz_writer *writer = &ids.list[i];

		finding->verdict = FINDING_YES;
		if (i == 0 ||
		    history->ops[writer[-1].op].key !=
		    history->ops[writer->op].key) {
			finding->keys++;
		} else if (writer[-1].key_and_value == writer->key_and_value &&
		    repeats++ == 0) {
			finding_add_described_op(finding, writer[-1].op);
			finding_add_described_op(finding, writer->op);
		}
	}
	if (repeats > 0) {
		finding->verdict = FINDING_NO;
		finding->anomaly = "duplicate id";
		finding_printf(finding, &finding->words,
		    "%s and %s got the same id\n"
		    "repeated ids: %zu of %zu\n",
		    finding_op_label(finding, 0).text,
		    finding_op_label(finding, 1).text, repeats, ids.cnt);
	}
	linz_writers_release(&ids);
	return rc == -1 ? -1 : finding_fail_if_out_of_memory(finding);
}
