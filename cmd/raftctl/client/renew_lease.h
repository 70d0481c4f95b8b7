/* renew_lease: the renewal of a lock's lease. */
#ifndef CMD_RAFTCTL_CLIENT_RENEW_LEASE_H
#define CMD_RAFTCTL_CLIENT_RENEW_LEASE_H

#include "client.h"

#define RENEW_PENDING_MAX	4

struct renewal {
	struct client *client;
	const char *name, *owner;
	int64_t token, ttl_ns;
	int64_t sent_ns;	/* when the last confirmed request was sent */
	struct request {
		struct link *link;
		size_t endpoint;
		int64_t sent_ns;
	} pending[RENEW_PENDING_MAX];	/* not answered yet, the oldest first */
	size_t pending_cnt;
};

enum renew_result { RENEW_DONE, RENEW_PENDING, RENEW_LOST };

/* Ask one more node, and wait at most within_ns for any of those asked. */
enum renew_result	renew_lease(struct renewal *renewal, int64_t within_ns);

#endif /* CMD_RAFTCTL_CLIENT_RENEW_LEASE_H */
