/*
 * coordinator: carry out the operations of clients, as their coordinator.
 *
 * An answer may be queued before its write is durable: output buffers are only
 * sent after the store was committed.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "node.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define WAIT_MS_MAX	86400000U	/* one day */

enum { QUERY_ROUND = 1, STORE_ROUND = 2 };

static void
send_result(const struct node *node, uint64_t conn_serial, uint64_t id,
    struct regwire_msg *msg)
{
	struct conn *conn = node_find_conn(node, conn_serial);

	msg->type = REGWIRE_RESULT;
	msg->id = id;
	if (conn != NULL)
		conn_queue_message(conn, msg);
}

static void
refuse_request(const struct node *node, const struct conn *conn,
    const struct regwire_msg *msg, uint8_t reason)
{
	struct regwire_msg reply = { .from = (uint16_t)node->id,
	    .outcome = ABD_REFUSED, .reason = reason };

	send_result(node, conn->serial, msg->id, &reply);
}

/* --- eventual operations, which need only this replica -------------------- */

/* Return a unique stamp that is newer than both our clock and the given one. */
static struct stamp
make_newer_stamp(struct node *node, struct stamp above)
{
	struct stamp stamp = { .hlc = hlc_tick(&node->clock,
	    node_skewed_wall_ms(node)),
	    .seq = ++node->seq,
	    .node = (uint16_t)node->id };

	if (stamp.hlc <= above.hlc)
		stamp.hlc = above.hlc + 1;
	if (stamp.hlc > node->clock.last)
		node->clock.last = stamp.hlc;
	return stamp;
}

/* Copy those versions of old that a write with this context replaces. */
static void
copy_replaced_versions(struct dvv *out, const struct dvv *old,
    const uint64_t *context)
{
	struct dvv seen = { 0 };
	size_t kept = 0;

	if (dvv_copy(out, old) == -1)
		err(EX_OSERR, NULL);
	memcpy(seen.context, context != NULL ? context : old->context,
	    sizeof(seen.context));
	for (size_t i = 0; i < out->cnt; i++) {
		struct dvv_version *version = &out->versions[i];

		if (dvv_has_seen(&seen, version->node, version->counter))
			out->versions[kept++] = *version;
		else
			free(version->value);
	}
	out->cnt = kept;
}

static void
serve_eventual_put(struct node *node, const struct conn *conn,
    const struct regwire_msg *msg)
{
	const struct dvv *old = node_get_entry(node, msg->key, msg->key_len);
	const uint64_t *context = msg->has_context ? msg->context : NULL;
	struct dvv_version version = { .node = (uint16_t)node->id,
	    .level = REGWIRE_EVENTUAL, .len = msg->value_len,
	    .value = (unsigned char *)(uintptr_t)msg->value };
	struct regwire_msg reply = { .from = (uint16_t)node->id,
	    .outcome = ABD_OK };
	struct regwire_msg sync = { .type = REGWIRE_SYNC,
	    .from = (uint16_t)node->id,
	    .key = msg->key,
	    .key_len = msg->key_len };

	version.stamp = reply.stamp = make_newer_stamp(node,
	    dvv_newest_stamp(old));
	copy_replaced_versions(&reply.entry, old, context);
	if (regstore_write(node->store, msg->key, msg->key_len, context,
	    (uint16_t)node->id, &version) == -1)
		err(EX_OSERR, NULL);
	send_result(node, conn->serial, msg->id, &reply);
	dvv_release(&reply.entry);
	sync.entry = *node_get_entry(node, msg->key, msg->key_len);
	node_broadcast(node, &sync);
}

static void
serve_eventual_get(const struct node *node, const struct conn *conn,
    const struct regwire_msg *msg)
{
	struct regwire_msg reply = { .from = (uint16_t)node->id,
	    .outcome = ABD_OK };

	/* The reply shares the store's entry, and so is not released. */
	reply.entry = *node_get_entry(node, msg->key, msg->key_len);
	reply.stamp = dvv_newest_stamp(&reply.entry);
	send_result(node, conn->serial, msg->id, &reply);
}

/* --- strong operations, which need a majority ----------------------------- */

static struct strong_op **
find_operation(struct node *node, uint64_t id)
{
	struct strong_op **slot = &node->ops[id % OPS_MAX];

	return *slot != NULL && (*slot)->id == id ? slot : NULL;
}

static void
finish_operation(struct node *node, struct strong_op **slot,
    enum abd_outcome outcome, uint8_t reason)
{
	struct strong_op *op = *slot;
	struct regwire_msg reply = { .from = (uint16_t)node->id,
	    .outcome = (uint8_t)outcome, .reason = reason,
	    .rounds = op->rounds };

	reply.stamp = dvv_newest_stamp(&op->abd.entry);
	if (outcome == ABD_OK || op->abd.is_write)
		reply.entry = op->abd.is_write ? op->replaced : op->abd.entry;
	send_result(node, op->conn_serial, op->request_id, &reply);
	abd_release(&op->abd);
	dvv_release(&op->replaced);
	free(op->value);
	free(op);
	*slot = NULL;
	node->ops_cnt--;
}

static void	advance_operation(struct node *node, struct strong_op **slot,
		    int step);

/* Build the request of the operation's current round: QUERY or STORE. */
static struct regwire_msg
make_round_request(const struct node *node, const struct strong_op *op)
{
	struct regwire_msg msg = { .type = REGWIRE_QUERY,
	    .from = (uint16_t)node->id, .id = op->id, .key = op->key,
	    .key_len = op->key_len };

	if (op->rounds == STORE_ROUND) {
		msg.type = REGWIRE_STORE;
		msg.entry = op->abd.entry;
	}
	return msg;
}

/*
 * Store the entry locally, then send it to the other replicas.  A write that
 * our own replica declines is refused: if only the others knew it, our next
 * write would get the same dot, and each would remove the other.
 */
static void
begin_store_round(struct node *node, struct strong_op **slot)
{
	struct strong_op *op = *slot;
	struct regwire_msg msg;
	bool accepted = node_merge_entry(node, op->key, op->key_len,
	    &op->abd.entry);

	if (!accepted && op->abd.is_write) {
		finish_operation(node, slot, ABD_REFUSED, REGWIRE_SKEW);
		return;
	}
	op->rounds = STORE_ROUND;
	msg = make_round_request(node, op);
	node_broadcast(node, &msg);
	advance_operation(node, slot,
	    abd_on_store_reply(&op->abd, node->id, accepted));
}

static void
choose_write_version(struct node *node, struct strong_op **slot)
{
	struct strong_op *op = *slot;
	struct dvv_version version = { .node = (uint16_t)node->id,
	    .level = REGWIRE_STRONG, .value = op->value,
	    .len = op->value_len };
	int step;

	if (abd_merge_local(&op->abd,
	    node_get_entry(node, op->key, op->key_len)) == -1)
		err(EX_OSERR, NULL);
	/*
	 * Replicas would decline a stamp this far ahead.  Refuse the write now,
	 * while it has definitely not been stored anywhere.
	 */
	if (hlc_to_ms(dvv_newest_stamp(&op->abd.entry).hlc) -
	    node_skewed_wall_ms(node) >= node->options->max_skew_ms) {
		finish_operation(node, slot, ABD_REFUSED, REGWIRE_SKEW);
		return;
	}
	version.stamp = make_newer_stamp(node,
	    dvv_newest_stamp(&op->abd.entry));
	copy_replaced_versions(&op->replaced, &op->abd.entry, NULL);
	if ((step = abd_set_write_version(&op->abd, &version)) == -1)
		err(EX_OSERR, NULL);
	advance_operation(node, slot, step);
}

static void
advance_operation(struct node *node, struct strong_op **slot, int step)
{
	switch (step) {
	case ABD_WAIT:
		break;
	case ABD_CHOOSE:
		choose_write_version(node, slot);
		break;
	case ABD_STORE:
		begin_store_round(node, slot);
		break;
	case ABD_DONE:
		finish_operation(node, slot, ABD_OK, REGWIRE_NO_REASON);
		break;
	case ABD_FAILED:
		finish_operation(node, slot,
		    abd_outcome_if_aborted(&(*slot)->abd), REGWIRE_SKEW);
		break;
	default:
		err(EX_OSERR, NULL);
	}
}

/* Advance to the next operation id whose slot is free, and return the slot. */
static struct strong_op **
allocate_operation_slot(struct node *node)
{
	do
		node->last_op_id++;
	while (node->ops[node->last_op_id % OPS_MAX] != NULL);
	node->ops_cnt++;
	return &node->ops[node->last_op_id % OPS_MAX];
}

static bool
is_majority_reachable(const struct node *node)
{
	return (unsigned int)__builtin_popcount(node_get_reachable_set(node)) >=
	    abd_majority(node->replicas_cnt);
}

static void
begin_strong_operation(struct node *node, const struct conn *conn,
    const struct regwire_msg *msg)
{
	struct regwire_msg query;
	uint32_t wait_ms = msg->wait_ms > WAIT_MS_MAX ?
	    WAIT_MS_MAX : msg->wait_ms;
	struct strong_op *op, **slot;

	if (!is_majority_reachable(node)) {
		refuse_request(node, conn, msg, REGWIRE_NO_MAJORITY);
		return;
	}
	if (node->ops_cnt >= OPS_MAX) {
		refuse_request(node, conn, msg, REGWIRE_BUSY);
		return;
	}
	slot = allocate_operation_slot(node);
	if ((*slot = op = calloc(1, sizeof(*op))) == NULL ||
	    (op->value = malloc(msg->value_len + 1)) == NULL)
		err(EX_OSERR, NULL);
	abd_init(&op->abd, node->replicas_cnt, msg->type == REGWIRE_PUT,
	    node->versions_max);
	op->abd.no_write_back = node->options->no_write_back;
	op->id = node->last_op_id;
	op->conn_serial = conn->serial;
	op->request_id = msg->id;
	memcpy(op->key, msg->key, msg->key_len);
	op->key_len = msg->key_len;
	if (msg->value_len > 0)
		memcpy(op->value, msg->value, msg->value_len);
	op->value_len = msg->value_len;
	op->rounds = QUERY_ROUND;
	op->deadline = mono_after(wait_ms * NUM_NS_PER_MS);
	query = make_round_request(node, op);
	node_broadcast(node, &query);
	advance_operation(node, slot, abd_on_query_reply(&op->abd, node->id,
	    node_get_entry(node, op->key, op->key_len)));
}

/* --- events from the main loop -------------------------------------------- */

void
coordinator_on_request(struct node *node, struct conn *conn,
    const struct regwire_msg *msg)
{
	if (msg->level == REGWIRE_STRONG)
		begin_strong_operation(node, conn, msg);
	else if (msg->type == REGWIRE_PUT)
		serve_eventual_put(node, conn, msg);
	else
		serve_eventual_get(node, conn, msg);
}

void
coordinator_on_query_reply(struct node *node, const struct regwire_msg *msg)
{
	struct strong_op **slot = find_operation(node, msg->id);

	if (slot != NULL)
		advance_operation(node, slot,
		    abd_on_query_reply(&(*slot)->abd, msg->from, &msg->entry));
}

void
coordinator_on_store_reply(struct node *node, const struct regwire_msg *msg)
{
	struct strong_op **slot = find_operation(node, msg->id);

	if (slot != NULL)
		advance_operation(node, slot,
		    abd_on_store_reply(&(*slot)->abd, msg->from,
		    msg->accepted));
}

void
coordinator_resend_requests(struct node *node, unsigned int peer)
{
	for (size_t i = 0, left = node->ops_cnt; i < OPS_MAX && left > 0; i++)
		if (node->ops[i] != NULL) {
			struct regwire_msg msg = make_round_request(node,
			    node->ops[i]);

			left--;
			node_send_to_peer(node, peer, &msg);
		}
}

void
coordinator_expire_ops(struct node *node)
{
	bool lacks_majority = node->ops_cnt > 0 && !is_majority_reachable(node);

	for (size_t i = 0; i < OPS_MAX && node->ops_cnt > 0; i++) {
		struct strong_op *op = node->ops[i];

		if (op == NULL)
			continue;
		/*
		 * An operation in its store round may still reach a majority,
		 * so it waits until its deadline.
		 */
		if (lacks_majority && op->rounds == QUERY_ROUND)
			finish_operation(node, &node->ops[i], ABD_REFUSED,
			    REGWIRE_NO_MAJORITY);
		else if (mono_passed(op->deadline))
			finish_operation(node, &node->ops[i],
			    abd_outcome_if_aborted(&op->abd), REGWIRE_TIMEOUT);
	}
}

struct mono
coordinator_next_deadline(const struct node *node)
{
	struct mono first = MONO_NEVER;

	for (size_t i = 0, left = node->ops_cnt; i < OPS_MAX && left > 0; i++)
		if (node->ops[i] != NULL) {
			left--;
			if (node->ops[i]->deadline.ns < first.ns)
				first = node->ops[i]->deadline;
		}
	return first;
}

void
coordinator_release_ops(struct node *node)
{
	for (size_t i = 0; i < OPS_MAX; i++)
		if (node->ops[i] != NULL) {
			abd_release(&node->ops[i]->abd);
			dvv_release(&node->ops[i]->replaced);
			free(node->ops[i]->value);
			free(node->ops[i]);
		}
}
