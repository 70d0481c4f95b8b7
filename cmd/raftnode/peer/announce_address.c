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

#define SILENT_MS		1000
#define ANSWER_TIMEOUT_SWEEPS	3	/* There is one sweep a second. */

/* There is one call for each member, in the order of the member list. */
static struct call calls[CLUSTER_NODES_MAX];

static void
close_answered_call(struct call *call, const unsigned char *data, size_t len)
{
	(void)data;	/* Ignore the answer; an older node sends an error. */
	(void)len;
	call_close(call);
}

static void
ignore_failed_call(struct call *call, const char *why)
{
	(void)call;		/* the next sweep tries again */
	(void)why;
}

static void
send_address(struct peers *peers, struct call *call, uint64_t to)
{
	char text[CLUSTER_ADDRESS_MAX + 32];
	struct buf buf = { 0 };

	call->answer = close_answered_call;
	call->ended = ignore_failed_call;
	if (!call_open(call, peers, to))
		return;
	(void)snprintf(text, sizeof(text), "n%" PRIu64 "=%s", peers->disk->id,
	    peers->disk->cluster.address);
	if (resp_array(&buf, 2) == -1 || resp_bulk(&buf, "ADDRESS", 7) == -1 ||
	    resp_bulk(&buf, text, strlen(text)) == -1)
		node_die(EX_OSERR, "out of memory");
	call_send(call, &buf);
	buf_release(&buf);
}

void
announce_to_silent_members(struct peers *peers)
{
	static unsigned int sweeps;
	struct consensus_members members;
	struct consensus_status status;

	if (++sweeps % ANSWER_TIMEOUT_SWEEPS == 0)
		for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
			call_close(&calls[i]);
	consensus_get_members(peers->consensus, false, &members);
	consensus_get_status(peers->consensus, &status);
	if (peers->links || peers->disk->cluster.address[0] == '\0' ||
	    !(status.candidate || consensus_is_leader(peers->consensus)))
		return;
	for (size_t i = 0; i < members.cnt; i++) {
		uint64_t id = members.list[i].id;
		int64_t silence = consensus_silence_ms(peers->consensus, id);

		if (id != peers->disk->id && calls[i].stream == NULL &&
		    (silence == -1 || silence > SILENT_MS))
			send_address(peers, &calls[i], id);
	}
}

bool
announce_receive_address(const struct peers *peers,
    const struct resp_arg *member)
{
	char text[CLUSTER_ADDRESS_MAX + 32] = "", address[CLUSTER_ADDRESS_MAX];
	uint64_t id;

	if (member->len >= sizeof(text))
		return false;
	memcpy(text, member->data, member->len);
	if (cluster_parse_member(text, &id, address) == -1)
		return false;
	call_remember_address(peers, id, address);
	return true;
}
