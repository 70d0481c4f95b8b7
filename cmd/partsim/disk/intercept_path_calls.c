/*
 * intercept_path_calls: decode intercepted calls that create, rename or delete
 * a name.
 */

#include "intercept_path_calls.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "inspect_caller.h"

#define SYMLINKS_MAX	40	/* Linux follows this many in one path. */

enum kind {
	OPENS,
	OPENS_BY_STRUCT,	/* The flags point to a struct open_how. */
	OPENS_AS_CREAT,
	TRUNCATES,
	BINDS,			/* The path points to a struct sockaddr. */
	CREATES,
	LINKS,
	DELETES,
	RENAMES
};

/*
 * The fields after the kind say which argument has a value, counting from 1;
 * 0 means that the call has no such argument.
 */
struct path_call {
	int number;
	enum kind kind;
	int at, path;
	int old_at, old_path;
	int flags;
	int length;
};

static const struct path_call calls[] = {
	{ SCMP_SYS(open), OPENS, .path = 1, .flags = 2 },
	{ SCMP_SYS(openat), OPENS, .at = 1, .path = 2, .flags = 3 },
	{ SCMP_SYS(openat2), OPENS_BY_STRUCT, .at = 1, .path = 2, .flags = 3 },
	{ SCMP_SYS(creat), OPENS_AS_CREAT, .path = 1 },
	{ SCMP_SYS(truncate), TRUNCATES, .path = 1, .length = 2 },
	{ SCMP_SYS(bind), BINDS, .path = 2 },
	{ SCMP_SYS(mkdir), CREATES, .path = 1 },
	{ SCMP_SYS(mkdirat), CREATES, .at = 1, .path = 2 },
	{ SCMP_SYS(mknod), CREATES, .path = 1 },
	{ SCMP_SYS(mknodat), CREATES, .at = 1, .path = 2 },
	{ SCMP_SYS(symlink), CREATES, .path = 2 },
	{ SCMP_SYS(symlinkat), CREATES, .at = 2, .path = 3 },
	{ SCMP_SYS(link), LINKS, .old_path = 1, .path = 2 },
	{ SCMP_SYS(linkat), LINKS, .old_at = 1, .old_path = 2, .at = 3,
	    .path = 4, .flags = 5 },
	{ SCMP_SYS(unlink), DELETES, .path = 1 },
	{ SCMP_SYS(unlinkat), DELETES, .at = 1, .path = 2 },
	{ SCMP_SYS(rmdir), DELETES, .path = 1 },
	{ SCMP_SYS(rename), RENAMES, .old_path = 1, .path = 2 },
	{ SCMP_SYS(renameat), RENAMES, .old_at = 1, .old_path = 2, .at = 3,
	    .path = 4 },
	{ SCMP_SYS(renameat2), RENAMES, .old_at = 1, .old_path = 2, .at = 3,
	    .path = 4, .flags = 5 },
};

#define CALLS_CNT	(sizeof(calls) / sizeof(calls[0]))

/* --- in the command ------------------------------------------------------ */

static int
add_rule_for_flag(scmp_filter_ctx filter, const struct path_call *call,
    uint64_t flag)
{
	return seccomp_rule_add(filter, SCMP_ACT_NOTIFY, call->number, 1,
	    SCMP_CMP(call->flags - 1, SCMP_CMP_MASKED_EQ, flag, flag));
}

static int
add_rules(scmp_filter_ctx filter, const struct path_call *call)
{
	int rc;

	/* This architecture does not have the call. */
	if (call->number < 0)
		return 0;
	if (call->kind != OPENS)
		return seccomp_rule_add(filter, SCMP_ACT_NOTIFY, call->number,
		    0);
	rc = add_rule_for_flag(filter, call, O_CREAT);
	if (rc != 0)
		return rc;
	return add_rule_for_flag(filter, call, O_TRUNC);
}

int
path_calls_add_rules(scmp_filter_ctx filter, bool strict)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < CALLS_CNT; i++)
		if (strict || calls[i].kind == TRUNCATES)
			rc = add_rules(filter, &calls[i]);
	return rc;
}

/* --- in the process that listens ----------------------------------------- */

struct held_call {
	const struct path_call *call;
	const struct seccomp_data *data;
	struct disk *disk;
	pid_t thread;
	uint64_t flags;
	char path[PATH_MAX];
};

/* Return an argument, counting from 1.  Position 0 means none, and gives 0. */
static uint64_t
get_argument(const struct held_call *held, int position)
{
	if (position == 0)
		return 0;
	return held->data->args[position - 1];
}

static int
read_path(const struct held_call *held, int at_position, int path_position,
    char path[PATH_MAX])
{
	int at = at_position != 0 ? (int)get_argument(held, at_position) :
	    AT_FDCWD;

	return caller_read_path(held->thread, at,
	    get_argument(held, path_position), path);
}

static void
record_name_change(const struct held_call *held, enum names_action action,
    const char *old_path)
{
	struct names_call call = { .action = action, .path = held->path,
	    .old_path = old_path, .made = { .thread = held->thread,
	    .number = held->call->number } };

	memcpy(call.made.arguments, held->data->args,
	    sizeof(call.made.arguments));
	names_begin_change(held->disk->names, &call);
}

static int
record_truncation(const struct held_call *held)
{
	char link[sizeof("/proc/self/fd/-2147483648")];
	int64_t length = (int64_t)get_argument(held, held->call->length);
	int fd = open(held->path, O_PATH | O_CLOEXEC), rc;

	if (fd == -1)
		return 0;
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	rc = syncs_note_resize(held->disk, link, length, true);
	close(fd);
	return rc;
}

/* Replace the path of a symbolic link by that of its target. */
static int
follow_symlink(struct held_call *held)
{
	char target[PATH_MAX];
	ssize_t len = readlink(held->path, target, sizeof(target) - 1);
	char *slash = strrchr(held->path, '/');

	if (len == -1 || slash == NULL)
		return -1;
	target[len] = '\0';
	if (target[0] == '/')
		return caller_translate_path(held->thread, AT_FDCWD, target,
		    held->path);
	slash[1] = '\0';
	errno = ENAMETOOLONG;
	return strlcat(held->path, target, PATH_MAX) < PATH_MAX ? 0 : -1;
}

/* The open of a FIFO or a device can take for ever, and changes nothing. */
static int
record_open_of_existing(const struct held_call *held, const struct stat *st)
{
	int rc = 0;

	if (!S_ISREG(st->st_mode) && !S_ISDIR(st->st_mode))
		return 0;
	if (held->flags & O_TRUNC)
		rc = record_truncation(held);
	/* A call that hangs is never pending, or others would wait for it. */
	if (rc == 0 && (held->flags & O_CREAT))
		record_name_change(held, NAMES_CREATE, NULL);
	return rc;
}

/* An open through a dangling symbolic link creates the target. */
static int
record_create_or_truncate(struct held_call *held)
{
	bool creates = held->flags & O_CREAT;
	struct stat st;

	if (creates && (held->flags & O_EXCL)) {
		record_name_change(held, NAMES_CREATE, NULL);
		return 0;
	}
	for (int i = 0; i < SYMLINKS_MAX; i++) {
		if (lstat(held->path, &st) == -1) {
			if (creates)
				record_name_change(held, NAMES_CREATE, NULL);
			return 0;
		}
		if (!S_ISLNK(st.st_mode) || stat(held->path, &st) == 0)
			return record_open_of_existing(held, &st);
		if (held->flags & O_NOFOLLOW)
			return 0;
		if (follow_symlink(held) == -1)
			return -1;
	}
	return 0;
}

static int
record_unix_bind(struct held_call *held)
{
	struct {
		struct sockaddr_un address;
		char end;		/* The path need not have a NUL. */
	} given = { 0 };
	size_t len = (socklen_t)get_argument(held, 3);

	if (len > sizeof(given.address))
		return 0;
	if (caller_read_memory(held->thread,
	    get_argument(held, held->call->path), &given, len) == -1)
		return -1;
	if (given.address.sun_family != AF_UNIX ||
	    given.address.sun_path[0] == '\0')
		return 0;
	if (caller_translate_path(held->thread, AT_FDCWD,
	    given.address.sun_path, held->path) == -1)
		return -1;
	names_await_pending(held->disk->names);
	record_name_change(held, NAMES_CREATE, NULL);
	return 0;
}

/* The first name of a file from O_TMPFILE counts as its creation. */
static void
record_hard_link(const struct held_call *held, const char *old_path)
{
	bool follows = held->flags & (AT_SYMLINK_FOLLOW | AT_EMPTY_PATH);
	struct stat st;

	if (follows && stat(old_path, &st) == 0 && st.st_nlink == 0)
		record_name_change(held, NAMES_CREATE, NULL);
	else
		record_name_change(held, NAMES_LINK, NULL);
}

static int
record_link_or_rename(const struct held_call *held)
{
	char old_path[PATH_MAX];

	if (read_path(held, held->call->old_at, held->call->old_path,
	    old_path) == -1)
		return -1;
	if (held->call->kind == LINKS)
		record_hard_link(held, old_path);
	else if (held->flags & RENAME_EXCHANGE)
		record_name_change(held, NAMES_EXCHANGE, old_path);
	else
		record_name_change(held, NAMES_RENAME, old_path);
	return 0;
}

static int
read_call_flags(struct held_call *held)
{
	held->flags = get_argument(held, held->call->flags);
	switch (held->call->kind) {
	case OPENS_BY_STRUCT:
		return caller_read_memory(held->thread, held->flags,
		    &held->flags, sizeof(held->flags));
	case OPENS_AS_CREAT:
		held->flags = O_CREAT | O_TRUNC;
		return 0;
	case TRUNCATES:
		held->flags = O_TRUNC;
		return 0;
	default:
		return 0;
	}
}

static int
record_path_call(struct held_call *held)
{
	const struct path_call *call = held->call;

	if (call->kind == BINDS)
		return record_unix_bind(held);
	if (read_call_flags(held) == -1)
		return -1;
	if (call->kind == OPENS_BY_STRUCT &&
	    !(held->flags & (O_CREAT | O_TRUNC)))
		return 0;
	if (read_path(held, call->at, call->path, held->path) == -1)
		return -1;
	names_await_pending(held->disk->names);
	switch (call->kind) {
	case CREATES:
		record_name_change(held, NAMES_CREATE, NULL);
		return 0;
	case DELETES:
		record_name_change(held, NAMES_DELETE, NULL);
		return 0;
	case LINKS:
	case RENAMES:
		return record_link_or_rename(held);
	default:
		return record_create_or_truncate(held);
	}
}

int
path_calls_record(const struct seccomp_notif *request, struct disk *disk)
{
	struct held_call held = { .data = &request->data, .disk = disk,
	    .thread = (pid_t)request->pid };
	int rc;

	for (size_t i = 0; i < CALLS_CNT; i++)
		if (calls[i].number == request->data.nr)
			held.call = &calls[i];
	/*
	 * The pid 0 means a process outside the host's pid namespace, which can
	 * only be partsim exec or a supervisor.
	 */
	if (held.call == NULL || held.thread == 0)
		return 0;
	rc = record_path_call(&held);
	/* With a bad address, the call itself will fail. */
	return rc == -1 && errno == EFAULT ? 0 : rc;
}
