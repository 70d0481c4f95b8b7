/*
 * run: give messages to commands.
 *
 * Each slot takes messages and runs a command for them.  The command alone
 * inherits the descriptor that keeps these messages in flight.  The slot is free
 * again when the command has ended, its output has been passed on and its messages
 * are settled.  While the command starts, another thread makes the claim durable,
 * so that the try counts even if it brings the machine down.
 *
 * After the first signal we wait for the running commands.  Each further signal
 * is passed on to them, and their messages are put back.  When the queue fails, we
 * wait for the running commands, too, and their messages are delivered again.
 */

#include <sys/epoll.h>
#include <sys/pidfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/child.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "run.h"

#define BATCH_BYTES	(16U << 20)	/* of messages in one command */
#define KILL_NS		(5 * NUM_NS_PER_S)	/* between TERM and KILL */
#define LOOK_NS		(NUM_NS_PER_S / 10)
#define SYNC_NS		NUM_NS_PER_S
#define FILES_SPARE	64U
#define FILES_SLOT	6U
#define EVENTS_MAX	64

static bool
stopping(const struct run *r)
{
	return r->c->taken >= r->o->count || r->sig != 0 || r->stop_status != 0 ||
	    r->c->status != 0 || r->out_gone;
}

/* --- signals ------------------------------------------------------------- */

/* They are read from a descriptor; ignored ones stay ignored. */
static int
take_signals(struct run *r)
{
	static const int sigs[] = { SIGINT, SIGTERM, SIGHUP, SIGTSTP };
	struct epoll_event ev = { .events = EPOLLIN,
	    .data.u32 = WATCH_SIGNALS };
	struct sigaction old;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	for (size_t i = 0; i < sizeof(sigs) / sizeof(*sigs); i++)
		if (sigaction(sigs[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaddset(&set, sigs[i]);
	r->pipe_ignored = signal(SIGPIPE, SIG_IGN) == SIG_IGN;
	(void)signal(SIGCHLD, SIG_DFL);		/* or there is no status */
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	r->sigfd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	r->epfd = epoll_create1(EPOLL_CLOEXEC);
	return r->sigfd == -1 || r->epfd == -1 ? -1 :
	    epoll_ctl(r->epfd, EPOLL_CTL_ADD, r->sigfd, &ev);
}

/* False if the command has ended already: then it was not stopped by us. */
static bool
send_signal(const struct slot *s, int sig)
{
	siginfo_t si = { .si_pid = 0 };

	if (s->state != SLOT_RUNS || (waitid(P_PID, (id_t)s->pid, &si,
	    WEXITED | WNOHANG | WNOWAIT) == 0 && si.si_pid != 0))
		return false;
	if (sig != 0)
		child_signal(s->pid, sig);
	return true;
}

/* A command in the foreground gets the signals of the keyboard itself. */
static void
pass_on(struct run *r, const struct signalfd_siginfo *si)
{
	int sig = (int)si->ssi_signo;

	for (unsigned int i = 0; i < r->o->jobs; i++) {
		struct slot *s = &r->slots[i];

		if (send_signal(s, s->foreground &&
		    child_has_signal(sig, si->ssi_code) ? 0 : sig))
			s->put_back = true;
	}
}

/* The command that has the terminal, or NULL. */
static const struct slot *
in_foreground(const struct run *r)
{
	const struct slot *s = &r->slots[0];

	return s->state == SLOT_RUNS && s->foreground ? s : NULL;
}

/* Stop only when no thread holds a lock of the queue. */
static void
suspend(struct run *r, void (*stop)(void))
{
	syncer_rest(r->syncer);
	stop();
	syncer_go_on(r->syncer);
}

static void
stop_self(void)
{
	(void)kill(getpid(), SIGSTOP);
}

static void
read_signals(struct run *r)
{
	struct signalfd_siginfo si;

	while (read(r->sigfd, &si, sizeof(si)) == (ssize_t)sizeof(si)) {
		int sig = (int)si.ssi_signo;

		if (sig == SIGCHLD ||
		    (sig == SIGTSTP && in_foreground(r) != NULL))
			continue;	/* reap() handles it */
		if (in_foreground(r) != NULL && child_has_signal(sig, si.ssi_code))
			child_pass_key(r->slots[0].pid, sig);
		if (sig == SIGTSTP)
			suspend(r, stop_self);
		else if (r->sig != 0)
			pass_on(r, &si);
		else {
			r->sig = sig;
			r->typed = si.ssi_code == SI_KERNEL;
		}
	}
}

/* --- commands ------------------------------------------------------------ */

/*
 * A command in the foreground has no process group of its own.  Before it is
 * told to end, note the processes it has started: nobody can find them later.
 */
static void
note_rest(struct slot *s)
{
	pid_t *pids = NULL;
	ssize_t cnt = s->foreground ? child_below(s->pid, &pids) : 0;
	int fd;

	s->rest = cnt > 0 ? calloc((size_t)cnt, sizeof(*s->rest)) : NULL;
	for (ssize_t i = 0; s->rest != NULL && i < cnt; i++)
		if (getpgid(pids[i]) == getpgrp() &&
		    (fd = pidfd_open(pids[i], 0)) != -1)
			s->rest[s->rest_cnt++] = fd;
	free(pids);
}

/* After -T, end what the command has left behind. */
static void
end_rest(struct slot *s)
{
	if (s->told && !s->foreground)
		(void)kill(-s->pid, SIGKILL);
	while (s->rest_cnt > 0) {
		int fd = s->rest[--s->rest_cnt];

		if (s->told)
			(void)pidfd_send_signal(fd, SIGKILL, NULL, 0);
		(void)close(fd);
	}
	free(s->rest);
	s->rest = NULL;
}

static void
ended(struct run *r, pid_t pid)
{
	int status;

	for (unsigned int i = 0; i < r->o->jobs; i++) {
		struct slot *s = &r->slots[i];

		if (s->state != SLOT_RUNS || s->pid != pid)
			continue;
		end_rest(s);
		if (waitpid(pid, &s->status, 0) != pid)
			err(EX_OSERR, "waitpid");
		/* ^C reached both of us, and the command did not finish. */
		if (s->foreground)
			read_signals(r);
		if (s->foreground && r->typed && s->status != 0)
			s->put_back = true;
		s->state = SLOT_ENDED;
		relay_ended(s);
		return;
	}
	(void)waitpid(pid, &status, 0);		/* a child from before exec */
}

static void
reap(struct run *r)
{
	const struct slot *s;
	siginfo_t si;

	for (;;) {
		si.si_pid = 0;
		if (waitid(P_ALL, 0, &si, WEXITED | WNOHANG | WNOWAIT) == -1 ||
		    si.si_pid == 0)
			break;
		ended(r, si.si_pid);
	}
	s = in_foreground(r);
	if (s != NULL && child_stopped(s->pid))
		suspend(r, child_stop_job);
	if (s == NULL && !r->told_terminal && child_wants_terminal(0)) {
		warnx("%s: " CHILD_NO_TERMINAL, r->o->command[0]);
		r->told_terminal = true;
	}
}

/* Its messages are settled, or cannot be settled. */
static void
free_slot(struct run *r, struct slot *s)
{
	spawn_done(s);
	queue_claim_release(s->claim);
	s->state = SLOT_FREE;
	s->out_end = 0;
	r->running--;
	take_busy(r->c);
	if (r->sync_at.ns == INT64_MAX)
		r->sync_at = mono_after(SYNC_NS);
}

static void
settle_ended(struct run *r)
{
	for (unsigned int i = 0; i < r->o->jobs; i++) {
		struct slot *s = &r->slots[i];

		if (s->state != SLOT_ENDED || !relay_over(r, s))
			continue;
		relay_err(r, s);
		fate_settle(r, s);
		free_slot(r, s);
	}
}

/* TERM when the time is up, KILL a while after. */
static void
limit_commands(struct run *r)
{
	for (unsigned int i = 0; i < r->o->jobs; i++) {
		struct slot *s = &r->slots[i];

		if (s->state != SLOT_RUNS || !mono_passed(s->alarm))
			continue;
		if (s->told) {
			s->alarm = MONO_NEVER;
			(void)send_signal(s, SIGKILL);
		} else {
			s->alarm = mono_after(KILL_NS);
			note_rest(s);
			s->told = send_signal(s, SIGTERM);
		}
	}
}

/*
 * No command has seen these messages.  Finish damaged ones: they are not what was
 * pushed, and no command may ever get them.  Put the others back, even with -m.
 */
static void
not_started(struct run *r, struct slot *s, bool damaged)
{
	if (queue_settle(r->c->q, s->claim, damaged ? UINT64_MAX : 0) == -1 &&
	    errno != ESTALE)
		take_failed(r->c, NULL);
}

static void
start_in(struct run *r, struct slot *s)
{
	int rc;

	s->told = s->put_back = s->lost = false;
	s->alarm = MONO_NEVER;
	s->state = SLOT_RUNS;
	r->running++;
	syncer_want(r->syncer);
	r->sync_at = MONO_NEVER;
	rc = spawn(r, s);
	r->c->taken += s->cnt;
	take_busy(r->c);
	if (rc == EX_OK) {
		fate_put_back(r, s, s->spare, s->spare_cnt);
		s->alarm = r->o->limit_ns > 0 ? mono_after(r->o->limit_ns) :
		    MONO_NEVER;
		if (r->look_at.ns == INT64_MAX)
			r->look_at = mono_after(LOOK_NS);
		return;
	}
	if (rc == EX_DATAERR)
		fate_refused(r, s);
	else
		not_started(r, s, rc == EX_NO);
	free_slot(r, s);
	if (rc == EX_NOTFOUND || rc == EX_CANNOTRUN)
		r->stop_status = rc;
	else if (rc != EX_NO && rc != EX_DATAERR && r->c->status == 0)
		r->c->status = rc;
}

/* --- taking -------------------------------------------------------------- */

static struct slot *
free_one(struct run *r)
{
	for (unsigned int i = 0; i < r->o->jobs; i++)
		if (r->slots[i].state == SLOT_FREE)
			return &r->slots[i];
	return NULL;
}

/* Fill the free slots; false when no message can be taken now. */
static bool
take(struct run *r)
{
	struct queue_take how = { .max_bytes = BATCH_BYTES,
	    .max_messages = r->o->batch, .single = true, .run = true,
	    .died = fate_died, .arg = r };
	struct slot *s;

	queue_limits(r->c->q, &r->limits);
	how.tries = r->o->has_tries ? r->o->tries : r->limits.tries;
	while (!stopping(r) && (s = free_one(r)) != NULL) {
		if (!take_messages(r->c, &how, s->claim))
			return false;
		start_in(r, s);
		/* Settle the commands that have ended meanwhile first. */
		if (r->running > 1)
			return true;
	}
	return true;
}

/* --- waiting ------------------------------------------------------------- */

static void
earlier(struct mono *at, struct mono other)
{
	if (other.ns < at->ns)
		*at = other;
}

static struct mono
next_step(const struct run *r)
{
	struct mono at = r->sync_at;

	if (r->running == 0)
		return at;
	earlier(&at, r->look_at);
	for (unsigned int i = 0; i < r->o->jobs; i++)
		if (r->slots[i].state == SLOT_RUNS)
			earlier(&at, r->slots[i].alarm);
	return at;
}

/* Note which slots can be read, and handle signals. */
static void
read_events(struct run *r, int timeout_ms)
{
	struct epoll_event ev[EVENTS_MAX];
	int n = epoll_wait(r->epfd, ev, EVENTS_MAX, timeout_ms);

	for (int i = 0; i < n; i++) {
		uint32_t no = ev[i].data.u32;

		if (no == WATCH_SIGNALS)
			read_signals(r);
		else if (no <= r->o->jobs)
			r->slots[no - 1].readable = true;
	}
}

/*
 * A command that works on a cancelled message is ended as by -T.  One that has
 * ended by itself meanwhile has done the others.
 */
static void
look_at(struct run *r, struct slot *s)
{
	relay_err(r, s);
	if (!queue_cancelled(r->c->q, s->claim) || !send_signal(s, 0))
		return;
	s->put_back = true;
	if (!s->told)
		s->alarm = mono_now();
}

static void
timers(struct run *r)
{
	if (mono_passed(r->look_at)) {
		for (unsigned int i = 0; i < r->o->jobs; i++)
			if (r->slots[i].state == SLOT_RUNS)
				look_at(r, &r->slots[i]);
		r->look_at = r->running > 0 ? mono_after(LOOK_NS) :
		    MONO_NEVER;
	}
	if (mono_passed(r->sync_at)) {
		syncer_want(r->syncer);
		r->sync_at = MONO_NEVER;
	}
	if (syncer_error(r->syncer) != 0) {
		errno = syncer_error(r->syncer);
		take_failed(r->c, NULL);
	}
	limit_commands(r);
}

/* --- the loop ------------------------------------------------------------ */

static void
loop(struct run *r)
{
	for (;;) {
		reap(r);
		relay_out(r);
		settle_ended(r);
		timers(r);
		if (stopping(r) && r->running == 0)
			return;
		if (stopping(r) || free_one(r) == NULL) {
			read_events(r, mono_left_ms(next_step(r)));
			continue;
		}
		if (!take(r)) {
			if (r->running == 0 && !take_patient(r->c))
				return;
			(void)take_rest(r->c, r->running == 0, r->epfd,
			    next_step(r));
		}
		read_events(r, 0);
	}
}

/* Many slots need many descriptors; commands keep the old limit. */
static void
raise_files(const struct run *r)
{
	rlim_t need = FILES_SPARE + FILES_SLOT * (rlim_t)r->o->jobs;
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) == -1 || files.rlim_cur >= need)
		return;
	files.rlim_cur = need < files.rlim_max ? need : files.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &files);
}

static int
verdict(struct run *r)
{
	if (r->c->taken > 0 && queue_sync(r->c->q) == -1)
		take_failed(r->c, "messages may come again after a crash");
	if (r->c->status != 0)
		return r->c->status;
	if (r->sig == SIGTERM && r->o->follow)
		return EX_OK;
	if (r->sig != 0)
		exit_by_signal(r->sig);
	if (r->out_gone && !r->pipe_ignored)
		exit_by_signal(SIGPIPE);
	if (r->out_gone)
		return EX_IOERR;
	if (r->stop_status != 0)
		return r->stop_status;
	if (r->failed || (r->failures != NULL && (!r->c->drained ||
	    fate_in_vain(r))))
		return EX_SOMEFAILED;
	return take_verdict(r->c);
}

int
run_main(struct consumer *c)
{
	const struct options *o = c->o;
	struct run r = { .c = c, .o = o, .sync_at = MONO_NEVER,
	    .look_at = MONO_NEVER };
	int rc = spawn_init(&r);

	if (rc != EX_OK) {
		spawn_release(&r);
		return rc;
	}
	raise_files(&r);
	r.slots = calloc(o->jobs, sizeof(*r.slots));
	if (r.slots == NULL || take_signals(&r) == -1 ||
	    (r.syncer = syncer_start(queue_needs_sync(c->q) ? o->path : NULL)) ==
	    NULL)
		err(EX_OSERR, NULL);
	for (unsigned int i = 0; i < o->jobs; i++) {
		r.slots[i].no = i + 1;
		if ((r.slots[i].claim = queue_claim_open()) == NULL)
			err(EX_OSERR, NULL);
		r.slots[i].err_fd = r.slots[i].fate_fd = -1;
	}
	relay_init(&r);
	loop(&r);
	syncer_stop(r.syncer);
	rc = verdict(&r);
	relay_release(&r);
	spawn_release(&r);
	fate_release(&r);
	for (unsigned int i = 0; i < o->jobs; i++) {
		queue_claim_close(r.slots[i].claim);
		free(r.slots[i].taken);
		free(r.slots[i].spare);
	}
	free(r.slots);
	(void)close(r.epfd);
	(void)close(r.sigfd);
	return rc;
}
