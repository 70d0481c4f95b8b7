/*
 * queue: random operations on a queue and on its naive twin;
 * after each of them everything the engine says must be what the twin says.
 *
 * The rounds go on for a fixed number of steps, and must take every shortcut of
 * the engine.  A round that differs prints its seed and its last steps.
 * Environment: SEED the first round's seed (1), STEPS of a round (200), and
 * TIME: go on for that many seconds instead; 0 means one round.
 * Several handles of one process stand for several processes: a lock, a holder
 * and an index of their own each; closing one is a process that dies.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <fcntl.h>
#include <time.h>

#include "queue_compare.h"
#include "queue_settlements.h"
#include "queue_twin.h"
#include "tap.h"
#include "lib/base/clock.h"
#include "lib/base/num.h"
#include "lib/queue/queue.h"

#define STEPS_IN_ALL	2000U

static char boot[32];
static unsigned int boots;

/* --- holders, processes, boots ------------------------------------------- */

static void
open_handle(int h)
{
	struct process *process = &processes[h];

	want_rc("open", queue_open(&handles[h], path, QUEUE_USE, NULL, NULL),
	    0);
	draw_tuning(handles[h]);
	want_rc("holder", queue_holder_open(handles[h],
	    &process->worker_holder), 0);
	want_rc("holder", queue_holder_open(handles[h],
	    &process->order_holder), 0);
}

static void
close_handle(int h)
{
	queue_holder_close(handles[h], processes[h].worker_holder);
	queue_holder_close(handles[h], processes[h].order_holder);
	queue_close(handles[h]);
	handles[h] = NULL;
	processes[h] = (struct process){ .turns_left = 0 };
}

static void
end_claim_by_death(int n)
{
	queue_claim_release(&tw->claim[n].c);
	twin_holder_died(tw, n);
}

/* The commands of a dead consumer in order have one holder, and end with it. */
static void
op_command_dies(void)
{
	int n = some_claim(RUN, RUN);

	if (n == -1 || (tw->claim[n].shared && !tw->claim[n].orphaned))
		return;
	step("the command of claim %d dies", n);
	for (int other = 0; other < TWIN_CLAIMS; other++)
		if (tw->claim[other].kind == RUN &&
		    tw->claim[other].c.holder == tw->claim[n].c.holder)
			end_claim_by_death(other);
}

/* The claim's command has inherited the descriptors of the shared holder. */
static void
make_orphan(struct twin_claim *k)
{
	k->c.holder_fd = dup(k->c.shared->fifo_fd);
	k->c.lock_fd = dup(k->c.shared->lock_fd);
	k->c.shared = NULL;
	k->orphaned = true;
}

/* A command with a holder of its own always outlives its consumer. */
static void
replace_process(int h, bool leaves_orphans)
{
	for (int n = 0; n < TWIN_CLAIMS; n++) {
		struct twin_claim *k = &tw->claim[n];

		if (k->kind == NO_CLAIM || k->handle != h || k->orphaned)
			continue;
		if (k->kind == RUN && k->in_order && leaves_orphans)
			make_orphan(k);
		else if (k->kind == STREAM || k->shared)
			end_claim_by_death(n);
	}
	close_handle(h);
	open_handle(h);
}

static void
op_process_dies(void)
{
	int h = (int)rnd(HANDLES);
	bool leaves_orphans = chance(50);

	step("process %d dies%s", h, leaves_orphans ? ", alone" : "");
	replace_process(h, leaves_orphans);
}

static void
op_boot(void)
{
	step("boot");
	for (int h = 0; h < HANDLES; h++)
		close_handle(h);
	for (int n = 0; n < TWIN_CLAIMS; n++)
		queue_claim_release(&tw->claim[n].c);
	twin_boot(tw);
	(void)snprintf(boot, sizeof(boot), "boot-%u", ++boots);
	(void)setenv("DSUTILS_BOOT_ID", boot, 1);
	for (int h = 0; h < HANDLES; h++)
		open_handle(h);
}

/* --- administration ------------------------------------------------------ */

/* Was its id pushed again since?  -1: that may be forgotten. */
static int
pushed_again(uint64_t i)
{
	int id = tw->m[i].id;

	if (id < 0 || tw->id_no[id] == 0 || tw->id_seq[id] <= i)
		return 0;
	return tw->ids + 1 - tw->id_no[id] <= tw->dedup_count ? 1 : -1;
}

static void
op_dead(void)
{
	int g = any_group(), rc, again, errnum = 0;
	uint64_t i = tw->cnt == 0 ? 0 : rnd(tw->cnt);
	bool back = chance(60), dead;

	for (uint64_t n = 0; n < tw->cnt &&
	    tw->m[i].cell[g].state != DEAD; n++)
		i = (i + 1) % tw->cnt;
	dead = tw->cnt > 0 && tw->m[i].cell[g].state == DEAD;
	if (!dead && chance(80))
		return;
	again = dead && back ? pushed_again(i) : 0;
	if (again == -1)
		return;
	step("dead %s %" PRIu64 " of %d", back ? "requeue" : "rm", i, g);
	rc = queue_requeue_or_rm_dead(any(), tw->group[g].no, back, &i, &errnum,
	    1);
	rc = of_one(rc, errnum);
	want_rc("dead", rc, again == 1 ? EEXIST : dead ? 0 : ENOMSG);
	if (!dead || again == 1)
		return;
	if (back) {
		twin_requeue(tw, g, i);
	} else {
		twin_finish(&tw->m[i].cell[g]);
		twin_give_id_back(tw, i);
	}
}

static void
op_nack(void)
{
	int n = some_claim(STREAM + (enum claim_kind)rnd(3), NO_CLAIM + 1);
	struct twin_claim *k = &tw->claim[n == -1 ? 0 : n];
	struct queue_hold hold;
	bool force = chance(40), free_it, fenced, finished;
	int errnum = 0, rc;
	uint64_t i;

	if (n == -1 || k->cnt == 0)
		return;
	i = k->seqs[rnd(k->cnt)];
	if (!twin_holds(tw, n, i, &fenced) || !tw->group[k->group].there)
		return;
	step("nack %" PRIu64 " of %d%s", i, k->group, force ? ", forced" : "");
	rc = queue_nack(any(), tw->group[k->group].no, force, &i, &errnum, 1);
	rc = of_one(rc, errnum);
	/* A stream may have taken it together with others. */
	if (errnum == EBUSY && !force && k->kind == STREAM && k->cnt > 1)
		return;
	/* Taken at most once, or purged: only its key is still held. */
	finished = !force && tw->m[i].cell[k->group].state != FLYING;
	want_rc("nack", rc, finished ? ENOMSG : 0);
	if (finished)
		return;
	free_it = force || k->kind == LEASE;
	/* Of a stream a run of plain messages is ended as a whole. */
	for (size_t s = 0; s < k->cnt; s++) {
		uint64_t j = k->seqs[s];
		int held;

		if (!twin_holds(tw, n, j, &fenced))
			continue;
		held = queue_get_hold_info(any(), tw->group[k->group].no, j,
		    &hold);
		want_rc("hold", held, 0);
		if (j == i && (free_it ? held != 0 : held != 1 ||
		    !hold.fenced))
			differs("nacked %" PRIu64 " is held as before", i);
		if (j != i && (k->kind != STREAM || tw->m[j].key >= 0 ||
		    tw->m[i].key >= 0) && (held != 1 || hold.fenced != fenced))
			differs("%" PRIu64 " was nacked with %" PRIu64, j, i);
		if (held == 0)
			twin_back(tw, k->group, j, false, 0);
		else
			tw->m[j].cell[k->group].fenced = hold.fenced;
	}
}

static enum queue_from
some_beginning(uint64_t *value, uint64_t *first)
{
	enum queue_from from = (enum queue_from)rnd(4);
	uint64_t i;

	*value = 0;
	*first = tw->cnt;
	if (from == QUEUE_NEW)
		return from;
	if (from == QUEUE_SEQ)
		*value = rnd(tw->cnt + 2);
	if (from == QUEUE_TIME)
		*value = tw->cnt == 0 ? 1 : (uint64_t)tw->m[rnd(tw->cnt)].ts +
		    rnd(2);
	for (i = 0; i < tw->cnt; i++)
		if (!tw->m[i].gone && (from == QUEUE_OLDEST ||
		    (from == QUEUE_SEQ && i >= *value) ||
		    (from == QUEUE_TIME && tw->m[i].ts >= (int64_t)*value)))
			break;
	*first = i;
	return from;
}

/* Of acknowledged plain messages whose holder lives nothing need be kept. */
static void
runs_dropped(int g)
{
	struct queue_hold hold;

	for (uint64_t i = 0; i < tw->cnt; i++) {
		struct cell *c = &tw->m[i].cell[g];
		int held;

		if (c->claim == 0 || tw->m[i].key >= 0 ||
		    tw->claim[c->claim - 1].kind != STREAM)
			continue;
		held = queue_get_hold_info(any(), tw->group[g].no, i, &hold);
		want_rc("hold", held, 0);
		if (held == 1)
			continue;
		if (!c->acked && !tw->claim[c->claim - 1].acked)
			differs("the claim on %" PRIu64 " was dropped", i);
		c->claim = 0;
		if (c->state == FLYING)
			c->state = WAIT;
	}
}

static void
op_group(void)
{
	static const char *const names[] = { "main", "one", "two", "three" };
	enum queue_from from;
	int g = (int)rnd(TWIN_GROUPS), others = 0;
	uint64_t value, first, got = 0;
	uint32_t no;

	from = some_beginning(&value, &first);
	for (int i = 0; i < TWIN_GROUPS; i++)
		others += i != g && tw->group[i].there;
	if (!tw->group[g].there) {
		step("group %d added from %d %" PRIu64 ": %" PRIu64, g,
		    (int)from, value, first);
		want_rc("group_add", queue_group_add(any(), names[g], from,
		    value, &got), 0);
		twin_group_begins(tw, g, first);
		want_rc("group", queue_find_group(any(), names[g], &no), 0);
		tw->group[g].no = no;
		runs_dropped(g);
		want_u("its first", got, first);
	} else if (chance(60)) {
		step("group %d reset to %d %" PRIu64 ": %" PRIu64, g,
		    (int)from, value, first);
		want_rc("group_reset", queue_group_reset(any(),
		    tw->group[g].no, from, value, &got), 0);
		want_u("its first", got, first);
		for (uint64_t i = 0; i < first; i++)
			if (tw->m[i].cell[g].state == WAIT ||
			    tw->m[i].cell[g].state == FLYING)
				twin_give_id_back(tw, i);
		twin_reset(tw, g, first);
		runs_dropped(g);
	} else {
		step("group %d removed", g);
		want_rc("group_remove", queue_group_remove(any(),
		    tw->group[g].no), others > 0 ? 0 : EBUSY);
		if (others > 0)
			twin_group_ends(tw, g);
	}
	if (tw->group[g].there)
		want_rc("the same again", queue_group_add(any(), names[g],
		    QUEUE_NEW, 0, &got), EEXIST);
}

static void
op_find(void)
{
	int g = any_group(), got;
	uint64_t i = rnd(tw->cnt + 2);
	struct queue_message m;
	enum queue_state s;

	step("find %" PRIu64, i);
	got = queue_find(any(), tw->group[g].no, i, &m, &s);
	if (got == -1 || (got == 0 && i < tw->cnt && !twin_removable(tw, i)) ||
	    (got == 1 && (i >= tw->cnt || m.seq != i)))
		differs("find %" PRIu64 ": %d", i, got);
	if (got == 1)
		same_message(&m);
}

/* What cancelling should say: 0, an errno, or -1: that is not to be tried. */
static int
may_cancel(const struct cell *c)
{
	enum claim_kind kind = c->claim == 0 ? NO_CLAIM :
	    tw->claim[c->claim - 1].kind;

	if (kind == STREAM)	/* the row of a run may be gone with a purge */
		return c->state == FLYING && !c->fenced ? EBUSY : -1;
	if (kind == RUN)
		return EINPROGRESS;
	return c->state == WAIT || c->state == FLYING ? 0 : ENOMSG;
}

static void
op_cancel(void)
{
	int g = any_group(), errnum = 0, want, rc;
	uint64_t i = tw->cnt == 0 ? 0 : rnd(tw->cnt);
	struct cell *c = &tw->m[i].cell[g];

	if (tw->cnt == 0 || (want = may_cancel(c)) == -1)
		return;
	step("cancel %" PRIu64 " of %d", i, g);
	rc = queue_cancel(any(), tw->group[g].no, &i, &errnum, 1);
	want_rc("cancel", of_one(rc, errnum), want);
	if (want != 0 && want != EINPROGRESS)
		return;
	twin_fence(tw, g, i, true);
	twin_finish(c);
	twin_give_id_back(tw, i);
}

static void
op_purge(void)
{
	uint64_t got = 0;
	int g = any_group();

	step("purge %d", g);
	want_rc("purge", queue_purge(any(), tw->group[g].no, &got), 0);
	want_u("purged", got, twin_purge(tw, g));
	runs_dropped(g);
}

static void
op_set(void)
{
	static const char *const names[] = { "max-messages", "max-per-key",
		"closed", "paused" };
	size_t which = rnd(4);
	uint64_t v = chance(50) ? 0 : 1 + rnd(which == 0 ? 60 : 15);
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64, v);
	if (which >= 2)
		(void)snprintf(text, sizeof(text), "%s", (v = chance(25)) ?
		    "yes" : "no");
	step("set %s=%s", names[which], text);
	want_rc("set", queue_set_attribute(any(), names[which], text), 0);
	switch (which) {
	case 0: tw->max_messages = v; break;
	case 1: tw->max_per_key = v; break;
	case 2: tw->closed = v; break;
	default: tw->paused = v;
	}
}

/* Once a round: when the window shrinks, what falls out of it goes bit by bit. */
static void
set_window(void)
{
	static const char *const sizes[] = { "0", "7", "30", "100000",
		"1000000", "1000000" };
	const char *size = sizes[rnd(6)];

	tw->dedup_count = strtoull(size, NULL, 10);
	step("set dedup-count=%s", size);
	want_rc("set", queue_set_attribute(any(), "dedup-count", size), 0);
}

static void
unscanned(void)
{
	for (int g = 0; g < TWIN_GROUPS; g++)
		tw->group[g].scanned = false;
}

static void
op_compact(void)
{
	uint64_t freed;

	step("compact");
	want_rc("compact", queue_compact(any(), &freed), 0);
}

static void
op_repair(void)
{
	step("repair");
	want_rc("repair", queue_repair(any()), 0);
	unscanned();
}

/* Somebody deletes what is derived; the next process makes it anew. */
static void
op_index_gone(void)
{
	char name[600];
	struct dirent *e;
	DIR *dir;
	int h = (int)rnd(HANDLES);
	uint32_t no;

	step("the index is deleted");
	(void)snprintf(name, sizeof(name), "%s/index", path);
	if ((dir = opendir(name)) == NULL)
		tap_bail("%s", name);
	while ((e = readdir(dir)) != NULL)
		(void)unlinkat(dirfd(dir), e->d_name, 0);
	(void)closedir(dir);
	replace_process(h, false);
	/* It finds none; the others still have theirs open, and notice. */
	want_rc("group", queue_find_group(handles[h], "nobody", &no), ESRCH);
	unscanned();
}

/* --- rounds -------------------------------------------------------------- */

static const struct {
	unsigned int weight;
	void (*op)(void);
} ops[] = {
	{ 20, op_push }, { 16, op_take }, { 24, op_settle }, { 8, op_receipt },
	{ 3, op_command_dies }, { 3, op_process_dies }, { 1, op_boot },
	{ 4, op_dead }, { 2, op_nack }, { 3, op_cancel }, { 3, op_find },
	{ 2, op_group }, { 1, op_purge }, { 3, op_set }, { 2, op_compact },
	{ 1, op_repair }, { 1, op_index_gone }, { 6, op_try_again },
	{ 30, op_work_unseen },
};

/* Make one random step once no due time is near. */
static void
one_step(void)
{
	unsigned int all = 0, pick;
	int64_t when = 0;
	size_t i;

	step_began = wall_now_ns();
	while (due_within(step_began, step_began + SETTLE_NS, &when)) {
		struct timespec ts = { 0, 10000000 };

		(void)nanosleep(&ts, NULL);
		step_began = wall_now_ns();
	}
	for (i = 0; i < sizeof(ops) / sizeof(*ops); i++)
		all += ops[i].weight;
	pick = (unsigned int)rnd(all);
	for (i = 0; pick >= ops[i].weight; i++)
		pick -= ops[i].weight;
	ops[i].op();
	compare();
	if (rnd(40) == 0)
		verify(any());
	if (due_within(step_began, wall_now_ns(), &when))
		longjmp(over, UNSURE);
}

static int
play(unsigned int steps_max)
{
	static const struct queue_create how = { .mode = 0666,
		.gid = (gid_t)-1, .segment = 64 << 10 };
	volatile int result;
	uint32_t no;

	memset(tw, 0, sizeof(*tw));
	tw->group[0].there = true;
	tw->small_window = seed % 3 != 1;
	/* Only plain messages can be taken in bulk. */
	tw->keyed_percent = seed % 2 == 0 ? 0 : 60;
	tw->has_delays = seed % 5 < 2;
	state = seed * 7919;
	steps = 0;
	(void)snprintf(path, sizeof(path), "%s/q%" PRIu64, tap_tmpdir(), seed);
	(void)snprintf(boot, sizeof(boot), "boot-%u", ++boots);
	(void)setenv("DSUTILS_BOOT_ID", boot, 1);
	if (queue_create(path, &how) == -1)
		tap_bail("%s", path);
	result = setjmp(over);
	if (result == SAME) {
		for (int h = 0; h < HANDLES; h++)
			open_handle(h);
		want_rc("group", queue_find_group(handles[0], "main", &no), 0);
		tw->group[0].no = no;
		set_window();
		while (steps < steps_max)
			one_step();
		verify(any());
	}
	for (int n = 0; n < TWIN_CLAIMS; n++)
		queue_claim_release(&tw->claim[n].c);
	for (int h = 0; h < HANDLES; h++)
		close_handle(h);
	if (result != DIFFERS && queue_remove(path) == -1)
		tap_bail("%s", path);
	return result;
}

static uint64_t
number(const char *name, uint64_t otherwise)
{
	const char *text = getenv(name);

	return text != NULL && *text != '\0' ? strtoull(text, NULL, 10) :
	    otherwise;
}

/* A stall can change the course of a round, so it may miss a shortcut. */
static bool
needs_more_steps(uint64_t done)
{
	for (size_t i = 0; i < SHORTCUTS; i++)
		if (shortcut_counts[i] == 0)
			return done < 5 * STEPS_IN_ALL;
	return done < STEPS_IN_ALL;
}

int
main(void)
{
	uint64_t first = number("SEED", 1), all = 0, unsure = 0;
	uint64_t seconds = number("TIME", UINT64_MAX);
	unsigned int steps_max = (unsigned int)number("STEPS", 200);
	bool timed = seconds != UINT64_MAX;
	struct mono end = MONO_NEVER;
	int result;

	if ((tw = calloc(1, sizeof(*tw))) == NULL)
		tap_bail("calloc");
	if (timed)
		end = mono_after((int64_t)seconds * NUM_NS_PER_S);
	seed = first;
	do {
		printf("# seed %" PRIu64 "\n", seed);
		(void)fflush(stdout);
		result = play(steps_max);
		/* A round that was cut short is replaced by another. */
		if (result == UNSURE)
			unsure++;
		else
			all += steps;
		seed++;
	} while (result != DIFFERS && !mono_passed(end) &&
	    (timed || needs_more_steps(all)));
	for (size_t i = 0; i < SHORTCUTS && result != DIFFERS && !timed; i++)
		ok(shortcut_counts[i] > 0, "%s: %" PRIu64, shortcut_names[i],
		    shortcut_counts[i]);
	ok(result != DIFFERS, "%" PRIu64 " rounds, %" PRIu64 " steps (%"
	    PRIu64 " rounds cut short by time) like the twin", seed - first,
	    all, unsure);
	free(tw);
	return tap_end();
}
