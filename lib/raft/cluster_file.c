/* cluster_file: written by hand-readable lines, read back strictly. */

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
#include "lib/os/shared_file.h"
#include "lib/os/sock.h"

#define FILE_NAME	"cluster"
#define TERM_NAME	"term"
#define TERM_MAX	(UINT64_C(1) << 55)	/* far below what peers refuse */

static const char *const states[] = { "new", "joining", "started",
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
	const char *at = strchr(text, '=');
	char name[16];

	address[0] = '\0';
	if (at == NULL)
		return cluster_parse_id(text, id);
	if ((size_t)(at - text) >= sizeof(name) || strlcpy(address, at + 1,
	    CLUSTER_ADDRESS_MAX) >= CLUSTER_ADDRESS_MAX ||
	    !sock_tcp_valid(address)) {
		errno = EINVAL;
		return -1;
	}
	memcpy(name, text, (size_t)(at - text));
	name[at - text] = '\0';
	return cluster_parse_id(name, id);
}

int
cluster_format_owner(const struct cluster *c, char text[CLUSTER_OWNER_LEN])
{
	return snprintf(text, CLUSTER_OWNER_LEN, "%s n%" PRIu64 "\n", c->name,
	    c->id);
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
data_path(const char *dir, uint64_t id, char path[PATH_MAX])
{
	if (snprintf(path, PATH_MAX, "%s/n%" PRIu64 "/data", dir, id) >=
	    PATH_MAX) {
		errno = ENAMETOOLONG;
		return -1;
	}
	return 0;
}

static int
open_data(const char *dir, uint64_t id)
{
	char path[PATH_MAX];

	return data_path(dir, id, path) == -1 ? -1 :
	    open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Close fd, and return rc with its errno. */
static int
closing(int fd, int rc)
{
	int saved = errno;

	(void)close(fd);
	errno = saved;
	return rc;
}

/* --- reading ------------------------------------------------------------- */

static int
parse_voters(char *list, struct cluster *c)
{
	char *word;

	c->voters_cnt = 0;
	while ((word = strsep(&list, " ")) != NULL) {
		if (c->voters_cnt == CLUSTER_NODES_MAX || cluster_parse_member(
		    word, &c->voters[c->voters_cnt],
		    c->addresses[c->voters_cnt]) == -1)
			return -1;
		c->voters_cnt++;
	}
	return 0;
}

static int
parse_line(char *key, char *value, struct cluster *c)
{
	size_t i;

	if (strcmp(key, "cluster") == 0) {
		if (strlen(value) != CLUSTER_NAME_LEN ||
		    strspn(value, "0123456789abcdef") != CLUSTER_NAME_LEN)
			return -1;
		memcpy(c->name, value, CLUSTER_NAME_LEN + 1);
		return 0;
	}
	if (strcmp(key, "node") == 0)
		return cluster_parse_member(value, &c->id, c->address);
	if (strcmp(key, "voters") == 0)
		return parse_voters(value, c);
	if (strcmp(key, "state") != 0)
		return -1;
	for (i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
		if (strcmp(value, states[i]) == 0) {
			c->state = (enum cluster_state)i;
			return 0;
		}
	}
	return -1;
}

static int
parse(char *text, uint64_t id, struct cluster *c)
{
	char *line, *value;
	int lines = 0;

	if (strncmp(text, "dsutils-raft 1\n", 15) != 0)
		goto bad;
	text += 15;
	memset(c, 0, sizeof(*c));
	while ((line = strsep(&text, "\n")) != NULL && text != NULL) {
		value = line;
		line = strsep(&value, " ");
		if (value == NULL || parse_line(line, value, c) == -1)
			goto bad;
		lines++;
	}
	if (lines != 4 || c->id != id || c->name[0] == '\0' ||
	    c->voters_cnt == 0)
		goto bad;
	return 0;
bad:
	errno = EBADMSG;
	return -1;
}

int
cluster_file_read(const char *dir, uint64_t id, const char *name,
    char text[CLUSTER_FILE_MAX])
{
	int dirfd = open_data(dir, id), fd, len;

	if (dirfd == -1 ||
	    (fd = closing(dirfd, openat(dirfd, name, O_RDONLY | FSDUR_INSIDE))) == -1 ||
	    (len = closing(fd, (int)fsdur_pread_all(fd, text,
	    CLUSTER_FILE_MAX - 1, 0))) == -1)
		return -1;
	text[len] = '\0';
	return len;
}

int
cluster_read(const char *dir, uint64_t id, struct cluster *c)
{
	char text[CLUSTER_FILE_MAX];

	return cluster_file_read(dir, id, FILE_NAME, text) == -1 ? -1 : parse(text, id, c);
}

int
cluster_term_read(const char *dir, uint64_t id, uint64_t *term)
{
	char text[CLUSTER_FILE_MAX], *rest = text;

	*term = 0;
	if (cluster_file_read(dir, id, TERM_NAME, text) == -1)
		return errno == ENOENT ? 0 : -1;
	if (num_u64(strsep(&rest, "\n"), 0, TERM_MAX, term) == 0 && rest != NULL)
		return 0;
	errno = EBADMSG;
	return -1;
}

/* --- writing ------------------------------------------------------------- */

static int
put_member(struct buf *b, uint64_t id, const char *address)
{
	return buf_printf(b, " n%" PRIu64 "%s%s", id,
	    address[0] == '\0' ? "" : "=", address);
}

static int
format(const struct cluster *c, struct buf *b)
{
	size_t i;

	if (buf_printf(b, "dsutils-raft 1\ncluster %s\nnode", c->name) == -1 ||
	    put_member(b, c->id, c->address) == -1 ||
	    buf_printf(b, "\nstate %s\nvoters", states[c->state]) == -1)
		return -1;
	for (i = 0; i < c->voters_cnt; i++)
		if (put_member(b, c->voters[i], c->addresses[i]) == -1)
			return -1;
	return buf_put_byte(b, '\n');
}

static int
write_at(int dirfd, const struct cluster *c)
{
	struct buf b = { 0 };
	int rc;

	rc = format(c, &b) == -1 ? -1 :
	    share_write(dirfd, FILE_NAME, b.data, b.len, 0600, (gid_t)-1);
	buf_release(&b);
	return rc;
}

int
cluster_write(const char *dir, const struct cluster *c)
{
	int dirfd = open_data(dir, c->id);

	return dirfd == -1 ? -1 : closing(dirfd, write_at(dirfd, c));
}

int
cluster_file_write(const char *dir, uint64_t id, const char *name, const char *text)
{
	int dirfd = open_data(dir, id);

	return dirfd == -1 ? -1 : closing(dirfd, share_write(dirfd, name,
	    text, strlen(text), 0600, (gid_t)-1));
}

int
cluster_term_write(const char *dir, uint64_t id, uint64_t term)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64 "\n", term);
	return cluster_file_write(dir, id, TERM_NAME, text);
}

static int
write_keys(const char *dir, uint64_t id, const char *keys)
{
	if (cluster_file_write(dir, id, CLUSTER_KEYED, "") == -1)
		return -1;
	return keys[0] == '\0' ? 0 : cluster_file_write(dir, id, CLUSTER_KEYS, keys);
}

static void
unlink_files(int dirfd)
{
	(void)unlinkat(dirfd, FILE_NAME, 0);
	(void)unlinkat(dirfd, TERM_NAME, 0);
	(void)unlinkat(dirfd, CLUSTER_KEYS, 0);
	(void)unlinkat(dirfd, CLUSTER_KEYED, 0);
}

/* Make name in dirfd if it is not there; open it.  It is there to stay. */
static int
open_dir(int dirfd, const char *name)
{
	int fd = openat(dirfd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC), saved;

	if (fd == -1 && errno == ENOENT)
		fd = share_dir(dirfd, name, 0700, (gid_t)-1);
	if (fd == -1 || fsdur_sync_dir(dirfd) == 0)
		return fd;
	saved = errno;
	(void)close(fd);
	errno = saved;
	return -1;
}

/* The same for the cluster's directory. */
static int
open_top(const char *dir)
{
	char *head = strdup(dir), *tail = strdup(dir);
	int up = -1, fd = -1, saved;

	if (head != NULL && tail != NULL) {
		up = open(dirname(head), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		/* One that may not be read cannot be synced, either. */
		fd = up != -1 ? open_dir(up, basename(tail)) :
		    open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	saved = errno;
	if (up != -1)
		(void)close(up);
	free(head);
	free(tail);
	errno = saved;
	return fd;
}

int
cluster_create(const char *dir, const struct cluster *c, const char *keys)
{
	char name[32];
	int top, node = -1, data = -1, rc = -1, saved;
	bool ours = false;

	if ((top = open_top(dir)) == -1)
		return -1;
	(void)snprintf(name, sizeof(name), "n%" PRIu64, c->id);
	if ((node = open_dir(top, name)) == -1 ||
	    (data = open_dir(node, "data")) == -1)
		goto out;
	if (faccessat(data, FILE_NAME, F_OK, 0) == 0)
		errno = EEXIST;
	ours = errno == ENOENT;
	/* Keys come first: a crash must not leave a node that starts without them. */
	if (ours && (keys == NULL || write_keys(dir, c->id, keys) == 0))
		rc = write_at(data, c);
out:
	saved = errno;
	/* The file has its name already when the last sync fails. */
	if (rc == -1 && ours)
		unlink_files(data);
	/* An empty directory would pass for a node that is down. */
	if (rc == -1 && node != -1)
		(void)unlinkat(node, "data", AT_REMOVEDIR);
	if (rc == -1)
		(void)unlinkat(top, name, AT_REMOVEDIR);
	if (data != -1)
		(void)close(data);
	if (node != -1)
		(void)close(node);
	(void)close(top);
	errno = saved;
	return rc;
}

void
cluster_delete(const char *dir, uint64_t id)
{
	char path[PATH_MAX];
	int dirfd;

	if (data_path(dir, id, path) == -1 || (dirfd = open_data(dir, id)) == -1)
		return;
	unlink_files(dirfd);
	(void)close(dirfd);
	(void)rmdir(path);
	(void)rmdir(dirname(path));
}
