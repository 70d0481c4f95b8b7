/*
 * partsim_files: for partsim_strict.sh.  Store values of 1k as files in ./data:
 * each is written under a temporary name, and then renamed.
 *
 *	partsim_files serve MODE	store what clients send to port 7000
 *	partsim_files ask COUNT		send this many values to n1, one by one
 *	partsim_files MODE COUNT	store this many, without a network
 *
 * MODE is "synced" or "replace" for 100 names that are used in turn, with and
 * without a sync of file and directory, or "new" for a new name each time.
 */

#include <sys/socket.h>

#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MUST(condition) do {					\
	if (!(condition))					\
		err(1, "line %d: %s", __LINE__, #condition);	\
} while (0)

static char value[1024];

static void
store_value(const char *mode, int directory)
{
	static unsigned int stored;
	bool syncs = strcmp(mode, "synced") == 0;
	int fd = open("data/next", O_WRONLY | O_CREAT | O_TRUNC, 0600);
	char name[32];

	stored++;
	snprintf(name, sizeof(name), "data/%u",
	    strcmp(mode, "new") == 0 ? stored : stored % 100);
	MUST(write(fd, value, sizeof(value)) == sizeof(value));
	MUST(!syncs || fsync(fd) == 0);
	MUST(close(fd) == 0 && rename("data/next", name) == 0);
	MUST(!syncs || fsync(directory) == 0);
}

static void
serve(const char *mode, int directory)
{
	struct sockaddr_in address = { AF_INET, htons(7000) };
	int listener = socket(AF_INET, SOCK_STREAM, 0), client;

	MUST(bind(listener, (void *)&address, sizeof(address)) == 0);
	MUST(listen(listener, 1) == 0);
	client = accept(listener, NULL, NULL);
	while (recv(client, value, sizeof(value), MSG_WAITALL) > 0) {
		store_value(mode, directory);
		MUST(send(client, "", 1, 0) == 1);
	}
}

static void
ask(long count)
{
	struct sockaddr_in address = { AF_INET, htons(7000),
	    { inet_addr("10.77.0.1") } };
	int server = socket(AF_INET, SOCK_STREAM, 0);

	MUST(connect(server, (void *)&address, sizeof(address)) == 0);
	for (long i = 0; i < count; i++) {
		MUST(send(server, value, sizeof(value), 0) == sizeof(value));
		MUST(recv(server, value, 1, 0) == 1);
	}
}

int
main(int argc, char *argv[])
{
	int directory = open("data", O_RDONLY);

	MUST(argc == 3 && directory != -1);
	if (strcmp(argv[1], "serve") == 0)
		serve(argv[2], directory);
	else if (strcmp(argv[1], "ask") == 0)
		ask(atol(argv[2]));
	else
		for (long left = atol(argv[2]); left > 0; left--)
			store_value(argv[1], directory);
	return 0;
}
