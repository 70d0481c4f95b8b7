/* claim: manage the memory and descriptors of a claim on messages. */

#include "claim.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

struct queue_claim *
queue_claim_open(void)
{
	struct queue_claim *claim = calloc(1, sizeof(*claim));

	if (claim != NULL)
		claim->holder_fd = claim->lock_fd = -1;
	return claim;
}

void
queue_claim_close(struct queue_claim *claim)
{
	if (claim != NULL)
		queue_claim_release(claim);
	free(claim);
}

size_t
queue_claim_fds(const struct queue_claim *claim, int fds[QUEUE_CLAIM_FDS])
{
	size_t cnt = 0;

	if (claim->holder_fd != -1)
		fds[cnt++] = claim->holder_fd;
	if (claim->lock_fd != -1)
		fds[cnt++] = claim->lock_fd;
	return cnt;
}

void
queue_claim_release(struct queue_claim *claim)
{
	int saved = errno;

	if (claim->holder_fd != -1)
		close(claim->holder_fd);
	if (claim->lock_fd != -1)
		close(claim->lock_fd);
	claim->holder_fd = claim->lock_fd = -1;
	free(claim->extents);
	claim->extents = NULL;
	claim->extents_cnt = claim->extents_cap = 0;
	errno = saved;
}

uint64_t
queue_claim_size(const struct queue_claim *claim)
{
	return claim->messages;
}

size_t
queue_holder_fds(const struct queue_holder *holder, int fds[QUEUE_CLAIM_FDS])
{
	if (holder->fifo_fd == -1)
		return 0;
	fds[0] = holder->fifo_fd;
	fds[1] = holder->lock_fd;
	return QUEUE_CLAIM_FDS;
}

bool
queue_holder_poll_cancel(const struct queue_holder *holder)
{
	char notices[256];

	return holder->fifo_fd != -1 &&
	    read(holder->fifo_fd, notices, sizeof(notices)) > 0;
}
