/*
 * raftctl_renew: what an answer to a renewal means for the lease.
 *
 * The cluster may have renewed the lease at any time after the request was
 * sent.  A holder that counted from a later time could outlive its lock.
 */

#include "cmd/raftctl/client/renew_lease.h"

#include <sys/socket.h>

#include "cmd/raftctl/client/inside.h"
#include "tap.h"

#define TOKEN		7
#define REQUESTS_CNT	2
#define GRANTED_NS	100

static const int64_t sent_ns[REQUESTS_CNT] = { 200, 300 };

/* Two requests are open, and only the one with this index gets the answer. */
static void
expect_renewal(size_t index, const char *answer, enum renew_result result,
    int64_t lease_start_ns, const char *title)
{
	struct client client = { 0 };
	struct renewal renewal = { .client = &client, .token = TOKEN,
	    .sent_ns = GRANTED_NS, .pending_cnt = REQUESTS_CNT };
	int node_fds[REQUESTS_CNT];

	for (size_t i = 0; i < REQUESTS_CNT; i++) {
		int ends[2];

		if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == -1)
			tap_bail("socketpair");
		renewal.pending[i].link = link_open(ends[0]);
		renewal.pending[i].sent_ns = sent_ns[i];
		node_fds[i] = ends[1];
	}
	if (dprintf(node_fds[index], "%s\r\n", answer) < 0)
		tap_bail("answer");

	is_int(renew_lease(&renewal, 0), result, "%s: the result", title);
	is_int(renewal.sent_ns, lease_start_ns, "%s: the start", title);

	link_close(client.link);
	for (size_t i = 0; i < renewal.pending_cnt; i++)
		link_close(renewal.pending[i].link);
	for (size_t i = 0; i < REQUESTS_CNT; i++)
		(void)close(node_fds[i]);
}

int
main(void)
{
	expect_renewal(1, ":7", RENEW_DONE, sent_ns[1],
	    "the lease counts from the request");
	expect_renewal(0, ":7", RENEW_DONE, sent_ns[0],
	    "a late answer counts from its own request");
	expect_renewal(1, "-CLUSTERDOWN no leader", RENEW_PENDING, GRANTED_NS,
	    "an error does not extend the lease");
	expect_renewal(1, ":8", RENEW_LOST, GRANTED_NS,
	    "another token means that the lock was lost");
	expect_renewal(1, "$-1", RENEW_LOST, GRANTED_NS,
	    "no token means that the lock was lost");
	return tap_end();
}
