/* inspect_caller: read the memory, paths and state of an intercepted thread. */

#include "inspect_caller.h"

#include <sys/uio.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/proc/proc.h"

#define PROC_PATH_LEN	64
#define PROC_TEXT_LEN	256
#define PIECE_LEN	512U	/* This divides the size of every page. */
#define LONG_RUN_TICKS	3	/* A tick is 10 ms of processor time. */

int
caller_read_memory(pid_t thread, uint64_t address, void *to, size_t len)
{
	struct iovec theirs = { (void *)(uintptr_t)address, len };
	struct iovec ours = { to, len };
	ssize_t got;

	errno = EFAULT;		/* A short read sets no errno. */
	got = process_vm_readv(thread, &ours, 1, &theirs, 1, 0);
	return got == (ssize_t)len ? 0 : -1;
}

/* The text begins with "pos:\t512\nflags:\t0100001\n". */
int
caller_read_fdinfo(pid_t thread, int fd, uint64_t *position, uint64_t *flags)
{
	char name[sizeof("fdinfo/-2147483648")], text[PROC_TEXT_LEN];
	const char *flags_line;

	(void)snprintf(name, sizeof(name), "fdinfo/%d", fd);
	if (proc_read(thread, name, text, sizeof(text)) != 1)
		return -1;
	flags_line = strstr(text, "flags:");
	if (flags_line == NULL) {
		errno = EPROTO;
		return -1;
	}
	*position = strtoull(text + strlen("pos:"), NULL, 10);
	*flags = strtoull(flags_line + strlen("flags:"), NULL, 8);
	return 0;
}

/* The path may end just before memory that cannot be read. */
static int
read_string(pid_t thread, uint64_t address, char text[PATH_MAX])
{
	size_t len = 0;

	while (len < PATH_MAX) {
		size_t piece = PIECE_LEN - (address + len) % PIECE_LEN;

		if (piece > PATH_MAX - len)
			piece = PATH_MAX - len;
		if (caller_read_memory(thread, address + len, text + len,
		    piece) == -1)
			return -1;
		if (memchr(text + len, '\0', piece) != NULL)
			return 0;
		len += piece;
	}
	errno = EFAULT;
	return -1;
}

/* Return what follows the prefix in the text, or NULL. */
static const char *
skip_prefix(const char *text, const char *prefix)
{
	size_t len = strlen(prefix);

	return strncmp(text, prefix, len) == 0 ? text + len : NULL;
}

int
caller_translate_path(pid_t thread, int at, const char *given,
    char path[PATH_MAX])
{
	char start[PROC_PATH_LEN] = "cwd/";
	const char *rest;

	if ((rest = skip_prefix(given, "/proc/self/")) != NULL ||
	    (rest = skip_prefix(given, "/proc/thread-self/")) != NULL)
		start[0] = '\0';
	else if ((rest = skip_prefix(given, "/dev/fd/")) != NULL)
		(void)strlcpy(start, "fd/", sizeof(start));
	else if ((rest = skip_prefix(given, "/")) != NULL)
		(void)strlcpy(start, "root/", sizeof(start));
	else if (at != AT_FDCWD)
		(void)snprintf(start, sizeof(start), "fd/%d%s", at,
		    given[0] != '\0' ? "/" : "");
	if (snprintf(path, PATH_MAX, "/proc/%d/%s%s", (int)thread, start,
	    rest != NULL ? rest : given) < PATH_MAX)
		return 0;
	errno = ENAMETOOLONG;
	return -1;
}

int
caller_read_path(pid_t thread, int at, uint64_t address, char path[PATH_MAX])
{
	char given[PATH_MAX] = "";

	if (read_string(thread, address, given) == -1)
		return -1;
	return caller_translate_path(thread, at, given, path);
}

bool
caller_has_used_much_cpu(pid_t thread, uint64_t *first_ticks)
{
	struct proc_stat stat;

	/* A failure to read /proc proves nothing about the call. */
	if (proc_stat(thread, &stat) != 1)
		return false;
	if (*first_ticks == CALLER_NO_TICKS)
		*first_ticks = stat.cpu_ticks;
	return stat.cpu_ticks >= *first_ticks + LONG_RUN_TICKS;
}

/*
 * A thread may have stopped at the end of its call, or repeat the call and wait
 * for us.  It then sleeps in seccomp with the state S.  One that has just been
 * answered may wait there too, for a lock, but with the state D.
 */
static bool
is_stopped_or_in_seccomp(pid_t thread)
{
	char text[PROC_TEXT_LEN];
	struct proc_stat stat;
	bool is_in_seccomp = false;

	if (proc_read(thread, "wchan", text, sizeof(text)) == 1)
		is_in_seccomp = strstr(text, "seccomp") != NULL;
	if (proc_stat(thread, &stat) != 1)
		return false;
	return stat.state == 'T' || (stat.state == 'S' && is_in_seccomp);
}

/* The file "syscall" has "running", or a number and arguments such as 0x1f. */
bool
caller_has_returned(const struct caller_call *call)
{
	char text[PROC_TEXT_LEN], *rest;
	int found = proc_read(call->thread, "syscall", text, sizeof(text));

	if (found != 1)
		return found == 0;
	if (skip_prefix(text, "running") != NULL)
		return false;
	if (strtol(text, &rest, 10) != call->number)
		return true;
	for (size_t i = 0; i < CALLER_ARGUMENTS; i++)
		if (strtoull(rest, &rest, 16) != call->arguments[i])
			return true;
	return is_stopped_or_in_seccomp(call->thread);
}
