/*
 * pair: make operations of records.  Each invocation is paired with its
 * completion.  Repeated lines are skipped and counted.  Jepsen's independent
 * values are split into key and value.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"

#define LATE_MAX	4096	/* operations back that a late answer may be for */
#define TWICE_MAX	16	/* operations of one process at one time */
#define COARSE_NS	1000000

int
hist_push(struct hist_reader *r, uint32_t id)
{
	if (array_room(&r->stack, r->stack_cnt, &r->stack_cap,
	    sizeof(*r->stack)) == -1)
		return -1;
	r->stack[r->stack_cnt++] = id;
	return 0;
}

int
hist_add(struct hist_reader *r, const struct op *op)
{
	struct op_history *h = r->h;

	if (h->cnt == UINT32_MAX - 1) {
		errno = EOVERFLOW;
		return -1;
	}
	if (array_room(&h->ops, h->cnt, &h->cap, sizeof(*h->ops)) == -1)
		return -1;
	h->ops[h->cnt++] = *op;
	return 0;
}

/* Where the open operation of a process is kept. */
static struct hist_seat *
seat(struct hist_reader *r, uint32_t proc)
{
	uint32_t at;

	if (op_number(&r->procs, proc, &at) == -1 || array_room(&r->seats, at,
	    &r->seats_cap, sizeof(*r->seats)) == -1)
		return NULL;
	if (at == r->seats_cnt)
		r->seats[r->seats_cnt++] = (struct hist_seat){ 0 };
	return &r->seats[at];
}

int
hist_interval(struct hist_reader *r, const struct op *op)
{
	if (hist_skip(r, op->proc, op->f, op->class != OP_FAIL &&
	    (op->arg != OP_NIL || op->result != OP_NIL)))
		return 0;
	return hist_add(r, op);
}

/* --- events -------------------------------------------------------------- */

static int
invoke(struct hist_reader *r, const struct hist_event *e, struct hist_seat *s)
{
	struct op op = {
		.call = r->clock, .ret = OP_NEVER, .proc = e->proc, .f = e->f,
		.key = e->key, .arg = e->value,
		.call_line = hist_place(r, e->line), .class = OP_INFO,
		.lacks = e->has_value ? 0 : OP_NO_ARG, .final = e->final,
	};
	size_t len;

	if (s->open != 0 && !r->conf->reuse)
		return hist_bad(r, e->line, "process %.40s invokes again, but "
		    "its operation of %s %u has no completion (--reuse takes "
		    "that one as indeterminate)", op_text(r->v, e->proc, &len),
		    r->h->cites_records ? "record" : "line",
		    r->h->ops[s->open - 1].call_line);
	if (hist_add(r, &op) == -1)
		return -1;
	s->open = (uint32_t)r->h->cnt;
	return 0;
}

/*
 * Does the completion of such a function repeat the value it was given?  Some
 * stores say something of their own when an item is added: an offset, a number.
 */
static bool
repeats(const struct hist_reader *r, enum op_fn fn)
{
	switch (fn) {
	case OP_WRITE:
	case OP_PUT:
	case OP_CAS:
		return true;
	case OP_APPEND:
	case OP_ENQUEUE:
	case OP_PUSH:
	case OP_ADD:
	case OP_REMOVE:
		return r->conf->reuse;	/* which one was answered? */
	default:
		return false;
	}
}

/* Can this be the completion of that operation? */
static bool
belongs(struct hist_reader *r, const struct op *op, const struct hist_event *e)
{
	enum op_kind kind = op_kind(r->v, e->value);

	if (op->f != e->f || (op->key != OP_NIL && e->key != OP_NIL &&
	    op->key != e->key))
		return false;
	if (e->value == op->arg || e->value == OP_NIL || op->arg == OP_NIL ||
	    e->type == HIST_INFO || !repeats(r, op_fn(r->v, op->f)))
		return true;
	/* Why it failed, or what the store said, is of another kind. */
	if (kind != op_kind(r->v, op->arg) && (e->type == HIST_FAIL ||
	    kind == OP_KEYWORD || op_kind(r->v, op->arg) == OP_LIST))
		return true;
	return op_is(r->v, e->value, "OK") || op_is(r->v, e->value, "ok") ||
	    op_is(r->v, e->value, "true");
}

/* With --reuse, the operation left behind that this completes, or NULL. */
static struct op *
left_behind(struct hist_reader *r, const struct hist_event *e)
{
	size_t i = r->h->ops == NULL ? 0 : r->h->cnt;

	for (int n = 0; r->conf->reuse && i > 0 && n < LATE_MAX; n++) {
		struct op *op = &r->h->ops[--i];

		if (op->proc == e->proc && op->ret_line == 0 &&
		    belongs(r, op, e))
			return op;
	}
	return NULL;
}

static void
leave_open(struct op *op)
{
	op->class = OP_INFO;
	op->ret = OP_NEVER;
}

/*
 * This late answer, and the one that a newer operation had before, may each be
 * that of the other.  If both asked the same, either was answered after the
 * older call; else nobody knows what was done.
 */
static void
mix_up(struct hist_reader *r, struct op *late, const struct hist_event *e)
{
	const struct op *end = r->h->ops + r->h->cnt;
	bool other = false;

	for (struct op *op = late + 1; op < end; op++) {
		const struct hist_event its = { .type = op->class == OP_OK ?
		    HIST_OK : HIST_FAIL, .f = op->f, .key = op->key,
		    .value = op->result };

		if (op->proc != late->proc || op->class == OP_INFO ||
		    !belongs(r, op, e) || !belongs(r, late, &its))
			continue;
		if (op->arg == late->arg && op->key == late->key) {
			op->call = late->call;
		} else {
			leave_open(op);
			other = true;
		}
	}
	if (other)
		leave_open(late);
}

static int
no_match(struct hist_reader *r, const struct hist_event *e,
    const struct op *op)
{
	struct buf b = { 0 };
	const uint32_t said[2][3] = { { e->f, e->key, e->value },
	    { op->f, op->key, op->arg } };
	size_t len;
	int rc = buf_put_str(&b, "completion of ");

	for (int i = 0; i < 2 && rc == 0; i++) {
		for (int j = 0; j < 3 && rc == 0; j++) {
			const char *text = op_text(r->v, said[i][j], &len);

			if (j == 0)
				rc = op_print_text(text, len, false, 40, &b);
			else if (said[i][j] != OP_NIL &&
			    (rc = buf_put_byte(&b, ' ')) == 0)
				rc = op_print(r->v, said[i][j], 40, &b);
		}
		if (rc == 0 && i == 0)
			rc = buf_printf(&b, ", but the open operation of "
			    "process %.40s (%s %u) is ",
			    op_text(r->v, e->proc, &len), r->h->cites_records ?
			    "record" : "line", op->call_line);
	}
	if (rc == 0)
		rc = hist_bad(r, e->line, "%.*s", (int)b.len, b.data);
	buf_release(&b);
	return rc;
}

int
hist_default_f(struct hist_reader *r, struct hist_event *e)
{
	if (op_kind(r->v, e->value) != OP_LIST && !r->without_f)
		return 0;
	r->without_f = true;
	return op_scalar(r->v, OP_KEYWORD, "txn", 3, &e->f) == -1 ? -1 : 1;
}

int
hist_pair(struct hist_reader *r, const struct hist_event *e)
{
	struct hist_seat *s;
	struct op *op, *late = NULL;
	size_t len;

	if (e->line > UINT32_MAX)
		return hist_bad(r, e->line, "the history has too many lines");
	if (hist_skip(r, e->proc, e->f, (e->type == HIST_INVOKE ||
	    e->type == HIST_OK) && e->value != OP_NIL))
		return 0;
	if (e->proc == OP_NIL)
		return hist_bad(r, e->line, "the process is nil; every event "
		    "must name the client that it belongs to");
	s = seat(r, e->proc);
	if (s == NULL)
		return -1;
	r->clock++;
	if (hist_clock_event(r, e, s) == -1)
		return -1;
	if (e->type == HIST_INVOKE)
		return invoke(r, e, s);
	op = s->open == 0 ? NULL : &r->h->ops[s->open - 1];
	if (op == NULL || !belongs(r, op, e)) {
		late = left_behind(r, e);
		if (late == NULL && hist_skip_unpaired(r, e))
			return 0;
		if (late == NULL && op != NULL)
			return no_match(r, e, op);
		if (late == NULL)
			return hist_bad(r, e->line, "completion for process "
			    "%.40s, which has no open operation",
			    op_text(r->v, e->proc, &len));
		op = late;
	} else {
		s->open = 0;
	}
	op->ret_line = hist_place(r, e->line);
	op->result = e->value;
	op->final |= e->final;
	if (!e->has_value)
		op->lacks |= OP_NO_RESULT;
	if (op->key == OP_NIL)
		op->key = e->key;
	if (e->type == HIST_INFO)
		return 0;
	op->class = e->type == HIST_OK ? OP_OK : OP_FAIL;
	op->ret = r->clock;
	if (late != NULL)
		mix_up(r, late, e);
	return 0;
}

/* --- keys ---------------------------------------------------------------- */

/* Is the value [key x] or nothing? */
static bool
is_pair(const struct op_values *v, uint32_t id)
{
	size_t cnt;

	return op_kind(v, id) == OP_LIST && op_items(v, id, &cnt) != NULL &&
	    cnt == 2;
}

/*
 * What is called and what is answered are pairs, and one of them can be nothing
 * but a key and a value: what takes no argument is invoked with [key nil], a cas
 * with [key [old new]].  What failed or timed out may say anything.
 */
static bool
looks_independent(const struct op_history *h)
{
	bool proof = false;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *op = &h->ops[i];
		const uint32_t *item;
		size_t cnt;

		if (op->key != OP_NIL || !is_pair(h->values, op->arg) ||
		    (op->class == OP_OK && op->result != OP_NIL &&
		    !is_pair(h->values, op->result)))
			return false;
		item = op_items(h->values, op->arg, &cnt);
		switch (op_fn(h->values, op->f)) {
		case OP_READ:
		case OP_GET:
		case OP_DEQUEUE:
		case OP_POP:
		case OP_DRAIN:
		case OP_ACQUIRE:
		case OP_RELEASE:
			proof |= item[1] == OP_NIL;
			break;
		case OP_CAS:
			proof |= is_pair(h->values, item[1]);
			break;
		case OP_TXN:
			return false;
		default:
			break;
		}
	}
	return proof;
}

static int
take_keys(struct hist_reader *r)
{
	struct op_history *h = r->h;

	if (r->conf->independent == HIST_NO ||
	    (r->conf->independent == HIST_DETECT && !looks_independent(h)))
		return 0;
	for (size_t i = 0; i < h->cnt; i++) {
		struct op *op = &h->ops[i];
		const uint32_t *item;
		size_t cnt;

		if (op->class != OP_OK)
			op->result = OP_NIL;
		if (!is_pair(h->values, op->arg) ||
		    (op->result != OP_NIL && !is_pair(h->values, op->result)))
			return hist_bad(r, op->call_line,
			    "the value is not a [key value] pair");
		item = op_items(h->values, op->arg, &cnt);
		op->key = item[0];
		op->arg = item[1];
		if (op->result == OP_NIL)
			continue;
		item = op_items(h->values, op->result, &cnt);
		if (item[0] != op->key)
			return hist_bad(r, op->ret_line, "the completion's key "
			    "differs from that of the invocation of line %u",
			    op->call_line);
		op->result = item[1];
	}
	return 0;
}

/* --- all of it ----------------------------------------------------------- */

struct place {				/* of an operation that is sorted */
	int64_t call;
	uint32_t at;
};

static int
by_call(const void *a, const void *b, void *ops)
{
	const struct place *p = a, *q = b;
	const struct op *sorted = ops, *x, *y;

	if (p->call != q->call)
		return p->call < q->call ? -1 : 1;
	x = &sorted[p->at];
	y = &sorted[q->at];
	if (x->ret != y->ret)
		return x->ret < y->ret ? -1 : 1;
	if (x->proc != y->proc)
		return x->proc < y->proc ? -1 : 1;
	return p->at < q->at ? -1 : p->at > q->at;
}

/* Moves each operation once: sorting them as they are takes twice the memory. */
static int
sort_ops(struct op *ops, size_t cnt)
{
	struct place *p = calloc(cnt, sizeof(*p));

	if (p == NULL)
		return -1;
	for (uint32_t i = 0; i < cnt; i++)
		p[i] = (struct place){ ops[i].call, i };
	qsort_r(p, cnt, sizeof(*p), by_call, ops);
	for (uint32_t i = 0; i < cnt; i++) {
		struct op first;
		uint32_t to = i;

		if (p[i].at == i)
			continue;
		first = ops[i];
		while (p[to].at != i) {
			uint32_t from = p[to].at;

			ops[to] = ops[from];
			p[to].at = to;
			to = from;
		}
		ops[to] = first;
		p[to].at = to;
	}
	free(p);
	return 0;
}

/* Does it say no more than the first when it is there twice? */
static bool
adds_nothing(struct hist_reader *r, const struct op *o)
{
	enum op_fn fn = op_fn(r->v, o->f);

	return fn == OP_DRAIN || (o->result == OP_NIL && (fn == OP_DEQUEUE ||
	    fn == OP_POP));
}

/*
 * A process cannot do the same twice in one interval: that is one record, copied.
 * Only a coarse clock may give it two in no time at all.  Then nobody knows whether
 * the second is one, so it is left open.  What has no end is left open anyway, if
 * its start has no fraction of a millisecond.
 */
static void
drop_twins(struct hist_reader *r)
{
	struct op_history *h = r->h;
	size_t cnt = 0;

	for (size_t i = 0; i < h->cnt; i++) {
		struct op *a = &h->ops[i];
		const struct op *b;
		bool twin = false;

		for (size_t j = cnt; j > 0 && cnt - j < TWICE_MAX && !twin;
		    j--) {
			b = &h->ops[j - 1];
			if (a->proc == OP_NIL ||
			    (a->ret == OP_NEVER && a->call % COARSE_NS == 0) ||
			    a->call != b->call ||
			    a->ret != b->ret || a->proc != b->proc)
				break;
			twin = a->f == b->f && a->key == b->key &&
			    a->arg == b->arg && a->result == b->result &&
			    (a->class == b->class || b->class == OP_INFO);
		}
		if (twin && a->call == a->ret && a->class == OP_OK &&
		    !adds_nothing(r, a)) {
			a->class = OP_INFO;
			twin = false;
		}
		if (!twin && cnt++ != i)
			h->ops[cnt - 1] = h->ops[i];
		else if (twin && (r->note->twice++ == 0 ||
		    a->call_line < r->note->twice_line))
			r->note->twice_line = a->call_line;
	}
	h->cnt = cnt;
	for (size_t i = 0; i < cnt; i++)
		if (h->ops[i].class == OP_INFO)
			h->ops[i].ret = OP_NEVER;
}

int
hist_finish(struct hist_reader *r)
{
	struct op_history *h = r->h;

	hist_skip_strays(r);
	if (hist_clock_check(r) == -1 || take_keys(r) == -1 ||
	    hist_clock_second(r) == -1 ||
	    (h->by_time != NULL && sort_ops(h->by_time, h->cnt) == -1))
		return -1;
	if (h->cnt == 0 || (!h->timed && !r->conf->reuse))
		return 0;
	if (sort_ops(h->ops, h->cnt) == -1)
		return -1;
	if (h->timed)
		drop_twins(r);
	return 0;
}
