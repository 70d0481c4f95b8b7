/*
 * netctl_reply: the bytes that a net sends to its client.  A body is whole
 * lines, a status can be an exit status, and nothing is longer than the input.
 *
 * Words:   lib/netctl/client.c
 */

#include <sys/socket.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/netctl/client.h"
#include "fuzz.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct netctl_client client = { 0 };
	struct netctl_reply reply;
	uint64_t number;
	int pair[2];

	must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
	must(write(pair[1], data, size) != -1);
	close(pair[1]);
	client.fd = pair[0];
	while (netctl_receive(&client, &reply, MONO_NEVER) == 0) {
		size_t len = strlen(reply.body);

		must(reply.status >= 0 && reply.status < 126);
		must(len + strlen(reply.text) + strlen(reply.warning) < size);
		if (len > 0 && memchr(data, '\0', size) == NULL)
			must(reply.body[len - 1] == '\n');
		(void)netctl_find_number(reply.text, "lines", &number);
	}
	must(errno == EPIPE || errno == EPROTO);
	netctl_close(&client);
	return 0;
}
