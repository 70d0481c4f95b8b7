/* start: take messages for a slot, and start its process. */

#include "inside.h"

#include "snooze_listener.h"
#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/io/memory_file.h"
#include "lib/base/exits.h"

#define HELD_BYTES_MAX	(16U << 20)

/* Set the plan's stdout and stderr.  Returns an exit status. */
static int
open_outputs(struct slot *slot, struct spawn_plan *plan)
{
	int status = output_open(&slot->output, &slot->running);

	*plan = (struct spawn_plan){ .slot_number = slot->number,
	    .stdin_fd = -1, .stdout_fd = slot->output.stdout_fd,
	    .stderr_fd = slot->output.stderr_fd, .answer_fd = -1 };
	if (status == EX_OSERR)
		return spawn_report_errno(slot->pool->spawner);
	return status;
}

static int
launch_command(struct slot *slot, struct spawn_plan *plan)
{
	const struct pool *pool = slot->pool;
	struct delivery *delivery = TAILQ_FIRST(&slot->running);
	int status;

	if (pool->options->batch > 1) {
		slot->answer_fd = memory_file_make_appending("fates");
		if (slot->answer_fd == -1)
			return spawn_report_errno(pool->spawner);
	}
	plan->answer_fd = slot->answer_fd;
	if (pool->out.reorder != NULL)
		plan->held_fds_cnt =
		    queue_holder_fds(reorder_claim_holder(pool->out.reorder),
		    plan->held_fds);
	else
		plan->held_fds_cnt = queue_claim_fds(source_claim_of(delivery),
		    plan->held_fds);
	status = spawn_command(pool->spawner, plan, &slot->running, &slot->job);
	slot->input_fd = plan->stdin_fd;
	/* Under -k, keep the bytes, because a retry needs them. */
	if (!pool->options->keep_order)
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

	for (size_t i = 0; i < pool->inputs->sources_cnt; i++)
		plan->held_fds_cnt += queue_holder_fds(slot->holders[i],
		    plan->held_fds + plan->held_fds_cnt);
	if (worker_open_pipes(worker, &plan->stdin_fd, &plan->answer_fd) == -1)
		status = spawn_report_errno(pool->spawner);
	else
		status = spawn_worker(pool->spawner, plan,
		    worker_answer_path(worker), &slot->job);
	close_if_open(&plan->stdin_fd);
	close_if_open(&plan->answer_fd);
	return status;
}

static void
clean_up_failed_start(struct slot *slot, int status)
{
	const struct delivery *first = TAILQ_FIRST(&slot->running);

	slot_release_process(slot);
	if (status == EX_DATAERR && first != NULL &&
	    first->facts.process.cause == END_REFUSED) {
		slot_submit_dispositions(slot, &slot->running);
		return;
	}
	if (slot->worker != NULL)
		worker_reset_after_exit(slot->worker);
	slot_return_unstarted(slot);
	if (status == EX_NOTFOUND || status == EX_CANNOTRUN)
		slot->pool->stop_status = status;
	else
		slot->pool->error_status = status;
}

/* The command runs without the messages that cannot be its arguments. */
static void
dispose_of_refused(struct slot *slot)
{
	struct deliveries refused = TAILQ_HEAD_INITIALIZER(refused);
	struct delivery *delivery, *next = NULL;

	TAILQ_FOREACH_SAFE(delivery, &slot->running, link, next)
		if (delivery->facts.process.cause == END_REFUSED)
			delivery_move_to_list(delivery, &slot->running,
			    &refused);
	slot_submit_dispositions(slot, &refused);
}

/*
 * A ^C during the take would later seem to have reached the job, which would
 * then run twice.  Under -m the job must start all the same, because NATS
 * cannot take its message back.
 */
static bool
is_start_interrupted(struct pool *pool)
{
	if (!spawn_shares_terminal(pool->options) || pool->options->once)
		return false;
	pool->read_signals(pool->run);
	return pool->signal.number != 0;
}

static void
start_process(struct slot *slot)
{
	struct spawn_plan plan;
	int status;

	if (is_start_interrupted(slot->pool)) {
		slot_return_unstarted(slot);
		return;
	}
	status = open_outputs(slot, &plan);
	plan.ticket = snooze_listener_issue_ticket();
	slot->job_number = plan.ticket.job;
	if (status == EX_OK && slot->worker != NULL)
		status = launch_worker(slot, &plan);
	else if (status == EX_OK)
		status = launch_command(slot, &plan);
	output_close_write_end(&slot->output);
	if (status != EX_OK) {
		clean_up_failed_start(slot, status);
		return;
	}
	slot->state = SLOT_RUNNING;
	if (slot->pool->options->argument)
		dispose_of_refused(slot);
}

void
slot_feed_worker(struct slot *slot)
{
	struct deliveries refused = TAILQ_HEAD_INITIALIZER(refused);

	if (slot->state != SLOT_EMPTY && slot->state != SLOT_RUNNING)
		return;
	if (pool_is_halting(slot->pool))
		slot_return_unstarted(slot);
	worker_buffer_unsent_messages(slot->worker,
	    slot->output.stderr_log.copied, &refused);
	slot_submit_dispositions(slot, &refused);
	if (slot->state == SLOT_EMPTY && slot_is_working(slot))
		start_process(slot);
	worker_write_input(slot->worker);
	if (slot->must_restart)
		slot_ask_idle_worker_to_exit(slot);
}

uint64_t
slot_count_message_room(const struct slot *slot)
{
	uint64_t room = slot->pool->options->batch - slot->held_cnt;

	if (slot->must_restart)
		return 0;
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
open_claim_holders(struct slot *slot)
{
	const struct input_queues *inputs = slot->pool->inputs;

	for (size_t i = 0; i < inputs->sources_cnt; i++) {
		struct consumer *consumer = inputs->sources[i].consumer;

		if (slot->holders[i] == NULL &&
		    queue_holder_open(consumer->queue,
		    &slot->holders[i]) == -1) {
			take_report_failure(consumer, NULL);
			return -1;
		}
	}
	return 0;
}

bool
slot_start_waiting_job(struct slot *slot)
{
	if (!output_take_next_ordered_job(&slot->output, &slot->running))
		return false;
	slot_add_to_held_totals(slot, &slot->running);
	start_process(slot);
	if (slot->state == SLOT_EMPTY)
		output_release_ordered_job(&slot->output);
	return true;
}

bool
slot_take_and_start_messages(struct slot *slot, uint64_t total_room)
{
	struct deliveries taken = TAILQ_HEAD_INITIALIZER(taken);
	struct demand demand = { .messages = slot_count_message_room(slot),
	    .bytes = HELD_BYTES_MAX - slot->held_bytes,
	    .holders = slot->holders };
	struct reorder_buffer *reorder = slot->pool->out.reorder;
	struct queue_holder *shared_holder;

	/* Only a new process can print through the mux. */
	if (output_may_direct_write_fail(&slot->output)) {
		slot->must_restart = true;
		slot_ask_idle_worker_to_exit(slot);
		return true;
	}
	if (reorder != NULL) {
		shared_holder = reorder_claim_holder(reorder);
		demand.holders = &shared_holder;
		demand.done_below = reorder_lowest_buffered_seq(reorder);
	}
	if (slot->worker != NULL && open_claim_holders(slot) == -1)
		return false;
	spawn_limit_batch_to_arg_max(slot->pool->spawner, &demand);
	if (!inputs_take(slot->pool->inputs, &demand, total_room, &taken))
		return false;
	if (reorder != NULL) {
		reorder_add(reorder, &taken);
		(void)slot_start_waiting_job(slot);
		return true;
	}
	slot_add_to_held_totals(slot, &taken);
	if (slot->worker != NULL) {
		worker_add_messages(slot->worker, &taken);
		slot_feed_worker(slot);
	} else if (!TAILQ_EMPTY(&taken)) {
		TAILQ_CONCAT(&slot->running, &taken, link);
		start_process(slot);
	}
	return true;
}
