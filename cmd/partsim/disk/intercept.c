/* intercept: see intercept.h. */

#include "intercept.h"

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/uio.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

#include "caller.h"
#include "filter.h"
#include "path_calls.h"

#define PROC_PATH_LEN		64
#define AT_POSITION		UINT64_MAX	/* The offset -1 of pwritev2. */

/* A call that waits for us. */
struct held_call {
	const struct call *call;
	const struct seccomp_data *data;
	pid_t thread;
	int fd;
	char link[PROC_PATH_LEN];	/* The name of fd in /proc. */
	struct disk *disk;
	struct stat written;		/* The file on the disk, if any. */
	bool has_written;
	bool stalled;			/* The call must never run. */
};

/* An argument that the call does not have is 0. */
static uint64_t
get_argument(const struct held_call *held, int place)
{
	if (place == 0)
		return 0;
	return held->data->args[place - 1];
}

static int
read_memory(const struct held_call *held, uint64_t address, void *to,
    size_t len)
{
	return caller_read(held->thread, address, to, len);
}

static int
read_fdinfo(const struct held_call *held, uint64_t *position, uint64_t *flags)
{
	return caller_describe_fd(held->thread, held->fd, position, flags);
}

/* *offset is the position of the descriptor, unless the call names another. */
static int
find_offset(const struct held_call *held, uint64_t *offset)
{
	uint64_t pointer = get_argument(held, held->call->offset_pointer);
	uint64_t given = get_argument(held, held->call->offset);

	if (pointer != 0)
		return read_memory(held, pointer, offset, sizeof(*offset));
	if (held->call->offset != 0 && given != AT_POSITION)
		*offset = given;
	return 0;
}

static int
find_length(const struct held_call *held, uint64_t *len)
{
	static struct iovec vectors[IOV_MAX];
	uint64_t address, cnt;

	*len = get_argument(held, held->call->len);
	if (held->call->vectors == 0)
		return 0;
	address = get_argument(held, held->call->vectors);
	cnt = get_argument(held, held->call->vectors + 1);
	/* The kernel will refuse this call. */
	if (cnt > IOV_MAX)
		return 0;
	if (read_memory(held, address, vectors, cnt * sizeof(*vectors)) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		*len += vectors[i].iov_len;
	return 0;
}

static bool
is_writable(uint64_t open_flags)
{
	return (open_flags & O_ACCMODE) != O_RDONLY;
}

/* The call makes a write durable, at a time that we do not see. */
static void
note_durable_write(struct held_call *held, struct undo_file *file,
    enum undo_reason reason)
{
	if (held->disk->stall_syncs) {
		held->stalled = true;
		return;
	}
	undo_exempt(held->disk->undo, file, reason);
	/* A mapping or O_DIRECT alone does not wait for ext4's journal. */
	if (reason == UNDO_SYNCHRONOUS || reason == UNDO_AIO)
		names_sync(held->disk->names);
}

/* Return what undo_track() does. */
static int
track_file(struct held_call *held, struct undo_file **file)
{
	int tracked = undo_track(held->disk->undo, held->link, file,
	    &held->written);

	held->has_written = tracked == 1;
	return tracked;
}

static int
note_sync(const struct held_call *held)
{
	const struct disk *disk = held->disk;
	char path[PATH_MAX];

	if (disk->names != NULL &&
	    undo_locate(disk->undo, held->link, path) != NULL)
		names_sync(disk->names);
	return undo_sync(disk->undo, held->link);
}

static int
note_write(struct held_call *held)
{
	uint64_t call_flags = get_argument(held, held->call->flags);
	uint64_t open_flags, offset, len;
	struct undo_file *file;
	int tracked = track_file(held, &file);

	if (tracked != 1)
		return tracked;
	if (read_fdinfo(held, &offset, &open_flags) == -1)
		return -1;
	if (!is_writable(open_flags))
		return 0;
	/*
	 * A copy that is made for another thread's write could be older than
	 * such a write.  O_SYNC includes the bit of O_DSYNC.
	 */
	if ((open_flags & O_DSYNC) || (call_flags & (RWF_DSYNC | RWF_SYNC))) {
		note_durable_write(held, file, UNDO_SYNCHRONOUS);
		return 0;
	}
	if (open_flags & O_DIRECT) {
		note_durable_write(held, file, UNDO_DIRECT);
		return 0;
	}
	if ((open_flags & O_APPEND) || (call_flags & RWF_APPEND))
		return 0;
	if (find_offset(held, &offset) == -1 || find_length(held, &len) == -1)
		return -1;
	return undo_save(file, offset, len);
}

/*
 * Ask the kernel for the same mapping.  Databases try MAP_SYNC, which only
 * persistent memory allows, and use write(2) when it is refused.
 */
static bool
is_mapping_refused(const struct held_call *held)
{
	size_t len = get_argument(held, 2);
	int flags = (int)get_argument(held, 4) & (MAP_TYPE | MAP_SYNC);
	off_t offset = (off_t)get_argument(held, 6);
	int fd = open(held->link, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	bool refused = false;
	void *map;

	if (fd == -1)
		return false;
	map = mmap(NULL, len, PROT_READ, flags, fd, offset);
	if (map == MAP_FAILED)
		refused = errno == EOPNOTSUPP || errno == EINVAL;
	else
		(void)munmap(map, len);
	close(fd);
	return refused;
}

static int
note_mapping(struct held_call *held)
{
	uint64_t open_flags, position;
	struct undo_file *file;
	int tracked = track_file(held, &file);

	if (tracked != 1)
		return tracked;
	if (read_fdinfo(held, &position, &open_flags) == -1)
		return -1;
	if ((open_flags & O_ACCMODE) == O_RDWR && !is_mapping_refused(held))
		note_durable_write(held, file, UNDO_MAPPED);
	return 0;
}

static int
note_resize(const struct held_call *held)
{
	uint64_t open_flags, position;

	if (read_fdinfo(held, &position, &open_flags) == -1)
		return -1;
	if (!is_writable(open_flags))
		return 0;
	return note_sync(held);
}

static int
note_aio_request(struct held_call *held, bool writes)
{
	uint64_t open_flags, position;
	struct undo_file *file;
	int tracked = track_file(held, &file);

	if (tracked != 1)
		return tracked;
	if (read_fdinfo(held, &position, &open_flags) == -1)
		return -1;
	if (!writes || is_writable(open_flags))
		note_durable_write(held, file, UNDO_AIO);
	return 0;
}

static void
select_descriptor(struct held_call *held, int fd)
{
	held->fd = fd;
	(void)snprintf(held->link, sizeof(held->link), "/proc/%d/fd/%d",
	    (int)held->thread, fd);
}

/* The writes and syncs of io_submit(2) run at times that we do not see. */
static int
note_aio(struct held_call *held)
{
	long requests_cnt = (long)get_argument(held, 2);
	uint64_t pointers = get_argument(held, 3);
	struct iocb request = { 0 };
	uintptr_t address = 0;

	for (long i = 0; i < requests_cnt; i++) {
		if (read_memory(held, pointers + i * sizeof(address), &address,
		    sizeof(address)) == -1 ||
		    read_memory(held, address, &request, sizeof(request)) == -1)
			return -1;
		if (request.aio_lio_opcode == IOCB_CMD_PREAD ||
		    request.aio_lio_opcode == IOCB_CMD_PREADV)
			continue;
		select_descriptor(held, (int)request.aio_fildes);
		if (note_aio_request(held,
		    request.aio_lio_opcode == IOCB_CMD_PWRITE ||
		    request.aio_lio_opcode == IOCB_CMD_PWRITEV) == -1)
			return -1;
	}
	return 0;
}

static int
note_call(struct held_call *held)
{
	enum effect effect = held->call->effect;

	if (held->disk->stall_syncs && (effect == RESIZES_FILE ||
	    effect == SYNCS_FILE || effect == SYNCS_ALL)) {
		held->stalled = true;
		return 0;
	}
	select_descriptor(held, (int)get_argument(held, held->call->fd));
	switch (effect) {
	case WRITES_FILE:
		return note_write(held);
	case MAPS_FILE:
		return note_mapping(held);
	case RESIZES_FILE:
		return note_resize(held);
	case SUBMITS_AIO:
		return note_aio(held);
	case SYNCS_FILE:
		return note_sync(held);
	case SYNCS_ALL:
		names_sync(held->disk->names);
		undo_sync_all(held->disk->undo);
		break;
	case IS_REFUSED:
		break;
	}
	return 0;
}

/* A truncation always survives, so all changes before it must survive too. */
static int
note_path_call(struct held_call *held, const struct seccomp_notif *request)
{
	const struct disk *disk = held->disk;
	int truncates = path_calls_note(request, disk->names, disk->undo);

	if (truncates != 1)
		return truncates;
	if (!disk->stall_syncs) {
		names_sync(disk->names);
		return 0;
	}
	held->stalled = true;
	/* The call is over before it has run, so no other may wait for it. */
	names_check(disk->names, held->thread);
	return 0;
}

/* Does this errno mean that the call has a bad descriptor, or was killed? */
static bool
is_futile(int listener, uint64_t id, int errnum)
{
	return errnum == ENOENT ||
	    ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &id) == -1;
}

void
intercept_serve(int listener, struct disk *disk)
{
	struct seccomp_notif request = { 0 };
	struct seccomp_notif_resp response = {
		.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE
	};
	struct held_call held = { .data = &request.data, .disk = disk };
	int rc;

	/* A signal may have ended the call in the meantime. */
	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &request) == -1)
		return;
	held.call = filter_find_call(request.data.nr);
	held.thread = (pid_t)request.pid;
	names_check(disk->names, held.thread);
	if (held.call != NULL)
		rc = note_call(&held);
	else
		rc = note_path_call(&held, &request);
	if (rc == -1 && !is_futile(listener, request.id, errno)) {
		undo_miss(disk->undo, errno);
		names_miss(disk->names);
	}
	if (held.has_written)
		names_note_write(disk->names, &held.written);
	if (held.stalled)
		return;
	response.id = request.id;
	(void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}
