/*
 * linz_test: judge() against a brute-force oracle that shares no code with it.
 *
 * linz_test [count [seed [model]]]: random histories a model; 2000 with $SLOW.
 * Verdicts must agree both ways; a witness order must stand up to a check that
 * replays it; what is left in a window must have no order by itself.  On longer
 * histories the fast judges must agree with the search.
 */

#include <limits.h>

#include "tap.h"
#include "cmd/lincheck/judge/order/fast/fast.h"
#include "cmd/lincheck/judge/order/linz.h"
#include "cmd/lincheck/judge/order/model/bind_ops_to_model.h"
#include "cmd/lincheck/judge/order/search/search.h"

#define BRUTE_MAX	8		/* operations the oracle can bear */
#define OPS_MAX		28		/* the judges among themselves */
#define WINDOW_MAX	10	/* of a longer history, still bearable */
#define KEYS		2
#define TEXT_MAX	64
#define ITEMS_MAX	OPS_MAX

/* --- random -------------------------------------------------------------- */

static uint64_t rng;

static uint32_t
rnd(uint32_t below)
{
	rng ^= rng << 13;
	rng ^= rng >> 7;
	rng ^= rng << 17;
	return (uint32_t)((rng >> 20) % below);
}

/* --- the naive twin ------------------------------------------------------ */

enum fn { READ, WRITE, CAS, APPEND, DEL, ACQUIRE, RELEASE, ENQ, DEQ, ADD,
	REMOVE, TXN, FN_CNT };

static const char *const fn_names[] = { "read", "write", "cas", "append",
	"del", "acquire", "release", "enqueue", "dequeue", "add", "remove",
	"txn" };

/* Small numbers are values, -1 is nil; texts are made of them as letters. */
struct nop {
	int call, ret;			/* INT_MAX: open */
	int proc, key;
	enum fn fn;
	int a, b;			/* argument */
	int res;			/* of read, dequeue; offset of append */
	int list[ITEMS_MAX], len;	/* of set and log reads */
	char text[TEXT_MAX];		/* of reads of texts; "-" is nil */
	int part[3][3];			/* txn: write?, key, value */
	int parts;
	enum op_class class;
	bool optional;			/* in a window: need not be placed */
	bool within;			/* but if it is, then before ret */
	int drain;		/* the same for all parts of one, or 0 */
};

struct nstate {
	int val[3];
	char text[KEYS][TEXT_MAX];
	bool present[KEYS];
	int items[KEYS][ITEMS_MAX], len[KEYS];
	unsigned int known[KEYS];	/* S_AGAIN: items that may come again */
};

/* which item an open dequeue takes where it may choose */
static int choice;

enum shape { S_REG, S_TEXT, S_LOCK, S_MUTEX, S_FIFO, S_SET, S_LOG, S_MULTI,
	S_STACK, S_BAG, S_AGAIN, S_COUNTER };

struct kind {
	const char *name;
	enum linz_model model;
	enum shape shape;
	unsigned int fns;
	bool distinct, offsets;
	int keys;
};

static const struct kind *kind;

static void
state_init(struct nstate *s)
{
	memset(s, 0, sizeof(*s));
	for (int i = 0; i < 3; i++)
		s->val[i] = -1;
}

static bool
text_is(const struct nstate *s, int key, int letter)
{
	if (letter < 0)
		return !s->present[key];
	return s->present[key] && s->text[key][0] == 'a' + letter &&
	    s->text[key][1] == '\0';
}

static void
text_put(struct nstate *s, int key, int letter)
{
	s->present[key] = letter >= 0;
	s->text[key][0] = (char)(letter >= 0 ? 'a' + letter : 0);
	s->text[key][1] = '\0';
}

static bool
text_step(struct nstate *s, const struct nop *o)
{
	size_t len = strlen(s->text[o->key]);

	switch (o->fn) {
	case READ:
		return strcmp(s->present[o->key] ? s->text[o->key] : "-",
		    o->text) == 0;
	case CAS:
		if (!text_is(s, o->key, o->a))
			return false;
		text_put(s, o->key, o->b);
		return true;
	case APPEND:
		s->text[o->key][len] = (char)('a' + o->a);
		s->text[o->key][len + 1] = '\0';
		s->present[o->key] = true;
		return true;
	default:
		text_put(s, o->key, o->fn == DEL ? -1 : o->a);
		return true;
	}
}

static bool
list_step(struct nstate *s, const struct nop *o)
{
	int *items = s->items[o->key], *len = &s->len[o->key], i;

	switch (o->fn) {
	case ENQ:
	case APPEND:
		if (o->fn == APPEND && kind->offsets && !o->optional &&
		    o->class == OP_OK && o->res >= 0 && o->res != *len)
			return false;
		items[(*len)++] = o->a;
		return true;
	case DEQ:
		if (o->class == OP_INFO || o->optional) {
			if (*len == 0)
				return true;
		} else if (*len == 0) {
			return o->res == -1;
		} else if (items[0] != o->res) {
			return false;
		}
		memmove(items, items + 1, (size_t)(*len - 1) * sizeof(*items));
		--*len;
		return true;
	case ADD:
	case REMOVE:
		for (i = 0; i < *len && items[i] < o->a; i++)
			;
		if ((i < *len && items[i] == o->a) == (o->fn == ADD))
			return true;
		if (o->fn == ADD) {
			memmove(items + i + 1, items + i,
			    (size_t)(*len - i) * sizeof(*items));
			items[i] = o->a;
			++*len;
		} else {
			memmove(items + i, items + i + 1,
			    (size_t)(*len - i - 1) * sizeof(*items));
			--*len;
		}
		return true;
	default:
		i = kind->shape == S_LOG && kind->offsets && o->a > 0 ? o->a :
		    0;
		if (i >= *len)
			return o->len == 0;
		return o->len == *len - i && memcmp(o->list, items + i,
		    (size_t)o->len * sizeof(*items)) == 0;
	}
}

/* How many items might an open dequeue take? */
static int
choices(const struct nstate *s, const struct nop *o)
{
	bool open = o->class == OP_INFO || o->optional;

	return (kind->shape == S_BAG || kind->shape == S_AGAIN) && open &&
	    o->fn == DEQ && s->len[o->key] > 0 ? s->len[o->key] : 1;
}

/* Queues that are not first in, first out. */
static bool
queue_step(struct nstate *s, const struct nop *o)
{
	int *items = s->items[o->key], *len = &s->len[o->key], i = *len - 1;
	bool open = o->class == OP_INFO || o->optional;

	if (o->fn == ENQ) {
		items[(*len)++] = o->a;
		s->known[o->key] |= 1U << o->a;
		return true;
	}
	if (*len == 0 && (open || o->res == -1))
		return true;
	if (kind->shape != S_STACK) {
		for (i = 0; i < *len && items[i] != o->res; i++)
			;
		if (open)
			i = choice;
	}
	if (!open && (o->res == -1 || i == *len || i < 0 ||
	    items[i] != o->res))
		return kind->shape == S_AGAIN && o->res != -1 &&
		    (s->known[o->key] & 1U << o->res) != 0;
	memmove(items + i, items + i + 1,
	    (size_t)(*len - i - 1) * sizeof(*items));
	--*len;
	return true;
}

/* Apply; false when the result cannot be. */
static bool
step(struct nstate *s, const struct nop *o)
{
	switch (kind->shape) {
	case S_TEXT:
		return text_step(s, o);
	case S_STACK:
	case S_BAG:
	case S_AGAIN:
		return queue_step(s, o);
	case S_COUNTER:
		if (o->fn == READ)
			return s->len[o->key] == (o->res < 0 ? 0 : o->res);
		s->len[o->key] += o->a;
		return true;
	case S_FIFO:
	case S_SET:
	case S_LOG:
		return list_step(s, o);
	case S_LOCK:
	case S_MUTEX:
		if (o->fn == ACQUIRE) {
			if (s->val[o->key] != -1)
				return false;
			s->val[o->key] = o->proc;
			return true;
		}
		if (s->val[o->key] == -1 || (kind->shape == S_LOCK &&
		    s->val[o->key] != o->proc))
			return false;
		s->val[o->key] = -1;
		return true;
	case S_MULTI:
		for (int i = 0; i < o->parts; i++)
			if (o->part[i][0])
				s->val[o->part[i][1]] = o->part[i][2];
			else if (o->class == OP_OK &&
			    s->val[o->part[i][1]] != o->part[i][2])
				return false;
		return true;
	case S_REG:
		break;
	}
	if (o->fn == READ)
		return s->val[o->key] == o->res;
	if (o->fn == CAS) {
		if (s->val[o->key] != o->a)
			return false;
		s->val[o->key] = o->b;
	} else {
		s->val[o->key] = o->fn == DEL ? -1 : o->a;
	}
	return true;
}

static bool
must(const struct nop *o)
{
	return o->class == OP_OK && !o->optional;
}

static bool
precedes(const struct nop *a, const struct nop *b, enum linz_level level)
{
	if (!must(a))
		return false;
	if (a->drain != 0 && a->drain == b->drain)
		return a < b;
	return a->ret < b->call && (level != LINZ_SEQUENTIAL ||
	    a->proc == b->proc);
}

/* Try everything. */
static bool
brute(const struct nop *ops, int cnt, unsigned int done,
    const struct nstate *s, enum linz_level level)
{
	bool rest = false;

	for (int i = 0; i < cnt; i++)
		rest |= (done & 1U << i) == 0 && must(&ops[i]);
	if (!rest)
		return true;
	for (int i = 0; i < cnt; i++) {
		struct nstate next = *s;
		bool held = false;

		if ((done & 1U << i) != 0 || ops[i].class == OP_FAIL)
			continue;
		for (int j = 0; j < cnt && !held; j++)
			held = j != i && ((done & 1U << j) == 0 ?
			    precedes(&ops[j], &ops[i], level) :
			    ops[i].within && ops[i].ret < ops[j].call);
		for (int n = choices(s, &ops[i]); !held && n > 0; n--) {
			choice = n - 1;
			next = *s;
			if (step(&next, &ops[i]) && brute(ops, cnt,
			    done | 1U << i, &next, level))
				return true;
		}
	}
	return false;
}

static bool
oracle(const struct nop *ops, int cnt, enum linz_level level)
{
	struct nstate s;
	struct nop some[OPS_MAX];
	int n;

	state_init(&s);
	if (level != LINZ_REGULAR)
		return brute(ops, cnt, 0, &s, level);
	for (int i = 0; i < cnt; i++) {
		if (ops[i].fn != READ || !must(&ops[i]))
			continue;
		n = 0;
		for (int j = 0; j < cnt; j++)
			if (j == i || ops[j].fn != READ)
				some[n++] = ops[j];
		if (!brute(some, n, 0, &s, LINZ_LINEARIZABLE))
			return false;
	}
	return true;
}

/* --- histories ----------------------------------------------------------- */

static void
random_result(struct nop *o, int values)
{
	o->res = (int)rnd((uint32_t)values + 1) - 1;
	o->len = (int)rnd(4);
	for (int i = 0; i < o->len; i++)
		o->list[i] = (int)rnd((uint32_t)values);
	if (kind->shape == S_SET)
		for (int i = 0; i < o->len; i++)
			o->list[i] = i + (int)rnd(2) * (values - o->len > 0);
	for (int i = 0; i < o->len; i++)
		o->text[i] = (char)('a' + o->list[i]);
	o->text[o->len] = '\0';
	if (o->len == 0)
		(void)strlcpy(o->text, "-", sizeof(o->text));
	if (kind->shape == S_SET)
		for (int i = 1; i < o->len; i++)
			if (o->list[i] <= o->list[i - 1])
				o->len = i;
}

/* What the state makes of it. */
static void
true_result(struct nstate *s, struct nop *o)
{
	int *items = s->items[o->key], len = s->len[o->key], from = 0;

	switch (kind->shape) {
	case S_TEXT:
		(void)strlcpy(o->text, s->present[o->key] ? s->text[o->key] :
		    "-", sizeof(o->text));
		break;
	case S_LOG:
		if (o->fn == READ && kind->offsets && o->a > 0)
			from = o->a < len ? o->a : len;
		o->res = len;
		__attribute__((fallthrough));
	case S_SET:
		o->len = len - from;
		memcpy(o->list, items + from, (size_t)o->len * sizeof(*items));
		break;
	case S_STACK:
		o->res = len > 0 ? items[len - 1] : -1;
		break;
	case S_FIFO:
	case S_BAG:
	case S_AGAIN:
		o->res = len > 0 ? items[0] : -1;
		break;
	case S_COUNTER:
		o->res = len;
		break;
	case S_MULTI:
		for (int i = 0; i < o->parts; i++) {
			if (o->part[i][0])
				s->val[o->part[i][1]] = o->part[i][2];
			else
				o->part[i][2] = s->val[o->part[i][1]];
		}
		break;
	default:
		o->res = s->val[o->key];
		break;
	}
}

static enum fn
random_fn(void)
{
	enum fn fn;

	do
		fn = (enum fn)rnd(FN_CNT);
	while ((kind->fns & 1U << fn) == 0);
	return fn;
}

static void
random_args(struct nop *o, int i, int values)
{
	memset(o, 0, sizeof(*o));
	o->fn = random_fn();
	o->key = (int)rnd((uint32_t)kind->keys);
	o->a = kind->distinct && o->fn != CAS ? i : (int)rnd((uint32_t)values);
	o->b = (int)rnd((uint32_t)values);
	if (o->fn == CAS)
		o->a = (int)rnd((uint32_t)values + 1) - 1;
	if (o->fn == READ)
		o->a = kind->shape == S_LOG && kind->offsets ? (int)rnd(3) :
		    -1;
	if (o->fn != TXN)
		return;
	o->parts = 1 + (int)rnd(3);
	for (int j = 0; j < o->parts; j++) {
		o->part[j][0] = (int)rnd(2);
		o->part[j][1] = (int)rnd(3);
		o->part[j][2] = (int)rnd((uint32_t)values);
	}
}

/* Results as an object would give them that takes effect at random points. */
static void
simulate(struct nop *ops, int cnt)
{
	int at[OPS_MAX], order[OPS_MAX];
	struct nstate s;

	state_init(&s);
	for (int i = 0; i < cnt; i++) {
		int end = ops[i].class == OP_OK ? ops[i].ret :
		    ops[i].call + 6;

		at[i] = ops[i].call + (int)rnd((uint32_t)(end - ops[i].call) +
		    1);
		order[i] = i;
	}
	for (int i = 1; i < cnt; i++)
		for (int j = i; j > 0 && at[order[j]] < at[order[j - 1]]; j--) {
			int x = order[j];

			order[j] = order[j - 1];
			order[j - 1] = x;
		}
	for (int i = 0; i < cnt; i++) {
		struct nop *o = &ops[order[i]];
		struct nstate next = s;

		if (o->class == OP_FAIL || (o->class == OP_INFO && rnd(2)))
			continue;
		true_result(&next, o);
		if (kind->shape != S_MULTI)
			next = s;
		if (o->fn == CAS && o->class == OP_OK && kind->shape == S_REG)
			o->a = s.val[o->key];
		if (kind->shape == S_MULTI || step(&next, o))
			s = next;
		else if (o->class == OP_OK && rnd(4) != 0)
			o->class = OP_FAIL;
	}
}

static int
generate(struct nop *ops, uint32_t most)
{
	int cnt = 1 + (int)rnd(most), values = 2 + (int)rnd(2);
	int now[4] = { 0, 0, 0, 0 };
	uint32_t procs = 2 + rnd(2), spread = 1 + rnd(8), info = rnd(60);

	for (int i = 0; i < cnt; i++) {
		struct nop *o = &ops[i];
		int p = (int)rnd(procs);

		random_args(o, i, values);
		o->proc = p;
		o->call = now[p] + (int)rnd(3);
		o->ret = o->call + (int)rnd(spread);
		now[p] = o->ret + (rnd(4) != 0);
		o->class = rnd(100) < info ? OP_INFO : rnd(30) == 0 ? OP_FAIL :
		    OP_OK;
		random_result(o, kind->distinct ? cnt : values);
	}
	if (rnd(4) != 0)
		simulate(ops, cnt);
	for (uint32_t i = rnd(3); i > 0; i--) {
		struct nop *o = &ops[rnd((uint32_t)cnt)];

		random_result(o, kind->distinct ? cnt : values);
	}
	for (int i = 0; i < cnt; i++)
		if (ops[i].class == OP_INFO)
			ops[i].ret = INT_MAX;
	return cnt;
}

/* --- as the library wants it --------------------------------------------- */

static uint32_t
number(struct op_values *v, int n)
{
	char text[16];
	uint32_t id = OP_NIL;

	(void)snprintf(text, sizeof(text), "%d", n);
	if (n >= 0 &&
	    op_intern_scalar(v, OP_ATOM, text, strlen(text), &id) == -1)
		tap_bail("op_intern_scalar");
	return id;
}

static uint32_t
letters(struct op_values *v, const char *text)
{
	uint32_t id = OP_NIL;

	if (strcmp(text, "-") != 0 &&
	    op_intern_scalar(v, OP_STRING, text, strlen(text), &id) == -1)
		tap_bail("op_intern_scalar");
	return id;
}

static uint32_t
letter(struct op_values *v, int n)
{
	const char text[2] = { (char)('a' + n), '\0' };

	return n < 0 ? OP_NIL : letters(v, text);
}

static uint32_t
list(struct op_values *v, uint32_t *items, size_t cnt)
{
	uint32_t id;

	if (op_intern_compound(v, OP_LIST, items, cnt, &id) == -1)
		tap_bail("op_intern_compound");
	return id;
}

static uint32_t
txn(struct op_values *v, const struct nop *o)
{
	uint32_t part[3], parts[3];

	for (int i = 0; i < o->parts; i++) {
		part[0] = letters(v, o->part[i][0] ? "w" : "r");
		part[1] = number(v, o->part[i][1]);
		part[2] = number(v, o->part[i][2]);
		parts[i] = list(v, part, 3);
	}
	return list(v, parts, (size_t)o->parts);
}

static void
convert(const struct nop *ops, int cnt, struct op_history *h)
{
	struct op_values *v = op_values_open();
	uint32_t items[ITEMS_MAX];

	*h = (struct op_history){ .ops = calloc(OPS_MAX, sizeof(*h->ops)),
	    .cnt = (size_t)cnt, .cap = OPS_MAX, .values = v, .timed = true };
	if (v == NULL || h->ops == NULL)
		tap_bail("calloc");
	for (int i = 0; i < cnt; i++) {
		const struct nop *n = &ops[i];
		struct op *o = &h->ops[i];
		bool text = kind->shape == S_TEXT;

		*o = (struct op){ .call = n->call, .ret = n->ret == INT_MAX ?
		    OP_NEVER : n->ret, .call_line = (uint32_t)i + 1,
		    .ret_line = (uint32_t)i + 1, .class = n->class };
		o->proc = number(v, n->proc);
		o->key = kind->keys > 1 ? number(v, n->key + 100) : OP_NIL;
		o->f = letters(v, fn_names[n->fn]);
		o->arg = text ? letter(v, n->a) : number(v, n->a);
		o->result = text ? letters(v, n->text) : number(v, n->res);
		if (n->fn == CAS) {
			items[0] = o->arg;
			items[1] = text ? letter(v, n->b) : number(v, n->b);
			o->arg = list(v, items, 2);
		}
		if (n->fn == CAS || n->fn == ACQUIRE || n->fn == RELEASE)
			/* else it says if it was done */
			o->result = OP_NIL;
		if (n->fn == TXN)
			o->arg = o->result = txn(v, n);
		if (kind->shape == S_SET || kind->shape == S_LOG) {
			if (n->fn == READ) {
				for (int j = 0; j < n->len; j++)
					items[j] = number(v, n->list[j]);
				o->result = list(v, items, (size_t)n->len);
			} else if (!kind->offsets) {
				o->result = OP_NIL;
			}
		}
	}
}

/* The library wants operations by call. */
static void
sort_ops(struct nop *ops, int cnt)
{
	for (int i = 1; i < cnt; i++)
		for (int j = i; j > 0 && ops[j].call < ops[j - 1].call; j--) {
			struct nop x = ops[j];

			ops[j] = ops[j - 1];
			ops[j - 1] = x;
		}
}

static void
show(const struct nop *ops, int cnt)
{
	for (int i = 0; i < cnt; i++) {
		const struct nop *o = &ops[i];

		printf("# %d: [%d,%d] p%d %s k%d a=%d b=%d res=%d text=%s "
		    "list=", i + 1, o->call, o->ret == INT_MAX ? -1 : o->ret,
		    o->proc, fn_names[o->fn], o->key, o->a, o->b, o->res,
		    o->text);
		for (int j = 0; j < o->len; j++)
			printf("%d ", o->list[j]);
		for (int j = 0; j < o->parts; j++)
			printf("(%c %d %d)", "rw"[o->part[j][0]],
			    o->part[j][1], o->part[j][2]);
		printf("%s%s\n", o->class == OP_OK ? "ok" : o->class ==
		    OP_INFO ? "info" : "fail", o->optional ? "?" : "");
	}
}

/* --- what comes back ----------------------------------------------------- */

static bool
order_good(const struct nop *ops, int cnt, enum linz_level level,
    const struct linz_result *r)
{
	struct nstate s;
	unsigned int done = 0;

	state_init(&s);
	for (size_t i = 0; r->order != NULL && i < r->order_cnt; i++) {
		uint32_t op = r->order[i].op;

		if (op >= (uint32_t)cnt || (done & 1U << op) != 0 ||
		    ops[op].class == OP_FAIL)
			return false;
		for (int j = 0; j < cnt; j++)
			if ((done & 1U << j) == 0 && j != (int)op &&
			    precedes(&ops[j], &ops[op], level))
				return false;
		if (!step(&s, &ops[op]))
			return false;
		done |= 1U << op;
	}
	for (int i = 0; i < cnt; i++)
		if (must(&ops[i]) && (done & 1U << i) == 0)
			return false;
	return true;
}

/* Is there no order of these, whatever register or lock were at first? */
static bool
any_start(const struct nop *w, int n)
{
	for (int v = -1; v < OPS_MAX + 1; v++) {
		struct nstate s;

		state_init(&s);
		for (int k = 0; k < KEYS; k++) {
			s.val[k] = v;
			if (v >= 0 && v < 26)
				text_put(&s, k, v);
		}
		if (brute(w, n, 0, &s, LINZ_LINEARIZABLE))
			return false;
	}
	return true;
}

static bool
window_good(const struct nop *ops, enum linz_level level,
    const struct linz_result *r)
{
	struct nop w[WINDOW_MAX];
	int n = 0;

	if (r->window_cnt == 0 || r->window_cnt > WINDOW_MAX)
		return false;
	for (size_t i = 0; i < r->window_cnt; i++) {
		w[n] = ops[r->window[i].op];
		w[n].optional |= r->window[i].optional;
		n++;
	}
	return r->cropped ? any_start(w, n) : !oracle(w, n, level);
}

/* Is the culprit the first to return after which there is no order? */
static bool
culprit_good(const struct nop *ops, int cnt, const struct linz_result *r)
{
	if (r->culprit == UINT32_MAX)
		return true;
	for (int i = 0; i < cnt; i++) {
		struct nop some[OPS_MAX];
		int n = 0, end = ops[i].ret;

		if (!must(&ops[i]) || end >= ops[r->culprit].ret ||
		    ops[i].key != ops[r->culprit].key)
			continue;
		for (int j = 0; j < cnt; j++) {
			if (ops[j].call > end || ops[j].key != ops[i].key)
				continue;
			some[n] = ops[j];
			some[n].optional |= ops[j].ret > end;
			/* What has not ended has seen nothing yet. */
			if (some[n].optional && (ops[j].fn == READ ||
			    ops[j].fn == TXN))
				continue;
			n++;
		}
		if (!oracle(some, n, LINZ_LINEARIZABLE)) {
			printf("# there is none after %d already, not only "
			    "after %u\n", i + 1, r->culprit + 1);
			return false;
		}
	}
	return true;
}

/*
 * The operations that the words name must be the story: there is no order of
 * them however many of the others take part.
 */
static bool
words_good(const struct nop *ops, int cnt, const struct linz_result *r)
{
	const char *p = (const char *)r->words.data, *e = p + r->words.len;
	struct nop some[OPS_MAX];
	unsigned int named = 0;
	int n = 0, key = -1;

	switch (r->anomaly) {
	case LINZ_STALE_READ:
	case LINZ_FAILED_READ:
	case LINZ_NOWHERE:
	case LINZ_FUTURE:
	case LINZ_TWO_HOLDERS:
	case LINZ_DUPLICATE:
	case LINZ_LOST_ITEM:
		break;
	default:
		return true;
	}
	for (; p != NULL && p < e; p = memchr(p, '\n', (size_t)(e - p))) {
		int line = 0;

		p += *p == '\n';
		if (e - p < 6 || memcmp(p, "line ", 5) != 0)
			continue;
		for (p += 5; p < e && *p >= '0' && *p <= '9'; p++)
			line = line * 10 + *p - '0';
		if (line > 0 && p < e && *p == ':') {
			named |= 1U << (line - 1);
			key = ops[line - 1].key;
		}
	}
	for (int i = 0; i < cnt; i++) {
		if (ops[i].key != key || ops[i].class == OP_FAIL)
			continue;
		some[n] = ops[i];
		some[n].optional |= (named & 1U << i) == 0;
		some[n].within = some[n].optional;
		if (some[n].optional && (ops[i].fn == READ || ops[i].fn == TXN))
			continue;
		n++;
	}
	/* Where a lock was let go too seldom, there is no pair to name. */
	if (r->anomaly == LINZ_TWO_HOLDERS && (named & (named - 1)) == 0)
		return true;
	if (named != 0 && !(r->cropped ? !any_start(some, n) :
	    oracle(some, n, LINZ_LINEARIZABLE)))
		return true;
	printf("# %s: the words are wrong:\n%.*s", linz_anomaly_name(
	    r->anomaly), (int)r->words.len, r->words.data);
	return false;
}

static bool
one(enum linz_level level, int *yes)
{
	struct nop ops[OPS_MAX];
	struct op_history h;
	struct linz_result r;
	struct linz_conf conf = { .model = kind->model, .level = level,
	    .deadline = MONO_NEVER, .memory_max = 64U << 20,
	    .want_order = true, .want_window = true };
	int cnt = generate(ops, BRUTE_MAX), completed = 0;
	bool want, good;

	sort_ops(ops, cnt);
	convert(ops, cnt, &h);
	for (int i = 0; i < cnt; i++)
		completed += ops[i].class == OP_OK;
	if (linz_judge(&h, &conf, &r) == -1)
		tap_bail("linz_judge %.*s", (int)r.words.len, r.words.data);
	want = oracle(ops, cnt, level);
	*yes += want;
	good = r.verdict == (completed == 0 ? LINZ_UNKNOWN : want ? LINZ_YES :
	    LINZ_NO);
	if (!good)
		printf("# verdict %d, the oracle says %d\n", r.verdict, want);
	if (good && r.verdict == LINZ_YES && level != LINZ_REGULAR &&
	    !order_good(ops, cnt, level, &r)) {
		printf("# the order is wrong:");
		for (size_t i = 0; i < r.order_cnt; i++)
			printf(" %u", r.order[i].op + 1);
		printf("\n");
		good = false;
	}
	if (good && r.verdict == LINZ_NO && !window_good(ops, level, &r)) {
		printf("# the window has an order:");
		for (size_t i = 0; i < r.window_cnt; i++)
			printf(" %u%s", r.window[i].op + 1,
			    r.window[i].optional ? "?" : "");
		printf("\n");
		good = false;
	}
	if (good && r.verdict == LINZ_NO && level == LINZ_LINEARIZABLE &&
	    kind->shape != S_MULTI)
		good = culprit_good(ops, cnt, &r) && words_good(ops, cnt, &r);
	if (!good)
		show(ops, cnt);
	linz_release_result(&r);
	op_history_release(&h);
	return good;
}

#define F(x)	(1U << (x))

static const struct kind kinds[] = {
	{ "register, distinct values", LINZ_REGISTER, S_REG,
	    F(READ) | F(WRITE), true, false, 1 },
	{ "register", LINZ_REGISTER, S_REG, F(READ) | F(WRITE), false, false,
	    1 },
	{ "cas-register", LINZ_CAS_REGISTER, S_REG,
	    F(READ) | F(WRITE) | F(CAS), false, false, 1 },
	{ "kv", LINZ_KV, S_REG, F(READ) | F(WRITE) | F(CAS) | F(DEL), false,
	    false, 2 },
	{ "kv with append", LINZ_KV, S_TEXT,
	    F(READ) | F(WRITE) | F(CAS) | F(DEL) | F(APPEND), false, false,
	    2 },
	{ "kv of append and read", LINZ_KV, S_TEXT, F(READ) | F(APPEND),
	    false, false, 1 },
	{ "lock", LINZ_LOCK, S_LOCK, F(ACQUIRE) | F(RELEASE), false, false,
	    1 },
	{ "mutex", LINZ_MUTEX, S_MUTEX, F(ACQUIRE) | F(RELEASE), false, false,
	    1 },
	{ "fifo, distinct items", LINZ_FIFO, S_FIFO, F(ENQ) | F(DEQ), true,
	    false, 1 },
	{ "fifo", LINZ_FIFO, S_FIFO, F(ENQ) | F(DEQ), false, false, 2 },
	{ "set that grows", LINZ_SET, S_SET, F(READ) | F(ADD), false, false,
	    1 },
	{ "sets, distinct items", LINZ_SET, S_SET, F(READ) | F(ADD), true,
	    false, 2 },
	{ "set, distinct items", LINZ_SET, S_SET, F(READ) | F(ADD), true, false,
	    1 },
	{ "set", LINZ_SET, S_SET, F(READ) | F(ADD) | F(REMOVE), false, false,
	    2 },
	{ "log, distinct items", LINZ_LOG, S_LOG, F(READ) | F(APPEND), true,
	    false, 1 },
	{ "log with offsets", LINZ_LOG, S_LOG, F(READ) | F(APPEND), false,
	    true, 2 },
	{ "log", LINZ_LOG, S_LOG, F(READ) | F(APPEND), false, false, 1 },
	{ "multi-register", LINZ_MULTI_REGISTER, S_MULTI, F(TXN), false,
	    false, 1 },
	{ "stack", LINZ_STACK, S_STACK, F(ENQ) | F(DEQ), false, false, 2 },
	{ "stack, distinct items", LINZ_STACK, S_STACK, F(ENQ) | F(DEQ), true,
	    false, 1 },
	{ "unordered queue", LINZ_UNORDERED, S_BAG, F(ENQ) | F(DEQ), false,
	    false, 2 },
	{ "at-least-once queue", LINZ_AT_LEAST_ONCE, S_AGAIN, F(ENQ) | F(DEQ),
	    false, false, 2 },
	{ "counter", LINZ_COUNTER, S_COUNTER, F(READ) | F(ADD), false, false,
	    2 },
};

static void
many(long count, uint64_t seed, const char *only)
{
	static const char *const levels[] = { "linearizable", "sequential",
	    "regular" };

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		kind = &kinds[i];
		if (only != NULL && strcmp(only, kind->name) != 0)
			continue;
		for (int level = 0; level < 3; level++) {
			int yes = 0;
			long n = 0;

			if (level == LINZ_REGULAR && (kind->shape != S_REG ||
			    (kind->fns & F(CAS)) != 0))
				continue;
			rng = seed * UINT64_C(0x9e3779b97f4a7c15) + i * 7 +
			    (uint64_t)level + 1;
			while (n < count && one((enum linz_level)level, &yes))
				n++;
			ok(n == count, "%s, %s: %ld histories agree with "
			    "brute force, seed %" PRIu64, kind->name,
			    levels[level], count, seed);
			printf("# %d have an order, %ld have none\n", yes,
			    n - yes);
		}
	}
}

/* --- the judges among themselves ----------------------------------------- */

/* 1 they agree, 0 they do not, -1 one of them did not say. */
static int
agree(int *yes)
{
	struct nop ops[OPS_MAX];
	struct op_history h;
	struct linz_result r = { 0 };
	struct linz_conf conf = { .model = kind->model };
	struct linz_limit limit = { MONO_NEVER, 64U << 20, 20000, 0, NULL };
	struct linz_outcome fast = { .want_order = true }, slow = fast;
	struct linz_bound b;
	struct linz_problem p;
	int cnt = generate(ops, OPS_MAX), rc;

	sort_ops(ops, cnt);
	convert(ops, cnt, &h);
	if (linz_bind_history(&h, &conf, &b, &r) == -1)
		tap_bail("linz_bind_history");
	p = (struct linz_problem){ .ops = b.ops, .cnt = b.cnt, .keys =
	    (uint32_t)b.keys.cnt, .model = b.model, .values = h.values };
	rc = linz_check_register_zones(&p, &fast);
	if (rc == 0)
		rc = linz_check_fifo(&p, &fast);
	if (rc == 0)
		rc = linz_check_log_or_set(&p, &fast);
	if (rc == -1 ||
	    linz_search_order(&p, LINZ_LINEARIZABLE, &limit, &slow) == -1)
		tap_bail("judge");
	if (rc == 0 || slow.verdict == LINZ_UNKNOWN)
		rc = -1;
	else
		rc = fast.verdict == slow.verdict;
	*yes += rc == 1 && fast.verdict == LINZ_YES;
	r.order = calloc(OPS_MAX + 1, sizeof(*r.order));
	for (size_t i = 0; i < fast.order_cnt && r.order != NULL; i++)
		r.order[r.order_cnt++].op = b.ops[fast.order[i]].history_op;
	if (rc == 1 && fast.verdict == LINZ_YES && p.cnt > 0 &&
	    !order_good(ops, cnt, LINZ_LINEARIZABLE, &r))
		rc = 0;
	if (rc == 0) {
		printf("# fast %d, search %d\n", fast.verdict, slow.verdict);
		show(ops, cnt);
	}
	fast.want_order = slow.want_order = false;
	linz_outcome_release(&fast);
	linz_outcome_release(&slow);
	linz_bound_release(&b);
	linz_release_result(&r);
	op_history_release(&h);
	return rc;
}

static void
among(long count, uint64_t seed, const char *only)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		int yes = 0, rc = 1;
		long n = 0, open = 0;

		kind = &kinds[i];
		if ((only != NULL && strcmp(only, kind->name) != 0) ||
		    kind->keys > 1 || kind->model == LINZ_STACK ||
		    (!kind->distinct && kind->model != LINZ_SET))
			continue;
		rng = seed * UINT64_C(0xd1342543de82ef95) + i + 1;
		for (; n < count && rc != 0; n++) {
			rc = agree(&yes);
			open += rc == -1;
		}
		ok(rc != 0, "%s: fast judge and search agree on %ld longer "
		    "histories", kind->name, n - open);
		printf("# %d have an order\n", yes);
	}
}

/* --- drains ----------------------------------------------------------------- */

/*
 * Items that are enqueued, and clients that drain what is there, perhaps at the
 * same time.  The oracle takes a drain as dequeues in a row, the last of which
 * finds nothing.
 */
static bool
drains(int *yes)
{
	struct nop ops[OPS_MAX] = { { 0 } };
	struct op_history h;
	struct linz_result r;
	struct linz_conf conf = { .model = kind->model,
	    .deadline = MONO_NEVER, .memory_max = 64U << 20 };
	int items = 1 + (int)rnd(3), both = 1 + (int)rnd(2), cnt = 0, full;
	uint32_t got[2][ITEMS_MAX] = { { 0 } };
	size_t len[2] = { 0, 0 };
	bool want, good;

	for (int i = 0; i < items; i++, cnt++)
		ops[cnt] = (struct nop){ .call = i * 2, .ret = i * 2 + 1 +
		    (int)rnd(5), .proc = i, .fn = ENQ, .a = i };
	convert(ops, cnt, &h);
	for (int i = 0; i < items; i++)
		if (rnd(8) != 0) {
			int d = (int)rnd((uint32_t)both);

			got[d][len[d]++] = number(h.values, i);
		}
	full = cnt;
	for (int d = 0; d < both; d++) {
		int call = 2 * items - (int)rnd(4), ret = 2 * items + 4 +
		    (int)rnd(3) - 4 * (int)rnd(2);
		struct op *o = &h.ops[h.cnt++];

		if (ret < call)
			ret = call;
		if (len[d] > 1 && rnd(4) == 0) {
			uint32_t x = got[d][0];

			got[d][0] = got[d][1];
			got[d][1] = x;
		}
		*o = (struct op){ .call = call, .ret = ret,
		    .proc = number(h.values, 10 + d),
		    .f = letters(h.values, "drain"), .class = OP_OK,
		    .call_line = (uint32_t)h.cnt, .ret_line = (uint32_t)h.cnt };
		o->key = kind->keys > 1 ? number(h.values, 100) : OP_NIL;
		o->result = list(h.values, got[d], len[d]);
		for (size_t i = 0; i <= len[d]; i++) {
			size_t n;
			const char *text = i == len[d] ? "-1" :
			    op_text(h.values, got[d][i], &n);

			ops[full++] = (struct nop){ .call = call, .ret = ret,
			    .proc = 10 + d, .fn = DEQ, .drain = d + 1,
			    .res = (int)strtol(text, NULL, 10) };
		}
	}
	/* The library wants operations by call. */
	for (size_t i = 1; i < h.cnt; i++)
		for (size_t j = i; j > 0 && h.ops[j].call < h.ops[j - 1].call;
		    j--) {
			struct op x = h.ops[j];

			h.ops[j] = h.ops[j - 1];
			h.ops[j - 1] = x;
		}
	if (linz_judge(&h, &conf, &r) == -1)
		tap_bail("linz_judge");
	want = oracle(ops, full, LINZ_LINEARIZABLE);
	*yes += want;
	good = r.verdict == (want ? LINZ_YES : LINZ_NO);
	if (!good) {
		printf("# verdict %d, the oracle says %d\n", r.verdict, want);
		show(ops, full);
	}
	linz_release_result(&r);
	op_history_release(&h);
	return good;
}

static void
all_drains(long count, uint64_t seed)
{
	static const enum linz_model models[] = { LINZ_FIFO, LINZ_STACK,
	    LINZ_UNORDERED, LINZ_AT_LEAST_ONCE };

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		int yes = 0;
		long n = 0;

		kind = &kinds[i];
		for (size_t j = 0; j < sizeof(models) / sizeof(*models); j++)
			if (kind->model == models[j] && kind->distinct ==
			    (models[j] == LINZ_FIFO || models[j] == LINZ_STACK))
				n = 1;
		if (n == 0)
			continue;
		rng = seed * UINT64_C(0xe7037ed1a0b428db) + i + 1;
		for (n = 0; n < count && drains(&yes); n++)
			;
		ok(n == count, "%s: drains agree with brute force", kind->name);
		printf("# %d have an order, %ld have none\n", yes, n - yes);
	}
}

/* --- windows of longer histories ----------------------------------------- */

static bool
window_of_long(int *no, int *cropped)
{
	struct nop ops[OPS_MAX];
	struct op_history h;
	struct linz_result r;
	struct linz_conf conf = { .model = kind->model,
	    .deadline = MONO_NEVER, .memory_max = 64U << 20,
	    .want_window = true };
	int cnt = generate(ops, OPS_MAX);
	bool good = true;

	sort_ops(ops, cnt);
	convert(ops, cnt, &h);
	if (linz_judge(&h, &conf, &r) == -1)
		tap_bail("linz_judge");
	if (r.verdict == LINZ_NO && r.window_cnt <= WINDOW_MAX) {
		++*no;
		*cropped += r.cropped;
		good = window_good(ops, LINZ_LINEARIZABLE, &r);
	}
	if (!good) {
		printf("# the window has an order%s:", r.cropped ?
		    " (from any value on)" : "");
		for (size_t i = 0; i < r.window_cnt; i++)
			printf(" %u%s", r.window[i].op + 1,
			    r.window[i].optional ? "?" : "");
		printf("\n");
		show(ops, cnt);
	}
	linz_release_result(&r);
	op_history_release(&h);
	return good;
}

static void
windows(long count, uint64_t seed, const char *only)
{
	int cropped = 0;

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		int no = 0;
		long n = 0;

		kind = &kinds[i];
		if (only != NULL && strcmp(only, kind->name) != 0)
			continue;
		rng = seed * UINT64_C(0xa0761d6478bd642f) + i + 1;
		while (n < count && window_of_long(&no, &cropped))
			n++;
		ok(n == count, "%s: what is left of %d longer histories has "
		    "no order by itself", kind->name, no);
	}
	/* among fewer there may be none */
	if (only == NULL && count > 500)
		ok(cropped > 0, "%d of these begin with any value", cropped);
}

/* --- searches that are cut short ----------------------------------------- */

static enum linz_verdict
find_verdict(struct op_history *history, const struct linz_conf *conf)
{
	struct linz_result result;
	enum linz_verdict verdict;

	if (linz_judge(history, conf, &result) == -1)
		tap_bail("linz_judge");
	verdict = result.verdict;
	linz_release_result(&result);
	return verdict;
}

/* Judge a random history with and without a limit on states or memory. */
static bool
limit_keeps_verdict(long *undecided_cnt)
{
	struct linz_conf conf = { .model = kind->model,
	    .deadline = MONO_NEVER, .memory_max = 64U << 20 };
	enum linz_verdict unlimited, limited;
	struct op_history history;
	struct nop ops[OPS_MAX];
	int cnt = generate(ops, BRUTE_MAX);

	conf.init_unknown = rnd(2) == 0;
	if (rnd(2) == 0)
		conf.level = LINZ_SEQUENTIAL;
	sort_ops(ops, cnt);
	convert(ops, cnt, &history);
	unlimited = find_verdict(&history, &conf);
	if (rnd(4) == 0)
		conf.memory_max = rnd(8192);
	else
		conf.states_max = 1 + rnd(8);
	limited = find_verdict(&history, &conf);
	op_history_release(&history);
	if (limited == unlimited)
		return true;
	if (limited == LINZ_UNKNOWN) {
		++*undecided_cnt;
		return true;
	}
	printf("# verdict %d, without the limit %d\n", limited, unlimited);
	show(ops, cnt);
	return false;
}

static void
test_limits(long count, uint64_t seed)
{
	long undecided_cnt = 0;

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		long passed = 0;

		kind = &kinds[i];
		rng = seed * UINT64_C(0x8ebc6af09c88c6e3) + i + 1;
		while (passed < count && limit_keeps_verdict(&undecided_cnt))
			passed++;
		is_int(passed, count, "%s: a limit never reverses a verdict",
		    kind->name);
	}
	ok(undecided_cnt > 0, "the limits have ended %ld searches",
	    undecided_cnt);
}

int
main(int argc, char *argv[])
{
	long count = argc > 1 ? strtol(argv[1], NULL, 10) : tap_trials(2000);
	uint64_t seed = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;

	many(count, seed, argc > 3 ? argv[3] : NULL);
	among(count, seed, argc > 3 ? argv[3] : NULL);
	if (argc <= 3) {
		all_drains(count, seed);
		test_limits(count, seed);
	}
	windows(count / 4 + 1, seed, argc > 3 ? argv[3] : NULL);
	return tap_end();
}
