/*
 * renew_lease: ask the cluster to renew a lease.
 *
 * A silent node may be cut off, so the next node is asked soon.  But the whole
 * cluster may just be slow, so the earlier requests stay open, and the first
 * confirmation counts, whichever request it answers.
 */

#include "renew_lease.h"

#include <poll.h>

#include "inside.h"
#include "lib/base/num.h"

/* Send the request to the next node that can be reached. */
static void
send_keepalive(struct renewal *renewal, int64_t within_ns)
{
	struct client *client = renewal->client;
	int64_t sent_ns = boot_now_ns();
	struct arguments request = { 0 };

	for (size_t i = 0; client->link == NULL; i++) {
		if (i == client->endpoints_cnt ||
		    boot_now_ns() - sent_ns >= within_ns)
			return;
		if (!client_connect(client, &client->endpoints[client->current],
		    within_ns))
			client_switch_node(client);
	}
	arguments_add(&request, "KEEPALIVE");
	arguments_add(&request, renewal->name);
	arguments_add(&request, renewal->owner);
	if (link_send(client->link, &request)) {
		/*
		 * If the list is full, give up its newest request: a slow
		 * cluster answers the oldest first.
		 */
		if (renewal->pending_cnt == RENEW_PENDING_MAX)
			link_close(
			    renewal->pending[--renewal->pending_cnt].link);
		renewal->pending[renewal->pending_cnt++] =
		    (struct request){ .link = client->link,
		    .endpoint = client->current, .sent_ns = sent_ns };
		client->link = NULL;
	}
	client_switch_node(client);
}

/* Remove the i-th pending request from the list, and read its answer. */
static enum renew_result
read_keepalive_reply(struct renewal *renewal, size_t i)
{
	struct request pending = renewal->pending[i];
	enum renew_result result = RENEW_PENDING;
	redisReply *reply;

	for (renewal->pending_cnt--; i < renewal->pending_cnt; i++)
		renewal->pending[i] = renewal->pending[i + 1];
	if ((reply = link_read_reply(pending.link)) != NULL &&
	    reply->type != REDIS_REPLY_ERROR)
		result = reply->type == REDIS_REPLY_INTEGER &&
		    reply->integer == renewal->token ? RENEW_DONE : RENEW_LOST;
	freeReplyObject(reply);
	if (result != RENEW_DONE) {
		link_close(pending.link);
		return result;
	}
	while (renewal->pending_cnt > 0)
		link_close(renewal->pending[--renewal->pending_cnt].link);
	renewal->sent_ns = pending.sent_ns;
	/* Send the next renewal to the node that has confirmed this one. */
	renewal->client->link = pending.link;
	renewal->client->current = pending.endpoint;
	return result;
}

static enum renew_result
await_keepalive_replies(struct renewal *renewal, int64_t within_ns)
{
	struct pollfd events[RENEW_PENDING_MAX];
	enum renew_result result = RENEW_PENDING;
	size_t i, cnt = renewal->pending_cnt;

	for (i = 0; i < cnt; i++)
		events[i] = (struct pollfd){ .fd = renewal->pending[i].link->fd,
		    .events = POLLIN };
	if (cnt == 0 ||
	    poll(events, cnt, (int)(within_ns / NUM_NS_PER_MS)) <= 0)
		return result;
	while (result == RENEW_PENDING && cnt-- > 0)
		if (events[cnt].revents != 0)
			result = read_keepalive_reply(renewal, cnt);
	return result;
}

enum renew_result
renew_lease(struct renewal *renewal, int64_t within_ns)
{
	int64_t half_ns = renewal->sent_ns + renewal->ttl_ns / 2;
	enum renew_result result = await_keepalive_replies(renewal, 0);

	if (result != RENEW_PENDING)
		return result;
	send_keepalive(renewal, within_ns);
	result = await_keepalive_replies(renewal, within_ns);
	/*
	 * The caller enforces the old expiry until we return, so fetch the
	 * members only if half of the old lease is left.
	 */
	if (result == RENEW_DONE && boot_now_ns() < half_ns)
		client_refresh_members(renewal->client, within_ns);
	return result;
}
