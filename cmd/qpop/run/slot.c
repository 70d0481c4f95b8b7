/*
 * slot: see slot.h.
 *
 *	EMPTY -> RUNNING -> [DISMISSED] -> [STOPPING] -> ENDED -> EMPTY
 *
 * A command goes through these states once for its messages.  A worker stays
 * RUNNING while its messages come and go.
 */

#include "slot.h"

#include <sys/param.h>

#include <err.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/qpop/io/events.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "outcome.h"
#include "worker.h"

#define HELD_BYTES_MAX	(16U << 20)
#define DISMISSAL_NS	(10 * NUM_NS_PER_S)

enum slot_state {
	SLOT_EMPTY,		/* The slot has no process. */
	SLOT_RUNNING,
	SLOT_DISMISSED,		/* The worker has got end of file. */
	SLOT_STOPPING,		/* We have told all processes to end. */
	SLOT_ENDED,		/* The last output is yet to be passed on. */
};

struct slot {
	struct pool *pool;
	unsigned int number;
	enum slot_state state;
	enum end_reason end;	/* Why the current process ends. */
	struct job *job;	/* It is NULL while the slot is empty. */
	struct mono time_limit;	/* For a command, or a dismissed worker. */

	struct deliveries running;	/* A command works on these. */
	struct deliveries ended;	/* These wait for their output. */
	/* These two count all messages of the slot and of its worker. */
	uint64_t held_cnt;
	uint64_t held_bytes;

	struct relay_channel *channel;
	struct errlog errlog;
	struct result *result;	/* It is NULL without --results. */
	struct place *place;	/* It is NULL without -k. */
	int report_fd;		/* Descriptor 3 of a command with -b, or -1. */

	struct worker *worker;	/* It is NULL without --worker. */
	/* A worker inherits these, to keep its messages if qpop is killed. */
	struct queue_holder *holders[SUPPLY_SOURCES_MAX];
};

bool
pool_is_halting(const struct pool *pool)
{
	if (pool->order != NULL && order_error(pool->order) != 0)
		return true;
	return pool->signal.number != 0 || pool->error_status != 0 ||
	    pool->stop_status != 0 || relay_error(pool->relay) != 0 ||
	    supply_error(pool->supply) != 0 || chain_has_failed();
}

struct slot *
slot_open(struct pool *pool, unsigned int number)
{
	struct slot *slot = malloc(sizeof(*slot));

	if (slot == NULL)
		err(EX_OSERR, NULL);
	*slot = (struct slot){ .pool = pool, .number = number,
	    .channel = relay_get_channel(pool->relay, number - 1),
	    .errlog.fd = -1, .report_fd = -1 };
	TAILQ_INIT(&slot->running);
	TAILQ_INIT(&slot->ended);
	if (pool->options->worker)
		slot->worker = worker_open(pool->options, &pool->health,
		    number);
	return slot;
}

void
slot_close(struct slot *slot)
{
	const struct supply *supply = slot->pool->supply;

	for (size_t i = 0; i < supply->sources_cnt; i++)
		queue_holder_close(supply->sources[i].consumer->q,
		    slot->holders[i]);
	worker_close(slot->worker);
	free(slot);
}

bool
slot_is_idle(const struct slot *slot)
{
	return slot->held_cnt == 0 &&
	    (slot->state == SLOT_EMPTY || slot->state == SLOT_RUNNING);
}

static bool
is_working(const struct slot *slot)
{
	if (slot->worker != NULL)
		return !TAILQ_EMPTY(worker_sent(slot->worker));
	return !TAILQ_EMPTY(&slot->running);
}

/* --- giving messages up -------------------------------------------------- */

static void
add_to_held(struct slot *slot, const struct deliveries *list)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, list, link) {
		slot->held_cnt++;
		slot->held_bytes += delivery->message.payload_len;
	}
}

static void
subtract_from_held(struct slot *slot, const struct deliveries *list)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, list, link) {
		slot->held_cnt--;
		slot->held_bytes -= delivery->message.payload_len;
	}
}

static void
decide_fates(struct slot *slot, struct deliveries *list)
{
	subtract_from_held(slot, list);
	while (!TAILQ_EMPTY(list)) {
		struct delivery *delivery = TAILQ_FIRST(list);

		if (slot->pool->stop_status == 0)
			slot->pool->stop_status = outcome_check_stop(delivery);
		outcome_decide(delivery, &slot->errlog);
		if (slot->place != NULL)
			place_collect(slot->place, delivery, list);
		else
			source_collect(delivery, list);
	}
}

/* Put back the messages for which no process will be started. */
static void
return_unstarted(struct slot *slot)
{
	if (slot->worker != NULL)
		worker_withdraw(slot->worker, &slot->running);
	subtract_from_held(slot, &slot->running);
	if (slot->place != NULL)
		place_put_off(slot->place, &slot->running);
	else
		source_return_unseen(&slot->running);
}

static void
leave_place(struct slot *slot)
{
	if (slot->place != NULL)
		place_leave(slot->place);
	slot->place = NULL;
}

/* --- starting ------------------------------------------------------------ */

/* Set the plan's stdout and stderr.  Returns an exit status. */
static int
open_outputs(struct slot *slot, struct spawn_plan *plan)
{
	const struct pool *pool = slot->pool;

	*plan = (struct spawn_plan){ .slot_number = slot->number,
	    .stdin_fd = -1, .stdout_fd = -1, .report_fd = -1 };
	if (pool->results != NULL) {
		slot->result = result_open(pool->results,
		    &TAILQ_FIRST(&slot->running)->message);
		if (slot->result == NULL)
			return EX_IOERR;
		slot->errlog.fd = result_stderr_file(slot->result);
		plan->stdout_fd = result_stdout(slot->result);
		plan->stderr_fd = result_stderr(slot->result);
		return EX_OK;
	}
	plan->stderr_fd = spawn_make_log_file("stderr");
	if (plan->stderr_fd == -1)
		return spawn_report_errno(pool->spawner);
	slot->errlog.fd = plan->stderr_fd;
	slot->errlog.temporary = true;
	if (slot->place != NULL)
		plan->stdout_fd = place_connect(slot->place);
	else if (pool->options->jobs > 1)
		plan->stdout_fd = relay_connect(slot->channel);
	else
		return EX_OK;
	if (plan->stdout_fd == -1)
		return spawn_report_errno(pool->spawner);
	return EX_OK;
}

/* Free all that belongs to one process. */
static void
release_process(struct slot *slot)
{
	job_close(slot->job);
	slot->job = NULL;
	result_close(slot->result);
	slot->result = NULL;
	if (slot->errlog.temporary)
		close_if_open(&slot->errlog.fd);
	slot->errlog = (struct errlog){ .fd = -1 };
	close_if_open(&slot->report_fd);
	slot->state = SLOT_EMPTY;
	slot->end = END_BY_ITSELF;
}

static int
launch_command(struct slot *slot, struct spawn_plan *plan)
{
	const struct pool *pool = slot->pool;
	struct delivery *delivery = TAILQ_FIRST(&slot->running);
	int status;

	if (pool->options->batch > 1) {
		slot->report_fd = spawn_make_log_file("fates");
		if (slot->report_fd == -1)
			return spawn_report_errno(pool->spawner);
	}
	plan->report_fd = slot->report_fd;
	if (pool->order != NULL)
		plan->held_fds_cnt = queue_holder_fds(order_holder(pool->order),
		    plan->held_fds);
	else
		plan->held_fds_cnt = queue_claim_fds(source_claim_of(delivery),
		    plan->held_fds);
	status = spawn_command(pool->spawner, plan, &slot->running, &slot->job);
	/* Under -k, a retry does not read the messages again. */
	if (slot->place == NULL)
		TAILQ_FOREACH(delivery, &slot->running, link)
			delivery_drop_bytes(delivery);
	slot->time_limit = mono_after(pool->options->limit_ns);
	return status;
}

static int
launch_worker(struct slot *slot, struct spawn_plan *plan)
{
	const struct pool *pool = slot->pool;
	struct worker *worker = slot->worker;
	int status;

	for (size_t i = 0; i < pool->supply->sources_cnt; i++)
		plan->held_fds_cnt += queue_holder_fds(slot->holders[i],
		    plan->held_fds + plan->held_fds_cnt);
	if (worker_connect(worker, &plan->stdin_fd, &plan->report_fd) == -1)
		status = spawn_report_errno(pool->spawner);
	else
		status = spawn_worker(pool->spawner, plan,
		    worker_answer_path(worker), &slot->job);
	close_if_open(&plan->stdin_fd);
	close_if_open(&plan->report_fd);
	return status;
}

static void
on_failed_start(struct slot *slot, int status)
{
	const struct delivery *first = TAILQ_FIRST(&slot->running);

	release_process(slot);
	if (status == EX_DATAERR && first != NULL &&
	    first->end == END_REFUSED) {
		decide_fates(slot, &slot->running);
		return;
	}
	if (slot->worker != NULL)
		worker_disconnect(slot->worker);
	return_unstarted(slot);
	if (status == EX_NOTFOUND || status == EX_CANNOTRUN)
		slot->pool->stop_status = status;
	else
		slot->pool->error_status = status;
}

/* The command runs without the messages that cannot be its arguments. */
static void
give_up_refused(struct slot *slot)
{
	struct deliveries refused = TAILQ_HEAD_INITIALIZER(refused);
	struct delivery *delivery, *next = NULL;

	TAILQ_FOREACH_SAFE(delivery, &slot->running, link, next)
		if (delivery->end == END_REFUSED)
			delivery_move(delivery, &slot->running, &refused);
	decide_fates(slot, &refused);
}

static void
start_process(struct slot *slot)
{
	struct spawn_plan plan;
	int status = open_outputs(slot, &plan);

	if (status == EX_OK && slot->worker != NULL)
		status = launch_worker(slot, &plan);
	else if (status == EX_OK)
		status = launch_command(slot, &plan);
	if (slot->place != NULL)
		close_if_open(&plan.stdout_fd);
	if (status != EX_OK) {
		on_failed_start(slot, status);
		return;
	}
	slot->state = SLOT_RUNNING;
	if (slot->pool->options->argument)
		give_up_refused(slot);
}

/* Send the worker its waiting messages, and start it if need be. */
static void
feed_worker(struct slot *slot)
{
	struct deliveries refused = TAILQ_HEAD_INITIALIZER(refused);

	if (slot->state != SLOT_EMPTY && slot->state != SLOT_RUNNING)
		return;
	if (pool_is_halting(slot->pool))
		return_unstarted(slot);
	worker_send_waiting(slot->worker, slot->errlog.copied, &refused);
	decide_fates(slot, &refused);
	if (slot->state == SLOT_EMPTY && is_working(slot))
		start_process(slot);
	worker_write_input(slot->worker);
}

uint64_t
slot_room(const struct slot *slot)
{
	uint64_t room = slot->pool->options->batch - slot->held_cnt;

	if (slot_is_idle(slot))
		return room;
	if (slot->worker == NULL || slot->state != SLOT_RUNNING ||
	    slot->held_bytes >= HELD_BYTES_MAX ||
	    !worker_accepts_more(slot->worker))
		return 0;
	return room;
}

/* Make the holders that are missing.  Returns 0, or -1 if a queue fails. */
static int
open_holders(struct slot *slot)
{
	const struct supply *supply = slot->pool->supply;

	for (size_t i = 0; i < supply->sources_cnt; i++) {
		struct consumer *consumer = supply->sources[i].consumer;

		if (slot->holders[i] == NULL &&
		    queue_holder_open(consumer->q, &slot->holders[i]) == -1) {
			take_failed(consumer, NULL);
			return -1;
		}
	}
	return 0;
}

bool
slot_fill_from_order(struct slot *slot)
{
	slot->place = order_start_job(slot->pool->order, &slot->running);
	if (slot->place == NULL)
		return false;
	add_to_held(slot, &slot->running);
	start_process(slot);
	if (slot->state == SLOT_EMPTY)
		leave_place(slot);
	return true;
}

bool
slot_fill(struct slot *slot, uint64_t total_room)
{
	struct deliveries taken = TAILQ_HEAD_INITIALIZER(taken);
	struct demand demand = { .messages = slot_room(slot),
	    .bytes = HELD_BYTES_MAX - slot->held_bytes,
	    .holders = slot->holders };
	struct order *order = slot->pool->order;
	struct queue_holder *shared_holder;

	if (order != NULL) {
		shared_holder = order_holder(order);
		demand.holders = &shared_holder;
	}
	if (slot->worker != NULL && open_holders(slot) == -1)
		return false;
	spawn_limit_demand(slot->pool->spawner, &demand);
	if (!supply_take(slot->pool->supply, &demand, total_room, &taken))
		return false;
	if (order != NULL) {
		order_add(order, &taken);
		(void)slot_fill_from_order(slot);
		return true;
	}
	add_to_held(slot, &taken);
	if (slot->worker != NULL) {
		worker_add(slot->worker, &taken);
		feed_worker(slot);
	} else if (!TAILQ_EMPTY(&taken)) {
		TAILQ_CONCAT(&slot->running, &taken, link);
		start_process(slot);
	}
	return true;
}

/* --- ending -------------------------------------------------------------- */

static bool
has_processes(const struct slot *slot)
{
	return slot->state != SLOT_EMPTY && slot->state != SLOT_ENDED;
}

/* End all processes.  A reason that spares the messages is never replaced. */
static void
stop_processes(struct slot *slot, enum end_reason reason)
{
	if (!end_spares_message(slot->end))
		slot->end = reason;
	slot->state = SLOT_STOPPING;
	job_stop(slot->job, NULL);
}

void
slot_interrupt(struct slot *slot, const struct job_signal *received)
{
	if (!has_processes(slot) || slot_is_idle(slot) ||
	    job_has_exited(slot->job))
		return;
	slot->end = END_INTERRUPTED;
	job_forward(slot->job, received);
}

void
slot_dismiss_worker(struct slot *slot)
{
	int64_t limit_ns = slot->pool->options->limit_ns;

	if (slot->state != SLOT_RUNNING || !slot_is_idle(slot))
		return;
	worker_close_input(slot->worker);
	slot->state = SLOT_DISMISSED;
	slot->time_limit = mono_after(MAX(limit_ns, DISMISSAL_NS));
}

/* Answers count only until we have decided to end the worker. */
static void
read_answers(struct slot *slot, bool force)
{
	struct deliveries answered = TAILQ_HEAD_INITIALIZER(answered);

	if (slot->worker == NULL || slot->end != END_BY_ITSELF)
		return;
	if (worker_read_answers(slot->worker, force, &answered) == -1)
		stop_processes(slot, END_NO_ANSWER);
	if (TAILQ_EMPTY(&answered))
		return;
	TAILQ_CONCAT(&slot->ended, &answered, link);
	/* An unfinished line may belong to a message that still runs. */
	relay_request_flush(slot->channel, !is_working(slot));
}

static void
report_idle_worker_exit(const struct slot *slot, int status)
{
	if (status == 0 || slot->pool->options->quiet)
		return;
	if (slot->end == END_TIME_LIMIT)
		warnx("worker %u ended with status %d; it was stopped, because "
		    "it did not exit at end of file", slot->number, status);
	else
		warnx("worker %u ended with status %d", slot->number, status);
}

/* Move the messages that end with the worker's process to slot->running. */
static void
recall_from_worker(struct slot *slot)
{
	int status = child_shell_status(job_wait_status(slot->job));
	struct pool *pool = slot->pool;
	const char *symptom;

	if (slot->held_cnt == 0)
		report_idle_worker_exit(slot, status);
	if (is_working(slot) && !end_spares_message(slot->end))
		worker_find_culprit(slot->worker, slot->end == END_TIME_LIMIT,
		    &slot->running);
	worker_disconnect(slot->worker);
	if (end_spares_message(slot->end))
		worker_withdraw(slot->worker, &slot->running);
	symptom = health_diagnose(&pool->health);
	if (symptom != NULL && pool->stop_status == 0) {
		pool->stop_status = EX_STOPPED;
		warnx("%s: %s, last with status %d: taking no more messages",
		    pool->options->command[0], symptom, status);
	}
}

/* Returns 0, or -1 if the result is incomplete. */
static int
complete_result(struct slot *slot, const char *status, bool succeeded)
{
	struct result *result = slot->result;

	if (result_end_output(result) == -1)
		return -1;
	errlog_copy(&slot->errlog, false);
	if (!succeeded || !finisher_accept(slot->pool->finisher, result, status,
	    &slot->running))
		return result_finish(result, status,
		    result_sync(result, status));
	slot->result = NULL;
	slot->errlog.fd = -1;
	slot->held_cnt = 0;
	slot->held_bytes = 0;
	return 0;
}

static void
commit_result(struct slot *slot, bool succeeded)
{
	int status = child_shell_status(job_wait_status(slot->job));
	const char *remark = "";
	char line[RESULT_STATUS_MAX];

	if (slot->end == END_TIME_LIMIT)
		remark = " time limit";
	else if (slot->end != END_BY_ITSELF)
		remark = " stopped";
	(void)snprintf(line, sizeof(line), "%d%s\n", status, remark);
	if (complete_result(slot, line, succeeded) == -1) {
		slot->pool->error_status = EX_IOERR;
		slot->end = END_OUTPUT_LOST;
	}
}

static void
on_job_ended(struct slot *slot)
{
	int wait_status = job_wait_status(slot->job);
	int status = outcome_read_status(slot->pool->options, wait_status);
	struct delivery *delivery;
	bool succeeded;

	/* The command's last words come before our own report. */
	errlog_copy(&slot->errlog, false);
	/* ^C has reached both of us, and the command did not finish. */
	if (job_in_foreground(slot->job) && wait_status != 0 &&
	    slot->pool->signal.from_terminal)
		slot->end = END_INTERRUPTED;
	succeeded = status == 0 && slot->end == END_BY_ITSELF;
	if (slot->worker != NULL)
		recall_from_worker(slot);
	if (slot->result != NULL)
		commit_result(slot, succeeded);
	if (slot->place != NULL &&
	    place_end_output(slot->place, succeeded) == -1)
		slot->end = END_OUTPUT_LOST;
	TAILQ_FOREACH(delivery, &slot->running, link) {
		delivery->end = slot->end;
		delivery->status = status;
	}
	if (slot->report_fd != -1 && !succeeded)
		outcome_read_reports(&slot->running, slot->report_fd,
		    slot->pool->options->quiet);
	TAILQ_CONCAT(&slot->ended, &slot->running, link);
	relay_request_flush(slot->channel, true);
	slot->state = SLOT_ENDED;
}

struct mono
slot_deadline(const struct slot *slot)
{
	if (!has_processes(slot))
		return MONO_NEVER;
	if (slot->state == SLOT_STOPPING)
		return job_deadline(slot->job);
	if (slot->state == SLOT_RUNNING && slot->worker != NULL)
		return worker_deadline(slot->worker);
	return slot->time_limit;
}

/* Watch a command that we have not stopped, and stop it if that is due. */
static void
supervise_command(struct slot *slot)
{
	bool exited = job_step(slot->job) == JOB_ENDED;
	bool overdue = mono_passed(slot_deadline(slot));

	read_answers(slot, exited || overdue);
	if (slot->state == SLOT_STOPPING)
		return;
	if (exited) {
		/* If its messages run again, nothing of it may work on. */
		if (slot->end == END_INTERRUPTED)
			stop_processes(slot, END_INTERRUPTED);
		else if (slot->worker != NULL && is_working(slot))
			stop_processes(slot, END_NO_ANSWER);
		return;
	}
	/* An answer or an exit that was waiting for us is still in time. */
	if (overdue && mono_passed(slot_deadline(slot)) &&
	    !job_has_exited(slot->job))
		stop_processes(slot, END_TIME_LIMIT);
}

void
slot_step(struct slot *slot)
{
	struct pool *pool = slot->pool;

	if (!has_processes(slot))
		return;
	if (job_wants_terminal(slot->job) && !pool->told_no_terminal) {
		warnx("%s: " CHILD_NO_TERMINAL, pool->options->command[0]);
		pool->told_no_terminal = true;
	}
	if (slot->state != SLOT_STOPPING)
		supervise_command(slot);
	if (job_step(slot->job) == JOB_ENDED)
		on_job_ended(slot);
}

/* The unfinished line of one command must not mix with those of others. */
static void
copy_stderr(struct slot *slot)
{
	errlog_copy(&slot->errlog,
	    slot->pool->options->jobs > 1 && is_working(slot));
}

/* A command may have failed only because nobody reads our output. */
static void
check_output_arrived(const struct slot *slot, struct delivery *delivery)
{
	bool failed = delivery->status != 0 || delivery->end != END_BY_ITSELF;
	struct relay *relay = slot->pool->relay;

	delivery->printed_since = relay_count_since_flush(slot->channel);
	if (failed && slot->pool->options->into == NULL)
		relay_probe_reader(relay);
	if (relay_error(relay) != 0 &&
	    (failed || relay_lost_output(slot->channel)))
		delivery->end = END_OUTPUT_LOST;
}

void
slot_settle(struct slot *slot)
{
	bool flushed = relay_is_flushed(slot->channel);
	struct delivery *delivery;

	if (flushed && !TAILQ_EMPTY(&slot->ended)) {
		copy_stderr(slot);
		TAILQ_FOREACH(delivery, &slot->ended, link)
			check_output_arrived(slot, delivery);
		decide_fates(slot, &slot->ended);
	}
	if (flushed && slot->state == SLOT_ENDED) {
		release_process(slot);
		leave_place(slot);
	}
	if (slot->worker != NULL)
		feed_worker(slot);
}

/* --- qctl cancel, and lost holds ----------------------------------------- */

static bool
has_cancelled_message(struct slot *slot)
{
	const struct delivery *first = TAILQ_FIRST(&slot->running);
	bool notified = false;

	if (slot->place != NULL)
		return place_was_notified(slot->place) &&
		    source_any_revoked(&slot->running);
	if (first != NULL)
		return queue_cancelled(first->source->consumer->q,
		    source_claim_of(first));
	for (size_t i = 0; i < slot->pool->supply->sources_cnt; i++)
		if (queue_holder_notified(slot->holders[i]))
			notified = true;
	/* The notice may be for a message that has been answered since. */
	return notified && (source_any_revoked(worker_sent(slot->worker)) ||
	    source_any_revoked(worker_waiting(slot->worker)));
}

/* With --strict-hold, no process outlives the server's hold on its message. */
static void
enforce_hold(struct slot *slot)
{
	static const struct job_signal kill_now = { .number = SIGKILL };
	enum queue_grip grip = source_check_grip(&slot->running);

	if (slot->worker != NULL)
		grip = source_check_grip(worker_sent(slot->worker));
	if (slot->worker != NULL && grip == QUEUE_GRIP_FIRM)
		grip = source_check_grip(worker_waiting(slot->worker));
	if (grip == QUEUE_GRIP_FIRM || !slot->pool->options->strict_hold)
		return;
	if (slot->state != SLOT_STOPPING)
		stop_processes(slot, END_HOLD_LOST);
	if (grip == QUEUE_GRIP_LOST)
		job_forward(slot->job, &kill_now);
}

void
slot_inspect(struct slot *slot)
{
	copy_stderr(slot);
	if (!is_working(slot))
		return;
	if (slot->worker != NULL && slot->state == SLOT_RUNNING)
		worker_check_startup(slot->worker);
	/* A command that has exited by itself has done its other messages. */
	if (slot->state == SLOT_RUNNING && job_has_exited(slot->job))
		return;
	if (has_cancelled_message(slot))
		stop_processes(slot, END_CANCELLED);
	enforce_hold(slot);
}
