/* ledger: see ledger.h. */

#include "ledger.h"

#include <sys/mman.h>

#include <errno.h>
#include <unistd.h>

#include "endpoint.h"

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
