/*
 * linz: bytes as a history that is judged.  The first byte chooses format and
 * model, the second what is asked for.  A witness order respects real time and
 * each process and, of a register, gives each read what was written last; what
 * is linearizable is sequential and regular too; a failure has a window.
 *
 * Words:   cmd/lincheck/history
 * Words:   cmd/lincheck/judge/order/model/bind_ops_to_model.c
 */

#include <sys/mman.h>

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/judge/order/linz.h"
#include "fuzz.h"

static bool
reads(const struct op_history *h, const struct op *o)
{
	return op_text_is(h->values, o->f, "read") ||
	    op_text_is(h->values, o->f, "get");
}

static void
check_register(const struct op_history *h, const struct linz_result *r)
{
	const struct op *o, *p;
	uint32_t now;

	for (size_t i = 0; i < r->order_cnt; i++) {
		o = &h->ops[r->order[i].op];
		if (!reads(h, o) || o->class != OP_OK)
			continue;
		now = OP_NIL;
		for (size_t j = i; j-- > 0; ) {
			p = &h->ops[r->order[j].op];
			if (p->key == o->key && !reads(h, p)) {
				now = p->arg;
				break;
			}
		}
		must(o->result == now);
	}
}

static void
check_order(const struct op_history *h, const struct linz_result *r,
    enum linz_level level)
{
	uint8_t *seen = calloc(h->cnt + 1, 1);
	const struct op *o, *p;

	must(seen != NULL);
	for (size_t i = 0; i < r->order_cnt; i++) {
		must(r->order[i].op < h->cnt);
		o = &h->ops[r->order[i].op];
		/* A drain is several operations of one line. */
		must(o->class != OP_FAIL && (!seen[r->order[i].op]++ ||
		    r->model == LINZ_FIFO));
		for (size_t j = 0; j < i && i < 200; j++) {
			p = &h->ops[r->order[j].op];
			if (p->key == o->key && (p->proc == o->proc ||
			    level == LINZ_LINEARIZABLE))
				must(o->ret >= p->call);
		}
	}
	free(seen);
}

static enum linz_verdict
judge(struct op_history *h, struct linz_conf *conf,
    enum linz_level level)
{
	enum linz_verdict verdict = LINZ_UNKNOWN;
	struct linz_result r;

	conf->level = level;
	conf->deadline = mono_after(INT64_C(200000000));
	if (linz_judge(h, conf, &r) == 0) {
		verdict = r.verdict;
		if (verdict == LINZ_YES && conf->want_order &&
		    level != LINZ_REGULAR) {
			check_order(h, &r, level);
			if (r.model == LINZ_REGISTER && !conf->nil_any &&
			    !conf->init_unknown)
				check_register(h, &r);
		}
		must(verdict != LINZ_NO || !conf->want_window ||
		    r.window_cnt > 0);
	}
	linz_release_result(&r);
	return verdict;
}

/* Equal times are concurrent, but a process does one thing after the other. */
static bool
touches(const struct op_history *h)
{
	for (size_t i = 0; i < h->cnt; i++)
		for (size_t j = 0; j < h->cnt; j++)
			if (i != j && h->ops[i].proc == h->ops[j].proc &&
			    h->ops[i].ret == h->ops[j].call)
				return true;
	return false;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static int fd = -1;
	struct hist_conf conf = { 0 };
	struct linz_conf how = { .memory_max = 16U << 20, .states_max = 3000 };
	struct op_history h;
	struct hist_note note;

	if (size < 2)
		return 0;
	if (fd == -1)
		fd = memfd_create("history", MFD_CLOEXEC);
	must(fd != -1 && ftruncate(fd, 0) == 0 &&
	    pwrite(fd, data + 2, size - 2, 0) == (ssize_t)(size - 2) &&
	    lseek(fd, 0, SEEK_SET) == 0);
	conf.format = (enum hist_format)(data[0] % 8 % 6);
	conf.reuse = (data[1] & 32) != 0;
	conf.independent = (enum hist_choice)((data[1] >> 6) % 3);
	if (hist_read(fd, &conf, &h, &note) == -1)
		return 0;
	how.model = (enum linz_model)(data[0] / 8 % (LINZ_COUNTER + 1));
	how.init_unknown = (data[1] & 2) != 0;
	how.nil_any = (data[1] & 4) != 0;
	how.want_order = (data[1] & 8) != 0;
	how.want_window = (data[1] & 16) != 0;
	if (judge(&h, &how, LINZ_LINEARIZABLE) == LINZ_YES) {
		must(judge(&h, &how, LINZ_SEQUENTIAL) != LINZ_NO ||
		    touches(&h));
		must(judge(&h, &how, LINZ_REGULAR) != LINZ_NO);
	} else {
		(void)judge(&h, &how, data[1] & 1 ? LINZ_SEQUENTIAL :
		    LINZ_REGULAR);
	}
	op_history_release(&h);
	return 0;
}
