/* cluster_file: parse, write, create and delete the cluster file of a node. */

#include "cluster_file.h"

#include <sys/random.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/os/sock.h"

#define FILE_NAME	"cluster"
#define FIRST_LINE	"dsutils-raft 1\n"
#define FIRST_LINE_LEN	(sizeof(FIRST_LINE) - 1)
#define FIELD_LINES	4	/* They are cluster, node, state and voters. */
#define TERM_NAME	"term"
/* This limit is far below the terms that peers refuse. */
#define TERM_MAX	(UINT64_C(1) << 55)

static const char *const state_names[] = { "new", "joining", "started",
	"recovering", "retired" };

int
cluster_parse_id(const char *text, uint64_t *id)
{
	if (text[0] == 'n')
		text++;
	if (text[0] == '0' || num_u64(text, 1, CLUSTER_ID_MAX, id) == -1) {
		errno = EINVAL;
		return -1;
	}
	return 0;
}

int
cluster_parse_member(const char *text, uint64_t *id,
    char address[CLUSTER_ADDRESS_MAX])
{
	const char *equals = strchr(text, '=');
	char name[16];

	address[0] = '\0';
	if (equals == NULL)
		return cluster_parse_id(text, id);
	if ((size_t)(equals - text) >= sizeof(name) ||
	    strlcpy(address, equals + 1, CLUSTER_ADDRESS_MAX) >=
	    CLUSTER_ADDRESS_MAX ||
	    !sock_tcp_is_valid_address(address)) {
		errno = EINVAL;
		return -1;
	}
	memcpy(name, text, (size_t)(equals - text));
	name[equals - text] = '\0';
	return cluster_parse_id(name, id);
}

int
cluster_format_log_owner(const struct cluster *cluster,
    char text[CLUSTER_OWNER_LEN])
{
	return snprintf(text, CLUSTER_OWNER_LEN, "%s n%" PRIu64 "\n",
	    cluster->name, cluster->id);
}

int
cluster_generate_name(char name[CLUSTER_NAME_LEN + 1])
{
	unsigned char bytes[CLUSTER_NAME_LEN / 2];
	size_t i;

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return -1;
	for (i = 0; i < sizeof(bytes); i++)
		(void)snprintf(name + 2 * i, 3, "%02x", bytes[i]);
	return 0;
}

static int
format_data_path(const char *dir, uint64_t id, char path[PATH_MAX])
{
	if (snprintf(path, PATH_MAX, "%s/n%" PRIu64 "/data", dir, id) >=
	    PATH_MAX) {
		errno = ENAMETOOLONG;
		return -1;
	}
	return 0;
}

static int
open_data_dir(const char *dir, uint64_t id)
{
	char path[PATH_MAX];

	return format_data_path(dir, id, path) == -1 ? -1 :
	    open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Close fd without changing errno, and return rc. */
static int
close_and_return(int fd, int rc)
{
	int saved_errno = errno;

	(void)close(fd);
	errno = saved_errno;
	return rc;
}

/* --- reading ------------------------------------------------------------- */

static int
parse_voters(char *list, struct cluster *cluster)
{
	char *word;

	cluster->voters_cnt = 0;
	while ((word = strsep(&list, " ")) != NULL) {
		if (cluster->voters_cnt == CLUSTER_NODES_MAX ||
		    cluster_parse_member(word,
		    &cluster->voters[cluster->voters_cnt],
		    cluster->addresses[cluster->voters_cnt]) == -1)
			return -1;
		cluster->voters_cnt++;
	}
	return 0;
}

static int
parse_line(char *key, char *value, struct cluster *cluster)
{
	size_t i;

	if (strcmp(key, "cluster") == 0) {
		if (strlen(value) != CLUSTER_NAME_LEN ||
		    strspn(value, "0123456789abcdef") != CLUSTER_NAME_LEN)
			return -1;
		memcpy(cluster->name, value, CLUSTER_NAME_LEN + 1);
		return 0;
	}
	if (strcmp(key, "node") == 0)
		return cluster_parse_member(value, &cluster->id,
		    cluster->address);
	if (strcmp(key, "voters") == 0)
		return parse_voters(value, cluster);
	if (strcmp(key, "state") != 0)
		return -1;
	for (i = 0; i < sizeof(state_names) / sizeof(state_names[0]); i++) {
		if (strcmp(value, state_names[i]) == 0) {
			cluster->state = (enum cluster_state)i;
			return 0;
		}
	}
	return -1;
}

static int
parse_cluster_file(char *text, uint64_t id, struct cluster *cluster)
{
	char *line, *value;
	int lines = 0;

	if (strncmp(text, FIRST_LINE, FIRST_LINE_LEN) != 0)
		goto bad;
	text += FIRST_LINE_LEN;
	memset(cluster, 0, sizeof(*cluster));
	while ((line = strsep(&text, "\n")) != NULL && text != NULL) {
		value = line;
		line = strsep(&value, " ");
		if (value == NULL || parse_line(line, value, cluster) == -1)
			goto bad;
		lines++;
	}
	if (lines != FIELD_LINES || cluster->id != id ||
	    cluster->name[0] == '\0' || cluster->voters_cnt == 0)
		goto bad;
	return 0;
bad:
	errno = EBADMSG;
	return -1;
}

int
cluster_read_data_file(const char *dir, uint64_t id, const char *name,
    char text[CLUSTER_FILE_MAX])
{
	int dirfd = open_data_dir(dir, id), fd, len;

	if (dirfd == -1)
		return -1;
	fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
	if (close_and_return(dirfd, fd) == -1)
		return -1;
	len = (int)fsdur_pread_all(fd, text, CLUSTER_FILE_MAX - 1, 0);
	if (close_and_return(fd, len) == -1)
		return -1;
	text[len] = '\0';
	return len;
}

int
cluster_read(const char *dir, uint64_t id, struct cluster *cluster)
{
	char text[CLUSTER_FILE_MAX];

	return cluster_read_data_file(dir, id, FILE_NAME, text) == -1 ? -1 :
	    parse_cluster_file(text, id, cluster);
}

int
cluster_read_join_term(const char *dir, uint64_t id, uint64_t *term)
{
	char text[CLUSTER_FILE_MAX], *rest = text;

	*term = 0;
	if (cluster_read_data_file(dir, id, TERM_NAME, text) == -1)
		return errno == ENOENT ? 0 : -1;
	if (num_u64(strsep(&rest, "\n"), 0, TERM_MAX, term) == 0 &&
	    rest != NULL)
		return 0;
	errno = EBADMSG;
	return -1;
}

/* --- writing ------------------------------------------------------------- */

static int
format_member(struct buf *out, uint64_t id, const char *address)
{
	return buf_printf(out, " n%" PRIu64 "%s%s", id,
	    address[0] == '\0' ? "" : "=", address);
}

static int
format_cluster_file(const struct cluster *cluster, struct buf *out)
{
	size_t i;

	if (buf_printf(out, FIRST_LINE "cluster %s\nnode",
	    cluster->name) == -1 ||
	    format_member(out, cluster->id, cluster->address) == -1 ||
	    buf_printf(out, "\nstate %s\nvoters",
	    state_names[cluster->state]) == -1)
		return -1;
	for (i = 0; i < cluster->voters_cnt; i++)
		if (format_member(out, cluster->voters[i],
		    cluster->addresses[i]) == -1)
			return -1;
	return buf_put_byte(out, '\n');
}

static int
write_cluster_file(int dirfd, const struct cluster *cluster)
{
	struct buf out = { 0 };
	int rc;

	rc = format_cluster_file(cluster, &out) == -1 ? -1 :
	    share_write_atomically(dirfd, FILE_NAME, out.data, out.len, 0600,
	    (gid_t)-1);
	buf_release(&out);
	return rc;
}

int
cluster_write(const char *dir, const struct cluster *cluster)
{
	int dirfd = open_data_dir(dir, cluster->id);

	return dirfd == -1 ? -1 :
	    close_and_return(dirfd, write_cluster_file(dirfd, cluster));
}

int
cluster_write_data_file(const char *dir, uint64_t id, const char *name,
    const char *text)
{
	int dirfd = open_data_dir(dir, id);

	return dirfd == -1 ? -1 : close_and_return(dirfd,
	    share_write_atomically(dirfd, name, text, strlen(text), 0600,
	    (gid_t)-1));
}

int
cluster_write_join_term(const char *dir, uint64_t id, uint64_t term)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64 "\n", term);
	return cluster_write_data_file(dir, id, TERM_NAME, text);
}

static int
write_keys(const char *dir, uint64_t id, const char *keys)
{
	if (cluster_write_data_file(dir, id, CLUSTER_KEYED, "") == -1)
		return -1;
	return keys[0] == '\0' ? 0 :
	    cluster_write_data_file(dir, id, CLUSTER_KEYS, keys);
}

static void
unlink_files(int dirfd)
{
	(void)unlinkat(dirfd, FILE_NAME, 0);
	(void)unlinkat(dirfd, TERM_NAME, 0);
	(void)unlinkat(dirfd, CLUSTER_KEYS, 0);
	(void)unlinkat(dirfd, CLUSTER_KEYED, 0);
}

/* Open a subdirectory, creating it if needed, and sync its name to disk. */
static int
open_or_create_dir(int dirfd, const char *name)
{
	int fd = openat(dirfd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
	    saved_errno;

	if (fd == -1 && errno == ENOENT)
		fd = share_open_or_create_dir(dirfd, name, 0700, (gid_t)-1);
	if (fd == -1 || fsdur_sync_dir(dirfd) == 0)
		return fd;
	saved_errno = errno;
	(void)close(fd);
	errno = saved_errno;
	return -1;
}

static int
open_or_create_cluster_dir(const char *dir)
{
	char *head = strdup(dir), *tail = strdup(dir);
	int parent_fd = -1, fd = -1, saved_errno;

	if (head != NULL && tail != NULL) {
		parent_fd =
		    open(dirname(head), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		/* If the parent is unreadable, it cannot be synced either. */
		fd = parent_fd != -1 ?
		    open_or_create_dir(parent_fd, basename(tail)) :
		    open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	saved_errno = errno;
	if (parent_fd != -1)
		(void)close(parent_fd);
	free(head);
	free(tail);
	errno = saved_errno;
	return fd;
}

int
cluster_create_node_dir(const char *dir, const struct cluster *cluster,
    const char *keys)
{
	char name[32];
	int cluster_fd, node_fd = -1, data_fd = -1, rc = -1, saved_errno;
	bool is_new = false;

	if ((cluster_fd = open_or_create_cluster_dir(dir)) == -1)
		return -1;
	(void)snprintf(name, sizeof(name), "n%" PRIu64, cluster->id);
	if ((node_fd = open_or_create_dir(cluster_fd, name)) == -1 ||
	    (data_fd = open_or_create_dir(node_fd, "data")) == -1)
		goto out;
	if (faccessat(data_fd, FILE_NAME, F_OK, 0) == 0)
		errno = EEXIST;
	is_new = errno == ENOENT;
	/*
	 * Write the keys first, so that a crash cannot leave a node without
	 * them.
	 */
	if (is_new && (keys == NULL || write_keys(dir, cluster->id, keys) == 0))
		rc = write_cluster_file(data_fd, cluster);
out:
	saved_errno = errno;
	/* If only the last sync has failed, the file already exists. */
	if (rc == -1 && is_new)
		unlink_files(data_fd);
	/* An empty directory would be mistaken for a node that is down. */
	if (rc == -1 && node_fd != -1)
		(void)unlinkat(node_fd, "data", AT_REMOVEDIR);
	if (rc == -1)
		(void)unlinkat(cluster_fd, name, AT_REMOVEDIR);
	if (data_fd != -1)
		(void)close(data_fd);
	if (node_fd != -1)
		(void)close(node_fd);
	(void)close(cluster_fd);
	errno = saved_errno;
	return rc;
}

void
cluster_delete_node_dir(const char *dir, uint64_t id)
{
	char path[PATH_MAX];
	int dirfd;

	if (format_data_path(dir, id, path) == -1 ||
	    (dirfd = open_data_dir(dir, id)) == -1)
		return;
	unlink_files(dirfd);
	(void)close(dirfd);
	(void)rmdir(path);
	(void)rmdir(dirname(path));
}
