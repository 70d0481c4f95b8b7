/*
 * load: start operations when they are due, even when earlier ones are slow.
 * Their latency counts from the time when they were due.
 *
 * A driver chooses the operations and carries them out: replica_clients.c for
 * our own replicas, probe_commands.c for the user's store.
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
/* An operation that is overdue by more than this is skipped. */
#define LATE_NS		NUM_NS_PER_S
/* This caps the gap between operations, which a tiny rate would overflow. */
#define GAP_MAX_NS	1e18

/* SIGCONT is blocked, so that it stays pending until we poll for it. */
static sigset_t sigcont;

/* --- random numbers ------------------------------------------------------- */

uint64_t
draw_below(uint64_t *random, uint64_t bound)
{
	/* This is the splitmix64 generator. */
	uint64_t x = *random += UINT64_C(0x9e3779b97f4a7c15);

	x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
	return (x ^ x >> 31) % bound;
}

/* Draw from the exponential distribution with mean 1, for Poisson arrivals. */
static double
draw_exponential(uint64_t *random)
{
	return -log(((double)draw_below(random, UINT64_C(1) << 52) + 1) /
	    (double)(UINT64_C(1) << 52));
}

/* --- keys and values ------------------------------------------------------ */

void
load_init(struct run *run, const struct options *options)
{
	run->options = run->recording.options = options;
	run->net.facts = &run->recording.facts;
	run->random = options->seed;
	run->recording.healed_ns = run->recording.converged_ns = -1;
}

void
load_add_key(struct run *run, const char *name, enum key_class class,
    enum regwire_level level)
{
	/* A random suffix keeps our keys apart from those of earlier runs. */
	static uint32_t nonce;
	struct key *key = &run->recording.keys[run->recording.keys_cnt++];

	if (nonce == 0)
		nonce = (uint32_t)random64();
	(void)snprintf(key->name, sizeof(key->name), "%s", name);
	(void)snprintf(key->stored, sizeof(key->stored), "%s.%08" PRIx32, name,
	    nonce);
	key->class = class;
	key->level = level;
}

uint32_t
load_parse_write_id(const struct run *run, const unsigned char *text)
{
	unsigned long value;
	char *end;

	/* strtoul(3) would also take blanks, a sign and leading zeros. */
	if (text[0] != 'v' || text[1] < '1' || text[1] > '9')
		return FOREIGN_VALUE;
	value = strtoul((const char *)text + 1, &end, 10);
	return *end != '\0' || value > run->recording.ops_cnt ? FOREIGN_VALUE :
	    (uint32_t)value;
}

/* --- the schedule --------------------------------------------------------- */

int64_t
load_now_ns(const struct run *run)
{
	return mono_now().ns - run->start.ns;
}

void
load_start_clock(struct run *run, const struct driver *driver)
{
	(void)sigemptyset(&sigcont);
	(void)sigaddset(&sigcont, SIGCONT);
	(void)sigprocmask(SIG_BLOCK, &sigcont, NULL);
	run->driver = driver;
	run->start = mono_now();
	run->next_due = run->next_progress = 0;
	if (!run->options->quiet)
		progress_enable(PROGRESS_NS);
}

int64_t
load_last_sigcont_ns(const struct run *run)
{
	static int64_t resumed_ns;

	if (sigtimedwait(&sigcont, NULL, &(struct timespec){ 0 }) == SIGCONT) {
		resumed_ns = load_now_ns(run);
		progress_erase();	/* The shell wrote below the chart. */
	}
	return resumed_ns;
}

void
load_mark_op_done(const struct run *run, struct op *op)
{
	op->done = true;
	op->end = load_now_ns(run);
	op->suspended = load_last_sigcont_ns(run) > op->due;
}

static void
show_progress_and_wait(struct run *run, int64_t until_ns)
{
	int64_t now = load_now_ns(run);

	if (now >= run->next_progress) {
		(void)load_last_sigcont_ns(run);
		timeline_draw(run, now);
		run->next_progress = now + PROGRESS_NS;
	}
	run->driver->await_answers(run, until_ns);
	/*
	 * Check for SIGCONT now.  Otherwise the next operations would be marked
	 * as suspended by an earlier stop.
	 */
	(void)load_last_sigcont_ns(run);
}

/* Start or skip the operation that is due, and schedule the next one. */
static void
start_due_operation(struct run *run, enum phase phase)
{
	double gap = (double)NUM_NS_PER_S / run->options->rate;
	struct op *op = recording_add_op(&run->recording, run->next_due, phase);

	/*
	 * Choose even an operation that will be skipped, so that the later
	 * choices depend only on the seed.
	 */
	run->driver->choose(run, op);
	/* A postponed operation would say nothing about its phase; skip it. */
	if (run->open_cnt >= run->driver->open_max ||
	    load_now_ns(run) - run->next_due > LATE_NS) {
		run->recording.ops_cnt--;
		run->recording.skipped++;
	} else {
		run->driver->begin(run, op);
	}
	run->next_due += (int64_t)fmin(draw_exponential(&run->random) * gap,
	    GAP_MAX_NS);
}

void
load_run_until(struct run *run, int64_t until_ns, enum phase phase)
{
	int64_t now;

	run->phase = phase;
	while ((now = load_now_ns(run)) < until_ns) {
		while (run->next_due <= now)
			start_due_operation(run, phase);
		show_progress_and_wait(run,
		    run->next_due < until_ns ? run->next_due : until_ns);
	}
}

void
load_start_overdue(struct run *run, int64_t until_ns, enum phase phase)
{
	while (run->next_due < until_ns)
		start_due_operation(run, phase);
}

void
load_drain(struct run *run, int64_t limit_ns)
{
	int64_t limit = load_now_ns(run) + limit_ns;

	while (run->open_cnt > 0 && load_now_ns(run) < limit)
		show_progress_and_wait(run, limit);
	run->next_due = load_now_ns(run);
}

size_t
load_access_all_keys(struct run *run, enum phase phase, bool is_put,
    int64_t limit_ns)
{
	size_t first = run->recording.ops_cnt;

	for (size_t key = 0; key < run->recording.keys_cnt; key++)
		for (unsigned int node = 1;
		    node <= run->recording.facts.nodes_cnt; node++) {
			struct op *op = recording_add_op(&run->recording,
			    load_now_ns(run), phase);

			op->key = (uint8_t)key;
			op->node = (uint8_t)node;
			op->level = (uint8_t)run->recording.keys[key].level;
			op->is_put = is_put;
			op->modify =
			    run->recording.keys[key].class >= REGISTERS;
			run->driver->begin(run, op);
		}
	load_drain(run, limit_ns);
	return first;
}
