/*
 * intercept_writes: receive a write or sync from seccomp, record it, and let it
 * run.
 */

#include "intercept_writes.h"

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/uio.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

#include "inspect_caller.h"
#include "intercept_path_calls.h"
#include "seccomp_filter.h"

#define PROC_PATH_LEN		64
#define AT_POSITION		UINT64_MAX	/* The offset -1 of pwritev2. */

#ifndef RWF_NOAPPEND
#define RWF_NOAPPEND		0x20		/* Linux has it since 6.9. */
#endif

/* A system call that the kernel holds until we answer. */
struct held_call {
	const struct call *call;
	const struct seccomp_data *data;
	pid_t thread;
	int fd;
	char link[PROC_PATH_LEN];	/* The name of fd in /proc. */
	struct disk *disk;
	struct stat written;		/* The file on the disk, if any. */
	bool has_written;
};

/* The file that a call writes, and the state of its descriptor. */
struct target {
	struct undo_file *file;		/* NULL if it is not on the disk. */
	struct stat st;
	uint64_t position, open_flags;
};

/* Return an argument, counting from 1.  Index 0 means none, and gives 0. */
static uint64_t
get_argument(const struct held_call *held, int index)
{
	if (index == 0)
		return 0;
	return held->data->args[index - 1];
}

static int
read_memory(const struct held_call *held, uint64_t address, void *to,
    size_t len)
{
	return caller_read_memory(held->thread, address, to, len);
}

static int
read_fdinfo(const struct held_call *held, uint64_t *position, uint64_t *flags)
{
	return caller_read_fdinfo(held->thread, held->fd, position, flags);
}

/* *offset is the position of the descriptor, unless the call names another. */
static int
find_write_offset(const struct held_call *held, uint64_t *offset)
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
find_write_length(const struct held_call *held, uint64_t *len)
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

/* O_SYNC includes the bit of O_DSYNC. */
static bool
is_synchronous(const struct target *target, uint64_t call_flags)
{
	return (target->open_flags & O_DSYNC) ||
	    (call_flags & (RWF_DSYNC | RWF_SYNC));
}

static bool
is_appending(const struct target *target, uint64_t call_flags)
{
	if (call_flags & RWF_NOAPPEND)
		return false;
	return (target->open_flags & O_APPEND) || (call_flags & RWF_APPEND);
}

/*
 * Find the file that the call writes.  Return 1 if the write must be noted, 0
 * if it need not be, and -1 on error.
 */
static int
track_written_file(struct held_call *held, struct target *target)
{
	struct undo *undo = held->disk->undo;
	int tracked;

	target->file = NULL;
	tracked = undo_track(undo, held->link, &target->file, &target->st);
	if (tracked == -1)
		return -1;
	if (tracked == 1) {
		held->written = target->st;
		held->has_written = true;
	} else if (!undo_may_move_onto_disk(undo, &target->st)) {
		return 0;
	}
	if (read_fdinfo(held, &target->position, &target->open_flags) == -1)
		return -1;
	return is_writable(target->open_flags);
}

/*
 * The record_*(), save_undo_*() and exempt_*() functions return 0, -1 or
 * SYNCS_HANG, as those of apply_syncs.h do.
 */
static int
record_off_disk_write(const struct held_call *held, const struct target *target)
{
	undo_note_outside_write(held->disk->undo, held->link, &target->st);
	return 0;
}

static int
exempt_from_undo(const struct held_call *held, const struct target *target,
    enum undo_reason reason, bool syncs)
{
	if (target->file != NULL)
		return syncs_exempt_file(held->disk, target->file,
		    &target->st, reason, syncs);
	if (syncs)
		return 0;
	return record_off_disk_write(held, target);
}

static int
save_undo_for_write(struct held_call *held)
{
	uint64_t call_flags = get_argument(held, held->call->flags);
	uint64_t offset, len;
	struct target target;
	int found = track_written_file(held, &target);

	if (found != 1)
		return found;
	/*
	 * These two kinds of write exempt the whole file: restoring a block
	 * that was copied for another thread's write could undo them.
	 */
	if (is_synchronous(&target, call_flags))
		return exempt_from_undo(held, &target, UNDO_SYNCHRONOUS, true);
	if (target.open_flags & O_DIRECT)
		return exempt_from_undo(held, &target, UNDO_DIRECT, false);
	if (target.file == NULL)
		return record_off_disk_write(held, &target);
	if (is_appending(&target, call_flags))
		return 0;
	offset = target.position;
	if (find_write_offset(held, &offset) == -1 ||
	    find_write_length(held, &len) == -1)
		return -1;
	return undo_save_range(target.file, offset, len);
}

static int
save_undo_for_reflink(struct held_call *held)
{
	struct file_clone_range range = { 0 };
	uint64_t address = get_argument(held, 3);
	struct target target;
	int found = track_written_file(held, &target);

	if (found != 1)
		return found;
	if (is_synchronous(&target, 0))
		return exempt_from_undo(held, &target, UNDO_SYNCHRONOUS, true);
	if (target.file == NULL)
		return record_off_disk_write(held, &target);
	if ((uint32_t)get_argument(held, 2) == FICLONERANGE &&
	    read_memory(held, address, &range, sizeof(range)) == -1)
		return -1;
	/* The length 0 stands for all the rest of the source. */
	if (range.src_length == 0)
		range.src_length = UINT64_MAX;
	return undo_save_range(target.file, range.dest_offset,
	    range.src_length);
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
exempt_mapped_file(struct held_call *held)
{
	struct target target;
	int found = track_written_file(held, &target);

	if (found != 1)
		return found;
	if ((target.open_flags & O_ACCMODE) != O_RDWR ||
	    is_mapping_refused(held))
		return 0;
	return exempt_from_undo(held, &target, UNDO_MAPPED, false);
}

static int
record_resize(const struct held_call *held)
{
	uint64_t open_flags, position;
	int64_t length = SYNCS_ANY_LENGTH;

	if (read_fdinfo(held, &position, &open_flags) == -1)
		return -1;
	if (!is_writable(open_flags))
		return 0;
	if (held->call->len != 0)
		length = (int64_t)get_argument(held, held->call->len);
	return syncs_note_resize(held->disk, held->link, length, false);
}

static int
exempt_aio_written_file(struct held_call *held, uint64_t call_flags)
{
	struct target target;
	int found = track_written_file(held, &target);

	if (found != 1)
		return found;
	return exempt_from_undo(held, &target, UNDO_AIO,
	    is_synchronous(&target, call_flags));
}

/* The sync may run late, and so include later writes. */
static int
record_aio_sync(struct held_call *held)
{
	struct target target;

	if (track_written_file(held, &target) == -1)
		return -1;
	if (target.file != NULL)
		return exempt_from_undo(held, &target, UNDO_AIO, true);
	return syncs_note_fsync(held->disk, held->link);
}

static int
record_aio_request(struct held_call *held, const struct iocb *request)
{
	switch (request->aio_lio_opcode) {
	case IOCB_CMD_PWRITE:
	case IOCB_CMD_PWRITEV:
		return exempt_aio_written_file(held,
		    (uint64_t)request->aio_rw_flags);
	case IOCB_CMD_FSYNC:
	case IOCB_CMD_FDSYNC:
		return record_aio_sync(held);
	default:
		return 0;
	}
}

static void
set_call_descriptor(struct held_call *held, int fd)
{
	held->fd = fd;
	(void)snprintf(held->link, sizeof(held->link), "/proc/%d/fd/%d",
	    (int)held->thread, fd);
}

/* The writes and syncs of io_submit(2) run at times that we do not see. */
static int
record_io_submit(struct held_call *held)
{
	long requests_cnt = (long)get_argument(held, 2);
	uint64_t pointers = get_argument(held, 3);
	struct iocb request = { 0 };
	uintptr_t address = 0;
	int rc = 0;

	for (long i = 0; rc == 0 && i < requests_cnt; i++) {
		if (read_memory(held, pointers + i * sizeof(address), &address,
		    sizeof(address)) == -1 ||
		    read_memory(held, address, &request, sizeof(request)) == -1)
			return -1;
		set_call_descriptor(held, (int)request.aio_fildes);
		rc = record_aio_request(held, &request);
	}
	return rc;
}

static int
record_syscall(struct held_call *held)
{
	set_call_descriptor(held, (int)get_argument(held, held->call->fd));
	switch (held->call->effect) {
	case WRITES_FILE:
		return save_undo_for_write(held);
	case CLONES_FILE:
		return save_undo_for_reflink(held);
	case MAPS_FILE:
		return exempt_mapped_file(held);
	case RESIZES_FILE:
		return record_resize(held);
	case SUBMITS_AIO:
		return record_io_submit(held);
	case FLUSHES_RANGE:
		return syncs_note_range_flush(held->disk, held->link);
	case SYNCS_FILE:
		return syncs_note_fsync(held->disk, held->link);
	case SYNCS_MAPPING:
		return syncs_note_msync(held->disk, held->thread,
		    get_argument(held, 1), get_argument(held, held->call->len));
	case SYNCS_FILE_SYSTEM:
		return syncs_note_syncfs(held->disk, held->link);
	case SYNCS_ALL:
		return syncs_note_sync(held->disk);
	case IS_REFUSED:
		break;
	}
	return 0;
}

/* Does this errno mean that the call has a bad descriptor, or was killed? */
static bool
has_bad_fd_or_was_killed(int listener, uint64_t id, int errnum)
{
	return errnum == ENOENT ||
	    ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &id) == -1;
}

void
intercept_serve_one_call(int listener, struct disk *disk)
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
	names_poll_pending_call(disk->names, held.thread);
	if (held.call != NULL)
		rc = record_syscall(&held);
	else
		rc = path_calls_record(&request, disk);
	if (rc == -1 &&
	    !has_bad_fd_or_was_killed(listener, request.id, errno)) {
		undo_note_missed_call(disk->undo, errno);
		names_note_missed_call(disk->names);
	}
	if (held.has_written)
		names_count_deleted_write(disk->names, &held.written);
	if (rc == SYNCS_HANG)
		return;
	response.id = request.id;
	(void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}
