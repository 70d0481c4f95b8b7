/*
 * confirmed_offset: create and map the memory that qpop and its reader share.
 */

#include "confirmed_offset.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "pipe_socket.h"

_Static_assert(sizeof(struct confirmed_offsets) == 64,
    "released programs share this");

int
confirmed_offsets_create(void)
{
	int fd = memfd_create("ledger", MFD_CLOEXEC);

	if (fd != -1 && ftruncate(fd, sizeof(struct confirmed_offsets)) == -1)
		return pipe_socket_close_and_fail(fd, errno);
	return fd;
}

struct confirmed_offsets *
confirmed_offsets_map(int fd)
{
	void *memory = mmap(NULL, sizeof(struct confirmed_offsets),
	    PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	return memory == MAP_FAILED ? NULL : memory;
}

void
mark_stdin_reader_as_raftctl(void)
{
	struct flock first_byte = { .l_type = F_RDLCK, .l_len = 1 };
	struct stat st;

	if (fstat(STDIN_FILENO, &st) == 0 && S_ISFIFO(st.st_mode))
		(void)fcntl(STDIN_FILENO, F_SETLK, &first_byte);
}

bool
is_stdout_reader_raftctl(void)
{
	struct flock first_byte = { .l_type = F_WRLCK, .l_len = 1 };

	return fcntl(STDOUT_FILENO, F_GETLK, &first_byte) == 0 &&
	    first_byte.l_type == F_RDLCK;
}
