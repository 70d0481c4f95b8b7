/*
 * lincheck_txn_test [count [seed]]: random transactions on lists, judged by
 * lincheck and by a naive judge.  That one knows no graph: it tries every
 * choice of committed transactions in every order, and asks what each read must
 * then have seen.
 */

#include "cmd/lincheck/judge/txn/txn.h"
#include "tap.h"

#define TXNS		6
#define STEPS		4
#define KEYS		4
#define ITEMS		(TXNS * STEPS)	/* step s of t appends t * STEPS + s */
#define BIT(n)		(1U << (n))

struct list {
	int item[ITEMS + 1], len;
};

struct step {
	bool append;
	int key;
	struct list read;
};

static struct txn {
	struct step step[STEPS];
	int steps, call, ret, proc;
	enum op_class class;
} txns[TXNS];

static int cnt;
static int order[TXNS], placed;		/* of the committed ones */
static unsigned short seed[3];

static int
below(int n)
{
	return (int)(nrand48(seed) >> 8) % n;
}

static void
apply(int t, int steps, int key, struct list *l)
{
	for (int s = 0; s < steps; s++)
		if (txns[t].step[s].append && txns[t].step[s].key == key)
			l->item[l->len++] = t * STEPS + s;
}

/* The list that this set of transactions leaves. */
static struct list
state(unsigned int set, int key)
{
	struct list l = { .len = 0 };

	for (int i = 0; i < placed; i++)
		if ((set & BIT(order[i])) != 0)
			apply(order[i], txns[order[i]].steps, key, &l);
	return l;
}

static unsigned int
first(int n)
{
	unsigned int set = 0;

	while (n > 0)
		set |= BIT(order[--n]);
	return set;
}

/* --- the naive judge ----------------------------------------------------- */

static bool
begins(struct list whole, struct list part)
{
	return part.len <= whole.len &&
	    memcmp(whole.item, part.item, sizeof(int) * (size_t)part.len) == 0;
}

static bool
is_read(int t, int s)
{
	return txns[t].class == OP_OK && !txns[t].step[s].append;
}

/* Did step s read what this set and the first own steps left? */
static bool
reads(int t, int s, unsigned int set, int own)
{
	const struct step *r = &txns[t].step[s];
	struct list l = state(set, r->key);

	apply(t, own, r->key, &l);
	return l.len == r->read.len && begins(l, r->read);
}

/* The same of all its reads of a key, or of every key for -1. */
static bool
snapshot(int t, unsigned int set, int key)
{
	for (int s = 0; s < txns[t].steps; s++)
		if (is_read(t, s) && (key == -1 ||
		    txns[t].step[s].key == key) && !reads(t, s, set, s))
			return false;
	return true;
}

/* Do its reads from step s on have every item of this set? */
static bool
sees(int t, int s, unsigned int set)
{
	for (; s < txns[t].steps; s++) {
		const struct step *r = &txns[t].step[s];
		int lack = is_read(t, s) ? state(set, r->key).len : 0;

		for (int i = 0; i < r->read.len; i++)
			lack -= (set & BIT(r->read.item[i] / STEPS)) != 0;
		if (lack > 0)
			return false;
	}
	return true;
}

static bool
uncommitted_read(const struct step *r)
{
	struct list l = { .len = 0 };
	unsigned int seen = 0;

	for (int i = 0; i < r->read.len; i++) {
		int item = r->read.item[i];

		if (item == ITEMS || (seen & BIT(item)) != 0)
			return false;
		seen |= BIT(item);
		if (txns[item / STEPS].class != OP_FAIL)
			l.item[l.len++] = item;
	}
	return begins(state(~0U, r->key), l);
}

static bool
committed_read(int at, int s)
{
	for (int n = 0; n <= at + s; n++)
		if (reads(order[at], s, first(n < at ? n : at), n - at))
			return true;
	return false;
}

static bool
repeatable(int at)
{
	for (int key = 0; key < KEYS; key++)
		for (int n = 0; !snapshot(order[at], first(n), key); n++)
			if (n == at)
				return false;
	return true;
}

static bool
has_snapshot(int at, int from, unsigned int must)
{
	for (int n = from; n <= at; n++)
		if ((must & ~first(n)) == 0 &&
		    snapshot(order[at], first(n), -1))
			return true;
	return false;
}

static unsigned int
closure(unsigned int set, const unsigned int *past)
{
	unsigned int all = set;

	for (int u = 0; u < cnt; u++)
		all |= (set & BIT(u)) != 0 ? past[u] : 0;
	return all;
}

/* The levels that the transaction at this place of the order keeps. */
static unsigned int
levels_at(int at, unsigned int *causes, unsigned int *visible)
{
	unsigned int sources = 0, rivals = 0, own = 0, ended = 0, all = 0;
	bool is[TXN_LEVELS] = { true, true, true };
	int t = order[at];

	for (int s = 0; s < txns[t].steps; s++) {
		const struct step *r = &txns[t].step[s];

		for (int i = 0; r->append && i < at; i++)
			if (state(BIT(order[i]), r->key).len > 0)
				rivals |= BIT(order[i]);
		if (!is_read(t, s))
			continue;
		if (!uncommitted_read(r))
			return 0;
		is[TXN_READ_COMMITTED] &= committed_read(at, s);
		if (r->read.len > 0)
			sources |= BIT(r->read.item[r->read.len - 1] / STEPS) &
			    ~BIT(t);
		is[TXN_MONOTONIC] &= sees(t, s, sources);
	}
	if (!is[TXN_READ_COMMITTED])
		return BIT(TXN_READ_UNCOMMITTED);
	for (int u = 0; u < cnt; u++)
		if (txns[u].class == OP_OK && txns[u].ret < txns[t].call) {
			ended |= BIT(u);
			own |= txns[u].proc == txns[t].proc ? BIT(u) : 0;
		}
	causes[t] = closure(sources | own, causes);
	visible[t] = closure(sources | rivals, visible);
	is[TXN_READ_ATOMIC] = repeatable(at) && sees(t, 0, sources);
	is[TXN_CAUSAL] = is[TXN_READ_ATOMIC] && (own & ~first(at)) == 0 &&
	    sees(t, 0, causes[t]);
	is[TXN_PARALLEL_SNAPSHOT] = snapshot(t, visible[t], -1);
	is[TXN_SNAPSHOT] = has_snapshot(at, 0, rivals);
	is[TXN_SESSION_SNAPSHOT] = has_snapshot(at, 0, rivals | own);
	is[TXN_STRONG_SNAPSHOT] = has_snapshot(at, 0, rivals | ended);
	is[TXN_SERIAL] = has_snapshot(at, at, 0);
	is[TXN_SESSION_SERIAL] = has_snapshot(at, at, own);
	is[TXN_STRICT] = has_snapshot(at, at, ended);
	for (int i = 0; i < TXN_LEVELS; i++)
		all |= is[i] ? BIT(i) : 0;
	return all;
}

/* Those of the wanted levels that the order keeps. */
static unsigned int
levels_of_order(unsigned int wanted)
{
	unsigned int causes[TXNS] = { 0 }, visible[TXNS] = { 0 };

	for (int t = 0; t < cnt; t++)
		if (txns[t].class == OP_OK && (first(placed) & BIT(t)) == 0)
			return 0;
	for (int at = 0; at < placed && wanted != 0; at++)
		wanted &= levels_at(at, causes, visible);
	return wanted;
}

static unsigned int
naive(unsigned int found)
{
	found |= levels_of_order(~found & (BIT(TXN_LEVELS) - 1));
	for (int t = 0; t < cnt; t++)
		if (txns[t].class != OP_FAIL && (first(placed) & BIT(t)) == 0) {
			order[placed++] = t;
			found = naive(found);
			placed--;
		}
	return found;
}

/* --- random histories ---------------------------------------------------- */

/* Answer as a store would that is as sloppy as this, from 0 to 5. */
static void
answer(int at, int sloppy)
{
	int t = order[at], upto = sloppy == 0 ? at : below(at + 1);

	for (int s = 0; s < txns[t].steps; s++) {
		struct step *r = &txns[t].step[s];
		struct list own = { .len = 0 }, *l = &r->read;

		if (sloppy >= 2)
			upto = below(at + 1);
		apply(t, s, r->key, &own);
		*l = state(first(own.len > 0 ? at : upto), r->key);
		apply(t, s, r->key, l);
		if (sloppy >= 4 && below(3) == 0) {
			*l = state(~0U, r->key);
			l->len = below(l->len + 1);
		}
		if (sloppy == 5 && l->len > 1 && below(2) == 0) {
			int item = l->item[0];

			l->item[0] = below(8) == 0 ? ITEMS : l->item[1];
			if (below(8) != 0)
				l->item[1] = item;
		}
	}
}

static void
invent(void)
{
	int keys = 2 + below(KEYS - 1), sloppy = below(6), now = 0;
	/* readers and writers: forks are likely */
	bool pure = below(3) == 0;

	cnt = 3 + below(TXNS - 2);
	placed = 0;
	for (int t = 0; t < cnt; t++) {
		struct txn *x = &txns[t];
		bool writer = t < cnt / 2;

		now += below(3);
		*x = (struct txn){ .call = now };
		x->ret = now + below(6);
		x->proc = below(3);
		x->class = below(7) > 0 ? OP_OK : below(2) ? OP_INFO : OP_FAIL;
		x->steps = !pure ? 1 + below(STEPS) : writer ? 1 : keys;
		for (int s = 0; s < x->steps; s++) {
			x->step[s].append = pure ? writer : below(2);
			x->step[s].key = pure && !writer ? s : below(keys);
		}
		if (x->class == OP_FAIL && sloppy < 4)
			continue;
		order[placed++] = t;
		if (placed > 1 && below(4) == 0) {
			order[placed - 1] = order[placed - 2];
			order[placed - 2] = t;
		}
	}
	for (int at = 0; at < placed; at++)
		answer(at, sloppy);
}

static uint32_t
intern(struct op_history *h, const char *text)
{
	uint32_t id;

	if (op_intern_scalar(h->values, OP_ATOM, text, strlen(text), &id) == -1)
		tap_bail("op_intern_scalar");
	return id;
}

static struct op
write_down(struct op_history *h, int t)
{
	const struct txn *x = &txns[t];
	char arg[256] = "", result[1024] = "", *a = arg, *r = result;
	const char proc[] = { (char)('a' + x->proc), 0 };

	for (int s = 0; s < x->steps; s++) {
		const struct step *p = &x->step[s];

		if (p->append) {
			a += sprintf(a, "append %d %d;", p->key, t * STEPS + s);
			continue;
		}
		a += sprintf(a, "r %d;", p->key);
		r += sprintf(r, "\n");
		for (int i = 0; i < p->read.len; i++)
			r += sprintf(r, " %d", p->read.item[i]);
	}
	return (struct op){ .call = x->call, .class = x->class,
	    .ret = x->class == OP_INFO ? OP_NEVER : x->ret,
	    .proc = intern(h, proc), .f = intern(h, "txn"),
	    .arg = intern(h, arg),
	    .result = intern(h, result + 1), .call_line = (uint32_t)t + 1 };
}

/* Reads that diverge leave read-uncommitted open. */
static bool
same(enum finding_verdict got, int level, unsigned int want)
{
	if (got == FINDING_UNKNOWN)
		return level == TXN_READ_UNCOMMITTED &&
		    (want & BIT(TXN_READ_COMMITTED)) == 0;
	return (got == FINDING_YES) == ((want & BIT(level)) != 0);
}

static bool
agrees(struct op_history *h, int level, unsigned int want)
{
	struct txn_conf conf = { .level = (enum txn_level)level,
	    .want_order = true, .want_proof = true, .deadline = { INT64_MAX } };
	struct txn_levels all;
	struct finding f;
	bool good = txn_judge(h, &conf, &all, &f) == 0 &&
	    same(f.verdict, level, want);

	for (int i = 0; f.verdict == FINDING_NO && i < TXN_LEVELS; i++)
		good &= f.shown_cnt > 0 && same(all.of[i], i, want);
	for (placed = 0; placed < (int)f.order_cnt; placed++)
		order[placed] = (int)f.order[placed];
	good &= placed == 0 || levels_of_order(BIT(level)) != 0;
	finding_release(&f);
	return good;
}

static void
print_history(const struct op_history *h, int level, unsigned int want)
{
	printf("# %s; the naive judge found the levels %#x\n",
	    txn_level_name((enum txn_level)level), want);
	for (uint32_t t = 0; t < h->cnt; t++) {
		struct buf b = { 0 };

		if (op_describe_with_line(h, t, &b) == 0)
			printf("# %.*s, %d to %d, class %d\n", (int)b.len,
			    b.data, txns[t].call, txns[t].ret, txns[t].class);
		buf_release(&b);
	}
}

static bool
has_read(void)
{
	for (int i = 0; i < cnt * STEPS; i++)
		if (i % STEPS < txns[i / STEPS].steps &&
		    is_read(i / STEPS, i % STEPS))
			return true;
	return false;
}

int
main(int argc, char *argv[])
{
	long trials = argc > 1 ? strtol(argv[1], NULL, 10) : 2000;
	long from = argc > 2 ? strtol(argv[2], NULL, 10) : 1;
	int wrong[TXN_LEVELS] = { 0 }, weakest[TXN_LEVELS + 1] = { 0 };

	seed[1] = (unsigned short)from;
	seed[2] = (unsigned short)(from >> 16);
	for (long i = 0; i < trials; i++) {
		struct op ops[TXNS];
		struct op_history h =
		    { .ops = ops, .values = op_values_open() };
		unsigned int want;

		if (h.values == NULL)
			tap_bail("op_values_open");
		do
			invent();
		while (!has_read());
		for (int t = 0; t < cnt; t++)
			ops[h.cnt++] = write_down(&h, t);
		placed = 0;
		want = naive(0);
		weakest[__builtin_ctz(~want)]++;
		for (int level = 0; level < TXN_LEVELS; level++)
			if (!agrees(&h, level, want) && wrong[level]++ == 0)
				print_history(&h, level, want);
		op_values_close(h.values);
	}
	for (enum txn_level i = 0; i < TXN_LEVELS; i++)
		ok(wrong[i] == 0 &&
		    weakest[i] > 0, "%s: %d verdicts differ; the "
		    "weakest level to fail in %d of %ld histories",
		    txn_level_name(i), wrong[i], weakest[i], trials);
	return tap_end();
}
