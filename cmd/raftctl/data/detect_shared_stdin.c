/*
 * detect_shared_stdin: compare our standard input with the caller's, through
 * /proc.
 */

#include "detect_shared_stdin.h"

#include <sys/stat.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/proc/proc.h"

#define COMMAND_LINE_MAX	8192

/* Read a process's NUL-separated arguments.  Return their length, or 0. */
static size_t
read_command_line(pid_t pid, char words[COMMAND_LINE_MAX])
{
	size_t len = COMMAND_LINE_MAX;

	memset(words, 0, COMMAND_LINE_MAX);
	if (proc_read(pid, "cmdline", words, COMMAND_LINE_MAX) != 1)
		return 0;
	while (len > 0 && words[len - 1] == '\0')
		len--;
	return len;
}

/* A wrapper, such as timeout(1), has a command line that ends with ours. */
static bool
is_wrapper_process(pid_t pid)
{
	char ours[COMMAND_LINE_MAX], theirs[COMMAND_LINE_MAX];
	size_t our_len = read_command_line(getpid(), ours);
	size_t their_len = read_command_line(pid, theirs);

	return our_len > 0 && their_len > our_len &&
	    memcmp(theirs + their_len - our_len, ours, our_len) == 0;
}

static pid_t
find_non_wrapper_ancestor(void)
{
	struct proc_stat wrapper;
	pid_t pid = getppid();

	while (is_wrapper_process(pid) && proc_stat(pid, &wrapper) == 1)
		pid = wrapper.parent;
	return pid;
}

bool
is_stdin_shared_with_caller(void)
{
	struct stat ours, theirs;
	char path[64];

	if (fstat(STDIN_FILENO, &ours) == -1 || S_ISCHR(ours.st_mode))
		return false;
	/*
	 * A shell loop would already have read at least one line of the file.
	 */
	if (lseek(STDIN_FILENO, 0, SEEK_CUR) == 0)
		return false;
	(void)snprintf(path, sizeof(path), "/proc/%d/fd/0",
	    (int)find_non_wrapper_ancestor());
	return stat(path, &theirs) == 0 && ours.st_dev == theirs.st_dev &&
	    ours.st_ino == theirs.st_ino;
}
