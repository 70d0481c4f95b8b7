/*
 * load: start operations when they are due, even when earlier ones are slow.
 * Their latency counts from the time when they were due.
 *
 * A driver chooses the operations and carries them out: clients.c for our own
 * replicas, commands.c for a store that is not ours.
 */

#include "load.h"

#include <err.h>
#include <inttypes.h>
#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/base/random.h"
#include "lib/cli/progress.h"

#define PROGRESS_NS	(250 * NUM_NS_PER_MS)
#define LATE_NS		NUM_NS_PER_S	/* what falls due waits no longer */
#define GAP_MAX_NS	1e18		/* a tiny rate must not overflow */

static sigset_t sigcont;		/* blocked, so that it stays pending */

/* --- chance -------------------------------------------------------------- */

uint64_t
draw(uint64_t *random, uint64_t below)
{
	uint64_t x = *random += UINT64_C(0x9e3779b97f4a7c15);	/* splitmix64 */

	x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
	return (x ^ x >> 31) % below;
}

/* Exponential, of mean 1: the time between two operations. */
static double
draw_exp(uint64_t *random)
{
	return -log(((double)draw(random, UINT64_C(1) << 52) + 1) /
	    (double)(UINT64_C(1) << 52));
}

/* --- keys and records ---------------------------------------------------- */

void
load_init(struct run *r, const struct options *o)
{
	r->o = r->seen.o = o;
	r->net.facts = &r->seen.net;
	r->random = o->seed;
	r->seen.healed_ns = r->seen.converged_ns = -1;
}

void
load_key(struct run *r, const char *name, enum class class,
    enum regwire_level level)
{
	static uint32_t nonce;	/* a store may remember the run before */
	struct key *k = &r->seen.keys[r->seen.keys_cnt++];

	if (nonce == 0)
		nonce = (uint32_t)random64();
	(void)snprintf(k->name, sizeof(k->name), "%s", name);
	(void)snprintf(k->stored, sizeof(k->stored), "%s.%08" PRIx32, name,
	    nonce);
	k->class = class;
	k->level = level;
}

uint32_t
load_value(const struct run *r, const unsigned char *text)
{
	unsigned long v;
	char *end;

	/* strtoul(3) would also take blanks, a sign and leading zeros. */
	if (text[0] != 'v' || text[1] < '1' || text[1] > '9')
		return NO_VALUE;
	v = strtoul((const char *)text + 1, &end, 10);
	return *end != '\0' || v > r->seen.recs_cnt ? NO_VALUE : (uint32_t)v;
}

/* --- the schedule -------------------------------------------------------- */

int64_t
run_now(const struct run *r)
{
	return mono_now().ns - r->zero.ns;
}

void
load_begin(struct run *r, const struct driver *driver)
{
	(void)sigemptyset(&sigcont);
	(void)sigaddset(&sigcont, SIGCONT);
	(void)sigprocmask(SIG_BLOCK, &sigcont, NULL);
	r->driver = driver;
	r->zero = mono_now();
	r->next_due = r->next_progress = 0;
	if (!r->o->quiet)
		progress_enable(PROGRESS_NS);
}

int64_t
load_listening_since(const struct run *r)
{
	static int64_t since;

	if (sigtimedwait(&sigcont, NULL, &(struct timespec){ 0 }) == SIGCONT) {
		since = run_now(r);
		progress_erase();	/* The shell wrote below the chart. */
	}
	return since;
}

void
load_done(const struct run *r, struct rec *c)
{
	c->done = true;
	c->end = run_now(r);
	c->suspended = load_listening_since(r) > c->due;
}

static void
turn(struct run *r, int64_t until)
{
	int64_t now = run_now(r);

	if (now >= r->next_progress) {
		(void)load_listening_since(r);
		timeline_draw(r, now);
		r->next_progress = now + PROGRESS_NS;
	}
	r->driver->turn(r, until);
	(void)load_listening_since(r);	/* before new operations start */
}

/* Start the operation that is due, or leave it out. */
static void
take_due(struct run *r, enum phase phase)
{
	double gap = (double)NUM_NS_PER_S / r->o->rate;
	struct rec *c = recording_add(&r->seen, r->next_due, phase);

	/* Skipped or not, it takes its share of chance: the seed decides what
	 * comes next. */
	r->driver->choose(r, c);
	/* Later it would say nothing about this phase. */
	if (r->open >= r->driver->open_max ||
	    run_now(r) - r->next_due > LATE_NS) {
		r->seen.recs_cnt--;
		r->seen.skipped++;
	} else {
		r->driver->begin(r, c);
	}
	r->next_due += (int64_t)fmin(draw_exp(&r->random) * gap, GAP_MAX_NS);
}

void
load_until(struct run *r, int64_t until_ns, enum phase phase)
{
	int64_t now;

	r->phase = phase;
	while ((now = run_now(r)) < until_ns) {
		while (r->next_due <= now)
			take_due(r, phase);
		turn(r, r->next_due < until_ns ? r->next_due : until_ns);
	}
}

void
load_rest(struct run *r, int64_t until_ns, enum phase phase)
{
	while (r->next_due < until_ns)
		take_due(r, phase);
}

void
load_drain(struct run *r, int64_t limit_ns)
{
	int64_t limit = run_now(r) + limit_ns;

	while (r->open > 0 && run_now(r) < limit)
		turn(r, limit);
	r->next_due = run_now(r);
}

size_t
load_every(struct run *r, enum phase phase, bool put, int64_t limit_ns)
{
	size_t first = r->seen.recs_cnt;

	for (size_t k = 0; k < r->seen.keys_cnt; k++)
		for (unsigned int i = 1; i <= r->seen.net.cnt; i++) {
			struct rec *c =
			    recording_add(&r->seen, run_now(r), phase);

			c->key = (uint8_t)k;
			c->node = (uint8_t)i;
			c->level = (uint8_t)r->seen.keys[k].level;
			c->put = put;
			c->modify = r->seen.keys[k].class >= REGISTERS;
			r->driver->begin(r, c);
		}
	load_drain(r, limit_ns);
	return first;
}
