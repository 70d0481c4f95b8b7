/* dns_cache: a list with one item for each address that was ever asked for. */

#include "dns_cache.h"

#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/num.h"

#define PAUSE_NS	NUM_NS_PER_S
#define FRESH_NS	(30 * NUM_NS_PER_S)

struct name {
	struct name *next;
	char address[SOCK_ADDRESS_MAX];
	struct sock_places places;
	int64_t answered_ns;	/* when a result was last taken, or 0 */
	int lookup_fd;		/* of the running lookup, or -1 */
	pid_t lookup_owner;	/* the process that began that lookup */
};

static struct name *names;

/* Returns NULL if there is no memory. */
static struct name *
find_or_add_name(const char *address)
{
	struct name *name;

	for (name = names; name != NULL; name = name->next)
		if (strcmp(name->address, address) == 0)
			return name;
	name = calloc(1, sizeof(*name));
	if (name == NULL)
		return NULL;
	(void)strlcpy(name->address, address, sizeof(name->address));
	name->places.error = EAI_AGAIN;
	name->lookup_fd = -1;
	name->next = names;
	names = name;
	return name;
}

/* Name servers shuffle their answers, so the order does not count. */
static bool
are_same_places(const struct sock_places *a, const struct sock_places *b)
{
	size_t size = sizeof(a->list[0]);

	for (size_t i = 0; i < b->cnt; i++)
		if (memmem(a->list, a->cnt * size, &b->list[i], size) == NULL)
			return false;
	return a->cnt == b->cnt;
}

static void
take_result(struct name *name)
{
	struct pollfd lookup = { .fd = name->lookup_fd, .events = POLLIN };
	struct sock_places found;

	/* A child may have closed the descriptor, and used its number again. */
	if (name->lookup_fd != -1 && name->lookup_owner != getpid())
		name->lookup_fd = -1;
	if (name->lookup_fd == -1 || poll(&lookup, 1, 0) != 1)
		return;
	if (sock_tcp_found(name->lookup_fd, &found) != NULL)
		name->places.error = found.error;
	else if (!are_same_places(&name->places, &found))
		name->places = found;
	(void)close(name->lookup_fd);
	name->lookup_fd = -1;
	name->answered_ns = mono_now().ns;
}

static void
refresh_name(struct name *name, int64_t pause_ns)
{
	take_result(name);
	if (name->lookup_fd != -1)
		return;
	if (name->answered_ns != 0 &&
	    mono_now().ns - name->answered_ns < pause_ns)
		return;
	name->lookup_fd = sock_tcp_lookup(name->address);
	name->lookup_owner = getpid();
	take_result(name);	/* An IP address has its result at once. */
}

void
dns_cache_find(const char *address, struct dns_answer *answer)
{
	struct name *name = find_or_add_name(address);

	*answer = (struct dns_answer){ .lookup_fd = -1 };
	if (name == NULL) {
		answer->why = gai_strerror(EAI_MEMORY);
		return;
	}
	refresh_name(name, PAUSE_NS);
	answer->places = name->places;
	answer->lookup_fd = name->lookup_fd;
	if (name->places.cnt > 0)
		return;
	answer->unanswered = name->places.error == EAI_AGAIN;
	if (name->answered_ns == 0)
		answer->why = "the name was not resolved in time";
	else
		answer->why = gai_strerror(name->places.error);
}

void
dns_cache_keep_fresh(const char *address)
{
	struct name *name = find_or_add_name(address);

	if (name != NULL)
		refresh_name(name, FRESH_NS);
}
