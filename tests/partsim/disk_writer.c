/*
 * disk_writer: for powercut.bats.  Write files in ./disk in every way that
 * Linux has, and put into ./want what each must hold after a power cut.
 *
 *	disk_writer calls		each way of writing, and of syncing
 *	disk_writer refused		calls that would spare a file, but fail
 *	disk_writer random SEED		random writes, syncs and truncations
 *	disk_writer sync|syncfs|msync	one call that counts for all files
 */

#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SIZE	20000		/* A file begins with this many letters "o". */
#define AT	8190		/* Writes here cross the edge of a block. */

#define MUST(condition) do {					\
	if (!(condition))					\
		err(1, "line %d: %s", __LINE__, #condition);	\
} while (0)

static char text[] = "NEWS";
static const struct iovec halves[] = { { text, 2 }, { text + 2, 2 } };

static int
open_file(const char *directory, const char *name, int flags)
{
	char path[64];
	int fd;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	fd = open(path, O_RDWR | O_CREAT | flags, 0600);
	MUST(fd != -1);
	return fd;
}

/* Expect the file to come back as it is now. */
static void
expect_present_state(const char *name)
{
	int from = open_file("disk", name, 0);
	int to = open_file("want", name, O_TRUNC);

	MUST(sendfile(to, from, NULL, 1 << 24) != -1);
	close(from);
	close(to);
}

/* Make a synced file, and return a descriptor with the position AT. */
static int
make_file(const char *name, int flags)
{
	int fd = open_file("disk", name, 0);
	char old[SIZE];

	memset(old, 'o', SIZE);
	MUST(write(fd, old, SIZE) == SIZE && fdatasync(fd) == 0);
	close(fd);
	expect_present_state(name);
	fd = open_file("disk", name, flags);
	MUST(lseek(fd, AT, SEEK_SET) == AT);
	return fd;
}

static int
make_dirty_file(const char *name, int flags)
{
	int fd = make_file(name, flags);

	MUST(write(fd, text, 4) == 4);
	return fd;
}

static void *
map_file(int fd, int protection, int flags)
{
	void *map = mmap(NULL, SIZE, protection, flags, fd, 0);

	MUST(map != MAP_FAILED);
	return map;
}

static void
write_without_sync(void)
{
	int source = open_file(".", "source", 0), channel[2];

	MUST(write(source, text, 4) == 4);
	MUST(pipe(channel) == 0 && write(channel[1], text, 4) == 4);
	make_dirty_file("write", 0);
	make_dirty_file("append", O_APPEND);
	MUST(pwrite(make_file("pwrite", 0), text, 4, SIZE - 2) == 4);
	MUST(writev(make_file("writev", 0), halves, 2) == 4);
	MUST(pwritev(make_file("pwritev", 0), halves, 2, 1) == 4);
	MUST(pwritev2(make_file("pwritev2", 0), halves, 2, -1, 0) == 4);
	MUST(sendfile(make_file("sendfile", 0), source, &(off_t){ 0 }, 4) == 4);
	MUST(splice(channel[0], NULL, make_file("splice", 0), NULL, 4, 0) == 4);
	MUST(copy_file_range(source, &(loff_t){ 0 }, make_file("copy", 0),
	    &(loff_t){ 1 }, 1 << 30, 0) == 4);
	map_file(make_dirty_file("read-only-map", 0), PROT_READ, MAP_SHARED);
	map_file(make_dirty_file("private-map", 0), PROT_WRITE, MAP_PRIVATE);
}

static void
write_durably(void)
{
	static const char *const names[] = { "fsync", "fdatasync", "range",
	    "other-fd", "o-sync", "o-dsync", "rwf-sync", "rwf-dsync",
	    "ftruncate", "fallocate", "shared-map" };
	int fd;

	MUST(fsync(make_dirty_file("fsync", 0)) == 0);
	MUST(fdatasync(make_dirty_file("fdatasync", 0)) == 0);
	MUST(sync_file_range(make_dirty_file("range", 0), 0, 0,
	    SYNC_FILE_RANGE_WRITE) == 0);
	close(make_dirty_file("other-fd", 0));
	MUST(fsync(open("disk/other-fd", O_RDONLY)) == 0);
	make_dirty_file("o-sync", O_SYNC);
	make_dirty_file("o-dsync", O_DSYNC);
	MUST(pwritev2(make_file("rwf-sync", 0), halves, 2, 1, RWF_SYNC) == 4);
	MUST(pwritev2(make_file("rwf-dsync", 0), halves, 2, 1, RWF_DSYNC) == 4);
	MUST(ftruncate(make_dirty_file("ftruncate", 0), 2 * SIZE) == 0);
	/* Not every file system has this call, but the attempt counts. */
	(void)fallocate(make_dirty_file("fallocate", 0), 0, 0, 2 * SIZE);
	fd = make_file("shared-map", 0);
	memcpy(map_file(fd, PROT_WRITE, MAP_SHARED), text, 4);
	MUST(fsync(fd) == 0 && write(fd, text, 4) == 4);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		expect_present_state(names[i]);
}

static void
sync_by_aio(void)
{
	struct iocb sync = { .aio_lio_opcode = IOCB_CMD_FDSYNC };
	struct iocb append = { .aio_lio_opcode = IOCB_CMD_PWRITE,
	    .aio_buf = (uintptr_t)text, .aio_nbytes = 4, .aio_offset = SIZE,
	    .aio_rw_flags = RWF_DSYNC };
	struct iocb *requests[] = { &sync, &append };
	struct io_event events[2];
	aio_context_t context = 0;

	sync.aio_fildes = make_dirty_file("aio-sync", 0);
	append.aio_fildes = make_dirty_file("aio-write", 0);
	MUST(syscall(SYS_io_setup, 2, &context) == 0);
	MUST(syscall(SYS_io_submit, context, 2L, requests) == 2);
	MUST(syscall(SYS_io_getevents, context, 2L, 2L, events, NULL) == 2);
	expect_present_state("aio-sync");
	expect_present_state("aio-write");
}

static int
make_dirty_and_reopen(const char *name, int flags)
{
	char path[64];

	close(make_dirty_file(name, 0));
	snprintf(path, sizeof(path), "disk/%s", name);
	return open(path, flags);
}

static void
make_refused_calls(void)
{
	struct iocb request = { .aio_lio_opcode = IOCB_CMD_PWRITE,
	    .aio_buf = (uintptr_t)text, .aio_nbytes = 4 };
	struct iocb *requests[] = { &request };
	aio_context_t context = 0;

	MUST(mmap(NULL, SIZE, PROT_WRITE, MAP_SHARED_VALIDATE | MAP_SYNC,
	    make_dirty_file("map-sync", 0), 0) == MAP_FAILED);
	MUST(mmap(NULL, 0, PROT_WRITE, MAP_SHARED,
	    make_dirty_file("map-nothing", 0), 0) == MAP_FAILED);
	MUST(mmap(NULL, SIZE, PROT_WRITE, MAP_SHARED,
	    make_dirty_and_reopen("map", O_WRONLY), 0) == MAP_FAILED);
	MUST(write(make_dirty_and_reopen("write", O_SYNC), text, 4) == -1);
	MUST(ftruncate(make_dirty_and_reopen("ftruncate", O_RDONLY), 0) == -1);
	request.aio_fildes = make_dirty_and_reopen("aio", O_RDONLY);
	MUST(syscall(SYS_io_setup, 1, &context) == 0);
	MUST(syscall(SYS_io_submit, context, 1L, requests) == -1);
}

static void
write_at_random(const char *name)
{
	int fd = make_file(name, 0);
	char bytes[9000];

	for (int step = 0; step < 20; step++) {
		size_t len = (size_t)random() % sizeof(bytes);

		memset(bytes, 'a' + step, len);
		switch (random() % 16) {
		case 0:
			MUST(fdatasync(fd) == 0);
			expect_present_state(name);
			break;
		case 1:
			MUST(ftruncate(fd, random() % SIZE) == 0);
			expect_present_state(name);
			break;
		case 2:
			close(open_file("disk", name, O_TRUNC));
			expect_present_state(name);
			break;
		case 3: case 4: case 5: case 6:
			MUST(write(fd, bytes, len) != -1);
			break;
		default:
			MUST(pwrite(fd, bytes, len, random() % 40000) != -1);
		}
	}
	close(fd);
}

static void
sync_all_files(const char *call)
{
	int fd = make_dirty_file(call, 0);

	if (strcmp(call, "sync") == 0)
		sync();
	else if (strcmp(call, "syncfs") == 0)
		MUST(syncfs(fd) == 0);
	else
		MUST(msync(map_file(fd, PROT_READ, MAP_SHARED), SIZE,
		    MS_SYNC) == 0);
	expect_present_state(call);
}

int
main(int argc, char *argv[])
{
	MUST(argc > 1);
	if (strcmp(argv[1], "calls") == 0) {
		write_without_sync();
		write_durably();
		sync_by_aio();
		MUST(syscall(SYS_io_uring_setup, 1, NULL) == -1 &&
		    errno == ENOSYS);
	} else if (strcmp(argv[1], "refused") == 0) {
		make_refused_calls();
	} else if (strcmp(argv[1], "random") == 0) {
		srandom((unsigned int)strtoul(argv[2], NULL, 10));
		for (char name[] = "a"; name[0] <= 'z'; name[0]++)
			write_at_random(name);
	} else {
		sync_all_files(argv[1]);
	}
	return 0;
}
