/* server_list: see server_list.h. */

#include "server_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/base/random.h"

#define DEPARTED_NS	(600 * NUM_NS_PER_S)	/* without an announcement */

/* Skip the scheme and the login. */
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
add_entry(struct roster *roster, const char *address, size_t len)
{
	struct roster_entry entry = { .announced_at = mono_now() };

	if (roster->cnt == LIBNATS_SERVERS_MAX)
		return 0;
	entry.address = strndup(address, len);
	if (entry.address == NULL)
		return -1;
	roster->entries[roster->cnt++] = entry;
	return 0;
}

/*
 * The first announcement is not encrypted.  So, as in libnats, an announced
 * server needs a certificate for a name that the user has given.
 */
static int
choose_tls_name(struct roster *roster)
{
	const char *host = find_host(roster->entries[0].address);
	size_t len = strcspn(host, ":");

	if (*host == '[' || strspn(host, "0123456789.") == len)
		return 0;
	roster->tls_name = strndup(host, len);
	return roster->tls_name == NULL ? -1 : 0;
}

int
roster_init(struct roster *roster, const char *servers)
{
	/* The clients of a failed server should not all pick the same one. */
	*roster = (struct roster){ .turn = (size_t)random64() };
	roster->servers = strdup(servers);
	if (roster->servers == NULL)
		return -1;
	do {
		size_t len = strcspn(servers, ",");

		if (add_entry(roster, servers, len) == -1)
			return -1;
		servers += len + strspn(servers + len, ", ");
	} while (*servers != '\0');
	roster->listed_cnt = roster->cnt;
	return choose_tls_name(roster);
}

void
roster_release(struct roster *roster)
{
	for (size_t i = 0; i < roster->cnt; i++)
		free(roster->entries[i].address);
	free(roster->servers);
	free(roster->tls_name);
}

static void
note_announcement(struct roster *roster, const char *address)
{
	for (size_t i = roster->listed_cnt; i < roster->cnt; i++) {
		if (strcmp(roster->entries[i].address, address) == 0) {
			roster->entries[i].announced_at = mono_now();
			return;
		}
	}
	/* Without memory, the next call tries again. */
	(void)add_entry(roster, address, strlen(address));
}

void
roster_learn(struct roster *roster, natsConnection *nc)
{
	char **urls;
	int cnt;

	if (nats.natsConnection_GetDiscoveredServers(nc, &urls, &cnt) !=
	    NATS_OK)
		return;
	for (int i = 0; i < cnt; i++) {
		note_announcement(roster, find_host(urls[i]));
		free(urls[i]);
	}
	free(urls);
}

void
roster_forget_departed(struct roster *roster)
{
	size_t kept = roster->listed_cnt;

	for (size_t i = kept; i < roster->cnt; i++) {
		struct roster_entry entry = roster->entries[i];

		if (mono_now().ns - entry.announced_at.ns < DEPARTED_NS)
			roster->entries[kept++] = entry;
		else
			free(entry.address);
	}
	roster->cnt = kept;
}

struct libnats_target
roster_next(struct roster *roster)
{
	struct libnats_target target = { .servers = roster->servers };

	assert(roster->cnt > 0);
	roster->turn = (roster->turn + 1) % roster->cnt;
	target.preferred = roster->entries[roster->turn].address;
	if (roster->turn >= roster->listed_cnt)
		target.tls_name = roster->tls_name;
	return target;
}
