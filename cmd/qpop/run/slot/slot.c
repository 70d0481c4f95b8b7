/* slot: create a slot, and account for the messages that it holds. */

#include "inside.h"

#include <sys/param.h>

#include <err.h>
#include <stdlib.h>

#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/run/delivery/retry_policy.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define DISMISSAL_NS	(10 * NUM_NS_PER_S)

bool
pool_is_halting(const struct pool *pool)
{
	if (pool->out.reorder != NULL && reorder_error(pool->out.reorder) != 0)
		return true;
	return pool->signal.number != 0 || pool->error_status != 0 ||
	    pool->stop_status != 0 || inputs_error(pool->inputs) != 0 ||
	    sink_has_failed();
}

struct slot *
slot_open(struct pool *pool, unsigned int number)
{
	struct slot *slot = malloc(sizeof(*slot));

	if (slot == NULL)
		err(EX_OSERR, NULL);
	*slot = (struct slot){ .pool = pool, .number = number,
	    .cause = END_BY_ITSELF, .input_fd = -1, .answer_fd = -1 };
	output_init(&slot->output, &pool->out, pool->options);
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
	const struct input_queues *inputs = slot->pool->inputs;

	for (size_t i = 0; i < inputs->sources_cnt; i++)
		queue_holder_close(inputs->sources[i].consumer->queue,
		    slot->holders[i]);
	worker_close(slot->worker);
	output_release(&slot->output);
	free(slot);
}

bool
slot_is_idle(const struct slot *slot)
{
	return slot->held_cnt == 0 &&
	    (slot->state == SLOT_EMPTY || slot->state == SLOT_RUNNING);
}

bool
slot_is_working(const struct slot *slot)
{
	if (slot->worker != NULL)
		return !TAILQ_EMPTY(worker_sent_list(slot->worker));
	return !TAILQ_EMPTY(&slot->running);
}

struct process_facts
slot_get_exit_facts(const struct slot *slot)
{
	int sig = slot->terminal_signal;

	return (struct process_facts){
		.cause = slot->cause,
		.wait_status = job_wait_status(slot->job),
		.got_terminal_signal = sig != 0,
		.ignored_terminal_signal =
		    sig != 0 && job_ignored_signal(slot->job, sig),
		.qpop_is_interrupted = slot->pool->signal.number != 0,
	};
}

struct job_end
slot_decide_process_end(const struct slot *slot)
{
	const struct delivery *first = TAILQ_FIRST(&slot->running);
	/* A snooze applies to all messages of a command. */
	const struct job_facts facts = {
		.process = slot_get_exit_facts(slot),
		.is_snoozed = first != NULL && first->facts.is_snoozed,
	};

	return job_end_decide(&facts, &slot->pool->options->policy);
}

void
slot_ask_idle_worker_to_exit(struct slot *slot)
{
	int64_t limit_ns = slot->pool->options->limit_ns;

	if (slot->state != SLOT_RUNNING || !slot_is_idle(slot))
		return;
	worker_close_input(slot->worker);
	slot->state = SLOT_DISMISSED;
	slot->time_limit = mono_after(MAX(limit_ns, DISMISSAL_NS));
}

void
slot_release_process(struct slot *slot)
{
	job_close(slot->job);
	slot->job = NULL;
	output_close(&slot->output);
	close_if_open(&slot->input_fd);
	close_if_open(&slot->answer_fd);
	slot->must_restart = false;
	slot->terminal_signal = 0;
	slot->state = SLOT_EMPTY;
	slot->cause = END_BY_ITSELF;
}

/* --- giving messages up --------------------------------------------------- */

void
slot_add_to_held_totals(struct slot *slot, const struct deliveries *list)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, list, link) {
		slot->held_cnt += delivery->messages_cnt;
		slot->held_bytes += delivery_measure_payloads(delivery);
	}
}

static void
subtract_from_held_totals(struct slot *slot, const struct deliveries *list)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, list, link) {
		slot->held_cnt -= delivery->messages_cnt;
		slot->held_bytes -= delivery_measure_payloads(delivery);
	}
}

void
slot_submit_dispositions(struct slot *slot, struct deliveries *list)
{
	subtract_from_held_totals(slot, list);
	while (!TAILQ_EMPTY(list)) {
		struct delivery *delivery = TAILQ_FIRST(list);

		source_decide_disposition(delivery);
		if (!delivery->end.succeeded)
			delivery_unbundle(delivery, list);
		if (slot->pool->stop_status == 0)
			slot->pool->stop_status =
			    report_job_stop_request(delivery);
		retry_policy_apply(delivery, &slot->output.stderr_log);
		output_submit_disposition(&slot->output, delivery, list);
	}
}

void
slot_return_unstarted(struct slot *slot)
{
	if (slot->worker != NULL)
		worker_take_back_unsent(slot->worker, &slot->running);
	subtract_from_held_totals(slot, &slot->running);
	output_put_back_unstarted(&slot->output, &slot->running);
}
