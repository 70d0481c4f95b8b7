/* new_node_dir: see new_node_dir.h. */

#include "new_node_dir.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/raftctl/client/local_nodes.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"

const char *
new_node_get_parent_dir(const struct options *opt)
{
	return opt->by_address ? "." : opt->dir;
}

/* In the new node's directory: which node it replaces. */
#define REPLACES	"replaces"

/* The new node's directory, or -1. */
static int
open_node(const struct options *opt, uint64_t id)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64,
	    new_node_get_parent_dir(opt), id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s",
		    new_node_get_parent_dir(opt));
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

bool
new_node_is_replacement(const struct options *opt, uint64_t id, uint64_t old)
{
	int dir = open_node(opt, id), fd = -1;
	uint64_t noted = 0;
	char text[32] = "";

	if (dir != -1) {
		fd = openat(dir, REPLACES, O_RDONLY | O_CLOEXEC);
		(void)close(dir);
	}
	if (fd != -1) {
		(void)fsdur_pread_all(fd, text, sizeof(text) - 1, 0);
		(void)close(fd);
	}
	text[strcspn(text, "\n")] = '\0';
	return cluster_parse_id(text, &noted) == 0 && noted == old;
}

void
new_node_record_replaced(const struct options *opt, uint64_t id, uint64_t old)
{
	int dir, len;
	char text[32];

	if (new_node_is_replacement(opt, id, old))
		return;
	len = snprintf(text, sizeof(text), "n%" PRIu64 "\n", old);
	dir = open_node(opt, id);
	if (dir == -1 || share_write(dir, REPLACES, text, (size_t)len, 0600,
	    (gid_t)-1) == -1)
		err(exit_status_made(errno), "%s/n%" PRIu64 "/" REPLACES,
		    new_node_get_parent_dir(opt), id);
	(void)close(dir);
}

static struct {
	const struct options *opt;
	uint64_t id;		/* 0: none */
} made;				/* by us, for a node that may be refused */

/*
 * No node gives a key away, so they come from a directory here.  That of a former member
 * may have older ones.  Returns what cluster_create() takes.
 */
static const char *
find_keys(const struct options *opt, uint64_t id, const char *in_use)
{
	const char *top = new_node_get_parent_dir(opt);
	struct local_nodes here;

	if (in_use[0] == '\0' || strcmp(in_use, KEYS_PLAIN) == 0)
		return NULL;
	(void)local_scan(&here, top);
	for (size_t i = 0; i < here.cnt; i++) {
		struct keys k = { 0 };

		if (keys_read(top, here.ids[i], &k) == 0 &&
		    strcmp(keys_format_names(&k), in_use) == 0)
			return keys_format_file(&k);
	}
	warnx("the keys in use are not here: copy data/" CLUSTER_KEYS
	    " of a member to %s/n%" PRIu64 "/data before the new node starts",
	    top, id);
	return "";
}

void
new_node_create_dir(const struct options *opt, const struct cluster *cluster,
    const char *in_use)
{
	if (cluster_create(new_node_get_parent_dir(opt), cluster,
	    find_keys(opt, cluster->id, in_use)) == -1)
		err(exit_status_made(errno), "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), cluster->id);
	made.opt = opt;
	made.id = cluster->id;
}

void
new_node_remove_dir(void)
{
	int dir;

	if (made.id == 0)
		return;
	if ((dir = open_node(made.opt, made.id)) != -1) {
		(void)unlinkat(dir, REPLACES, 0);
		(void)close(dir);
	}
	cluster_delete(new_node_get_parent_dir(made.opt), made.id);
	made.id = 0;
}

bool
new_node_has_dir(const struct options *opt, const struct cluster *cluster,
    struct cluster *have)
{
	if (cluster_read(new_node_get_parent_dir(opt), cluster->id,
	    have) == -1) {
		if (errno == ENOENT)
			return false;
		err(exit_status(errno), "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), cluster->id);
	}
	if (strcmp(have->name, cluster->name) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 " belongs to another cluster",
		    new_node_get_parent_dir(opt), cluster->id);
	if (cluster->address[0] != '\0' &&
	    strcmp(cluster->address, have->address) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 " already exists, "
		    "and the node listens at %s; add it with that address, "
		    "or a node with a new number", new_node_get_parent_dir(opt),
		    cluster->id, have->address[0] != '\0' ? have->address :
		    "no address of TCP");
	return true;
}

void
new_node_mark_joining(const struct options *opt, struct cluster *cluster,
    const char *address)
{
	(void)strlcpy(cluster->address, address, sizeof(cluster->address));
	if (cluster_write(new_node_get_parent_dir(opt), cluster) == -1)
		err(exit_status_made(errno), "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), cluster->id);
}

void
new_node_record_term(const struct options *opt, uint64_t id, uint64_t term)
{
	if (cluster_term_write(new_node_get_parent_dir(opt), id, term) == -1) {
		int saved = errno;

		new_node_remove_dir();
		errc(exit_status_made(saved), saved, "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), id);
	}
}
