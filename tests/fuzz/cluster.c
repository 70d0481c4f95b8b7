/*
 * cluster: bytes as the file that `raftctl init` makes for a node, behind its
 * first line.  A cluster that is read is the same when written and read again.
 *
 * Words:   lib/raft/cluster_file.c
 */

#include <sys/stat.h>

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fuzz.h"
#include "lib/raft/cluster_file.h"

#define FIRST	"dsutils-raft 1\n"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct cluster c, again;
	int fd;

	(void)mkdir("n1", 0700);
	(void)mkdir("n1/data", 0700);
	fd = open("n1/data/cluster", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
	    0600);
	must(fd != -1 &&
	    write(fd, FIRST, strlen(FIRST)) == (ssize_t)strlen(FIRST) &&
	    write(fd, data, size) == (ssize_t)size);
	close(fd);
	if (cluster_read(".", 1, &c) == -1)
		return 0;
	must(c.id == 1 && c.voters_cnt > 0 &&
	    c.voters_cnt <= CLUSTER_NODES_MAX);
	must(cluster_write(".", &c) == 0 &&
	    cluster_read(".", 1, &again) == 0);
	must(strcmp(c.name, again.name) == 0 && c.id == again.id &&
	    c.state == again.state && c.voters_cnt == again.voters_cnt &&
	    strcmp(c.address, again.address) == 0 &&
	    memcmp(c.voters, again.voters, sizeof(c.voters)) == 0 &&
	    memcmp(c.addresses, again.addresses, sizeof(c.addresses)) == 0);
	return 0;
}
