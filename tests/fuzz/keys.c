/*
 * keys: bytes as the key file of a node.  Keys that are read are the same when
 * written and read again.
 *
 * Words:   lib/raft/peer_keys.c lib/raft/peer_keys.h
 */

#include <sys/stat.h>

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "fuzz.h"
#include "lib/raft/cluster_file.h"
#include "lib/raft/peer_keys.h"

static int
read_from(const void *data, size_t size, struct keys *k)
{
	int fd = open("n1/data/" CLUSTER_KEYS, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
	    0600);

	must(fd != -1 && write(fd, data, size) == (ssize_t)size);
	close(fd);
	return keys_read(".", 1, k);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct keys k = { 0 }, again = { 0 };
	const char *text;

	(void)mkdir("n1", 0700);
	(void)mkdir("n1/data", 0700);
	if (read_from(data, size, &k) == -1)
		return 0;
	must(k.has_file && k.cnt > 0 &&
	    strlen(keys_format_names(&k)) < KEYS_NAMES_SIZE);
	text = keys_format_file(&k);
	must(read_from(text, strlen(text), &again) == 0 && again.cnt == k.cnt &&
	    memcmp(k.list, again.list, sizeof(k.list)) == 0);
	return 0;
}
