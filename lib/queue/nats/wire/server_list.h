/*
 * server_list: the servers that the user has listed, or the cluster has
 * announced.
 *
 * Source:  libnats 3.4.1 and 3.14, natsSrvPool_addNewURLs().
 *
 * We cannot use the library's own list.  A server that has lost its routes
 * announces only itself, and the library then forgets the others.
 */
#ifndef LIB_QUEUE_NATS_WIRE_SERVER_LIST_H
#define LIB_QUEUE_NATS_WIRE_SERVER_LIST_H

#include "libnats.h"
#include "lib/base/clock.h"

struct server_list_entry {
	char *address;
	struct mono announced_at;
};

struct server_list {
	char *servers;			/* The user's comma-separated list. */
	/* The first host of that list, or NULL if it is an IP address. */
	char *tls_name;
	struct server_list_entry entries[LIBNATS_SERVERS_MAX];
	size_t cnt;
	/* The user's entries come first, and are never removed. */
	size_t listed_cnt;
	size_t last_picked;
};

/* Parse the user's list.  Release the result even after ENOMEM. */
int	server_list_init(struct server_list *list, const char *servers);
void	server_list_release(struct server_list *list);

/* Add the servers that libnats has discovered, as far as there is room. */
void	server_list_add_discovered(struct server_list *list,
	    natsConnection *handle);
/*
 * Remove the servers that have not been announced for ten minutes.  Call this
 * only while our server is healthy, because only then does it know the members.
 */
void	server_list_forget_departed(struct server_list *list);

/* Return each server in turn.  The result points into the list. */
struct libnats_target server_list_pick_next(struct server_list *list);

#endif /* LIB_QUEUE_NATS_WIRE_SERVER_LIST_H */
