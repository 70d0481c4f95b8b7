/* disk: set up libraft's storage, and the disk callbacks of consensus/. */

#include <err.h>
#include <errno.h>
#include <raft.h>
#include <raft/uv.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"

static const char *const notes[NOTES] = { "last", "joining" };
static struct raft_io io;
static struct raft_tracer tracer;

static ssize_t
read_sidecar_file(void *arg, enum consensus_note note, void *data, size_t len)
{
	const struct disk *disk = arg;
	int fd = openat(disk->log_fd, notes[note], O_RDONLY | O_CLOEXEC);
	ssize_t got;

	if (fd == -1 && errno == ENOENT)
		return -1;
	if (fd == -1 || (got = fsdur_pread_all(fd, data, len, 0)) == -1)
		err(exit_status(errno), "%s/%s", disk->log_dir, notes[note]);
	(void)close(fd);
	return got;
}

/* "last" changes with every entry, so it stays open and is written in place. */
static int
write_sidecar_file(void *arg, enum consensus_note note, const void *data,
    size_t len, bool sync)
{
	const struct disk *disk = arg;

	if (len == 0)
		return fsdur_unlink(disk->log_fd, notes[note]);
	if (note != NOTE_LAST)
		return share_write_atomically(disk->log_fd, notes[note], data,
		    len, 0600, (gid_t)-1);
	if (fsdur_pwrite_all(disk->last_fd, data, len, 0) == -1)
		return -1;
	return sync ? fsdur_sync(disk->last_fd) : 0;
}

static void
die_of_disk_error(void *arg)
{
	(void)arg;
	node_die(EX_IOERR, "the disk failed");
}

void
disk_open(struct disk *disk, struct raft_uv_transport *transport,
    struct consensus_disk *host)
{
	const char *libraft_dir;

	data_dir_open(disk);
	disk->last_fd = openat(disk->log_fd, notes[NOTE_LAST],
	    O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (disk->last_fd == -1)
		err(exit_status(errno), "%s/%s", disk->log_dir,
		    notes[NOTE_LAST]);
	preview_remove_dir(disk);
	damaged_make_segments_loadable(disk);
	libraft_dir = disk->preview_dir[0] != '\0' ? disk->preview_dir :
	    disk->log_dir;
	if (raft_uv_init(&io, disk->loop, libraft_dir, transport) != 0)
		node_die(EX_OSERR, io.errmsg);
	tracer = (struct raft_tracer){ .impl = disk, .version = 2,
	    .emit = trace_log_and_detect_errors };
	raft_uv_set_segment_size(&io, CONSENSUS_SEGMENT);
	raft_uv_set_auto_recovery(&io, false);
	raft_uv_set_tracer(&io, &tracer);
	*host = (struct consensus_disk){
		.arg = disk,
		.name = disk->log_dir,
		.cluster = &disk->cluster,
		.added_term = disk->added_term,
		.io = &io,
		.tracer = &tracer,
		.trace_all = disk->verbose,
		.note_read = read_sidecar_file,
		.note_write = write_sidecar_file,
		.started = data_dir_mark_started,
		.adopted = data_dir_write_owner_file,
		.has_room = space_fits_segment,
		.failed = die_of_disk_error,
		.save = snapshot_writer_start,
		.recorded = snapshot_writer_log_and_prune,
		.load = snapshot_file_load_or_die,
		.discard = state_free_in_background,
	};
}

void
disk_clean_up_before_load(struct disk *disk, struct consensus *c)
{
	disk->consensus = c;
	/*
	 * The cluster file is older than the log if somebody has copied the
	 * directory here once more, as it was before the first start.
	 */
	if (disk->cluster.state < CLUSTER_STARTED &&
	    consensus_get_saved_log_end(c) != 0)
		data_dir_mark_started(disk);
	cleanup_after_crash(disk);
	if (disk->preview_dir[0] != '\0')
		preview_symlink_other_files(disk);
	snapshot_writer_probe_tmpfile(disk);
}

void
disk_mark_loaded(struct disk *disk)
{
	disk->loaded = true;
	if (io.capacity == 0)
		/* space_check_disk() checks again later. */
		disk->no_room = true;
}

void
disk_run_periodic(struct disk *disk)
{
	space_check_disk(disk);
	data_dir_update_cluster_file(disk);
}

void
disk_close(void)
{
	raft_uv_close(&io);
}
