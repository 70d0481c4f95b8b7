/* read_position: estimate how much of our output the pipe's reader has read. */

#include "read_position.h"

#include <sys/ioctl.h>
#include <sys/param.h>

#include <err.h>
#include <poll.h>
#include <unistd.h>

#include "lib/base/exits.h"

void
read_position_update(struct read_position *position, uint64_t written,
    uint64_t unread)
{
	uint64_t if_none_read = position->unread + written - position->written;
	uint64_t taken = if_none_read - MIN(if_none_read, unread);

	if (taken > 0)
		position->finished = position->read;
	position->up_to_ours -= MIN(position->up_to_ours, taken);
	if (written > position->written || position->up_to_ours > unread)
		position->up_to_ours = unread;
	if (written > position->read + position->up_to_ours)
		position->read = written - position->up_to_ours;
	position->written = written;
	position->unread = unread;
}

/* The poll comes first, so that the count is final if the reader has left. */
void
read_position_measure(struct read_position *position, uint64_t written)
{
	struct pollfd out = { .fd = STDOUT_FILENO };
	int unread;

	if (poll(&out, 1, 0) == 1)
		position->is_closed = true;
	if (ioctl(STDOUT_FILENO, FIONREAD, &unread) == -1)
		err(EX_IOERR, "stdout");
	read_position_update(position, written, (uint64_t)unread);
}
