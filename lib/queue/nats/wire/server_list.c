/* server_list: collect the addresses that a failover can try. */

#include "server_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/base/random.h"

/* A server that is not announced for this long has left the cluster. */
#define DEPARTED_NS	(600 * NUM_NS_PER_S)

/* Return the part of a URL after its scheme and login. */
static const char *
find_host(const char *url)
{
	const char *login_end = strrchr(url, '@');
	const char *scheme_end = strstr(url, "://");

	if (login_end != NULL)
		return login_end + 1;
	return scheme_end == NULL ? url : scheme_end + strlen("://");
}

static int
add_entry(struct server_list *list, const char *address, size_t len)
{
	struct server_list_entry entry = { .announced_at = mono_now() };

	if (list->cnt == LIBNATS_SERVERS_MAX)
		return 0;
	entry.address = strndup(address, len);
	if (entry.address == NULL)
		return -1;
	list->entries[list->cnt++] = entry;
	return 0;
}

/*
 * The first announcement is not encrypted.  So, as in libnats, an announced
 * server needs a certificate for a name that the user has given.
 */
static int
choose_tls_name(struct server_list *list)
{
	const char *host = find_host(list->entries[0].address);
	size_t len = strcspn(host, ":");

	if (*host == '[' || strspn(host, "0123456789.") == len)
		return 0;
	list->tls_name = strndup(host, len);
	return list->tls_name == NULL ? -1 : 0;
}

int
server_list_init(struct server_list *list, const char *servers)
{
	/* The clients of a failed server should not all pick the same one. */
	*list = (struct server_list){ .last_picked = (size_t)random64() };
	list->servers = strdup(servers);
	if (list->servers == NULL)
		return -1;
	do {
		size_t len = strcspn(servers, ",");

		if (add_entry(list, servers, len) == -1)
			return -1;
		servers += len + strspn(servers + len, ", ");
	} while (*servers != '\0');
	list->listed_cnt = list->cnt;
	return choose_tls_name(list);
}

void
server_list_release(struct server_list *list)
{
	for (size_t i = 0; i < list->cnt; i++)
		free(list->entries[i].address);
	free(list->servers);
	free(list->tls_name);
}

static void
record_announcement(struct server_list *list, const char *address)
{
	for (size_t i = list->listed_cnt; i < list->cnt; i++) {
		if (strcmp(list->entries[i].address, address) == 0) {
			list->entries[i].announced_at = mono_now();
			return;
		}
	}
	/* Without memory, the next call tries again. */
	(void)add_entry(list, address, strlen(address));
}

void
server_list_add_discovered(struct server_list *list, natsConnection *handle)
{
	char **urls;
	int cnt;

	if (nats.natsConnection_GetDiscoveredServers(handle, &urls,
	    &cnt) != NATS_OK)
		return;
	for (int i = 0; i < cnt; i++) {
		record_announcement(list, find_host(urls[i]));
		free(urls[i]);
	}
	free(urls);
}

void
server_list_forget_departed(struct server_list *list)
{
	size_t kept = list->listed_cnt;

	for (size_t i = kept; i < list->cnt; i++) {
		struct server_list_entry entry = list->entries[i];

		if (mono_now().ns - entry.announced_at.ns < DEPARTED_NS)
			list->entries[kept++] = entry;
		else
			free(entry.address);
	}
	list->cnt = kept;
}

struct libnats_target
server_list_pick_next(struct server_list *list)
{
	struct libnats_target target = { .servers = list->servers };

	assert(list->cnt > 0);
	list->last_picked = (list->last_picked + 1) % list->cnt;
	target.preferred = list->entries[list->last_picked].address;
	if (list->last_picked >= list->listed_cnt)
		target.tls_name = list->tls_name;
	return target;
}
