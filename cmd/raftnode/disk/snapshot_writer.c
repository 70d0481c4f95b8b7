/*
 * snapshot_writer: the state is written while the work goes on.  A child of
 * this process writes the file: fork(2) freezes the state for it, and the
 * parent pays for the pages that it changes meanwhile.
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
/* a bigger heap takes long to look at */
#define TRIM_MAX	(UINT64_C(64) << 20)

/* What the child says when it is done. */
struct result {
	struct state_record record;
	int error;		/* an errno, or 0 */
};

/* One at a time. */
static struct {
	pid_t pid;		/* 0: none is running */
	int fd;			/* where its result comes from */
	uv_poll_t *poll;
	int64_t begin_ns, pause_ns;
	int64_t saved_begin_ns, saved_pause_ns;	/* of the last that succeeded */
} saving;

static int
save(const struct disk *d, struct fsm *f, struct result *r)
{
	unsigned char check[4];
	int fd = state_new(d);
	off_t len;

	if (fd == -1 || fsm_save_file(f, fd) == -1 ||
	    (len = lseek(fd, 0, SEEK_END)) == -1 ||
	    fsdur_pread_all(fd, check, sizeof(check), 4) != sizeof(check))
		return -1;
	r->record.len = (uint64_t)len;
	r->record.check = le_get32(check);
	return state_publish(d, fd, r->record.index);
}

/* Nothing of the parent's may stay open here: peers would wait for its end. */
static _Noreturn void
child(const struct disk *d, struct fsm *f, struct result *r, int out,
    pid_t parent)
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
	if (save(d, f, r) == -1)
		r->error = errno == 0 ? EIO : errno;
	_exit(write(out, r, sizeof(*r)) != (ssize_t)sizeof(*r));
}

static void
reap(void)
{
	uv_close((uv_handle_t *)saving.poll, (uv_close_cb)free);
	(void)close(saving.fd);
	while (waitpid(saving.pid, NULL, 0) == -1 && errno == EINTR)
		;
	saving.pid = 0;
}

static void
on_result(uv_poll_t *h, int status, int events)
{
	struct disk *d = h->data;
	struct result r;

	(void)status;
	(void)events;
	if (read(saving.fd, &r, sizeof(r)) != (ssize_t)sizeof(r))
		r.error = ECHILD;	/* killed */
	reap();
	saving.saved_begin_ns = saving.begin_ns;
	saving.saved_pause_ns = saving.pause_ns;
	if (r.error != 0)
		d->snapshot_failed(r.error, true);
	if (r.error == EIO)
		node_die(EX_IOERR, "the disk failed");
	consensus_on_state_saved(d->consensus, r.error == 0 ? &r.record : NULL);
}

static int
begin(struct disk *d, struct fsm *f, struct result *r)
{
	pid_t parent = getpid();
	int fd[2];

	if (pipe2(fd, O_CLOEXEC) == -1)
		return -1;
	saving.begin_ns = mono_now().ns;
	saving.pid = fork();
	if (saving.pid == 0)
		child(d, f, r, fd[1], parent);
	saving.pause_ns = mono_now().ns - saving.begin_ns;
	(void)close(fd[1]);
	if (saving.pid == -1) {
		saving.pid = 0;
		(void)close(fd[0]);
		return -1;
	}
	saving.fd = fd[0];
	if ((saving.poll = malloc(sizeof(*saving.poll))) == NULL ||
	    uv_poll_init(d->loop, saving.poll, saving.fd) != 0 ||
	    uv_poll_start(saving.poll, UV_READABLE, on_result) != 0)
		node_die(EX_OSERR,
		    "cannot watch the process that writes a snapshot");
	saving.poll->data = d;
	return 0;
}

bool
save_begin(void *arg, struct fsm *f, uint64_t index, uint64_t applied)
{
	struct result r = { .record = { .index = index, .applied = applied } };
	struct disk *d = arg;

	if (d->no_snapshots)
		return false;
	if (begin(d, f, &r) == 0)
		return true;
	d->snapshot_failed(errno, true);
	return false;
}

void
save_recorded(void *arg, const struct state_record *r)
{
	log_info("snapshot_taken index=%" PRIu64 " bytes=%" PRIu64
	    " ms=%lld pause_us=%lld", r->index, r->len,
	    (long long)(mono_now().ns - saving.saved_begin_ns) / 1000000,
	    (long long)saving.saved_pause_ns / 1000);
	state_sweep(arg, r->index);
	/* The log in memory is short again. */
	if (r->len <= TRIM_MAX)
		(void)malloc_trim(0);
}

/*
 * libraft, too, makes its files of snapshots without a name first, and there is
 * no other way to have it store one.
 */
void
save_check(struct disk *d)
{
	int fd = state_new(d);

	if (fd != -1) {
		(void)close(fd);
	} else if (errno == EOPNOTSUPP || errno == EISDIR) {
		d->no_snapshots = true;
		log_warn("no_snapshots dir=%s advice=\"" DISK_NO_SNAPSHOTS "\"",
		    d->log_dir);
	}
}

void
disk_stop(void)
{
	if (saving.pid == 0)
		return;
	(void)kill(saving.pid, SIGKILL);
	reap();
}
