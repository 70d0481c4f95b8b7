/* gate: see gate.h. */

#include "gate.h"

#include <err.h>

#include "cmd/qpop/io/events.h"
#include "lib/exits.h"

#define WORKER_TAKES_MAX	1024U
#define MESSAGES_MAX		32768U

void
gate_init(struct gate *gate, const struct consumer *consumer)
{
	*gate = (struct gate){ .takes_max = GATE_COMMANDS_MAX };
	if (consumer->o->worker)
		gate->takes_max = WORKER_TAKES_MAX;
	gate->sees_all_output = consumer->o->keep_order;
	TAILQ_INIT(&gate->waiting);
	chain_link_init(&gate->link, consumer->q, consumer->o->path);
	gate->link.has_batches = consumer->o->batch > 1;
}

void
gate_release(struct gate *gate)
{
	chain_link_release(&gate->link);
}

static bool
is_same_take(const struct delivery *delivery, const struct delivery *other)
{
	return other != NULL && other->batch == delivery->batch;
}

/* A job that lost its output waits too: qpush may have refused just that. */
bool
gate_admit(struct gate *gate, struct delivery *delivery,
    struct deliveries *list)
{
	if (!chain_is_joined())
		return false;
	if (delivery->fate.kind != QUEUE_ACK &&
	    delivery->end != END_OUTPUT_LOST)
		return false;
	if (!gate->is_watching &&
	    events_watch(chain_fd(), EPOLLIN | EPOLLET, &gate->has_news) == -1)
		err(EX_OSERR, NULL);
	gate->is_watching = true;
	delivery->mark = chain_mark(0, delivery->printed_since);
	if (delivery->fate.kind == QUEUE_ACK && !gate->sees_all_output)
		delivery->mark = chain_doubt_mark(delivery->mark);
	delivery_drop_bytes(delivery);
	if (!is_same_take(delivery, TAILQ_LAST(&gate->waiting, deliveries)))
		gate->takes_cnt++;
	gate->messages_cnt += delivery->messages_cnt;
	delivery_move(delivery, list, &gate->waiting);
	return true;
}

/* Parallel jobs do not arrive in the order of their output. */
static void
return_unconfirmed(struct gate *gate, uint64_t safe)
{
	const struct delivery *earliest = NULL;
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, &gate->waiting, link) {
		if (delivery->mark <= safe)
			continue;
		delivery->end = END_OUTPUT_LOST;
		delivery->fate.kind = QUEUE_BACK;
		if (earliest == NULL || delivery->mark < earliest->mark)
			earliest = delivery;
	}
	if (earliest != NULL)
		chain_report_return(&gate->link, earliest->message.seq);
}

void
gate_let_pass(struct gate *gate, struct deliveries *passed)
{
	struct chain_news news;

	if (gate_is_empty(gate))
		return;
	chain_look(&gate->link, &news);
	if (news.is_final)
		return_unconfirmed(gate, news.safe);
	while (!gate_is_empty(gate)) {
		struct delivery *first = TAILQ_FIRST(&gate->waiting);

		if (first->mark > news.safe && !news.is_final)
			return;
		if (!is_same_take(first, TAILQ_NEXT(first, link)))
			gate->takes_cnt--;
		gate->messages_cnt -= first->messages_cnt;
		delivery_move(first, &gate->waiting, passed);
	}
}

bool
gate_is_empty(const struct gate *gate)
{
	return TAILQ_EMPTY(&gate->waiting);
}

bool
gate_is_crowded(const struct gate *gate)
{
	return gate->takes_cnt >= gate->takes_max ||
	    gate->messages_cnt >= MESSAGES_MAX;
}

struct mono
gate_deadline(const struct gate *gate)
{
	if (gate_is_empty(gate))
		return MONO_NEVER;
	return mono_after(CHAIN_LOOK_NS);
}
