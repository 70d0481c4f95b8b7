/*
 * queue_bare_files: copy a short input to the output, with only the file
 * operations of a temporary queue.  It creates the same directories and files,
 * reserves their space, syncs nine times, and removes everything.
 */

#include <sys/stat.h>

#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#define RESERVE_BYTES	(2 << 20)
#define COUNT(array)	(sizeof(array) / sizeof(*(array)))

static const char *const directories[] = { "bare", "bare/log", "bare/journal",
    "bare/state", "bare/index", "bare/holders" };
static const struct {
	const char *path;
	off_t reserved;
} files[] = {
	{ "bare/queue", 0 },
	{ "bare/control", 8192 },
	{ "bare/log/0", 0 },
	{ "bare/journal/0", RESERVE_BYTES },
	{ "bare/index/1", RESERVE_BYTES },
	{ "bare/state/.room", RESERVE_BYTES },
};
static const char *const synced_before_output[] = { "bare/queue", "bare/log",
    "bare/journal/0", "bare/journal", "bare", ".", "bare/log/0" };

static int
checked(int result, const char *path)
{
	if (result == -1)
		err(EX_IOERR, "%s", path);
	return result;
}

static void
append_record(const char *path, off_t reserved)
{
	static const char record[128];
	int fd = checked(open(path, O_WRONLY | O_CREAT | O_APPEND, 0600), path);

	if (reserved > 0)
		checked(fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, reserved), path);
	checked((int)write(fd, record, sizeof(record)), path);
	(void)close(fd);
}

static void
sync_path(const char *path)
{
	int fd = checked(open(path, O_RDONLY), path);

	checked(fsync(fd), path);
	(void)close(fd);
}

int
main(void)
{
	int byte;

	for (size_t i = 0; i < COUNT(directories); i++)
		checked(mkdir(directories[i], 0700), directories[i]);
	for (size_t i = 0; i < COUNT(files); i++)
		append_record(files[i].path, files[i].reserved);
	for (size_t i = 0; i < COUNT(synced_before_output); i++)
		sync_path(synced_before_output[i]);
	while ((byte = getchar()) != EOF)
		(void)putchar(byte);
	append_record("bare/journal/0", 0);
	sync_path("bare/journal/0");
	for (size_t i = 0; i < COUNT(files); i++)
		checked(unlink(files[i].path), files[i].path);
	for (size_t i = COUNT(directories); i-- > 0;)
		checked(rmdir(directories[i]), directories[i]);
	sync_path(".");
	return EX_OK;
}
