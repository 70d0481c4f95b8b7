/*
 * snapshot_writer: write the state to a file in a child process, while the node
 * keeps serving.  fork(2) gives the child a frozen copy-on-write view.
 */

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/service/log.h"

#define NICE		10
/* With a larger state, malloc_trim() would take too long. */
#define TRIM_MAX	(UINT64_C(64) << 20)

/* The child sends this through a pipe when it has finished. */
struct result {
	struct state_record record;
	int error;		/* an errno, or 0 */
};

/* Only one writer runs at a time. */
static struct {
	pid_t pid;		/* 0 if no writer is running. */
	int fd;			/* The pipe for its result. */
	uv_poll_t *poll;
	int64_t begin_ns, pause_ns;
	/* The same two times for the last writer that has finished. */
	int64_t saved_begin_ns, saved_pause_ns;
} saving;

static int
write_state_file(const struct disk *disk, struct fsm *fsm,
    struct result *result)
{
	unsigned char check[4];
	int fd = snapshot_file_create_temp(disk);
	off_t len;

	if (fd == -1 || fsm_save_file(fsm, fd) == -1 ||
	    (len = lseek(fd, 0, SEEK_END)) == -1 ||
	    fsdur_pread_all(fd, check, sizeof(check), 4) != sizeof(check))
		return -1;
	result->record.len = (uint64_t)len;
	result->record.check = le_get32(check);
	return snapshot_file_publish(disk, fd, result->record.index);
}

/* Close the inherited descriptors, or peers would not see connections end. */
static _Noreturn void
run_writer_process(const struct disk *disk, struct fsm *fsm,
    struct result *result, int out, pid_t parent)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)signal(SIGTERM, SIG_DFL);
	(void)signal(SIGINT, SIG_DFL);
	(void)signal(SIGHUP, SIG_IGN);
	if (out > 3)
		(void)close_range(3, (unsigned int)out - 1, 0);
	(void)close_range((unsigned int)out + 1, ~0U, 0);
	(void)setpriority(PRIO_PROCESS, 0, NICE);
	if (getppid() != parent)
		_exit(EX_OSERR);
	if (write_state_file(disk, fsm, result) == -1)
		result->error = errno == 0 ? EIO : errno;
	_exit(write(out, result, sizeof(*result)) != (ssize_t)sizeof(*result));
}

static void
reap_writer(void)
{
	uv_close((uv_handle_t *)saving.poll, (uv_close_cb)free);
	(void)close(saving.fd);
	while (waitpid(saving.pid, NULL, 0) == -1 && errno == EINTR)
		;
	saving.pid = 0;
}

static void
on_writer_finished(uv_poll_t *h, int status, int events)
{
	struct disk *disk = h->data;
	struct result result;

	(void)status;
	(void)events;
	if (read(saving.fd, &result, sizeof(result)) != (ssize_t)sizeof(result))
		result.error = ECHILD;	/* The writer was killed. */
	reap_writer();
	saving.saved_begin_ns = saving.begin_ns;
	saving.saved_pause_ns = saving.pause_ns;
	if (result.error != 0)
		disk->snapshot_failed(result.error, true);
	if (result.error == EIO)
		node_die(EX_IOERR, "the disk failed");
	consensus_on_state_saved(disk->consensus,
	    result.error == 0 ? &result.record : NULL);
}

static int
fork_writer(struct disk *disk, struct fsm *fsm, struct result *result)
{
	pid_t parent = getpid();
	int fd[2];

	if (pipe2(fd, O_CLOEXEC) == -1)
		return -1;
	saving.begin_ns = mono_now().ns;
	saving.pid = fork();
	if (saving.pid == 0)
		run_writer_process(disk, fsm, result, fd[1], parent);
	saving.pause_ns = mono_now().ns - saving.begin_ns;
	(void)close(fd[1]);
	if (saving.pid == -1) {
		saving.pid = 0;
		(void)close(fd[0]);
		return -1;
	}
	saving.fd = fd[0];
	if ((saving.poll = malloc(sizeof(*saving.poll))) == NULL ||
	    uv_poll_init(disk->loop, saving.poll, saving.fd) != 0 ||
	    uv_poll_start(saving.poll, UV_READABLE, on_writer_finished) != 0)
		node_die(EX_OSERR,
		    "cannot watch the process that writes a snapshot");
	saving.poll->data = disk;
	return 0;
}

bool
snapshot_writer_start(void *arg, struct fsm *fsm, uint64_t index,
    uint64_t applied)
{
	struct result result = { .record = { .index = index,
	    .applied = applied } };
	struct disk *disk = arg;

	if (disk->no_snapshots)
		return false;
	if (fork_writer(disk, fsm, &result) == 0)
		return true;
	disk->snapshot_failed(errno, true);
	return false;
}

void
snapshot_writer_log_and_prune(void *arg, const struct state_record *record)
{
	log_info("snapshot_taken index=%" PRIu64 " bytes=%" PRIu64
	    " ms=%lld pause_us=%lld", record->index, record->len,
	    (long long)(mono_now().ns - saving.saved_begin_ns) / 1000000,
	    (long long)saving.saved_pause_ns / 1000);
	snapshot_file_delete_old(arg, record->index);
	/* The log in memory has shrunk, so return memory to the kernel. */
	if (record->len <= TRIM_MAX)
		(void)malloc_trim(0);
}

/* Without O_TMPFILE no snapshot is possible, because libraft needs it too. */
void
snapshot_writer_probe_tmpfile(struct disk *disk)
{
	int fd = snapshot_file_create_temp(disk);

	if (fd != -1) {
		(void)close(fd);
	} else if (errno == EOPNOTSUPP || errno == EISDIR) {
		disk->no_snapshots = true;
		log_warn("no_snapshots dir=%s advice=\"" DISK_NO_SNAPSHOTS "\"",
		    disk->log_dir);
	}
}

void
disk_stop_snapshot_writer(void)
{
	if (saving.pid == 0)
		return;
	(void)kill(saving.pid, SIGKILL);
	reap_writer();
}
