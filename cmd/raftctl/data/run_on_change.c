/*
 * run_on_change: run a command at the start, and after each change of a key or
 * of the keys with a prefix.  Only the newest state counts: all changes during
 * one run cause one more run, and a gap in the history does no harm.
 */

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "data.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/os/durable_file.h"
#include "lib/proc/job.h"

#define PAGE		1000

/* --- the command --------------------------------------------------------- */

/* Pass the value in a file, so the command can read it twice, or not at all. */
static int
create_value_file(const redisReply *value)
{
	int fd = memfd_create("value", MFD_CLOEXEC);

	if (fd == -1 ||
	    (value != NULL &&
	    fsdur_pwrite_all(fd, value->str, value->len, 0) == -1))
		err(EX_OSERR, "cannot create a temporary file for the value");
	return fd;
}

/*
 * Returns the command's exit status.  After a first signal, the command may
 * finish before we die of that signal; further signals are passed on to it.
 * name is the command's name for a warning, or NULL for no warning.
 */
static int
wait_for_command(struct job *job, int signals_fd, const char *name)
{
	struct pollfd signals = { .fd = signals_fd, .events = POLLIN };
	struct job_signal received;
	int last_signal = 0;

	while (job_step(job) != JOB_ENDED) {
		(void)poll(&signals, 1, -1);
		while (job_signals_next(&received)) {
			if (last_signal != 0)
				job_forward_signal(job, &received);
			last_signal = received.number;
		}
		if (name != NULL && job_was_stopped_for_tty(job))
			warnx("%s: " CHILD_NO_TERMINAL, name);
	}
	if (last_signal != 0)
		exit_by_signal(last_signal);
	return child_shell_status(job_wait_status(job));
}

/* As process 1 we inherit orphans, which must not stay as zombies. */
static void
reap_and_ignore_children(void)
{
	(void)signal(SIGCHLD, SIG_IGN);
	while (waitpid(-1, NULL, WNOHANG) > 0)
		;
}

/* setenv(3) would keep every value in memory for ever. */
static void
export_revision(int64_t rev)
{
	static char variable[sizeof("RAFT_REV=") + 20];

	(void)snprintf(variable, sizeof(variable), "RAFT_REV=%" PRId64, rev);
	if (putenv(variable) != 0)
		err(EX_OSERR, NULL);
}

static uint64_t runs_cnt;

/* Run the command with the value as its input, and return its exit status. */
static int
run_command(const struct options *opt, char *argv[], int64_t rev,
    const redisReply *value)
{
	struct child_fd in = { create_value_file(value), STDIN_FILENO };
	/*
	 * The command gets the terminal, since sudo(8) may ask for a password.
	 */
	struct job_plan plan = {
		.command = { .argv = argv, .fds = &in, .fds_cnt = 1,
		    .foreground = child_we_own_terminal(),
		    .on_death = SIGTERM },
		.suspends_alone = true,
		.scope = JOB_PROCESS_GROUP,
		.suspend_with_us = true,
	};
	int signals_fd = job_signals_open(NULL);
	struct job *job;
	int rc;

	if (signals_fd == -1)
		err(EX_OSERR, NULL);
	export_revision(rev);
	rc = job_start(&job, &plan);
	if (rc != EX_OK)
		err(rc, "%s", argv[0]);
	(void)close(in.ours);
	rc = wait_for_command(job, signals_fd, opt->quiet ? NULL : argv[0]);
	job_close(job);
	reap_and_ignore_children();
	runs_cnt++;
	if (rc != 0 && !opt->quiet)
		warnx("%s: exit status %d at revision %" PRId64 "%s", argv[0],
		    rc, rev, runs_cnt == opt->count ? "" :
		    "; it runs again after the next change");
	job_signals_close();
	return rc;
}

/* --- the key ------------------------------------------------------------- */

/*
 * Run the command unless the key is still at last_rev.  Return the key's
 * revision, or 0 if it does not exist.
 */
static int64_t
run_if_key_changed(struct client *client, const struct options *opt,
    const char *key, char *argv[], int64_t last_rev, int *rc)
{
	struct arguments request = { 0 };
	int64_t rev = 0;
	redisReply *reply;

	arguments_add(&request, "GETREV");
	arguments_add(&request, key);
	reply = client_read(client, &request);
	if (reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, GETREV_FIELDS))
		rev = reply->element[GETREV_REVISION]->integer;
	if (rev != last_rev)
		*rc = run_command(opt, argv, rev,
		    rev == 0 ? NULL : reply->element[GETREV_VALUE]);
	freeReplyObject(reply);
	return rev;
}

static bool
has_change_of_key(const redisReply *changes, const char *key)
{
	for (size_t i = 1; i < changes->elements; i++) {
		const redisReply *change = changes->element[i];

		reply_expect(change, REDIS_REPLY_ARRAY, CHANGE_FIELDS);
		if (change->element[CHANGE_KEY]->len == strlen(key) &&
		    memcmp(change->element[CHANGE_KEY]->str, key,
		    strlen(key)) == 0)
			return true;
	}
	return false;
}

/*
 * Wait until the key may have changed, and return the revision to continue
 * from.  If the cluster has been created again, reset *last_rev to force a run.
 */
static int64_t
await_key_change(struct client *client, const char *key, int64_t from,
    int64_t *last_rev)
{
	bool found = false;
	redisReply *reply;

	while (!found) {
		reply = ctl_read_changes(client, key, from, PAGE);
		if (reply == NULL)
			*last_rev = -1;
		if (reply == NULL || reply_is_error(reply, "COMPACTED")) {
			freeReplyObject(reply);
			return client_query_integer(client, "REVISION", 0) + 1;
		}
		reply_expect(reply, REDIS_REPLY_ARRAY, 1);
		from = reply->element[0]->integer;
		found = has_change_of_key(reply, key);
		freeReplyObject(reply);
	}
	return from;
}

static int
run_on_each_key_change(struct client *client, const struct options *opt,
    const char *key, char *command[])
{
	size_t len = strlen(key);
	int64_t from, last_rev = -1;
	int rc = EX_OK;

	if (len > 0 && key[len - 1] == '/' && !opt->quiet)
		warnx("%s: watching only this one key; for the keys below it, "
		    "use watch --prefix %s", key, quote_word(key));
	from = client_query_integer(client, "REVISION", 0) + 1;
	for (;;) {
		last_rev = run_if_key_changed(client, opt, key, command,
		    last_rev, &rc);
		if (opt->count != 0 && runs_cnt >= opt->count)
			return rc;
		from = await_key_change(client, key, from, &last_rev);
	}
}

/* --- the prefix ---------------------------------------------------------- */

/* A gap in the history, or another cluster, counts as a change. */
static void
await_prefix_change(struct client *client, const char *prefix, int64_t from)
{
	redisReply *reply;

	while ((reply = ctl_read_changes(client, prefix, from, 1)) != NULL &&
	    !reply_is_error(reply, "COMPACTED")) {
		reply_expect(reply, REDIS_REPLY_ARRAY, 1);
		if (reply->elements > 1)
			break;
		from = reply->element[0]->integer;
		freeReplyObject(reply);
	}
	freeReplyObject(reply);
}

static int
run_on_each_prefix_change(struct client *client, const struct options *opt,
    const char *prefix, char *command[])
{
	for (;;) {
		int64_t rev = client_query_integer(client, "REVISION", 0);
		int rc = run_command(opt, command, rev, NULL);

		if (runs_cnt == opt->count)
			return rc;
		await_prefix_change(client, prefix, rev + 1);
	}
}

int
ctl_watch(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	char **command = argv + 1;

	if (argc < 2)
		return ctl_print_changes(client, opt, argc, argv);
	if (opt->json || opt->has_rev || opt->framing.kind != FRAME_DELIM ||
	    opt->framing.delim != '\n')
		ctl_usage_error("watch with a command takes only -n");
	if (strcmp(command[0], "--") == 0)
		command++;
	if (command[0] == NULL)
		ctl_usage_error("a command is missing after --");
	/* After a stale read, the last run could have used an old value. */
	client_use_linearizable_reads(client);
	if (opt->prefix)
		return run_on_each_prefix_change(client, opt, argv[0], command);
	return run_on_each_key_change(client, opt, argv[0], command);
}
