/* read_position: see read_position.h. */

#include "read_position.h"

#include <sys/ioctl.h>
#include <sys/param.h>

#include <err.h>
#include <poll.h>
#include <unistd.h>

#include "lib/base/exits.h"

void
gauge_update(struct gauge *gauge, uint64_t written, uint64_t unread)
{
	uint64_t if_none_read = gauge->unread + written - gauge->written;
	uint64_t taken = if_none_read - MIN(if_none_read, unread);

	if (taken > 0)
		gauge->finished = gauge->read;
	gauge->up_to_ours -= MIN(gauge->up_to_ours, taken);
	if (written > gauge->written || gauge->up_to_ours > unread)
		gauge->up_to_ours = unread;
	if (written > gauge->read + gauge->up_to_ours)
		gauge->read = written - gauge->up_to_ours;
	gauge->written = written;
	gauge->unread = unread;
}

/* In this order, the count is final if the reader has left. */
void
gauge_measure(struct gauge *gauge, uint64_t written)
{
	struct pollfd out = { .fd = STDOUT_FILENO };
	int unread;

	if (poll(&out, 1, 0) == 1)
		gauge->is_closed = true;
	if (ioctl(STDOUT_FILENO, FIONREAD, &unread) == -1)
		err(EX_IOERR, "stdout");
	gauge_update(gauge, written, (uint64_t)unread);
}
