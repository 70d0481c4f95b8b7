/* supervisor_protocol: send and receive messages between supervisor and net. */

#include "supervisor_protocol.h"

#include <errno.h>
#include <poll.h>

#include "inside.h"

int
supervisor_send(int sock, struct supervisor_message *message)
{
	return pass_send(sock, message, sizeof(*message), NULL, 0);
}

int
supervisor_receive(int sock, struct supervisor_message *message, int wait_ms)
{
	struct pollfd input = { .fd = sock, .events = POLLIN };
	int ready;

	do
		ready = poll(&input, 1, wait_ms);
	while (ready == -1 && errno == EINTR);
	if (ready == 0)
		errno = ETIMEDOUT;
	if (ready != 1)
		return -1;
	/* A Unix socket does not split a message of this size. */
	if (pass_receive(sock, message, sizeof(*message), NULL, 0) == -1)
		return -1;
	message->node[sizeof(message->node) - 1] = '\0';
	message->output[sizeof(message->output) - 1] = '\0';
	message->text[sizeof(message->text) - 1] = '\0';
	return 0;
}
