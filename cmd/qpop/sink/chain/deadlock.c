/* deadlock: search for a cycle of full queues that wait for each other. */

#include "deadlock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/random.h"
#include "lib/chain/pipe_socket.h"

#define PREFIX		"dsqueue-wait-1/"
#define QUEUES_MAX	256	/* A search visits at most this many queues. */

/* The starting queue, followed by all queues that it was found to wait for. */
struct search {
	uint64_t queues[QUEUES_MAX];
	size_t cnt;
};

int
deadlock_announce_wait(uint64_t from, uint64_t to)
{
	char name[PIPE_SOCKET_NAME_MAX];

	(void)snprintf(name, sizeof(name), PREFIX "%016" PRIx64 "/%016" PRIx64
	    "/%016" PRIx64, from, to, random64());
	return pipe_socket_listen(name);
}

static bool
has_visited_queue(const struct search *search, uint64_t queue)
{
	for (size_t i = 0; i < search->cnt; i++)
		if (search->queues[i] == queue)
			return true;
	return false;
}

/* A stranger must not be able to switch confirmations off. */
static bool
is_from_our_user(const char *name)
{
	int fd = pipe_socket_connect(name);

	if (fd != -1)
		(void)close(fd);
	return fd != -1;
}

static void
add_awaited_queues(struct search *search, uint64_t from)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	char line[512], start[PIPE_SOCKET_NAME_MAX];

	if (sockets == NULL)
		return;
	(void)snprintf(start, sizeof(start), PREFIX "%016" PRIx64 "/", from);
	while (search->cnt < QUEUES_MAX &&
	    fgets(line, sizeof(line), sockets) != NULL) {
		char *name = strstr(line, start);
		uint64_t to;

		if (name == NULL)
			continue;
		/* The kernel shows each NUL as an at sign. */
		name[strcspn(name, "@\n")] = '\0';
		to = strtoull(name + strlen(start), NULL, 16);
		if (!has_visited_queue(search, to) && is_from_our_user(name))
			search->queues[search->cnt++] = to;
	}
	(void)fclose(sockets);
}

bool
deadlock_has_wait_path(uint64_t from, uint64_t to)
{
	struct search search = { .queues = { from }, .cnt = 1 };

	for (size_t i = 0;
	    i < search.cnt && !has_visited_queue(&search, to); i++)
		add_awaited_queues(&search, search.queues[i]);
	return has_visited_queue(&search, to);
}
