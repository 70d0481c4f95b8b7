/* dns_cache: keep the results of background DNS lookups in a linked list. */

#include "dns_cache.h"

#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/num.h"

#define LOOKUP_PAUSE_NS	NUM_NS_PER_S
#define REFRESH_NS	(30 * NUM_NS_PER_S)

struct cache_entry {
	struct cache_entry *next;
	char address[SOCK_ADDRESS_MAX];
	struct sock_places places;
	int64_t answered_ns;	/* When a result was last collected, or 0. */
	int lookup_fd;		/* The running lookup's descriptor, or -1. */
	pid_t lookup_owner;	/* The process that started the lookup. */
};

static struct cache_entry *cache;

/* Return the cache entry of this address, or NULL if there is no memory. */
static struct cache_entry *
find_or_add_entry(const char *address)
{
	struct cache_entry *entry;

	for (entry = cache; entry != NULL; entry = entry->next)
		if (strcmp(entry->address, address) == 0)
			return entry;
	entry = calloc(1, sizeof(*entry));
	if (entry == NULL)
		return NULL;
	(void)strlcpy(entry->address, address, sizeof(entry->address));
	entry->places.error = EAI_AGAIN;
	entry->lookup_fd = -1;
	entry->next = cache;
	cache = entry;
	return entry;
}

/* Name servers shuffle their answers, so the order does not count. */
static bool
have_same_ip_addresses(const struct sock_places *a, const struct sock_places *b)
{
	size_t size = sizeof(a->list[0]);

	for (size_t i = 0; i < b->cnt; i++)
		if (memmem(a->list, a->cnt * size, &b->list[i], size) == NULL)
			return false;
	return a->cnt == b->cnt;
}

/*
 * If the lookup has ended, store its result.  A failure keeps the old
 * addresses.
 */
static void
collect_lookup_result(struct cache_entry *entry)
{
	struct pollfd lookup = { .fd = entry->lookup_fd, .events = POLLIN };
	struct sock_places found;

	/*
	 * Forget a lookup inherited through fork(2), since this process may
	 * have reused the descriptor's number.
	 */
	if (entry->lookup_fd != -1 && entry->lookup_owner != getpid())
		entry->lookup_fd = -1;
	if (entry->lookup_fd == -1 || poll(&lookup, 1, 0) != 1)
		return;
	if (sock_tcp_await_lookup(entry->lookup_fd, &found) != NULL)
		entry->places.error = found.error;
	else if (!have_same_ip_addresses(&entry->places, &found))
		entry->places = found;
	(void)close(entry->lookup_fd);
	entry->lookup_fd = -1;
	entry->answered_ns = mono_now().ns;
}

static void
refresh_entry(struct cache_entry *entry, int64_t pause_ns)
{
	collect_lookup_result(entry);
	if (entry->lookup_fd != -1)
		return;
	if (entry->answered_ns != 0 &&
	    mono_now().ns - entry->answered_ns < pause_ns)
		return;
	entry->lookup_fd = sock_tcp_start_lookup(entry->address);
	entry->lookup_owner = getpid();
	/* An IP address has its result at once. */
	collect_lookup_result(entry);
}

void
dns_cache_find(const char *address, struct dns_answer *answer)
{
	struct cache_entry *entry = find_or_add_entry(address);

	*answer = (struct dns_answer){ .lookup_fd = -1 };
	if (entry == NULL) {
		answer->why = gai_strerror(EAI_MEMORY);
		return;
	}
	refresh_entry(entry, LOOKUP_PAUSE_NS);
	answer->places = entry->places;
	answer->lookup_fd = entry->lookup_fd;
	if (entry->places.cnt > 0)
		return;
	answer->unanswered = entry->places.error == EAI_AGAIN;
	if (entry->answered_ns == 0)
		answer->why = "the name was not resolved in time";
	else
		answer->why = gai_strerror(entry->places.error);
}

void
dns_cache_keep_fresh(const char *address)
{
	struct cache_entry *entry = find_or_add_entry(address);

	if (entry != NULL)
		refresh_entry(entry, REFRESH_NS);
}
