/*
 * announce_address: tell silent members where this node listens.
 *
 * Answers travel on connections of their own.  A member that was down when this
 * node joined finds its address only in a log entry, and gets that entry only
 * after it has answered.
 */

#include <inttypes.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

#define SILENT_MS	1000
#define PATIENCE	3		/* seconds, for an answer */

static struct call calls[CLUSTER_NODES_MAX];	/* in the order of members */

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	(void)data;		/* an older node does not know the word */
	(void)len;
	call_end(c);
}

static void
on_ended(struct call *c, const char *why)
{
	(void)c;		/* the next sweep tries again */
	(void)why;
}

static void
announce(struct peers *p, struct call *c, uint64_t to)
{
	char text[CLUSTER_ADDRESS_MAX + 32];
	struct buf b = { 0 };

	c->answer = on_answer;
	c->ended = on_ended;
	if (!call_begin(c, p, to))
		return;
	(void)snprintf(text, sizeof(text), "n%" PRIu64 "=%s", p->disk->id,
	    p->disk->cluster.address);
	if (resp_array(&b, 2) == -1 || resp_bulk(&b, "ADDRESS", 7) == -1 ||
	    resp_bulk(&b, text, strlen(text)) == -1)
		node_die(EX_OSERR, "out of memory");
	call_send(c, &b);
	buf_release(&b);
}

void
announce_sweep(struct peers *p)
{
	static unsigned int sweeps;
	struct consensus_members m;
	struct consensus_status s;

	if (++sweeps % PATIENCE == 0)
		for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
			call_end(&calls[i]);
	consensus_get_members(p->consensus, false, &m);
	consensus_get_status(p->consensus, &s);
	if (p->links || p->disk->cluster.address[0] == '\0' ||
	    !(s.candidate || consensus_is_leader(p->consensus)))
		return;
	for (size_t i = 0; i < m.cnt; i++) {
		uint64_t id = m.list[i].id;
		int64_t silence = consensus_silence_ms(p->consensus, id);

		if (id != p->disk->id && calls[i].stream == NULL &&
		    (silence == -1 || silence > SILENT_MS))
			announce(p, &calls[i], id);
	}
}

bool
announce_hear(const struct peers *p, const struct resp_arg *member)
{
	char text[CLUSTER_ADDRESS_MAX + 32] = "", address[CLUSTER_ADDRESS_MAX];
	uint64_t id;

	if (member->len >= sizeof(text))
		return false;
	memcpy(text, member->data, member->len);
	if (cluster_parse_member(text, &id, address) == -1)
		return false;
	call_learn(p, id, address);
	return true;
}
