/* netlog: see netlog.h, and partsim-control(5) for the form of a reply. */

#include "netlog.h"

#include <sys/time.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/fsdur.h"
#include "lib/sock.h"

#define REPLY_WAIT_S	10

/* Returns the stream of the reply, or NULL. */
static FILE *
request_log(const char *net)
{
	static const char verb[] = "log\n";
	const struct timeval wait = { .tv_sec = REPLY_WAIT_S };
	FILE *reply = NULL;
	char *path;
	int fd;

	if (asprintf(&path, "%s/control", net) == -1)
		return NULL;
	fd = sock_connect(path);
	free(path);
	if (fd == -1)
		return NULL;
	if (fcntl(fd, F_SETFL, 0) == 0 &&
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) == 0 &&
	    send(fd, verb, strlen(verb), MSG_NOSIGNAL) != -1)
		reply = fdopen(fd, "r");
	if (reply == NULL)
		(void)close(fd);
	return reply;
}

/* Returns 0 or an errno. */
static int
copy_lines(FILE *reply, FILE *out)
{
	char *line = NULL;
	size_t cap = 0;
	int error = EPROTO;

	while (getline(&line, &cap, reply) != -1) {
		if (strncmp(line, "ok", 2) == 0)
			error = 0;
		if (line[0] != ' ')
			break;
		fputs(line + 1, out);
	}
	if (ferror(reply) || ferror(out))
		error = errno;
	free(line);
	return error;
}

int
netlog_save(const char *net, const char *path)
{
	FILE *reply = request_log(net), *out;
	int error;

	if (reply == NULL)
		return -1;
	out = fsdur_output(path);
	if (out == NULL) {
		error = errno;
	} else {
		error = copy_lines(reply, out);
		if (fclose(out) == EOF)
			error = errno;
	}
	(void)fclose(reply);
	errno = error;
	return error == 0 ? 0 : -1;
}
