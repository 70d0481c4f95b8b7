/*
 * regstore: bytes as the log of a replica of cap-demo, behind its first eight.
 * What is read of it is there again when it is opened a second time.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <unistd.h>

#include "fuzz.h"
#include "cmd/cap-demo/store/register_store.h"

static int
open_here(struct regstore **s)
{
	return regstore_open(s, ".", DVV_VERSIONS_MAX);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct regstore_key *k = NULL;
	struct regstore *s;
	uint64_t digest, cnt = 0;
	int fd;

	fd = open("log", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	must(fd != -1 && write(fd, "capdemo1", 8) == 8 &&
	    write(fd, data, size) == (ssize_t)size);
	close(fd);
	if (open_here(&s) == -1) {
		must(errno == EBADMSG);
		return 0;
	}
	while ((k = regstore_next(s, k)) != NULL)
		cnt++;
	must(cnt == regstore_count_keys(s));
	digest = regstore_digest(s);
	regstore_close(s);
	must(open_here(&s) == 0 && regstore_digest(s) == digest &&
	    regstore_count_keys(s) == cnt);
	regstore_close(s);
	return 0;
}
