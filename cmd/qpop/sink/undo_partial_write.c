/* undo_partial_write: remove a half-written record from the end of a file. */

#include "undo_partial_write.h"

#include <sys/stat.h>

#include <unistd.h>

/* If the file has the size own_end, its last own_len bytes are ours. */
static off_t own_end;
static uint64_t own_len;

/* Returns -1 if the size is unknown. */
static off_t
get_stdout_size(void)
{
	struct stat st;

	if (fstat(STDOUT_FILENO, &st) == -1)
		return -1;
	return st.st_size;
}

ssize_t
write_stdout_undoably(const void *data, size_t len)
{
	off_t size = get_stdout_size();
	ssize_t done;

	if (size != own_end) {
		own_end = size;
		own_len = 0;
	}
	done = write(STDOUT_FILENO, data, len);
	if (done > 0 && size != -1) {
		own_end += done;
		own_len += (uint64_t)done;
	}
	return done;
}

int
partial_write_undo(uint64_t len)
{
	if (len > own_len || lseek(STDOUT_FILENO, 0, SEEK_CUR) != own_end)
		return -1;
	if (get_stdout_size() != own_end)
		return -1;
	if (ftruncate(STDOUT_FILENO, own_end - (off_t)len) == -1)
		return -1;
	own_end -= (off_t)len;
	own_len -= len;
	/* The shell may give the same open file to its next command. */
	(void)lseek(STDOUT_FILENO, own_end, SEEK_SET);
	return 0;
}
