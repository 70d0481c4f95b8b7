/* queue_fingerprint: identify a queue by a hash of its id and its inode. */

#include "queue_fingerprint.h"

#include <sys/stat.h>

#include <string.h>

#include "lib/base/crc.h"
#include "lib/queue/consume.h"

uint64_t
fingerprint_queue(const struct queue *queue, const char *path)
{
	const char *id = queue_id(queue);
	uint64_t seed = 0;
	struct stat st;

	if (queue_needs_sync(queue) && stat(path, &st) == 0)
		seed = ((uint64_t)st.st_dev << 32) + st.st_ino;
	return hash64(id, strlen(id), seed) | 1;
}
