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

_Static_assert(sizeof(struct ledger) == 64, "released programs share this");

int
ledger_create(void)
{
	int fd = memfd_create("ledger", MFD_CLOEXEC);

	if (fd != -1 && ftruncate(fd, sizeof(struct ledger)) == -1)
		return endpoint_abandon(fd, errno);
	return fd;
}

struct ledger *
ledger_map(int fd)
{
	void *memory = mmap(NULL, sizeof(struct ledger), PROT_READ | PROT_WRITE,
	    MAP_SHARED, fd, 0);

	return memory == MAP_FAILED ? NULL : memory;
}

void
ledger_show_proposer(void)
{
	struct flock first_byte = { .l_type = F_RDLCK, .l_len = 1 };
	struct stat st;

	if (fstat(STDIN_FILENO, &st) == 0 && S_ISFIFO(st.st_mode))
		(void)fcntl(STDIN_FILENO, F_SETLK, &first_byte);
}

bool
ledger_has_proposer(void)
{
	struct flock first_byte = { .l_type = F_WRLCK, .l_len = 1 };

	return fcntl(STDOUT_FILENO, F_GETLK, &first_byte) == 0 &&
	    first_byte.l_type == F_RDLCK;
}
