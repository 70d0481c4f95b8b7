/*
 * skip: count and leave out what no model judges: the nemesis, and unknown
 * functions.
 *
 * Broadcast, generate and transfer belong to a model only in a workload of their
 * own.  Beside other functions they mean something else, such as a transfer of
 * leadership, and are unknown, too.
 */

#include "inside.h"

static void
note_unknown(struct hist_note *n, uint32_t f, bool said)
{
	size_t i = 0;

	n->unknown++;
	n->unknown_op |= said;
	while (i < n->unknown_cnt && n->unknown_f[i] != f)
		i++;
	if (i == n->unknown_cnt && i < HIST_UNKNOWN_MAX)
		n->unknown_f[n->unknown_cnt++] = f;
}

static bool
is_workload(struct op_values *v, uint32_t f)
{
	enum op_fn fn = op_fn(v, f);

	return fn == OP_GENERATE || fn == OP_TRANSFER ||
	    (fn == OP_ADD && op_is(v, f, "broadcast"));
}

bool
hist_skip(struct hist_reader *r, uint32_t proc, uint32_t f, bool said)
{
	enum op_fn fn = op_fn(r->v, f);

	if (op_fn(r->v, proc) == OP_NEMESIS)
		r->note->nemesis++;
	else if (fn == OP_FN_OTHER || fn == OP_NEMESIS)
		note_unknown(r->note, f, said);
	else
		return false;
	return true;
}

bool
hist_skip_unpaired(struct hist_reader *r, const struct hist_event *e)
{
	if (e->type != HIST_INFO || !is_workload(r->v, e->f))
		return false;
	note_unknown(r->note, e->f, false);
	return true;
}

static bool
has_value(const struct op *o)
{
	return o->arg != OP_NIL || (o->class == OP_OK && o->result != OP_NIL);
}

void
hist_skip_strays(struct hist_reader *r)
{
	struct op_history *h = r->h;
	bool any = false, others = false, said = r->conf->bank;
	size_t cnt = 0;

	for (size_t i = 0; i < h->cnt; i++) {
		if (is_workload(r->v, h->ops[i].f)) {
			any = true;
			said |= has_value(&h->ops[i]);
		} else {
			others |= op_fn(r->v, h->ops[i].f) != OP_READ;
		}
	}
	if (!any || (said && !others))
		return;
	for (size_t i = 0; i < h->cnt; i++) {
		const struct op o = h->ops[i];

		if (!is_workload(r->v, o.f)) {
			h->ops[cnt++] = o;
			continue;
		}
		note_unknown(r->note, o.f, o.class != OP_FAIL && has_value(&o));
		r->note->unknown += !h->timed && o.ret_line != 0;
	}
	h->cnt = cnt;
}
