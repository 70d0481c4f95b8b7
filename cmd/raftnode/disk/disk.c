/* disk: libraft's own storage and our files beside it, put together. */

#include <err.h>
#include <errno.h>
#include <raft.h>
#include <raft/uv.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"

static const char *const notes[NOTES] = { "last", "joining" };
static struct raft_io io;
static struct raft_tracer tracer;

static ssize_t
note_read(void *arg, enum consensus_note note, void *data, size_t len)
{
	const struct disk *d = arg;
	int fd = openat(d->log_fd, notes[note], O_RDONLY | O_CLOEXEC);
	ssize_t got;

	if (fd == -1 && errno == ENOENT)
		return -1;
	if (fd == -1 || (got = fsdur_pread_all(fd, data, len, 0)) == -1)
		err(exit_status(errno), "%s/%s", d->log_dir, notes[note]);
	(void)close(fd);
	return got;
}

/* "last" changes with every entry, so it stays open and is written in place. */
static int
note_write(void *arg, enum consensus_note note, const void *data, size_t len,
    bool sync)
{
	const struct disk *d = arg;

	if (len == 0)
		return fsdur_unlink(d->log_fd, notes[note]);
	if (note != NOTE_LAST)
		return share_write(d->log_fd, notes[note], data, len, 0600,
		    (gid_t)-1);
	if (fsdur_pwrite_all(d->last_fd, data, len, 0) == -1)
		return -1;
	return sync ? fsdur_sync(d->last_fd) : 0;
}

static void
failed(void *arg)
{
	(void)arg;
	node_die(EX_IOERR, "the disk failed");
}

void
disk_open(struct disk *d, struct raft_uv_transport *transport,
    struct consensus_disk *host)
{
	const char *libraft_dir;

	data_open(d);
	d->last_fd = openat(d->log_fd, notes[NOTE_LAST],
	    O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (d->last_fd == -1)
		err(exit_status(errno), "%s/%s", d->log_dir, notes[NOTE_LAST]);
	preview_remove(d);
	damaged_prepare_segments(d);
	libraft_dir = d->preview_dir[0] != '\0' ? d->preview_dir : d->log_dir;
	if (raft_uv_init(&io, d->loop, libraft_dir, transport) != 0)
		node_die(EX_OSERR, io.errmsg);
	tracer = (struct raft_tracer){ .impl = d, .version = 2,
	    .emit = trace_emit };
	raft_uv_set_segment_size(&io, CONSENSUS_SEGMENT);
	raft_uv_set_auto_recovery(&io, false);
	raft_uv_set_tracer(&io, &tracer);
	*host = (struct consensus_disk){
		.arg = d,
		.name = d->log_dir,
		.cluster = &d->cluster,
		.added_term = d->added_term,
		.io = &io,
		.tracer = &tracer,
		.trace_all = d->verbose,
		.note_read = note_read,
		.note_write = note_write,
		.started = data_started,
		.adopted = data_own,
		.has_room = room_left,
		.failed = failed,
		.save = save_begin,
		.recorded = save_recorded,
		.load = state_load,
		.discard = state_free,
	};
}

void
disk_prepare(struct disk *d, struct consensus *c)
{
	d->consensus = c;
	/*
	 * The cluster file is older than the log if somebody has copied the
	 * directory here once more, as it was before the first start.
	 */
	if (d->cluster.state < CLUSTER_STARTED &&
	    consensus_get_noted_log_end(c) != 0)
		data_started(d);
	clear_leftovers(d);
	if (d->preview_dir[0] != '\0')
		preview_link_rest(d);
	save_check(d);
}

void
disk_started(struct disk *d)
{
	d->loaded = true;
	if (io.capacity == 0)
		d->no_room = true;	/* room_sweep() looks again */
}

void
disk_sweep(struct disk *d)
{
	room_sweep(d);
	data_sweep(d);
}

void
disk_close(void)
{
	raft_uv_close(&io);
}
