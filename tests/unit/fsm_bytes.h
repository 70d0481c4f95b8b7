/* fsm_bytes: a snapshot in memory, written by the code that writes its file. */
#ifndef TESTS_UNIT_FSM_BYTES_H
#define TESTS_UNIT_FSM_BYTES_H

#include <sys/mman.h>

#include <unistd.h>

#include "cmd/raftnode/state/fsm.h"

/* Append the snapshot of f to out.  Returns 0, or -1 with errno. */
static inline int
fsm_save(struct fsm *f, struct buf *out)
{
	int fd = memfd_create("snapshot", MFD_CLOEXEC), rc;
	char block[16384];
	ssize_t len;

	if (fd == -1)
		return -1;
	rc = fsm_save_file(f, fd);
	while (rc == 0 && (len = read(fd, block, sizeof(block))) != 0)
		rc = len == -1 ? -1 : buf_put(out, block, (size_t)len);
	(void)close(fd);
	return rc;
}

#endif /* TESTS_UNIT_FSM_BYTES_H */
