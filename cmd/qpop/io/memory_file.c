/* memory_file: create anonymous files with memfd_create(2). */

#include "memory_file.h"

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>

#include "epoll_events.h"

#ifndef MFD_NOEXEC_SEAL
#define MFD_NOEXEC_SEAL	0x0008U
#endif

int
memory_file_make(const char *name)
{
	static unsigned int flags = MFD_CLOEXEC | MFD_NOEXEC_SEAL;
	int fd = memfd_create(name, flags);

	if (fd == -1 && errno == EINVAL && flags != MFD_CLOEXEC) {
		flags = MFD_CLOEXEC;	/* Linux before 6.3 has no such seal. */
		fd = memfd_create(name, flags);
	}
	return fd;
}

int
memory_file_make_appending(const char *name)
{
	int fd = memory_file_make(name);

	if (fd != -1 && fcntl(fd, F_SETFL, O_APPEND) == -1)
		close_if_open(&fd);
	return fd;
}
