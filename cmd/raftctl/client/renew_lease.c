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
ask(struct renewal *r, int64_t within_ns)
{
	struct client *c = r->client;
	int64_t sent_ns = boot_now_ns();
	struct words w = { 0 };

	for (size_t i = 0; c->link == NULL; i++) {
		if (i == c->doors_cnt || boot_now_ns() - sent_ns >= within_ns)
			return;
		if (!client_connect(c, &c->doors[c->next_door], within_ns))
			client_rotate(c);
	}
	words_add(&w, "KEEPALIVE");
	words_add(&w, r->name);
	words_add(&w, r->owner);
	if (link_send(c->link, &w)) {
		/* A slow cluster answers the oldest ones first. */
		if (r->open_cnt == RENEW_OPEN_MAX)
			link_close(r->open[--r->open_cnt].link);
		r->open[r->open_cnt++] = (struct request){ .link = c->link,
		    .door = c->next_door, .sent_ns = sent_ns };
		c->link = NULL;
	}
	client_rotate(c);
}

/* Take the request out of the open ones, and read its answer. */
static enum renew_result
read_answer(struct renewal *r, size_t i)
{
	struct request q = r->open[i];
	enum renew_result result = RENEW_OPEN;
	redisReply *reply;

	for (r->open_cnt--; i < r->open_cnt; i++)
		r->open[i] = r->open[i + 1];
	if ((reply = link_reply(q.link)) != NULL && reply->type != REDIS_REPLY_ERROR)
		result = reply->type == REDIS_REPLY_INTEGER &&
		    reply->integer == r->token ? RENEW_DONE : RENEW_LOST;
	freeReplyObject(reply);
	if (result != RENEW_DONE) {
		link_close(q.link);
		return result;
	}
	while (r->open_cnt > 0)
		link_close(r->open[--r->open_cnt].link);
	r->sent_ns = q.sent_ns;
	r->client->link = q.link;		/* this node is asked next time, too */
	r->client->next_door = q.door;
	return result;
}

static enum renew_result
hear(struct renewal *r, int64_t within_ns)
{
	struct pollfd p[RENEW_OPEN_MAX];
	enum renew_result result = RENEW_OPEN;
	size_t i, cnt = r->open_cnt;

	for (i = 0; i < cnt; i++)
		p[i] = (struct pollfd){ .fd = r->open[i].link->fd,
		    .events = POLLIN };
	if (cnt == 0 || poll(p, cnt, (int)(within_ns / NUM_NS_PER_MS)) <= 0)
		return result;
	while (result == RENEW_OPEN && cnt-- > 0)
		if (p[cnt].revents != 0)
			result = read_answer(r, cnt);
	return result;
}

enum renew_result
renew_try(struct renewal *r, int64_t within_ns)
{
	int64_t half_ns = r->sent_ns + r->ttl_ns / 2;
	enum renew_result result = hear(r, 0);

	if (result != RENEW_OPEN)
		return result;
	ask(r, within_ns);
	result = hear(r, within_ns);
	/* Until we return, the caller still counts on the old lease. */
	if (result == RENEW_DONE && boot_now_ns() < half_ns)
		client_learn(r->client, within_ns);
	return result;
}
