/*
 * settings_file: read, write and lock the file `queue`.
 *
 * Its first line is "dsqueue 1".  Each further line is "name value", and the
 * last one has the checksum of all earlier lines; see dsqueue(5).
 */

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "open_files.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/queue/log/wal.h"

static bool
is_list_of_group_names(const char *list)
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

/* The list must also fit into the settings file, and name no group twice. */
bool
settings_groups_are_valid(const char *list)
{
	size_t len;

	if (!is_list_of_group_names(list) || strlen(list) > QUEUE_FILE_MAX / 2)
		return false;
	for (const char *name = list; *name != '\0';
	    name += len + (name[len] == ',')) {
		len = strcspn(name, ",");
		for (const char *comma = name + len; *comma == ',';
		    comma += 1 + strcspn(comma + 1, ","))
			if (strcspn(comma + 1, ",") == len &&
			    strncmp(name, comma + 1, len) == 0)
				return false;
	}
	return true;
}

int
settings_write(const struct files *files, const char *name, bool force)
{
	struct buf text = { .len = 0 };
	int rc = -1;

	if (buf_printf(&text, "dsqueue 1\nid %s\nmode %04o\ngroup %" PRId64 "\n"
	    "segment %" PRIu64 "\nforce %d\ngroups %s\n", files->id_hex,
	    (unsigned int)files->file_mode,
	    files->gid == (gid_t)-1 ? (int64_t)-1 : (int64_t)files->gid,
	    files->segment, force, files->first_groups) == 0 &&
	    buf_printf(&text, "crc %08x\n", crc32c(text.data, text.len)) == 0)
		rc = share_write_atomically(files->dirfd, name, text.data,
		    text.len, files->file_mode, files->gid);
	buf_release(&text);
	return rc;
}

/*
 * Return the text after "name " at the start of a line, or "" if there is none.
 */
static const char *
find_value(char *text, const char *name)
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

/*
 * Parse the value of a setting as a number.  Return 1 on success, and else 0.
 */
static int
parse_number(char *text, const char *name, int base, int64_t *out)
{
	const char *value = find_value(text, name);
	char *end;

	errno = 0;
	*out = strtoll(value, &end, base);
	return errno == 0 && end != value && (*end == '\n' || *end == '\0');
}

static int
parse_hex_digit(char c)
{
	static const char digits[] = "0123456789abcdef";
	const char *p = c == '\0' ? NULL : strchr(digits, c);

	return p == NULL ? -1 : (int)(p - digits);
}

static int
parse_id(struct files *files, const char *text)
{
	for (size_t i = 0; i < 16; i++) {
		int hi = parse_hex_digit(text[2 * i]), lo;

		if (hi == -1 || (lo = parse_hex_digit(text[2 * i + 1])) == -1)
			return -1;
		files->id[i] = (unsigned char)(hi << 4 | lo);
	}
	if (text[32] != '\n')
		return -1;
	memcpy(files->id_hex, text, 32);
	files->id_hex[32] = '\0';
	return 0;
}

static bool
verify_and_strip_checksum(char *text, size_t len)
{
	char *end = memmem(text, len, "\ncrc ", 5), expected[16];

	if (end == NULL)
		return false;
	snprintf(expected, sizeof(expected), "crc %08x\n",
	    crc32c(text, (size_t)(end + 1 - text)));
	if (strcmp(end + 1, expected) != 0)
		return false;
	*end = '\0';
	return true;
}

static int
parse_settings(struct files *files, char *text, size_t len, bool *force)
{
	int64_t version, mode, gid, segment, forced;
	char groups[QUEUE_FILE_MAX], *newline;

	if (!verify_and_strip_checksum(text, len) ||
	    !parse_number(text, "dsqueue", 10, &version))
		goto bad;
	if (version != 1) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	if (parse_id(files, find_value(text, "id")) == -1 ||
	    !parse_number(text, "mode", 8, &mode) ||
	    !parse_number(text, "group", 10, &gid) ||
	    !parse_number(text, "segment", 10, &segment) ||
	    !parse_number(text, "force", 10, &forced))
		goto bad;
	snprintf(groups, sizeof(groups), "%s", find_value(text, "groups"));
	if ((newline = strchr(groups, '\n')) != NULL)
		*newline = '\0';
	if (!is_list_of_group_names(groups) ||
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
	int fd = openat(files->dirfd, name, O_RDONLY | FSDUR_INSIDE), rc,
	    saved_errno;
	ssize_t len;

	if (fd == -1)
		return -1;
	/* If the cached file looks damaged, read it again from the disk. */
	for (int tries = 0; tries < 2; tries++) {
		len = fsdur_pread_all(fd, text, QUEUE_FILE_MAX, 0);
		text[len < 0 ? 0 : len] = '\0';
		rc = len < 0 ? -1 :
		    parse_settings(files, text, (size_t)len, force);
		if (rc == 0 || errno != EBADMSG)
			break;
		wal_drop_page_cache(fd);
	}
	if (rc == 0)
		return fd;
	saved_errno = errno;
	close(fd);
	errno = saved_errno;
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

/* Return -1 on error.  With F_OFD_GETLK, return 1 if another lock conflicts. */
static int
call_fcntl_on_byte(int fd, int cmd, short type, off_t offset)
{
	struct flock lock = { .l_type = type, .l_whence = SEEK_SET,
	    .l_start = offset, .l_len = 1 };

	return fcntl(fd, cmd, &lock) == -1 ? -1 : lock.l_type != F_UNLCK;
}

int
settings_byte_is_locked(const struct files *files, off_t offset)
{
	return call_fcntl_on_byte(files->settings_fd, F_OFD_GETLK, F_WRLCK,
	    offset);
}

int
settings_lock_byte(int fd, off_t offset, bool on)
{
	return call_fcntl_on_byte(fd, F_OFD_SETLK, on ? F_RDLCK : F_UNLCK,
	    offset) == -1 ? -1 : 0;
}
