/* renew_lease: keep a lock by renewing its lease. */
#ifndef CMD_RAFTCTL_CLIENT_RENEW_LEASE_H
#define CMD_RAFTCTL_CLIENT_RENEW_LEASE_H

#include "client.h"

#define RENEW_PENDING_MAX	4

struct renewal {
	struct client *client;
	const char *name, *owner;
	int64_t token, ttl_ns;
	int64_t sent_ns;	/* When the last confirmed request was sent. */
	/* These requests have no answer yet.  The oldest comes first. */
	struct request {
		struct link *link;
		size_t endpoint;
		int64_t sent_ns;
	} pending[RENEW_PENDING_MAX];
	size_t pending_cnt;
};

enum renew_result { RENEW_DONE, RENEW_PENDING, RENEW_LOST };

/*
 * Send a renewal to one more node, and wait up to within_ns for an answer to
 * any pending renewal.  Return RENEW_PENDING if the outcome is still unknown.
 */
enum renew_result	renew_lease(struct renewal *renewal, int64_t within_ns);

#endif /* CMD_RAFTCTL_CLIENT_RENEW_LEASE_H */
