/* drive: see drive.h. */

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

#include "cmd/lincheck/common/wait.h"
#include "lib/base/exits.h"
#include "lib/cli/progress.h"
#include "lib/service/ready.h"

#define TICK_NS		(100 * NUM_NS_PER_MS)	/* for flushes and progress */
#define HINT_NS		(10 * NUM_NS_PER_S)	/* without any success */
#define HOLD_MIN_NS	(5 * NUM_NS_PER_MS)	/* so that holders overlap */
#define PROBE_GAP_NS	(200 * NUM_NS_PER_MS)	/* at one node */
#define PASS_NS		(10 * NUM_NS_PER_MS)	/* after a turn without work */
#define LEAVE_NS	(2 * NUM_NS_PER_S)	/* to exit at end of file */
#define HASTY_LEAVE_NS	(200 * NUM_NS_PER_MS)	/* after a signal */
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

/* --- what an idle seat does next ----------------------------------------- */

static void
send_request(struct drive *drive, struct seat *seat,
    const struct request *request)
{
	int status = seat_send(seat, request);

	if (status != EX_OK)
		abort_run(drive, status, seat->client.argv[0]);
}

/* Random pauses keep the clients from falling into step. */
static int64_t
draw_gap_ns(const struct drive_plan *plan, struct client_state *client)
{
	double mean_ns;

	if (plan->rate == 0)
		return 0;
	mean_ns = 1e9 * (double)plan->clients_cnt / (double)plan->rate;
	return (int64_t)(2 * mean_ns * erand48(client->random));
}

/* The pause is random, so that no node's reader always asks first. */
static void
pass_turn(struct seat *seat, struct turn *turn)
{
	double share = erand48(seat->client_state.random);
	int64_t extra_ns = (int64_t)(PASS_NS * share);

	turn->due = mono_after(turn->gap_ns + extra_ns);
	seat->request.is_probe = false;		/* It may probe again. */
}

static void
take_load_turn(struct drive *drive, struct seat *seat, struct turn *turn)
{
	struct client_state *client = &seat->client_state;
	struct request request;
	bool has_request;

	/* A client still does what it owes, because others may wait for it. */
	if (mono_passed(drive->end)) {
		turn->finished = turn->is_last || client->owed == NULL;
		turn->is_last = true;
	}
	if (turn->finished)
		return;
	has_request = workload_choose(drive->workload, client, &request);
	turn->gap_ns = draw_gap_ns(drive->plan, client);
	turn->due = mono_after(turn->gap_ns);
	if (has_request)
		send_request(drive, seat, &request);
	else
		pass_turn(seat, turn);
}

/* The final reads get more time for as long as they find new items. */
static void
extend_on_progress(struct drive *drive)
{
	if (drive->progress == workload_progress(drive->workload))
		return;
	drive->progress = workload_progress(drive->workload);
	drive->end = mono_after(drive->plan->settle_ns);
}

/*
 * A node that does not answer waits for the next round.  Otherwise it is asked
 * for all keys; only reads that consume might never come to an end.
 */
static void
take_final_turn(struct drive *drive, struct seat *seat, struct turn *turn)
{
	struct request request;

	extend_on_progress(drive);
	if (!workload_has_final(drive->workload, &seat->client_state))
		turn->finished = true;
	else if (turn->has_acted)
		turn->finished = seat->last_outcome == OP_INFO ||
		    (seat->request.consumes && mono_passed(drive->end));
	if (turn->finished)
		return;
	turn->has_acted = true;
	workload_choose_final(drive->workload, &seat->client_state, &request);
	send_request(drive, seat, &request);
}

static struct mono
time_of_turn(const struct drive *drive, const struct seat *seat,
    const struct turn *turn)
{
	int64_t due_ns = MAX(turn->due.ns, seat->restart_at.ns);

	if (seat->client_state.owed != NULL)
		due_ns = seat->last_answer.ns + MAX(turn->gap_ns, HOLD_MIN_NS);
	return (struct mono){ MIN(due_ns, drive->end.ns) };
}

/*
 * A spare seat acts while all earlier seats of its node hang.  Readers and
 * writers are counted apart, because a node may still serve one of the two.
 */
static bool
is_needed(const struct drive *drive, const struct seat *seat)
{
	const struct client_state *client = &seat->client_state;
	size_t index = (size_t)(seat - drive->seats);
	bool has_peer = false;

	if (client->owed != NULL)
		return true;
	if (drive->resting & NODE_BIT(client->node))
		return false;
	if (index < drive->plan->clients_cnt)
		return true;
	for (size_t i = client->node; i < index; i += drive->plan->nodes_cnt) {
		const struct seat *earlier = &drive->seats[i];
		bool prefers_reads = earlier->client_state.prefers_reads;

		if (prefers_reads != client->prefers_reads)
			continue;
		if (!seat_is_hanging(earlier, drive->patience_ns))
			return false;
		has_peer = true;
	}
	return has_peer || seat_is_hanging(&drive->seats[client->node],
	    drive->patience_ns);
}

/*
 * Probes must not displace the load.  So a node has one at a time, and no seat
 * makes two in a row.
 */
static bool
is_probe_due(const struct drive *drive, const struct seat *seat)
{
	size_t node = seat->client_state.node;

	if (!(drive->probed & ~drive->tally.reading & NODE_BIT(node)))
		return false;
	if (seat->request.is_probe || !mono_passed(seat->restart_at) ||
	    !mono_passed(drive->next_probe[node]))
		return false;
	for (size_t i = node; i < drive->seats_cnt; i += drive->plan->nodes_cnt)
		if (drive->seats[i].request.is_probe &&
		    drive->seats[i].state != SEAT_IDLE)
			return false;
	return true;
}

static void
send_probe(struct drive *drive, struct seat *seat)
{
	struct request request;

	workload_choose_probe(drive->workload, &seat->client_state, &request);
	drive->next_probe[seat->client_state.node] = mono_after(PROBE_GAP_NS);
	send_request(drive, seat, &request);
}

/* Let a seat act if it is due.  Returns when it next needs attention. */
static struct mono
serve_seat(struct drive *drive, struct seat *seat, struct turn *turn)
{
	struct mono due;

	if (seat->state != SEAT_IDLE || turn->finished)
		return seat_deadline(seat);
	if (drive->phase == PHASE_LOAD && !is_needed(drive, seat) &&
	    !mono_passed(drive->end))
		return drive->end;
	if (is_probe_due(drive, seat)) {
		send_probe(drive, seat);
		return seat_deadline(seat);
	}
	due = time_of_turn(drive, seat, turn);
	if (!mono_passed(due))
		return due;
	if (drive->phase == PHASE_LOAD)
		take_load_turn(drive, seat, turn);
	else
		take_final_turn(drive, seat, turn);
	if (seat->state == SEAT_IDLE && !turn->finished)
		return time_of_turn(drive, seat, turn);
	return seat_deadline(seat);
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
drive_begin_wait(struct drive *drive, const char *format, ...)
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
	size_t cnt = drive->seats_cnt;
	int64_t left_ns = mono_left_ns(until);
	struct timespec left = { .tv_sec = left_ns / NUM_NS_PER_S,
	    .tv_nsec = left_ns % NUM_NS_PER_S };
	struct pollfd fds[DRIVE_SEATS_MAX + 2];
	struct job_signal received;
	struct mono now;

	for (size_t i = 0; i < cnt; i++)
		fds[i] = (struct pollfd){ .fd = seat_poll_fd(&drive->seats[i]),
		    .events = POLLIN };
	fds[cnt] = (struct pollfd){ .fd = drive->signal_fd, .events = POLLIN };
	fds[cnt + 1] = (struct pollfd){ .fd = fd, .events = POLLIN };
	if (ppoll(fds, cnt + 2, &left, NULL) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
	now = mono_now();
	while (fds[cnt].revents != 0 && job_signals_next(&received))
		drive->result.signal = received.number;
	for (size_t i = 0; i < cnt; i++)
		seat_step(&drive->seats[i], fds[i].revents != 0, now);
}

static void
say_ready_once(struct drive *drive)
{
	if (drive->said_ready || drive->plan->ready_fd == -1 ||
	    drive->recorder->outcomes[OP_OK] == 0)
		return;
	ready_say(true, drive->plan->ready_fd);
	drive->said_ready = true;
}

bool
drive_step(struct drive *drive, int fd)
{
	struct mono wake = drive->next_tick;
	bool busy = false;

	if (drive->phase != PHASE_CLOSE && drive_is_aborted(drive))
		return false;
	for (size_t i = 0; i < drive->seats_cnt; i++) {
		struct seat *seat = &drive->seats[i];
		struct turn *turn = &drive->turns[i];

		wake = mono_earlier(wake, serve_seat(drive, seat, turn));
		busy |= !turn->finished || seat->state != SEAT_IDLE;
	}
	if (!busy)
		return false;
	wait_for_events(drive, fd, wake);
	say_ready_once(drive);
	if (mono_passed(drive->next_tick))
		do_periodic_work(drive);
	return true;
}

uint64_t
drive_find_slow_starters(const struct drive *drive)
{
	uint64_t slow = 0, started = 0;

	for (size_t i = 0; i < drive->plan->clients_cnt; i++) {
		const struct seat *seat = &drive->seats[i];

		if (seat_is_slow_to_start(seat))
			slow |= NODE_BIT(seat->client_state.node);
		else
			started |= NODE_BIT(seat->client_state.node);
	}
	return slow & ~started;
}

FILE *
drive_copy_history(const struct drive *drive, off_t skipped_len)
{
	FILE *copy = recorder_copy_history(drive->recorder, skipped_len);

	if (copy == NULL)
		return NULL;
	for (size_t i = 0; i < drive->seats_cnt; i++)
		seat_copy_open(&drive->seats[i], copy);
	if (fflush(copy) == EOF || ferror(copy) ||
	    lseek(fileno(copy), 0, SEEK_SET) == -1) {
		(void)fclose(copy);
		return NULL;
	}
	return copy;
}

/* --- the phases ---------------------------------------------------------- */

/* The first active_cnt seats begin to act at start. */
static void
begin_phase(struct drive *drive, enum drive_phase phase, size_t active_cnt,
    struct mono start)
{
	drive->phase = phase;
	if (phase != PHASE_FINAL)
		drive->long_wait_at = MONO_NEVER;
	for (size_t i = 0; i < drive->seats_cnt; i++)
		drive->turns[i] = (struct turn){ .due = start,
		    .finished = i >= active_cnt };
}

static void
finish_phase(struct drive *drive)
{
	while (drive_step(drive, -1))
		;
}

void
drive_finish_load(struct drive *drive)
{
	while (!mono_passed(drive->end) && drive_step(drive, -1))
		;
	drive_begin_wait(drive, "the answers to the last operations; see -T");
	finish_phase(drive);
}

void
drive_read_round(struct drive *drive, struct mono start)
{
	workload_begin_round(drive->workload);
	begin_phase(drive, PHASE_FINAL, drive->plan->nodes_cnt, start);
	finish_phase(drive);
}

void
drive_dismiss(struct drive *drive, size_t kept_cnt)
{
	if (drive_is_aborted(drive))
		return;
	for (size_t i = kept_cnt; i < drive->seats_cnt; i++)
		seat_dismiss(&drive->seats[i], LEAVE_NS);
	begin_phase(drive, PHASE_DISMISS, 0, mono_now());
	finish_phase(drive);
}

static void
prepare_seat(struct drive *drive, unsigned int index)
{
	const struct drive_plan *plan = drive->plan;
	struct seat *seat = &drive->seats[index];
	uint64_t seed = XXH64(&index, sizeof(index), plan->seed);
	struct client_state *client = &seat->client_state;

	client->node = index % plan->nodes_cnt;
	seat->node = plan->nodes[client->node];
	seat->tally = &drive->tally;
	seat->number = index + 1;
	seat->workload = drive->workload;
	seat->recorder = drive->recorder;
	seat->timeout_ns = plan->timeout_ns;
	seat->probe_timeout_ns = plan->timeout_ns;
	memcpy(client->random, &seed, sizeof(client->random));
	/* Otherwise all clients of a node that is cut off hang in a write. */
	client->prefers_reads = plan->workload.has_readers &&
	    index / plan->nodes_cnt % 2 == 1;
	client_init(&seat->client, plan->command, seat->node);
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
	drive->seats_cnt = plan->clients_cnt;
	if (plan->has_spares)
		drive->seats_cnt += MIN(SPARES_PER_NODE * plan->nodes_cnt,
		    DRIVE_SPARES_MAX);
	for (unsigned int i = 0; i < drive->seats_cnt; i++)
		prepare_seat(drive, i);
	drive->patience_ns = DRIVE_PATIENCE_NS;
	drive->end = mono_after(plan->load_ns);
	begin_phase(drive, PHASE_LOAD, drive->seats_cnt, mono_now());
	return drive;
}

struct drive_result
drive_close(struct drive *drive)
{
	struct recorder *recorder = drive->recorder;
	struct drive_result result;

	for (size_t i = 0; i < drive->seats_cnt; i++)
		seat_dismiss(&drive->seats[i], HASTY_LEAVE_NS);
	begin_phase(drive, PHASE_CLOSE, 0, mono_now());
	finish_phase(drive);
	if (recorder_flush(recorder) == -1)
		abort_run(drive, EX_IOERR, recorder->history_path);
	progress_erase();
	job_signals_close();
	for (size_t i = 0; i < drive->seats_cnt; i++)
		client_release(&drive->seats[i].client);
	workload_close(drive->workload);
	result = drive->result;
	free(drive);
	return result;
}
