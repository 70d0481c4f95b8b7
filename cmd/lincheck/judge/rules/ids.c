/* ids: was an id given out twice? */

#include "cmd/lincheck/judge/order/model/problem.h"
#include "rules.h"

static int
gather(const struct op_history *h, struct linz_sources *ids, struct finding *f)
{
	for (uint32_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];

		if (op_fn(h->values, o->f) != OP_GENERATE)
			return finding_refuse(f, i,
			    "not a function of the model unique-ids");
		f->ops += o->class != OP_FAIL;
		if (o->class != OP_OK)
			continue;
		if (o->result == OP_NIL)
			return finding_refuse(f, i, "it returned no id");
		if (linz_source_add(ids, o->key, o->result, o->call, i) == -1)
			return -1;
	}
	linz_sources_sort(ids);
	return 0;
}

int
rules_ids(const struct op_history *h, struct finding *f)
{
	struct linz_sources ids = { 0 };
	size_t repeats = 0;
	int rc;

	*f = (struct finding){ .h = h, .model = "unique-ids",
	    .reason = "no completed operation: nothing to check" };
	rc = gather(h, &ids, f);
	for (size_t i = 0; rc == 0 && i < ids.cnt; i++) {
		const struct linz_source *s = &ids.s[i];

		f->verdict = FINDING_YES;
		if (i == 0 || h->ops[s[-1].op].key != h->ops[s->op].key) {
			f->keys++;
		} else if (s[-1].what == s->what && repeats++ == 0) {
			finding_show(f, s[-1].op);
			finding_show(f, s->op);
		}
	}
	if (repeats > 0) {
		f->verdict = FINDING_NO;
		f->anomaly = "duplicate id";
		finding_say(f, &f->words, "%s and %s got the same id\n"
		    "repeated ids: %zu of %zu\n", finding_name(f, 0).s,
		    finding_name(f, 1).s, repeats, ids.cnt);
	}
	linz_sources_release(&ids);
	return rc == -1 ? -1 : finding_status(f);
}
