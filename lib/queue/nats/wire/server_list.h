/*
 * server_list: the servers that the user has listed, or the cluster has
 * announced.
 *
 * Source:  libnats 3.4.1 and 3.14, natsSrvPool_addNewURLs().
 *
 * The library's own list does not serve.  A server that has lost its routes
 * announces only itself, and the library then forgets the others.
 */
#ifndef LIB_QUEUE_NATS_WIRE_SERVER_LIST_H
#define LIB_QUEUE_NATS_WIRE_SERVER_LIST_H

#include "libnats.h"
#include "lib/base/clock.h"

struct roster_entry {
	char *address;
	struct mono announced_at;
};

struct roster {
	char *servers;			/* as the user has listed them */
	char *tls_name;			/* NULL if the first is a number */
	struct roster_entry entries[LIBNATS_SERVERS_MAX];
	size_t cnt;
	size_t listed_cnt;		/* These come first, and stay. */
	size_t turn;
};

/* Release the roster even after ENOMEM. */
int	roster_init(struct roster *roster, const char *servers);
void	roster_release(struct roster *roster);

/* Add the servers that nc has discovered, as far as there is room. */
void	roster_learn(struct roster *roster, natsConnection *nc);
/* Call this only while our server is healthy, and so knows who has left. */
void	roster_forget_departed(struct roster *roster);

/* Return each server in turn.  The result points into the roster. */
struct libnats_target roster_next(struct roster *roster);

#endif /* LIB_QUEUE_NATS_WIRE_SERVER_LIST_H */
