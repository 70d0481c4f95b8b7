/*
 * new_node_dir: create the files of a new member, and remove them if it is
 * refused.
 */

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
#include "lib/os/multiuser_file.h"

const char *
new_node_get_parent_dir(const struct options *opt)
{
	return opt->by_address ? "." : opt->dir;
}

/* This file in the new node's directory names the node that it replaces. */
#define REPLACES_FILE	"replaces"

/* Return a descriptor of the node's directory, or -1. */
static int
open_node_dir(const struct options *opt, uint64_t id)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64,
	    new_node_get_parent_dir(opt), id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s",
		    new_node_get_parent_dir(opt));
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

bool
new_node_is_replacement(const struct options *opt, uint64_t id, uint64_t old_id)
{
	int dir = open_node_dir(opt, id), fd = -1;
	uint64_t recorded_id = 0;
	char text[32] = "";

	if (dir != -1) {
		fd = openat(dir, REPLACES_FILE, O_RDONLY | O_CLOEXEC);
		(void)close(dir);
	}
	if (fd != -1) {
		(void)fsdur_pread_all(fd, text, sizeof(text) - 1, 0);
		(void)close(fd);
	}
	text[strcspn(text, "\n")] = '\0';
	return cluster_parse_id(text, &recorded_id) == 0 &&
	    recorded_id == old_id;
}

void
new_node_record_replaced(const struct options *opt, uint64_t id,
    uint64_t old_id)
{
	int dir, len;
	char text[32];

	if (new_node_is_replacement(opt, id, old_id))
		return;
	len = snprintf(text, sizeof(text), "n%" PRIu64 "\n", old_id);
	dir = open_node_dir(opt, id);
	if (dir == -1 ||
	    share_write_atomically(dir, REPLACES_FILE, text, (size_t)len,
	    0600, (gid_t)-1) == -1)
		err(exit_status_for_create(errno),
		    "%s/n%" PRIu64 "/" REPLACES_FILE,
		    new_node_get_parent_dir(opt), id);
	(void)close(dir);
}

/*
 * The directory that we have created, and must remove if its node is refused.
 */
static struct {
	const struct options *opt;
	uint64_t id;		/* This is 0 if no directory was created. */
} created;

/*
 * Nodes never send their keys, so copy them from a local node.  Compare the
 * names, because a former member may have old keys.  Return the text of the key
 * file, or "" if it is not found, or NULL if the cluster uses no keys.
 */
static const char *
find_current_peer_keys(const struct options *opt, uint64_t id,
    const char *key_names)
{
	const char *parent = new_node_get_parent_dir(opt);
	struct local_nodes nodes;

	if (key_names[0] == '\0' || strcmp(key_names, KEYS_PLAIN) == 0)
		return NULL;
	(void)local_scan(&nodes, parent);
	for (size_t i = 0; i < nodes.cnt; i++) {
		struct keys keys = { 0 };

		if (keys_read(parent, nodes.ids[i], &keys) == 0 &&
		    strcmp(keys_format_names(&keys), key_names) == 0)
			return keys_format_file(&keys);
	}
	warnx("the keys in use are not here: copy data/" CLUSTER_KEYS
	    " of a member to %s/n%" PRIu64 "/data before the new node starts",
	    parent, id);
	return "";
}

void
new_node_create_dir(const struct options *opt, const struct cluster *cluster,
    const char *key_names)
{
	if (cluster_create_node_dir(new_node_get_parent_dir(opt), cluster,
	    find_current_peer_keys(opt, cluster->id, key_names)) == -1)
		err(exit_status_for_create(errno), "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), cluster->id);
	created.opt = opt;
	created.id = cluster->id;
}

void
new_node_remove_dir(void)
{
	int dir;

	if (created.id == 0)
		return;
	if ((dir = open_node_dir(created.opt, created.id)) != -1) {
		(void)unlinkat(dir, REPLACES_FILE, 0);
		(void)close(dir);
	}
	cluster_delete_node_dir(new_node_get_parent_dir(created.opt),
	    created.id);
	created.id = 0;
}

bool
new_node_has_dir(const struct options *opt, const struct cluster *cluster,
    struct cluster *existing)
{
	if (cluster_read(new_node_get_parent_dir(opt), cluster->id,
	    existing) == -1) {
		if (errno == ENOENT)
			return false;
		err(exit_status(errno), "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), cluster->id);
	}
	if (strcmp(existing->name, cluster->name) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 " belongs to another cluster",
		    new_node_get_parent_dir(opt), cluster->id);
	if (cluster->address[0] != '\0' &&
	    strcmp(cluster->address, existing->address) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 " already exists, "
		    "and the node listens at %s; add it with that address, "
		    "or a node with a new number", new_node_get_parent_dir(opt),
		    cluster->id, existing->address[0] != '\0' ?
		    existing->address : "no address of TCP");
	return true;
}

void
new_node_mark_joining(const struct options *opt, struct cluster *cluster,
    const char *address)
{
	(void)strlcpy(cluster->address, address, sizeof(cluster->address));
	if (cluster_write(new_node_get_parent_dir(opt), cluster) == -1)
		err(exit_status_for_create(errno), "%s/n%" PRIu64,
		    new_node_get_parent_dir(opt), cluster->id);
}

void
new_node_record_term(const struct options *opt, uint64_t id, uint64_t term)
{
	if (cluster_write_join_term(new_node_get_parent_dir(opt), id,
	    term) == -1) {
		int saved_errno = errno;

		new_node_remove_dir();
		errc(exit_status_for_create(saved_errno), saved_errno,
		    "%s/n%" PRIu64, new_node_get_parent_dir(opt), id);
	}
}
