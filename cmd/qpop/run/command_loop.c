/*
 * command_loop: the loop that gives messages to commands.
 *
 * One thread waits for the commands, passes their output on, settles their
 * messages and takes the next ones.  After a signal or a failure it takes no
 * more, and waits for the running commands.
 */

#include <sys/param.h>
#include <sys/resource.h>

#include <err.h>
#include <signal.h>
#include <stdlib.h>

#include "progress_report.h"
#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/predict_more_output.h"
#include "cmd/qpop/run/delivery/retry_policy.h"
#include "cmd/qpop/run/slot/slot.h"
#include "cmd/qpop/run/slot/snooze_listener.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define INSPECT_GAP_NS		(NUM_NS_PER_S / 10)
#define IDLE_INSPECT_GAP_NS	NUM_NS_PER_S
#define FILES_PER_SOURCE	\
	(64U + SINK_PENDING_COMMANDS_MAX * QUEUE_CLAIM_FDS)
#define FILES_PER_SLOT		10U
#define REPLACED_SLOTS_MAX	256U

struct run {
	struct input_queues inputs;
	struct pool pool;
	/* The first -P slots take jobs.  The others wait for late output. */
	struct slot *slots[QPOP_JOBS_MAX + REPLACED_SLOTS_MAX];
	size_t slots_cnt, slots_max;
	bool signals_readable;
	bool sigpipe_was_ignored;
	bool exhausted;		/* No further message is to be expected. */
	bool starved;		/* A free slot has found no job under -k. */
	struct mono inspected_at;
};

/* The reason why no more slots are filled in this turn of the loop. */
enum fill_result {
	FILL_NO_ROOM,		/* No slot can, or may, start a message. */
	FILL_NO_MESSAGE,
	FILL_UNFINISHED,	/* Events come first; then filling goes on. */
};

/* --- signals -------------------------------------------------------------- */

/* A suspended qpop must hold no lock of a queue. */
static void
pause_syncs_for_suspend(void *arg)
{
	const struct input_queues *inputs = arg;

	progress_erase();
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		sync_thread_pause(inputs->sources[i].sync_thread);
}

static void
resume_syncs_after_suspend(void *arg)
{
	const struct input_queues *inputs = arg;

	for (size_t i = 0; i < inputs->sources_cnt; i++)
		sync_thread_resume(inputs->sources[i].sync_thread);
}

static void
watch_signals(struct run *run)
{
	const struct job_signal_options options = {
		.report_ignored = spawn_shares_terminal(run->pool.options),
		.before_suspend = pause_syncs_for_suspend,
		.after_suspend = resume_syncs_after_suspend,
		.arg = &run->inputs,
	};
	int fd = job_signals_open(&options);

	if (fd == -1 || events_watch(fd, EPOLLIN, &run->signals_readable) == -1)
		err(EX_OSERR, NULL);
	run->sigpipe_was_ignored = signal(SIGPIPE, SIG_IGN) == SIG_IGN;
}

static size_t
count_busy_slots(const struct run *run)
{
	size_t cnt = 0;

	for (size_t i = 0; i < run->pool.options->jobs; i++)
		if (!slot_is_idle(run->slots[i]))
			cnt++;
	return cnt;
}

/* The first signal lets the commands finish.  Further ones reach them. */
static void
handle_signals(void *arg)
{
	struct run *run = arg;
	struct job_signal received;

	run->signals_readable = false;
	while (job_signals_next(&received)) {
		for (size_t i = 0; i < run->slots_cnt; i++)
			slot_record_terminal_signal(run->slots[i], &received);
		if (received.is_ignored)
			continue;
		if (run->pool.signal.number == 0) {
			run->pool.signal = received;
			queue_interrupt();
			sink_interrupt();
			report_interrupt(run->pool.options,
			    count_busy_slots(run));
			continue;
		}
		for (size_t i = 0; i < run->slots_cnt; i++)
			slot_interrupt(run->slots[i], &received);
		if (run->pool.out.reorder != NULL)
			reorder_stop_awaiting_reader(run->pool.out.reorder);
		sink_stop_awaiting_reader();
	}
}

/* --- the slots ------------------------------------------------------------ */

static bool
may_take_more(const struct run *run)
{
	return !run->exhausted && !pool_is_halting(&run->pool) &&
	    run->inputs.operand->taken < run->pool.options->count;
}

static bool
is_idle(const struct run *run)
{
	for (size_t i = 0; i < run->slots_cnt; i++)
		if (!slot_is_idle(run->slots[i]))
			return false;
	if (results_sync_count_busy(run->pool.out.syncs) > 0 ||
	    inputs_have_pending_acks(&run->inputs))
		return false;
	return run->pool.out.reorder == NULL ||
	    reorder_is_empty(run->pool.out.reorder);
}

static struct mono
next_periodic_check_time(const struct run *run)
{
	struct mono at = run->inspected_at;

	if (!is_idle(run))
		at.ns += INSPECT_GAP_NS;
	else if (run->pool.options->worker)
		at.ns += IDLE_INSPECT_GAP_NS;
	else
		at = MONO_NEVER;
	return at;
}

static void
close_replaced_slots(struct run *run)
{
	size_t kept_cnt = run->pool.options->jobs;

	for (size_t i = kept_cnt; i < run->slots_cnt; i++) {
		if (slot_is_idle(run->slots[i]))
			slot_close(run->slots[i]);
		else
			run->slots[kept_cnt++] = run->slots[i];
	}
	run->slots_cnt = kept_cnt;
}

static void
replace_lingering_slots(struct run *run)
{
	for (unsigned int i = 0; i < run->pool.options->jobs; i++) {
		if (run->slots_cnt == run->slots_max ||
		    !slot_can_be_replaced(run->slots[i]))
			continue;
		run->slots[run->slots_cnt++] = run->slots[i];
		run->slots[i] = slot_open(&run->pool, i + 1);
	}
}

static enum snooze_answer
snooze_job(void *arg, const struct snooze_request *request)
{
	const struct run *run = arg;

	for (size_t i = 0; i < run->slots_cnt; i++) {
		enum snooze_answer answer = slot_snooze(run->slots[i], request);

		if (answer != SNOOZE_NOT_RUNNING)
			return answer;
	}
	return SNOOZE_NOT_RUNNING;
}

/* Returns true if more output can be passed on without waiting. */
static bool
step_slots_and_forward_output(struct run *run)
{
	bool more_output;

	if (results_sync_reap_finished(run->pool.out.syncs) == -1)
		run->pool.error_status = EX_IOERR;
	for (size_t i = 0; i < run->slots_cnt; i++)
		slot_step(run->slots[i]);
	if (mono_passed(next_periodic_check_time(run))) {
		if (run->pool.out.reorder != NULL)
			reorder_check_cancellations(run->pool.out.reorder);
		for (size_t i = 0; i < run->slots_cnt; i++)
			slot_run_periodic_checks(run->slots[i]);
		run->inspected_at = mono_now();
	}
	more_output = mux_forward_output(run->pool.out.mux);
	for (size_t i = 0; i < run->slots_cnt; i++)
		slot_settle(run->slots[i]);
	close_replaced_slots(run);
	replace_lingering_slots(run);
	if (run->pool.out.reorder != NULL)
		more_output = reorder_spool_and_write(run->pool.out.reorder);
	return more_output;
}

/* Returns NULL if no slot has room.  *total is the room of all slots. */
static struct slot *
find_roomiest_slot(const struct run *run, uint64_t *total)
{
	struct slot *roomiest = NULL;
	uint64_t most = 0;

	*total = 0;
	for (size_t i = 0; i < run->pool.options->jobs; i++) {
		uint64_t room = slot_count_message_room(run->slots[i]);

		*total += room;
		if (room > most) {
			most = room;
			roomiest = run->slots[i];
		}
	}
	return roomiest;
}

/*
 * A job counts against -P until its result is durable.  Otherwise a kill would
 * cost more messages a try than there are slots.
 */
static bool
must_await_result_syncs(const struct run *run)
{
	size_t syncing_cnt = results_sync_count_busy(run->pool.out.syncs);

	return syncing_cnt > 0 &&
	    syncing_cnt + count_busy_slots(run) >= run->slots_cnt;
}

/*
 * Starting a command is slow, and those that have ended must not wait for many
 * starts.  So a turn has one take for commands, but one for each worker.
 */
static enum fill_result
fill_slots(struct run *run)
{
	size_t takes_left = run->pool.options->worker ? run->slots_cnt : 1;

	while (may_take_more(run) &&
	    !inputs_have_too_many_pending(&run->inputs)) {
		uint64_t total_room;
		struct slot *slot = find_roomiest_slot(run, &total_room);

		if (slot == NULL || must_await_result_syncs(run))
			break;
		if (takes_left == 0)
			return FILL_UNFINISHED;
		if (!slot_take_and_start_messages(slot, total_room))
			return FILL_NO_MESSAGE;
		takes_left--;
	}
	inputs_stop_prefetch(&run->inputs);
	return FILL_NO_ROOM;
}

/*
 * Give the sink its forecast.  If a slot has found no job, also ask for a sync,
 * because pending output may hold the key or the room that it needs.
 */
static void
tell_sink_if_more_will_come(struct run *run, enum fill_result filled)
{
	const struct input_queues *inputs = &run->inputs;
	const struct more_output_facts facts = {
		.has_jobs = !reorder_is_empty(run->pool.out.reorder),
		.may_take = filled != FILL_NO_ROOM,
		.is_taking = filled == FILL_UNFINISHED ||
		    inputs->awaited != NULL || inputs->batch_wait.waiting,
	};
	bool awaits_server = facts.may_take && inputs->awaited != NULL;

	sink_set_output_forecast(more_output_predict(inputs->operand, &facts));
	if (run->starved && !awaits_server &&
	    !reorder_has_output(run->pool.out.reorder))
		sink_request_commit();
}

/*
 * Under -k, the jobs that wait in the reorder buffer come before new messages.
 */
static enum fill_result
fill_slots_in_order(struct run *run)
{
	struct reorder_buffer *reorder = run->pool.out.reorder;
	uint64_t total_room;
	struct slot *slot = find_roomiest_slot(run, &total_room);
	enum fill_result filled = FILL_NO_ROOM;

	if (slot != NULL && !pool_is_halting(&run->pool) &&
	    slot_start_waiting_job(slot))
		filled = FILL_UNFINISHED;
	else if (reorder_has_room(reorder))
		filled = fill_slots(run);
	else
		inputs_stop_prefetch(&run->inputs);
	if (pool_is_halting(&run->pool))
		reorder_halt(reorder);
	run->starved = filled != FILL_UNFINISHED &&
	    find_roomiest_slot(run, &total_room) != NULL;
	tell_sink_if_more_will_come(run, filled);
	return filled;
}

/* --- the loop ------------------------------------------------------------- */

static struct mono
next_deadline(const struct run *run)
{
	struct mono at = mono_earlier(next_periodic_check_time(run),
	    progress_deadline());

	at = mono_earlier(at,
	    sink_deadline(inputs_have_pending_acks(&run->inputs)));
	for (size_t i = 0; i < run->slots_cnt; i++)
		at = mono_earlier(at, slot_deadline(run->slots[i]));
	if (run->pool.out.reorder != NULL)
		at = mono_earlier(at,
		    reorder_deadline(run->pool.out.reorder, run->starved));
	return at;
}

/* Do all that is due, and sleep.  Returns false when qpop has finished. */
static bool
run_one_turn(struct run *run)
{
	enum fill_result filled;
	struct mono deadline;
	bool more_output;

	if (run->signals_readable)
		handle_signals(run);
	snooze_listener_serve(snooze_job, run);
	more_output = step_slots_and_forward_output(run);
	inputs_settle_pending(&run->inputs);
	if (run->pool.out.reorder != NULL)
		filled = fill_slots_in_order(run);
	else
		filled = fill_slots(run);
	deadline = inputs_flush_dispositions(&run->inputs);
	if (filled == FILL_NO_MESSAGE && is_idle(run))
		run->exhausted = !inputs_expect_more(&run->inputs);
	if (!may_take_more(run)) {
		inputs_stop_prefetch(&run->inputs);
		if (filled == FILL_NO_MESSAGE)
			filled = FILL_NO_ROOM;
		for (size_t i = 0; i < run->slots_cnt; i++)
			slot_ask_idle_worker_to_exit(run->slots[i]);
		if (is_idle(run))
			return false;
	}
	report_progress(&run->inputs, run->pool.out.reorder);
	deadline = mono_earlier(deadline, next_deadline(run));
	if (more_output || filled == FILL_UNFINISHED) {
		events_wait(mono_now());
	} else if (filled == FILL_NO_MESSAGE) {
		inputs_wait(&run->inputs, is_idle(run), deadline);
		events_wait(mono_now());
	} else {
		events_wait(deadline);
	}
	return true;
}

/*
 * Many slots need many descriptors.  Commands keep the old limit.
 * Returns the number of replaced slots for which the limit has room.
 */
static size_t
raise_file_limit(const struct options *options)
{
	rlim_t sources = options->first_cnt + 1;
	rlim_t per_slot = FILES_PER_SLOT + QUEUE_CLAIM_FDS * sources;
	rlim_t needed = FILES_PER_SOURCE * sources + per_slot * options->jobs;
	rlim_t wanted = needed + per_slot * REPLACED_SLOTS_MAX;
	struct rlimit files;

	wanted += options->keep_order ? REORDER_FILES_WANTED : MUX_ORPHANS_MAX;
	if (getrlimit(RLIMIT_NOFILE, &files) == -1)
		return 0;
	if (files.rlim_cur < wanted) {
		files.rlim_cur = MIN(wanted, files.rlim_max);
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	if (files.rlim_cur < needed)
		return 0;
	return MIN(REPLACED_SLOTS_MAX, (files.rlim_cur - needed) / per_slot);
}

static int
choose_exit_status(struct run *run)
{
	const struct pool *pool = &run->pool;
	struct consumer *consumer = run->inputs.operand;
	bool lost_reader = sink_has_lost_reader();

	if (inputs_error(&run->inputs) != 0)
		return inputs_error(&run->inputs);
	if (pool->error_status != 0)
		return pool->error_status;
	if (pool->out.reorder != NULL && reorder_error(pool->out.reorder) != 0)
		return reorder_error(pool->out.reorder);
	if (sink_error() != 0)
		return sink_error();
	if (pool->signal.number == SIGTERM && pool->options->follow)
		return EX_OK;
	if (pool->signal.number != 0)
		return take_defer_exit_by_signal(consumer, pool->signal.number);
	if (sink_has_lost_qpush())
		return EX_IOERR;
	if (lost_reader && !run->sigpipe_was_ignored)
		return take_defer_exit_by_signal(consumer, SIGPIPE);
	if (lost_reader)
		return EX_IOERR;
	if (pool->stop_status != 0)
		return pool->stop_status;
	return inputs_choose_exit_status(&run->inputs);
}

static int
run_commands(struct run *run, struct consumer *consumer)
{
	const struct options *options = consumer->options;
	struct pool *pool = &run->pool;
	int status;

	run->slots_max = options->jobs + raise_file_limit(options);
	inputs_init(&run->inputs, consumer);
	pool->inputs = &run->inputs;
	pool->read_signals = handle_signals;
	pool->run = run;
	pool->out.mux = mux_open(options->jobs == 1);
	if (pool->out.mux == NULL || events_open() == -1)
		err(EX_OSERR, NULL);
	if (options->keep_order)
		pool->out.reorder = reorder_open(&run->inputs.sources[0],
		    pool->out.mux);
	/* Without -P, a job finds the results of all earlier ones complete. */
	if (pool->out.results != NULL && options->jobs > 1 && !options->once)
		pool->out.syncs = results_sync_open();
	for (unsigned int number = 1; number <= options->jobs; number++)
		run->slots[run->slots_cnt++] = slot_open(pool, number);
	watch_signals(run);
	snooze_listener_open();
	for (size_t i = 0; i < run->inputs.sources_cnt; i++)
		retry_warn_if_backoff_capped(options,
		    source_read_limits(&run->inputs.sources[i]).backoff_ns);
	report_start_progress_meter(options);
	run->inspected_at = mono_now();

	while (run_one_turn(run))
		;

	snooze_listener_close();
	for (size_t i = 0; i < run->inputs.sources_cnt; i++)
		source_sync_at_exit(&run->inputs.sources[i]);
	for (size_t i = 0; i < run->slots_cnt; i++)
		slot_close(run->slots[i]);
	report_summary(&run->inputs, pool_is_halting(pool));
	status = choose_exit_status(run);
	results_sync_close(pool->out.syncs);
	reorder_close(pool->out.reorder);
	mux_close(pool->out.mux,
	    options->quiet || pool->signal.number != 0);
	inputs_release(&run->inputs);
	events_close();
	return status;
}

int
command_loop_main(struct consumer *consumer)
{
	const struct options *options = consumer->options;
	struct run run = { .pool.options = options };
	int status = spawner_open(&run.pool.spawner, options);

	if (status != EX_OK)
		return status;
	if (options->results != NULL) {
		run.pool.out.results = results_open(options->results,
		    consumer->queue, options->group_name, options->direct);
		if (run.pool.out.results == NULL)
			status = EX_CANTCREAT;
	}
	if (status == EX_OK)
		status = run_commands(&run, consumer);
	results_close(run.pool.out.results);
	spawner_close(run.pool.spawner);
	return status;
}
