/*
 * follow: run a command with the value of a key, at the start and after each
 * change.  Only the newest value counts: what changed while the command ran is read
 * once, and a gap in the history does no harm.
 */

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/raftctl/base/out.h"
#include "cmd/raftctl/client/client.h"
#include "lib/child.h"
#include "lib/exits.h"
#include "lib/fsdur.h"
#include "data.h"

#define PAGE		1000

/* --- the command --------------------------------------------------------- */

/* A file: the command may read it twice, or not at all. */
static int
value_file(const redisReply *value)
{
	int fd = memfd_create("value", MFD_CLOEXEC);

	if (fd == -1 || (value != NULL && fsdur_pwrite_all(fd, value->str,
	    value->len, 0) == -1))
		err(EX_OSERR, "a file for the value");
	return fd;
}

static sigset_t
block_signals(void)
{
	static const int sigs[] = { SIGINT, SIGTERM, SIGHUP, SIGTSTP };
	struct sigaction old;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	for (size_t i = 0; i < sizeof(sigs) / sizeof(sigs[0]); i++)
		if (sigaction(sigs[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaddset(&set, sigs[i]);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	return set;
}

/* Stop beside a command that has stopped, and continue with it. */
static void
stop_with(pid_t pid)
{
	sigset_t key;

	(void)sigemptyset(&key);
	(void)sigaddset(&key, SIGTSTP);
	(void)kill(getpid(), SIGTSTP);
	(void)sigprocmask(SIG_UNBLOCK, &key, NULL);	/* until fg or bg */
	(void)sigprocmask(SIG_BLOCK, &key, NULL);
	child_pass_key(pid, SIGCONT);
}

/* Is pid among the children that have ended?  Process 1 inherits orphans, too. */
static bool
reap(pid_t pid, int *status)
{
	pid_t ended;

	while ((ended = waitpid(-1, status, WNOHANG)) > 0)
		if (ended == pid)
			return true;
	return false;
}

/*
 * The first signal lets the command end, and then us; the next ones are passed on.
 * After ^Z the command stops first: it may have a screen to restore.
 * name: the command, for a warning; or NULL.
 */
static int
wait_command(pid_t pid, bool foreground, const sigset_t *set, const char *name)
{
	int status, first = 0, sig;
	bool stopping = false;
	siginfo_t si;

	while (!reap(pid, &status)) {
		sig = sigwaitinfo(set, &si);
		if (sig == SIGTSTP) {
			child_pass_key(pid, SIGSTOP);
			stopping = true;
		}
		if (stopping && child_stopped(pid)) {
			stop_with(pid);
			stopping = false;
		}
		if (sig == SIGCHLD && !foreground && name != NULL &&
		    child_wants_terminal(pid))
			warnx("%s: " CHILD_NO_TERMINAL, name);
		if (sig == -1 || sig == SIGCHLD || sig == SIGTSTP)
			continue;
		if (first != 0)
			child_signal(pid, sig);
		else if (foreground && child_has_signal(sig, si.si_code))
			child_pass_key(pid, sig);
		first = sig;
	}
	if (first != 0)
		exit_by_signal(first);
	(void)signal(SIGCHLD, SIG_IGN);	/* no zombies until the next run */
	(void)reap(0, NULL);
	if (stopping)			/* it has ended instead */
		(void)kill(getpid(), SIGTSTP);
	return child_shell_status(status);
}

static uint64_t runs;

/* Its exit status. */
static int
run(const struct options *opt, char *argv[], int64_t rev,
    const redisReply *value)
{
	struct child_fd in = { value_file(value), STDIN_FILENO };
	/* At a terminal it may ask for a password, sudo(8) does. */
	struct child_plan plan = { .argv = argv, .fds = &in, .fds_cnt = 1,
	    .foreground = child_foreground(), .on_death = SIGTERM };
	sigset_t set = block_signals();
	char text[24];
	pid_t pid;
	int rc;

	(void)snprintf(text, sizeof(text), "%" PRId64, rev);
	if (setenv("RAFT_REV", text, 1) == -1)
		err(EX_OSERR, NULL);
	pid = child_start(&plan);
	if (pid <= 0)
		err(pid == 0 ? child_status_of(errno) : EX_OSERR, "%s",
		    argv[0]);
	(void)close(in.ours);
	rc = wait_command(pid, plan.foreground, &set,
	    opt->quiet ? NULL : argv[0]);
	runs++;
	if (rc != 0 && !opt->quiet)
		warnx("%s: exit status %d at revision %s%s", argv[0], rc, text,
		    runs == opt->count ? "" :
		    "; it runs again after the next change");
	(void)sigprocmask(SIG_UNBLOCK, &set, NULL);
	return rc;
}

/* --- the key ------------------------------------------------------------- */

/* Run it unless this revision has had its turn; which one it is now. */
static int64_t
run_newest(struct client *c, const struct options *opt, const char *key,
    char *argv[], int64_t last, int *rc)
{
	struct words w = { 0 };
	int64_t rev = 0;
	redisReply *r;

	words_add(&w, "GETREV");
	words_add(&w, key);
	r = client_read(c, &w);
	if (reply_some(r, REDIS_REPLY_ARRAY, 4))
		rev = r->element[1]->integer;
	if (rev != last)
		*rc = run(opt, argv, rev, rev == 0 ? NULL : r->element[0]);
	freeReplyObject(r);
	return rev;
}

static bool
names_key(const redisReply *changes, const char *key)
{
	for (size_t i = 1; i < changes->elements; i++) {
		const redisReply *e = changes->element[i];

		reply_expect(e, REDIS_REPLY_ARRAY, 4);
		if (e->element[2]->len == strlen(key) &&
		    memcmp(e->element[2]->str, key, strlen(key)) == 0)
			return true;
	}
	return false;
}

/*
 * Wait until the key has changed; the revision to go on from.  *last is reset when it
 * means nothing any more.
 */
static int64_t
next_change(struct client *c, const char *key, int64_t from, int64_t *last)
{
	bool found = false;
	redisReply *r;

	while (!found) {
		r = ctl_changes(c, key, from, PAGE);
		if (r == NULL)
			*last = -1;
		if (r == NULL || reply_is(r, "COMPACTED")) {
			freeReplyObject(r);
			return client_number(c, "REVISION", 0) + 1;
		}
		reply_expect(r, REDIS_REPLY_ARRAY, 1);
		from = r->element[0]->integer;
		found = names_key(r, key);
		freeReplyObject(r);
	}
	return from;
}

int
ctl_follow(struct client *c, const struct options *opt, int argc, char *argv[])
{
	char **command = argv + 1;
	int64_t from, last = -1;
	int rc = EX_OK;

	if (argc < 2)
		return ctl_watch(c, opt, argc, argv);
	if (opt->json || opt->has_rev || opt->how.kind != FRAME_DELIM ||
	    opt->how.delim != '\n')
		errx(EX_USAGE, "watch with a command takes only -n");
	if (strcmp(command[0], "--") == 0)
		command++;
	if (command[0] == NULL)
		ctl_usage();
	client_set_linear(c);		/* an older value would be the last */
	from = client_number(c, "REVISION", 0) + 1;
	for (;;) {
		last = run_newest(c, opt, argv[0], command, last, &rc);
		if (opt->count != 0 && runs >= opt->count)
			return rc;
		from = next_change(c, argv[0], from, &last);
	}
}
