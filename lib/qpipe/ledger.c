/* ledger: see ledger.h. */

#include "ledger.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/crc.h"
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

uint64_t
ledger_fingerprint(const struct queue *queue, const char *path)
{
	const char *id = queue_id(queue);
	uint64_t seed = 0;
	struct stat st;

	if (queue_needs_sync(queue) && stat(path, &st) == 0)
		seed = ((uint64_t)st.st_dev << 32) + st.st_ino;
	return hash64(id, strlen(id), seed) | 1;
}
