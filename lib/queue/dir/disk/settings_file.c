/*
 * settings_file: the text of the file `queue`: "dsqueue 1", then one "name
 * value" a line, then "crc" of all before; see dsqueue(5).
 */

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "files.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"
#include "lib/queue/log/wal.h"

static bool
groups_ok(const char *list)
{
	size_t len = 0;

	for (;; list++) {
		if (*list == ',' || *list == '\0') {
			if (len == 0 || len > QUEUE_NAME_MAX)
				return false;
			if (*list == '\0')
				return true;
			len = 0;
		} else if (!isalnum((unsigned char)*list) &&
		    strchr("._-", *list) == NULL) {
			return false;
		} else {
			len++;
		}
	}
}

/* For a new queue: its text is read as a whole, and no group comes twice. */
bool
settings_groups_are_valid(const char *list)
{
	size_t len;

	if (!groups_ok(list) || strlen(list) > QUEUE_FILE_MAX / 2)
		return false;
	for (const char *a = list; *a != '\0'; a += len + (a[len] == ',')) {
		len = strcspn(a, ",");
		for (const char *b = a + len; *b == ','; b += 1 + strcspn(b + 1,
		    ","))
			if (strcspn(b + 1, ",") == len &&
			    strncmp(a, b + 1, len) == 0)
				return false;
	}
	return true;
}

int
settings_write(const struct files *files, const char *name, bool force)
{
	struct buf b = { .len = 0 };
	int r = -1;

	if (buf_printf(&b, "dsqueue 1\nid %s\nmode %04o\ngroup %" PRId64 "\n"
	    "segment %" PRIu64 "\nforce %d\ngroups %s\n", files->id_hex,
	    (unsigned int)files->file_mode,
	    files->gid == (gid_t)-1 ? (int64_t)-1 : (int64_t)files->gid,
	    files->segment, force, files->first_groups) == 0 &&
	    buf_printf(&b, "crc %08x\n", crc32c(b.data, b.len)) == 0)
		r = share_write(files->dirfd, name, b.data, b.len,
		    files->file_mode, files->gid);
	buf_release(&b);
	return r;
}

/* The value behind "name " at the start of a line. */
static const char *
value_of(char *text, const char *name)
{
	size_t len = strlen(name);
	char *line;

	for (line = text; line != NULL; line = strchr(line, '\n')) {
		line += *line == '\n';
		if (strncmp(line, name, len) == 0 && line[len] == ' ')
			return line + len + 1;
	}
	return "";
}

/* The number behind "name ", which ends its line; 1, 0 there is none. */
static int
number_of(char *text, const char *name, int base, int64_t *out)
{
	const char *p = value_of(text, name);
	char *end;

	errno = 0;
	*out = strtoll(p, &end, base);
	return errno == 0 && end != p && (*end == '\n' || *end == '\0');
}

static int
hex_digit(char c)
{
	static const char digits[] = "0123456789abcdef";
	const char *p = c == '\0' ? NULL : strchr(digits, c);

	return p == NULL ? -1 : (int)(p - digits);
}

static int
parse_id(struct files *files, const char *text)
{
	for (size_t i = 0; i < 16; i++) {
		int hi = hex_digit(text[2 * i]), lo;

		if (hi == -1 || (lo = hex_digit(text[2 * i + 1])) == -1)
			return -1;
		files->id[i] = (unsigned char)(hi << 4 | lo);
	}
	if (text[32] != '\n')
		return -1;
	memcpy(files->id_hex, text, 32);
	files->id_hex[32] = '\0';
	return 0;
}

/* Is the last line the checksum of all before it?  It is cut off. */
static bool
crc_line_ok(char *text, size_t len)
{
	char *end = memmem(text, len, "\ncrc ", 5), want[16];

	if (end == NULL)
		return false;
	snprintf(want, sizeof(want), "crc %08x\n", crc32c(text,
	    (size_t)(end + 1 - text)));
	if (strcmp(end + 1, want) != 0)
		return false;
	*end = '\0';
	return true;
}

static int
parse(struct files *files, char *text, size_t len, bool *force)
{
	int64_t version, mode, gid, segment, forced;
	char groups[QUEUE_FILE_MAX], *nl;

	if (!crc_line_ok(text, len) ||
	    !number_of(text, "dsqueue", 10, &version))
		goto bad;
	if (version != 1) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	if (parse_id(files, value_of(text, "id")) == -1 || !number_of(text,
	    "mode", 8, &mode) || !number_of(text, "group", 10, &gid) ||
	    !number_of(text, "segment", 10, &segment) ||
	    !number_of(text, "force", 10, &forced))
		goto bad;
	snprintf(groups, sizeof(groups), "%s", value_of(text, "groups"));
	if ((nl = strchr(groups, '\n')) != NULL)
		*nl = '\0';
	if (!groups_ok(groups) ||
	    segment < (int64_t)QUEUE_SEGMENT_MIN)
		goto bad;
	files->segment = (uint64_t)segment;
	files->file_mode = (mode_t)mode & 0666;
	files->gid = gid < 0 ? (gid_t)-1 : (gid_t)gid;
	*force = forced != 0;
	files->first_groups = strdup(groups);
	return files->first_groups == NULL ? -1 : 0;
bad:
	errno = EBADMSG;
	return -1;
}

int
settings_open(struct files *files, const char *name, bool *force)
{
	char text[QUEUE_FILE_MAX + 1];
	int fd = openat(files->dirfd, name, O_RDONLY | FSDUR_INSIDE), r, saved;
	ssize_t n;

	if (fd == -1)
		return -1;
	/* Damaged is only what the disk has, too. */
	for (int look = 0; look < 2; look++) {
		n = fsdur_pread_all(fd, text, QUEUE_FILE_MAX, 0);
		text[n < 0 ? 0 : n] = '\0';
		r = n < 0 ? -1 : parse(files, text, (size_t)n, force);
		if (r == 0 || errno != EBADMSG)
			break;
		wal_forget_pages(fd);
	}
	if (r == 0)
		return fd;
	saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

int
settings_read(struct files *files, const char *name, bool *force)
{
	int fd = settings_open(files, name, force);

	if (fd == -1)
		return -1;
	close(fd);
	return 0;
}

static int
lock_text(int fd, int cmd, short type, off_t at)
{
	struct flock fl = { .l_type = type, .l_whence = SEEK_SET,
		.l_start = at, .l_len = 1 };

	return fcntl(fd, cmd, &fl) == -1 ? -1 : fl.l_type != F_UNLCK;
}

int
settings_byte_is_locked(const struct files *files, off_t at)
{
	return lock_text(files->settings_fd, F_OFD_GETLK, F_WRLCK, at);
}

int
settings_lock_byte(int fd, off_t at, bool on)
{
	return lock_text(fd, F_OFD_SETLK, on ? F_RDLCK : F_UNLCK, at) == -1 ?
	    -1 : 0;
}
