/*
 * dns_cache: the IP addresses that each tcp:HOST:PORT last stood for.  They
 * stay in use until a lookup brings others, so a silent name server breaks
 * nothing that has worked.  No function waits: lookups run in the background,
 * one at a time for each address, and at least a second apart.
 *
 * Threads: one.  A child process keeps the results, but not running lookups.
 */
#ifndef LIB_RAFT_DNS_CACHE_H
#define LIB_RAFT_DNS_CACHE_H

#include "lib/os/sock.h"

struct dns_answer {
	/* Their order stays the same until they change. */
	struct sock_places places;
	/* Why there are no places, or NULL if there are some. */
	const char *why;
	/* There are no places because no name server has answered. */
	bool unanswered;
	/*
	 * Becomes readable when the running lookup ends; -1 if none runs.
	 * The next call for this address may close it.
	 */
	int lookup_fd;
};

/* Report what is known of an address now, and begin to look it up again. */
void	dns_cache_find(const char *address, struct dns_answer *answer);

/* Keep an address ready for later: it is looked up every 30 seconds. */
void	dns_cache_keep_fresh(const char *address);

#endif /* LIB_RAFT_DNS_CACHE_H */
