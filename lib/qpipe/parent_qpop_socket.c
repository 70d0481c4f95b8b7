/*
 * parent_qpop_socket: connect a job's qpush to the qpop that started the job.
 */

#include "parent_qpop_socket.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"

#define NAME_PREFIX	"dsqueue-parent-1/"

int
parent_listen(char name[PIPE_SOCKET_NAME_MAX])
{
	(void)snprintf(name, PIPE_SOCKET_NAME_MAX, NAME_PREFIX "%016" PRIx64,
	    random64());
	return pipe_socket_listen(name);
}

int
parent_connect(void)
{
	const char *name = getenv(PARENT_VARIABLE);

	if (name == NULL ||
	    strncmp(name, NAME_PREFIX, strlen(NAME_PREFIX)) != 0) {
		errno = ENOENT;
		return -1;
	}
	return pipe_socket_connect(name);
}
