/*
 * linz_formats_test: one random history, written in every format, is judged
 * alike.
 *
 * linz_formats_test [count [seed]]: so many histories, 500 by default.  Their
 * answers come from an object that sometimes lies.
 */

#include <sys/mman.h>

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/judge/order/linz.h"
#include "tap.h"

#define OPS_MAX		12
#define ITEMS_MAX	24
#define PROCS		4

static uint64_t rng;

static int
rnd(int below)
{
	rng ^= rng << 13;
	rng ^= rng >> 7;
	rng ^= rng << 17;
	return (int)((rng >> 20) % (uint64_t)below);
}

/* --- histories ------------------------------------------------------------ */

enum shape { REGISTER, QUEUE, STACK, SET, LOG, COUNTER, LOCK, SHAPES };

static const struct {
	const char *name, *fns[3];
	enum linz_model model;		/* AUTO: it must be guessed */
} shapes[SHAPES] = {
	{ "register", { "write", "read", "cas" }, LINZ_AUTO },
	{ "queue", { "enqueue", "dequeue", "drain" }, LINZ_AUTO },
	{ "stack", { "push", "pop", "pop" }, LINZ_STACK },
	/* Interval lines write a set of one element as its element. */
	{ "set", { "add", "read", "remove" }, LINZ_SET },
	{ "log", { "append", "read", "read" }, LINZ_AUTO },
	{ "counter", { "add", "read", "add" }, LINZ_COUNTER },
	{ "lock", { "acquire", "release", "release" }, LINZ_AUTO },
};

struct one {
	int fn, proc, key;		/* key -1: there are none */
	int arg, old;			/* of cas: both; -1 is nil */
	int result[ITEMS_MAX], len;	/* -1: nil, else a list */
	int value;			/* a single result */
	int call, ret;			/* events; ret -1: none */
	enum op_class class;
};

struct history {
	enum shape shape;
	struct one ops[OPS_MAX];
	int cnt, events;
	bool keyed;
};

struct object {
	int items[ITEMS_MAX], len, value;
};

static void
take(struct object *s, int i)
{
	for (; i + 1 < s->len; i++)
		s->items[i] = s->items[i + 1];
	s->len--;
}

static void
answer_list(struct one *o, struct object *s)
{
	o->len = s->len;
	memcpy(o->result, s->items, sizeof(s->items));
	if (o->len > 1 && rnd(12) == 0)
		o->len--;		/* the last is not shown */
}

/* What the object does and answers. */
static void
apply(enum shape shape, struct one *o, struct object *s)
{
	o->value = -1;
	o->len = -1;
	switch (shape) {
	case REGISTER:
		o->value = o->fn == 1 ? s->value : -1;
		if (o->fn == 2 && o->old != s->value)
			o->class = OP_FAIL;
		else if (o->fn != 1)
			s->value = o->arg;
		break;
	case QUEUE:
	case STACK:
		if (o->fn == 0) {
			s->items[s->len++] = o->arg;
		} else if (shape == QUEUE && o->fn == 2) {
			answer_list(o, s);
			s->len = 0;
		} else if (s->len > 0) {
			int i = shape == STACK ? s->len - 1 : 0;

			o->value = s->items[i];
			take(s, i);
		}
		break;
	case SET:
		for (int i = 0; i < s->len && o->fn != 1; i++)
			if (s->items[i] == o->arg)
				take(s, i);
		if (o->fn == 0)
			s->items[s->len++] = o->arg;
		if (o->fn == 1)
			answer_list(o, s);
		break;
	case LOG:
		if (o->fn == 0)
			s->items[s->len++] = o->arg;
		else
			answer_list(o, s);
		break;
	case COUNTER:
		if (o->fn == 1)
			o->value = s->value + 1;
		else
			s->value += o->arg;
		break;
	case LOCK:
		if ((o->fn == 0) != (s->value == -1) && rnd(8) != 0)
			o->class = OP_FAIL;
		else
			s->value = o->fn == 0 ? o->proc : -1;
		break;
	case SHAPES:
		break;
	}
	if (o->value != -1 && rnd(15) == 0)
		o->value = rnd(4);	/* a lie */
}

/* Clients begin and end in turn; the object acts at some moment between. */
static void
generate(struct history *h)
{
	struct object s[2] = { { .value = -1 }, { .value = -1 } };
	int open[PROCS] = { -1, -1, -1, -1 };
	bool done[OPS_MAX] = { false };
	int name[PROCS] = { 0, 1, 2, 3 }, names = PROCS, want = 2 +
	    rnd(OPS_MAX - 2);

	*h = (struct history){ .shape = (enum shape)rnd(SHAPES),
	    .keyed = rnd(3) == 0 };
	for (int left = 200; left > 0; left--) {
		int p = rnd(PROCS), i = open[p];
		struct one *o = &h->ops[i < 0 ? 0 : i];

		if (i < 0 && h->cnt < want) {
			open[p] = h->cnt;
			o = &h->ops[h->cnt++];
			*o = (struct one){ .fn = rnd(3), .proc = name[p],
			    .key = h->keyed ? rnd(2) : -1, .arg = rnd(4),
			    .old = rnd(5) - 1, .call = ++h->events, .ret = -1,
			    .class = OP_OK };
			if (h->shape == QUEUE && o->fn == 2 && rnd(2) != 0)
				o->fn = 1;
		} else if (i >= 0 && !done[i]) {
			apply(h->shape, o, &s[h->keyed ? o->key : 0]);
			done[i] = true;
		} else if (i >= 0) {
			open[p] = -1;
			if (rnd(8) == 0 && o->class == OP_OK &&
			    !(h->shape == QUEUE && o->fn == 2)) {
				o->class = OP_INFO;
				name[p] = names++;
			} else {
				o->ret = ++h->events;
			}
		}
	}
}

/* --- formats --------------------------------------------------------------- */

enum format { EDN, EDN_VECTOR, JSON, JSON_ARRAY, JSON_INTERVALS, LOGTEXT, TXT,
	TSV, FORMATS };

static const char *const format_names[FORMATS] = { "edn", "edn vector",
	"json lines", "json on one line", "json intervals", "log", "txt",
	"tsv" };

static void
put(struct buf *b, const char *text)
{
	if (buf_put_str(b, text) == -1)
		tap_bail("buf");
}

static void
put_number(struct buf *b, enum format f, int n)
{
	if (n < 0)
		put(b, f == TSV ? "-" : f == JSON || f == JSON_ARRAY ||
		    f == JSON_INTERVALS ? "null" : "nil");
	else if (buf_printf(b, "%d", n) == -1)
		tap_bail("buf");
}

static void
put_list(struct buf *b, enum format f, const int *items, int cnt)
{
	bool json = f == JSON || f == JSON_ARRAY || f == JSON_INTERVALS;

	if (f != TSV)
		put(b, "[");
	for (int i = 0; i < cnt; i++) {
		if (i > 0)
			put(b, json ? "," : " ");
		put_number(b, f, items[i]);
	}
	if (f != TSV)
		put(b, "]");
	else if (cnt == 0)
		put(b, "-");
}

/* The argument, or the result. */
static void
put_value(struct buf *b, enum format f, const struct history *h,
    const struct one *o, bool result)
{
	bool cas = h->shape == REGISTER && o->fn == 2;
	bool reads = h->shape != LOCK && o->fn == 1;
	int pair[2] = { o->old, o->arg };

	if (result && o->len >= 0)
		put_list(b, f, o->result, o->len);
	else if (result && (reads || (h->shape == STACK && o->fn == 2) ||
	    (h->shape == LOG && o->fn == 2)))
		put_number(b, f, o->value);
	else if (cas)
		put_list(b, f, pair, 2);
	else if (h->shape == LOCK || reads || (o->fn == 2 &&
	    (h->shape == QUEUE || h->shape == STACK || h->shape == LOG)))
		put_number(b, f, -1);
	else
		put_number(b, f, o->arg);
}

static void
put_event(struct buf *b, enum format f, const struct history *h,
    const struct one *o, bool end)
{
	const char *type = !end ? "invoke" : o->class == OP_OK ? "ok" :
	    "fail", *fn = shapes[h->shape].fns[o->fn];
	bool json = f == JSON || f == JSON_ARRAY;
	int rc;

	if (json)
		rc = buf_printf(b, "{\"process\":%d,\"type\":\"%s\","
		    "\"f\":\"%s\",", o->proc, type, fn);
	else if (f == LOGTEXT || f == TXT)
		rc = buf_printf(b, "%s%d\t:%s\t:%s\t", f == TXT ? "" :
		    "INFO  jepsen.util - ", o->proc, type, fn);
	else
		rc = buf_printf(b, "{:process %d, :type :%s, :f :%s, ",
		    o->proc, type, fn);
	if (rc == -1)
		tap_bail("buf");
	if (o->key >= 0 && buf_printf(b, json ? "\"key\":%d," : f == EDN ||
	    f == EDN_VECTOR ? ":key %d, " : "[%d ", o->key) == -1)
		tap_bail("buf");
	put(b, json ? "\"value\":" : f == EDN || f == EDN_VECTOR ? ":value " :
	    "");
	put_value(b, f, h, o, end && o->class == OP_OK);
	put(b, json || f == EDN || f == EDN_VECTOR ? "}" : o->key >= 0 ? "]" :
	    "");
}

static void
put_interval(struct buf *b, enum format f, const struct history *h,
    const struct one *o)
{
	static const char *const classes[] = { [OP_OK] = "ok",
	    [OP_INFO] = "info", [OP_FAIL] = "fail" };
	const char *fn = shapes[h->shape].fns[o->fn];

	if (buf_printf(b, f == TSV ? "%d\t" : "{\"start\":%d,\"end\":",
	    o->call) == -1)
		tap_bail("buf");
	put_number(b, f, o->ret);
	if (buf_printf(b, f == TSV ? "\t%d\t%s\t" : ",\"process\":%d,"
	    "\"f\":\"%s\",\"key\":", o->proc, fn) == -1)
		tap_bail("buf");
	put_number(b, f, o->key);
	put(b, f == TSV ? "\t" : ",\"argument\":");
	put_value(b, f, h, o, false);
	put(b, f == TSV ? "\t" : ",\"result\":");
	if (o->class == OP_OK && (o->len >= 0 || o->value >= 0))
		put_value(b, f, h, o, true);
	else
		put_number(b, f, -1);
	if (buf_printf(b, f == TSV ? "\t%s" : ",\"class\":\"%s\"}",
	    classes[o->class]) == -1)
		tap_bail("buf");
}

static void
write_history(struct buf *b, enum format f, const struct history *h)
{
	bool array = f == EDN_VECTOR || f == JSON_ARRAY;
	bool first = true;

	b->len = 0;
	put(b, array ? "[" : "");
	for (int e = 1; e <= h->events; e++)
		for (int i = 0; i < h->cnt; i++) {
			const struct one *o = &h->ops[i];

			if (f == TSV || f == JSON_INTERVALS ? o->call != e :
			    o->call != e && o->ret != e)
				continue;
			put(b, first ? "" : f == JSON_ARRAY ? "," : "\n");
			first = false;
			if (f == TSV || f == JSON_INTERVALS)
				put_interval(b, f, h, o);
			else
				put_event(b, f, h, o, o->ret == e);
		}
	put(b, array ? "]\n" : "\n");
}

/* --- judging ---------------------------------------------------------------- */

/* The verdict, or -1 with the reason printed. */
static int
judge(const struct buf *b, enum format f, const struct history *h)
{
	struct hist_conf conf = { .independent = h->keyed &&
	    (f == LOGTEXT || f == TXT) ? HIST_YES : HIST_DETECT };
	struct linz_conf how = { .model = shapes[h->shape].model,
	    .deadline = MONO_NEVER, .memory_max = 64U << 20 };
	int fd = memfd_create("history", MFD_CLOEXEC), verdict = -1;
	struct op_history ops;
	struct hist_note note;
	struct linz_result r;

	if (fd == -1 || write(fd, b->data, b->len) != (ssize_t)b->len ||
	    lseek(fd, 0, SEEK_SET) == -1)
		tap_bail("memfd");
	if (hist_read(fd, &conf, &ops, &note) == -1) {
		printf("# line %" PRIu64 ": %s\n", note.line, note.text);
	} else {
		if (linz_judge(&ops, &how, &r) == -1)
			printf("# %.*s\n", (int)r.words.len, r.words.data);
		else
			verdict = (int)r.verdict;
		linz_release_result(&r);
		op_history_release(&ops);
	}
	(void)close(fd);
	return verdict;
}

static bool
alike(long *yes)
{
	struct buf b = { 0 };
	struct history h;
	int verdict[FORMATS], f;

	generate(&h);
	for (f = 0; f < FORMATS; f++) {
		write_history(&b, (enum format)f, &h);
		verdict[f] = judge(&b, (enum format)f, &h);
		if (verdict[f] == -1 || verdict[f] != verdict[0])
			break;
	}
	*yes += verdict[0] == LINZ_YES;
	if (f < FORMATS) {
		printf("# %s: verdict %d as %s, %d as %s\n",
		    shapes[h.shape].name, verdict[f], format_names[f],
		    verdict[0], format_names[0]);
		for (int i = 0; i <= f; i += f > 0 ? f : 1) {
			write_history(&b, (enum format)i, &h);
			for (char *p = (char *)b.data, *nl; b.len > 0 &&
			    (nl = memchr(p, '\n', b.len)) != NULL; p = nl + 1) {
				printf("#   %.*s\n", (int)(nl - p), p);
				b.len -= (size_t)(nl + 1 - p);
			}
		}
	}
	buf_release(&b);
	return f == FORMATS;
}

int
main(int argc, char *argv[])
{
	long count = argc > 1 ? strtol(argv[1], NULL, 10) : 500;
	uint64_t seed = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
	long n = 0, yes = 0;

	rng = seed * UINT64_C(0x9e3779b97f4a7c15) + 1;
	while (n < count && alike(&yes))
		n++;
	ok(n == count, "%ld histories have one verdict in %d formats, seed %"
	    PRIu64, count, FORMATS, seed);
	printf("# %ld have an order\n", yes);
	ok(yes > n / 10 && yes < n - n / 10, "and not all of them the same");
	return tap_end();
}
