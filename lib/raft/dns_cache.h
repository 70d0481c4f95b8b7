/*
 * dns_cache: remember the IP addresses of each tcp:HOST:PORT.
 *
 * Cached addresses stay in use until a lookup returns others, so a silent name
 * server breaks nothing that has worked.  No function blocks: lookups run in
 * the background, one at a time for each address, and at least a second apart.
 *
 * Threads: Only one thread may use the cache.  A child process inherits the
 *          results, but not the running lookups.
 */
#ifndef LIB_RAFT_DNS_CACHE_H
#define LIB_RAFT_DNS_CACHE_H

#include "lib/os/sock.h"

struct dns_answer {
	/* The IP addresses keep their order as long as the set is the same. */
	struct sock_places places;
	/* Why no IP address is known, or NULL if one is. */
	const char *why;
	/* No IP address is known because no name server has answered. */
	bool unanswered;
	/*
	 * This descriptor becomes readable when the running lookup ends, and is
	 * -1 if none runs.  The next call for the same address may close it.
	 */
	int lookup_fd;
};

/*
 * Get the cached result for an address, and start a new lookup if one is due.
 */
void	dns_cache_find(const char *address, struct dns_answer *answer);

/* Start a lookup unless the address has had one in the last 30 seconds. */
void	dns_cache_keep_fresh(const char *address);

#endif /* LIB_RAFT_DNS_CACHE_H */
