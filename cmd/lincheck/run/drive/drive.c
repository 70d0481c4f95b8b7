/* drive: schedule the operations of all clients, and wait for their answers. */

#include "drive.h"

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#include "cmd/lincheck/common/long_wait_threshold.h"
#include "lib/base/exits.h"
#include "lib/cli/progress.h"
#include "lib/service/ready.h"

/* The history is flushed, and the progress redrawn, at this interval. */
#define TICK_NS		(100 * NUM_NS_PER_MS)
/* The user gets a hint if no operation succeeds for this long. */
#define HINT_NS		(10 * NUM_NS_PER_S)
/* A client holds a lock at least this long, so that others contend for it. */
#define HOLD_MIN_NS	(5 * NUM_NS_PER_MS)
/* The probes of one node are at least this far apart. */
#define PROBE_GAP_NS	(200 * NUM_NS_PER_MS)
/* A client that had nothing to do waits up to this much longer. */
#define SKIP_NS		(10 * NUM_NS_PER_MS)
/* A client has this long to exit after its input is closed. */
#define LEAVE_NS	(2 * NUM_NS_PER_S)
/* A client has only this long to exit if the run is aborted. */
#define ABORT_LEAVE_NS	(200 * NUM_NS_PER_MS)
#define SPARES_PER_NODE	8

bool
drive_is_aborted(const struct drive *drive)
{
	return drive->result.status != EX_OK || drive->result.signal != 0;
}

/* Report errno for this object, unless the run is ending anyway. */
static void
abort_run(struct drive *drive, int status, const char *object)
{
	if (drive->result.status != EX_OK)
		return;
	warn("%s", object);
	drive->result.status = status;
}

/* --- what an idle slot does next ----------------------------------------- */

static void
send_request(struct drive *drive, struct client_slot *slot,
    const struct request *request)
{
	int status = slot_send(slot, request);

	if (status != EX_OK)
		abort_run(drive, status, slot->client.argv[0]);
}

/* Random pauses keep the clients from falling into step. */
static int64_t
choose_random_pause_ns(const struct drive_plan *plan,
    struct client_state *client)
{
	double mean_ns;

	if (plan->rate == 0)
		return 0;
	mean_ns = 1e9 * (double)plan->clients_cnt / (double)plan->rate;
	return (int64_t)(2 * mean_ns * erand48(client->random));
}

/* The pause is random, so that no node's reader always asks first. */
static void
postpone_next_request(struct client_slot *slot, struct turn *turn)
{
	double share = erand48(slot->client_state.random);
	int64_t extra_ns = (int64_t)(SKIP_NS * share);

	turn->due = mono_after(turn->gap_ns + extra_ns);
	slot->request.is_probe = false;		/* The slot may probe again. */
}

static void
send_next_load_request(struct drive *drive, struct client_slot *slot,
    struct turn *turn)
{
	struct client_state *client = &slot->client_state;
	struct request request;
	bool has_request;

	/* A client still releases its lock, since others may wait for it. */
	if (mono_passed(drive->end)) {
		turn->finished = turn->is_last || client->owed_function == NULL;
		turn->is_last = true;
	}
	if (turn->finished)
		return;
	has_request = workload_choose_op(drive->workload, client, &request);
	turn->gap_ns = choose_random_pause_ns(drive->plan, client);
	turn->due = mono_after(turn->gap_ns);
	if (has_request)
		send_request(drive, slot, &request);
	else
		postpone_next_request(slot, turn);
}

/* The final reads get more time for as long as they find new items. */
static void
extend_deadline_on_progress(struct drive *drive)
{
	if (drive->progress == workload_final_read_progress(drive->workload))
		return;
	drive->progress = workload_final_read_progress(drive->workload);
	drive->end = mono_after(drive->plan->settle_ns);
}

/*
 * Send a node its next final read.  A node that did not answer waits for the
 * next round.  Dequeues might never find the queue empty, so only they also
 * stop at the deadline.
 */
static void
send_next_final_read(struct drive *drive, struct client_slot *slot,
    struct turn *turn)
{
	struct request request;

	extend_deadline_on_progress(drive);
	if (!workload_has_final_read_left(drive->workload, &slot->client_state))
		turn->finished = true;
	else if (turn->has_acted)
		turn->finished = slot->last_outcome == OP_INFO ||
		    (slot->request.consumes && mono_passed(drive->end));
	if (turn->finished)
		return;
	turn->has_acted = true;
	workload_choose_final_read(drive->workload, &slot->client_state,
	    &request);
	send_request(drive, slot, &request);
}

static struct mono
find_next_request_time(const struct drive *drive,
    const struct client_slot *slot, const struct turn *turn)
{
	int64_t due_ns = MAX(turn->due.ns, slot->restart_at.ns);

	if (slot->client_state.owed_function != NULL)
		due_ns = slot->last_answer.ns + MAX(turn->gap_ns, HOLD_MIN_NS);
	return (struct mono){ MIN(due_ns, drive->end.ns) };
}

/*
 * Should this slot send operations now?  A spare slot does so only while all
 * earlier slots of its node hang.  Readers and writers count separately,
 * because a node may still serve one kind.
 */
static bool
is_slot_needed(const struct drive *drive, const struct client_slot *slot)
{
	const struct client_state *client = &slot->client_state;
	size_t index = (size_t)(slot - drive->slots);
	bool has_peer = false;

	if (client->owed_function != NULL)
		return true;
	if (drive->resting & NODE_BIT(client->node))
		return false;
	if (index < drive->plan->clients_cnt)
		return true;
	for (size_t i = client->node; i < index; i += drive->plan->nodes_cnt) {
		const struct client_slot *earlier = &drive->slots[i];
		bool prefers_reads = earlier->client_state.prefers_reads;

		if (prefers_reads != client->prefers_reads)
			continue;
		if (!slot_is_hanging(earlier, drive->patience_ns))
			return false;
		has_peer = true;
	}
	return has_peer || slot_is_hanging(&drive->slots[client->node],
	    drive->patience_ns);
}

/*
 * Probes must not displace the load.  So a node has one at a time, and no slot
 * makes two in a row.
 */
static bool
is_probe_due(const struct drive *drive, const struct client_slot *slot)
{
	size_t node = slot->client_state.node;

	if (!(drive->probed & ~drive->tally.reading & NODE_BIT(node)))
		return false;
	if (slot->request.is_probe || !mono_passed(slot->restart_at) ||
	    !mono_passed(drive->next_probe[node]))
		return false;
	for (size_t i = node; i < drive->slots_cnt; i += drive->plan->nodes_cnt)
		if (drive->slots[i].request.is_probe &&
		    drive->slots[i].state != SLOT_IDLE)
			return false;
	return true;
}

static void
send_probe(struct drive *drive, struct client_slot *slot)
{
	struct request request;

	workload_choose_probe(drive->workload, &slot->client_state, &request);
	drive->next_probe[slot->client_state.node] = mono_after(PROBE_GAP_NS);
	send_request(drive, slot, &request);
}

/* Let a slot act if it is due.  Returns when it next needs attention. */
static struct mono
send_request_if_due(struct drive *drive, struct client_slot *slot,
    struct turn *turn)
{
	struct mono due;

	if (slot->state != SLOT_IDLE || turn->finished)
		return slot_deadline(slot);
	if (drive->phase == PHASE_LOAD && !is_slot_needed(drive, slot) &&
	    !mono_passed(drive->end))
		return drive->end;
	if (is_probe_due(drive, slot)) {
		send_probe(drive, slot);
		return slot_deadline(slot);
	}
	due = find_next_request_time(drive, slot, turn);
	if (!mono_passed(due))
		return due;
	if (drive->phase == PHASE_LOAD)
		send_next_load_request(drive, slot, turn);
	else
		send_next_final_read(drive, slot, turn);
	if (slot->state == SLOT_IDLE && !turn->finished)
		return find_next_request_time(drive, slot, turn);
	return slot_deadline(slot);
}

/* --- the loop of a phase ------------------------------------------------- */

static void
show_progress(const struct drive *drive)
{
	const uint64_t *outcomes = drive->recorder->outcomes;
	char heading[sizeof(drive->activity)];

	if (!progress_is_due() || drive->phase >= PHASE_DISMISS)
		return;
	if (drive->end.ns == MONO_NEVER.ns)
		(void)strlcpy(heading, drive->activity, sizeof(heading));
	else
		(void)snprintf(heading, sizeof(heading), "%s%" PRId64 "s left",
		    drive->phase == PHASE_FINAL ? "final reads, " : "",
		    howmany(mono_left_ns(drive->end), NUM_NS_PER_S));
	progress_show("%s: %" PRIu64 " ok, %" PRIu64 " failed, %" PRIu64
	    " indeterminate", heading, outcomes[OP_OK], outcomes[OP_FAIL],
	    outcomes[OP_INFO]);
}

void
drive_set_wait_reason(struct drive *drive, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(drive->awaited, sizeof(drive->awaited), format, args);
	va_end(args);
	drive->long_wait_at = mono_after(LONG_WAIT_NS);
}

static void
explain_long_wait(struct drive *drive)
{
	if (!drive->plan->is_verbose || !mono_passed(drive->long_wait_at))
		return;
	warnx("still waiting for %s", drive->awaited);
	drive->long_wait_at = MONO_NEVER;
}

static void
do_periodic_work(struct drive *drive)
{
	struct recorder *recorder = drive->recorder;

	drive->next_tick = mono_after(TICK_NS);
	if (recorder_flush(recorder) == -1)
		abort_run(drive, EX_IOERR, recorder->history_path);
	if (recorder->outcomes[OP_OK] == 0 && mono_passed(drive->hint_at)) {
		warnx("no operation has succeeded yet; see %s",
		    recorder->log_path);
		drive->hint_at = MONO_NEVER;
	}
	explain_long_wait(drive);
	show_progress(drive);
}

static void
wait_for_events(struct drive *drive, int fd, struct mono until)
{
	size_t cnt = drive->slots_cnt;
	int64_t left_ns = mono_left_ns(until);
	struct timespec left = { .tv_sec = left_ns / NUM_NS_PER_S,
	    .tv_nsec = left_ns % NUM_NS_PER_S };
	struct pollfd fds[DRIVE_SLOTS_MAX + 2];
	struct job_signal received;
	struct mono now;

	for (size_t i = 0; i < cnt; i++)
		fds[i] = (struct pollfd){ .fd = slot_poll_fd(&drive->slots[i]),
		    .events = POLLIN };
	fds[cnt] = (struct pollfd){ .fd = drive->signal_fd, .events = POLLIN };
	fds[cnt + 1] = (struct pollfd){ .fd = fd, .events = POLLIN };
	if (ppoll(fds, cnt + 2, &left, NULL) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
	now = mono_now();
	while (fds[cnt].revents != 0 && job_signals_next(&received))
		drive->result.signal = received.number;
	for (size_t i = 0; i < cnt; i++)
		slot_step(&drive->slots[i], fds[i].revents != 0, now);
}

static void
announce_ready_once(struct drive *drive)
{
	if (drive->said_ready || drive->plan->ready_fd == -1 ||
	    drive->recorder->outcomes[OP_OK] == 0)
		return;
	ready_announce(true, drive->plan->ready_fd);
	drive->said_ready = true;
}

bool
drive_step(struct drive *drive, int fd)
{
	struct mono wake = drive->next_tick;
	bool busy = false;

	if (drive->phase != PHASE_CLOSE && drive_is_aborted(drive))
		return false;
	for (size_t i = 0; i < drive->slots_cnt; i++) {
		struct client_slot *slot = &drive->slots[i];
		struct turn *turn = &drive->turns[i];

		wake = mono_earlier(wake,
		    send_request_if_due(drive, slot, turn));
		busy |= !turn->finished || slot->state != SLOT_IDLE;
	}
	if (!busy)
		return false;
	wait_for_events(drive, fd, wake);
	announce_ready_once(drive);
	if (mono_passed(drive->next_tick))
		do_periodic_work(drive);
	return true;
}

uint64_t
drive_find_slow_starters(const struct drive *drive)
{
	uint64_t slow = 0, started = 0;

	for (size_t i = 0; i < drive->plan->clients_cnt; i++) {
		const struct client_slot *slot = &drive->slots[i];

		if (slot_is_slow_to_start(slot))
			slow |= NODE_BIT(slot->client_state.node);
		else
			started |= NODE_BIT(slot->client_state.node);
	}
	return slow & ~started;
}

FILE *
drive_copy_history(const struct drive *drive, off_t skipped_len)
{
	FILE *copy = recorder_copy_history(drive->recorder, skipped_len);

	if (copy == NULL)
		return NULL;
	for (size_t i = 0; i < drive->slots_cnt; i++)
		slot_copy_pending_op(&drive->slots[i], copy);
	if (fflush(copy) == EOF || ferror(copy) ||
	    lseek(fileno(copy), 0, SEEK_SET) == -1) {
		(void)fclose(copy);
		return NULL;
	}
	return copy;
}

/* --- the phases ---------------------------------------------------------- */

/* The first active_cnt slots begin to act at start. */
static void
begin_phase(struct drive *drive, enum drive_phase phase, size_t active_cnt,
    struct mono start)
{
	drive->phase = phase;
	if (phase != PHASE_FINAL)
		drive->long_wait_at = MONO_NEVER;
	for (size_t i = 0; i < drive->slots_cnt; i++)
		drive->turns[i] = (struct turn){ .due = start,
		    .finished = i >= active_cnt };
}

static void
run_until_phase_ends(struct drive *drive)
{
	while (drive_step(drive, -1))
		;
}

void
drive_finish_load(struct drive *drive)
{
	while (!mono_passed(drive->end) && drive_step(drive, -1))
		;
	drive_set_wait_reason(drive,
	    "the answers to the last operations; see -T");
	run_until_phase_ends(drive);
}

void
drive_run_final_read_round(struct drive *drive, struct mono start)
{
	workload_begin_round(drive->workload);
	begin_phase(drive, PHASE_FINAL, drive->plan->nodes_cnt, start);
	run_until_phase_ends(drive);
}

void
drive_end_clients(struct drive *drive, size_t kept_cnt)
{
	if (drive_is_aborted(drive))
		return;
	for (size_t i = kept_cnt; i < drive->slots_cnt; i++)
		slot_begin_shutdown(&drive->slots[i], LEAVE_NS);
	begin_phase(drive, PHASE_DISMISS, 0, mono_now());
	run_until_phase_ends(drive);
}

static void
prepare_slot(struct drive *drive, unsigned int index)
{
	const struct drive_plan *plan = drive->plan;
	struct client_slot *slot = &drive->slots[index];
	uint64_t seed = XXH64(&index, sizeof(index), plan->seed);
	struct client_state *client = &slot->client_state;

	client->node = index % plan->nodes_cnt;
	slot->node = plan->nodes[client->node];
	slot->tally = &drive->tally;
	slot->number = index + 1;
	slot->workload = drive->workload;
	slot->recorder = drive->recorder;
	slot->timeout_ns = plan->timeout_ns;
	slot->probe_timeout_ns = plan->timeout_ns;
	memcpy(client->random, &seed, sizeof(client->random));
	/*
	 * Half of the clients prefer reads, or else all clients of an isolated
	 * node would hang in a write.
	 */
	client->prefers_reads = plan->workload.has_readers &&
	    index / plan->nodes_cnt % 2 == 1;
	client_init(&slot->client, plan->command, slot->node);
}

struct drive *
drive_open(const struct drive_plan *plan, struct recorder *recorder)
{
	const struct job_signal_options signals = { .all_fatal = true };
	struct drive *drive = calloc(1, sizeof(*drive));

	if (drive == NULL)
		err(EX_OSERR, NULL);
	drive->plan = plan;
	drive->recorder = recorder;
	drive->workload = workload_open(&plan->workload);
	if (!plan->quiet)
		progress_enable(TICK_NS);
	drive->hint_at = plan->quiet ? MONO_NEVER : mono_after(HINT_NS);
	(void)signal(SIGPIPE, SIG_IGN);
	drive->signal_fd = job_signals_open(&signals);
	if (drive->signal_fd == -1)
		err(EX_OSERR, "cannot set up signal handling");
	drive->slots_cnt = plan->clients_cnt;
	if (plan->has_spares)
		drive->slots_cnt += MIN(SPARES_PER_NODE * plan->nodes_cnt,
		    DRIVE_SPARES_MAX);
	for (unsigned int i = 0; i < drive->slots_cnt; i++)
		prepare_slot(drive, i);
	drive->patience_ns = DRIVE_PATIENCE_NS;
	drive->end = mono_after(plan->load_ns);
	begin_phase(drive, PHASE_LOAD, drive->slots_cnt, mono_now());
	return drive;
}

struct drive_result
drive_close(struct drive *drive)
{
	struct recorder *recorder = drive->recorder;
	struct drive_result result;

	for (size_t i = 0; i < drive->slots_cnt; i++)
		slot_begin_shutdown(&drive->slots[i], ABORT_LEAVE_NS);
	begin_phase(drive, PHASE_CLOSE, 0, mono_now());
	run_until_phase_ends(drive);
	if (recorder_flush(recorder) == -1)
		abort_run(drive, EX_IOERR, recorder->history_path);
	progress_erase();
	job_signals_close();
	for (size_t i = 0; i < drive->slots_cnt; i++)
		client_release(&drive->slots[i].client);
	workload_close(drive->workload);
	result = drive->result;
	free(drive);
	return result;
}
