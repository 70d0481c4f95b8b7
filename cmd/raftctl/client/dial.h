/* dial: from tcp:HOST:PORT to a connected socket, without waiting. */
#ifndef CMD_RAFTCTL_CLIENT_DIAL_H
#define CMD_RAFTCTL_CLIENT_DIAL_H

#include <poll.h>

#include "lib/base/clock.h"
#include "lib/raft/dns_cache.h"

enum dial_state { DIAL_RESOLVING, DIAL_CONNECTING, DIAL_DONE, DIAL_FAILED };

struct dial {
	enum dial_state state;
	/* The next step is due at this event, or at that time. */
	struct pollfd event;
	struct mono due;
	struct dns_answer name;	/* what the lookup has found */

	char address[SOCK_ADDRESS_MAX];
	size_t first_ip;
	struct mono deadline;
};

/* All places of the name are tried in a circle, beginning with first_ip. */
void	dial_begin(struct dial *dial, const char *address, size_t first_ip,
	    int64_t timeout_ns);
/* It may be called at any time.  With DIAL_DONE, event.fd is the caller's. */
enum dial_state	dial_advance(struct dial *dial);
/* Close the socket of a dial that is not done. */
void	dial_cancel(struct dial *dial);

/* Wait for the lookup of an address; only briefly if its places are known. */
void	dial_await_name(const char *address, int64_t timeout_ns);

#endif /* CMD_RAFTCTL_CLIENT_DIAL_H */
