/*
 * rate: share the limited bandwidth of a link among its flows, round robin.
 *
 * Each flow queues with one small piece of its bytes.  As time passes, the
 * link's bandwidth is credited to the first flow that is not blocked.  Once its
 * piece is paid for, that flow writes it and queues again.
 *
 * No bandwidth is reserved in advance.  A flow that ends leaves the queue, and
 * a blocked flow keeps its place and its credit.  So the link is never idle
 * while a flow could use it.
 */

#include "wire.h"
#include "lib/base/num.h"

/* An idle link saves up this much of its rate. */
#define BURST_NS	(10 * NUM_NS_PER_MS)
/*
 * Each flow gets this many turns a second, unless its pieces would be too
 * small.
 */
#define ROUNDS		200
#define PIECE_MIN	256.0

/*
 * Return the slower of the rate faults that hit the flow: the user's or that of
 * chaos.
 */
static enum fault_kind
find_slowest_rate(const struct flow *flow)
{
	const struct fault *faults = flow->link->fault;

	return !(flow->hit & FAULT_BIT(FAULT_RATE)) ||
	    ((flow->hit & FAULT_BIT(FAULT_CHAOS_RATE)) &&
	    faults[FAULT_CHAOS_RATE].number < faults[FAULT_RATE].number) ?
	    FAULT_CHAOS_RATE : FAULT_RATE;
}

static double
get_bytes_per_second(const struct flow *flow)
{
	return (double)flow->link->fault[find_slowest_rate(flow)].number;
}

/* Return the size of the flow's next piece, up to `most` bytes. */
static size_t
choose_piece_size(const struct flow *flow, uint64_t most)
{
	uint64_t holders = flow->link->proxy->holders > 0 ?
	    flow->link->proxy->holders : 1;
	double piece = get_bytes_per_second(flow) / ROUNDS / (double)holders;

	if (piece < PIECE_MIN)
		piece = PIECE_MIN;
	return piece < (double)most ? (size_t)piece : most;
}

/* Count the queued bytes whose delay is over, up to `most`. */
static size_t
count_due_bytes(const struct flow *flow, size_t most)
{
	size_t sum = 0;

	for (const struct chunk *chunk = flow->head; chunk != NULL &&
	    sum < most && chunk->at_ns <= flow->conn->net->loop.now_ns;
	    chunk = chunk->next)
		sum += chunk->len;
	return sum < most ? sum : most;
}

/* Return the time that the link needs for the rest of the flow's piece. */
static int64_t
compute_wait_ns(const struct flow *flow)
{
	double bytes = (double)flow->piece - flow->paid;

	return bytes > 0 ? (int64_t)(bytes / get_bytes_per_second(flow) * 1e9) :
	    0;
}

static void
remove_from_queue(struct flow *flow)
{
	struct rate_queue *queue = &flow->link->proxy->rate_queue;

	if (queue->turn == flow)
		queue->turn = TAILQ_NEXT(flow, rate_entry);
	TAILQ_REMOVE(&queue->flows, flow, rate_entry);
	flow->awaits_rate = false;
}

/*
 * Credit the time that has passed to the queued flows, and wake those that may
 * write.  Return the first flow that still waits, or NULL.
 */
static struct flow *
grant_elapsed_time(struct net *net, struct rate_queue *queue)
{
	struct flow *flow;

	while ((flow = queue->turn) != NULL) {
		if (flow->blocked) {
			queue->turn = TAILQ_NEXT(flow, rate_entry);
		} else if (queue->spent_ns +
		    compute_wait_ns(flow) <= net->loop.now_ns) {
			queue->spent_ns += compute_wait_ns(flow);
			remove_from_queue(flow);
			loop_defer(&net->loop, &flow->task);
		} else {
			flow->paid += (double)(net->loop.now_ns -
			    queue->spent_ns) / 1e9 *
			    get_bytes_per_second(flow);
			queue->spent_ns = net->loop.now_ns;
			break;
		}
	}
	return flow;
}

static void
on_rate_timer(struct net *net, void *arg)
{
	struct rate_queue *queue = arg;
	const struct flow *flow = grant_elapsed_time(net, queue);

	if (flow == NULL)
		return;
	fault_count_effect(net, flow->link, find_slowest_rate(flow));
	timer_arm(&net->loop, &queue->timer,
	    net->loop.now_ns + compute_wait_ns(flow));
}

static void
arm_rate_timer(struct net *net, struct rate_queue *queue)
{
	queue->timer.fire = on_rate_timer;
	queue->timer.arg = queue;
	timer_arm(&net->loop, &queue->timer, net->loop.now_ns);
}

size_t
rate_request_bytes(struct flow *flow, uint64_t most)
{
	struct net *net = flow->conn->net;
	struct rate_queue *queue = &flow->link->proxy->rate_queue;

	if (flow->awaits_rate)
		return 0;
	if (flow->piece > 0)
		return flow->piece;
	flow->piece = count_due_bytes(flow, choose_piece_size(flow, most));
	flow->paid = 0;
	flow->awaits_rate = true;
	TAILQ_INSERT_TAIL(&queue->flows, flow, rate_entry);
	if (queue->turn == NULL) {
		queue->turn = flow;
		if (queue->spent_ns < net->loop.now_ns - BURST_NS)
			queue->spent_ns = net->loop.now_ns - BURST_NS;
		arm_rate_timer(net, queue);
	}
	return 0;
}

void
rate_credit_elapsed_time(struct net *net, struct link *link)
{
	struct rate_queue *queue = &link->proxy->rate_queue;

	(void)grant_elapsed_time(net, queue);
	/* A blocked link saves up no bandwidth. */
	queue->spent_ns = net->loop.now_ns;
	if ((queue->turn = TAILQ_FIRST(&queue->flows)) != NULL)
		arm_rate_timer(net, queue);
}

void
rate_resize_request(struct flow *flow)
{
	if (flow->hit & FAULT_RATES)
		flow->piece = choose_piece_size(flow, flow->piece);
	else
		rate_cancel_request(flow);
}

void
rate_cancel_request(struct flow *flow)
{
	struct rate_queue *queue = &flow->link->proxy->rate_queue;

	flow->piece = 0;
	if (!flow->awaits_rate)
		return;
	if (queue->turn == flow) {
		/*
		 * The time so far was spent on this flow, so the next one does
		 * not get it.
		 */
		queue->spent_ns = flow->conn->net->loop.now_ns;
		arm_rate_timer(flow->conn->net, queue);
	}
	remove_from_queue(flow);
}
