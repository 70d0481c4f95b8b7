/* caller: see caller.h. */

#include "caller.h"

#include <sys/uio.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PROC_PATH_LEN	64
#define PROC_TEXT_LEN	128

int
caller_read(pid_t thread, uint64_t address, void *to, size_t len)
{
	struct iovec theirs = { (void *)(uintptr_t)address, len };
	struct iovec ours = { to, len };
	ssize_t got;

	errno = EFAULT;		/* A short read sets no errno. */
	got = process_vm_readv(thread, &ours, 1, &theirs, 1, 0);
	return got == (ssize_t)len ? 0 : -1;
}

/* Read the start of a file in the thread's directory in /proc. */
static int
read_proc_file(pid_t thread, const char *name, char text[PROC_TEXT_LEN])
{
	char path[PROC_PATH_LEN];
	ssize_t len;
	int fd;

	(void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)thread, name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return -1;
	len = read(fd, text, PROC_TEXT_LEN - 1);
	close(fd);
	if (len == -1)
		return -1;
	text[len] = '\0';
	return 0;
}

/* The text begins with "pos:\t512\nflags:\t0100001\n". */
int
caller_describe_fd(pid_t thread, int fd, uint64_t *position, uint64_t *flags)
{
	char name[sizeof("fdinfo/-2147483648")], text[PROC_TEXT_LEN];
	const char *flags_line;

	(void)snprintf(name, sizeof(name), "fdinfo/%d", fd);
	if (read_proc_file(thread, name, text) == -1)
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
