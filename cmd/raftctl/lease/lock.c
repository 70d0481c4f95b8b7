/* lock: the verbs lock, unlock and elect. */

#include "lock.h"

#include <sys/param.h>
#include <sys/random.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "follow_election.h"
#include "guardian.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/retry.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A waiting client repeats its request at least this often. */
#define LOCKWAIT_MS	300
#define WITHDRAW_NS	(2 * NUM_NS_PER_S)
/*
 * The answer "busy" stays valid this long, which outlasts a try on a hung node.
 */
#define BUSY_VALID_NS	(3 * NUM_NS_PER_S)
#define TTL_DEFAULT_NS	(10 * NUM_NS_PER_S)
#define TTL_MIN_NS	(NUM_NS_PER_S / 2)

/* A claim is our request for a lock, from the first try until its release. */
struct claim {
	struct client *client;
	const struct options *opt;
	const char *name, *value;	/* Only an election has a value. */
	char owner[320];
	int64_t ttl_ns;
	int64_t token;
	/* When the last request for the lock was sent. */
	int64_t sent_ns;
	/* The last answer said that another client has the lock. */
	bool is_busy;
	struct mono busy_until;	/* When is_busy becomes out of date. */
	/*
	 * A request may have arrived, so we may hold the lock or wait for it.
	 */
	bool may_have_arrived;
	/* The release found that we no longer held the lock. */
	bool was_not_held;
	bool has_command;
};

enum claim_outcome {
	CLAIM_GRANTED,
	/* The lock was granted, but may have expired since. */
	CLAIM_LATE,
	CLAIM_IN_LINE,		/* We are in the lock's queue of waiters. */
	/* The lock is busy, and -W 0 forbids waiting. */
	CLAIM_NOT_FREE,
	CLAIM_UNANSWERED,
};

/* These tags in an owner's name tell unlock whether a command runs under it. */
#define HOLD_TAG		"hold-"
#define RUN_TAG			"run-"
#define OWNER_RANDOM_DIGITS	16

static void
generate_owner_name(struct claim *claim)
{
	char host[256] = "";
	uint64_t bytes;

	if (gethostname(host, sizeof(host) - 1) == -1 ||
	    getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
		err(EX_OSERR, NULL);
	(void)snprintf(claim->owner, sizeof(claim->owner),
	    "%s:%d:%s%016" PRIx64, host, (int)getpid(),
	    claim->has_command ? RUN_TAG : HOLD_TAG, bytes);
}

/* --- acquiring and releasing --------------------------------------------- */

static void
build_lock_request(const struct claim *claim, struct arguments *request,
    char buffer[INT_TEXT_SIZE])
{
	arguments_add(request, claim->value != NULL ? "ELECT" : "LOCK");
	arguments_add(request, claim->name);
	arguments_add(request, claim->owner);
	arguments_add_int(request, buffer, INT_TEXT_SIZE,
	    claim->ttl_ns / NUM_NS_PER_MS);
	if (claim->value != NULL)
		arguments_add(request, claim->value);
	if (claim->opt->wait_ns == 0)
		arguments_add(request, "NOWAIT");
}

/* Turn off the usual warning of a delay; this file's warnings name the lock. */
static struct retry
begin_silent_retry(const struct claim *claim, int64_t wait_ns)
{
	struct retry retry = retry_begin(claim->client, wait_ns);

	retry.is_write = true;
	retry.may_have_arrived = claim->may_have_arrived;
	retry.warn_at = MONO_NEVER;
	return retry;
}

/*
 * Release the lock, or leave its queue.  Return false if no node confirms that.
 * Try for -W or the ttl, whichever is shorter, but at least for WITHDRAW_NS.
 * After the ttl, the lock expires anyway.
 */
static bool
unlock_or_leave_queue(struct claim *claim)
{
	int64_t limit_ns = MIN(claim->opt->wait_ns, claim->ttl_ns);
	struct retry retry =
	    begin_silent_retry(claim, MAX(limit_ns, WITHDRAW_NS));
	struct arguments request = { 0 }, wrapped = { 0 };
	redisReply *reply;
	char seq[INT_TEXT_SIZE];

	arguments_add(&request, "UNLOCK");
	arguments_add(&request, claim->name);
	arguments_add(&request, claim->owner);
	client_make_idempotent(claim->client, &request, &wrapped, seq);
	retry.try_ns = NUM_NS_PER_S;
	do {
		if (retry_send_once(&retry, &wrapped, &reply) != RETRY_ANSWERED)
			continue;
		if (reply->type == REDIS_REPLY_INTEGER) {
			claim->was_not_held = reply->integer == 0;
			freeReplyObject(reply);
			return true;
		}
		retry_discard_and_switch_node(&retry, reply);
	} while (retry_pause(&retry));
	return false;
}

/* Tell the user how long the lock may still block other clients. */
static void
warn_not_released(const struct claim *claim)
{
	warnx("%s: %s; the lock may be held for another %" PRId64 " s: "
	    "it could not be released, and expires by itself", claim->name,
	    client_describe_failure(claim->client),
	    claim->ttl_ns / NUM_NS_PER_S + 1);
}

/* If a signal was caught, withdraw the claim, and die of the signal. */
static void
unlock_and_die_if_signalled(struct claim *claim)
{
	int sig = ctl_get_caught_signal();

	if (sig == 0)
		return;
	if (claim->may_have_arrived && !unlock_or_leave_queue(claim))
		warn_not_released(claim);
	exit_by_signal(sig);
}

/*
 * Make sure that we neither hold nor wait for the lock, or else exit with 79.
 */
static void
unlock_or_exit(struct claim *claim)
{
	if (!claim->may_have_arrived || unlock_or_leave_queue(claim))
		return;
	warn_not_released(claim);
	exit(EX_UNKNOWN);
}

/* Classify the reply to LOCK or ELECT.  An error reply ends the program. */
static enum claim_outcome
classify_lock_reply(struct claim *claim, const redisReply *reply)
{
	if (reply->type == REDIS_REPLY_ERROR)
		unlock_or_exit(claim);
	claim->may_have_arrived = true;
	if (!reply_expect_or_nil(reply, REDIS_REPLY_INTEGER, 0))
		return CLAIM_NOT_FREE;
	claim->token = reply->integer;
	if (claim->token <= 0)
		return CLAIM_IN_LINE;
	/* Do not use a grant if half of its lease has already passed. */
	if (boot_now_ns() >= claim->sent_ns + claim->ttl_ns / 2)
		return CLAIM_LATE;
	return CLAIM_GRANTED;
}

/*
 * Ask once for the lock.  A stalled node may forward this request long after we
 * have given up.  It then has no effect, because our withdrawal has a higher
 * sequence number.
 */
static enum claim_outcome
request_lock_once(struct claim *claim, struct retry *retry)
{
	struct arguments request = { 0 }, wrapped = { 0 };
	enum claim_outcome outcome;
	enum retry_outcome tried;
	char buffer[INT_TEXT_SIZE], seq[INT_TEXT_SIZE];
	struct mono busy_until;
	redisReply *reply;

	build_lock_request(claim, &request, buffer);
	client_make_idempotent(claim->client, &request, &wrapped, seq);
	claim->sent_ns = boot_now_ns();
	/*
	 * Count from now, since we may be suspended before we read the answer.
	 */
	busy_until = mono_after(BUSY_VALID_NS);
	retry->may_have_arrived = claim->may_have_arrived;
	tried = retry_send_once(retry, &wrapped, &reply);
	claim->may_have_arrived = retry->may_have_arrived;
	if (tried != RETRY_ANSWERED)
		return CLAIM_UNANSWERED;
	outcome = classify_lock_reply(claim, reply);
	freeReplyObject(reply);
	claim->is_busy = outcome == CLAIM_IN_LINE || outcome == CLAIM_NOT_FREE;
	claim->busy_until = busy_until;
	return outcome;
}

/* Say who holds the lock: an election's value, or else the owner's HOST:PID. */
static void
report_holder(const struct claim *claim)
{
	struct arguments request = { 0 };
	struct buf holder = { 0 };
	bool may_have_arrived = true, elected;
	const char *end;
	redisReply *reply;

	arguments_add(&request, "HOLDER");
	arguments_add(&request, claim->name);
	reply = client_try_request(claim->client, &request, MONO_NEVER,
	    NUM_NS_PER_S, &may_have_arrived);
	if (reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
	    reply->elements == HOLDER_FIELDS) {
		elected = reply->element[HOLDER_VALUE]->len > 0;
		ctl_append_field(claim->opt, &holder,
		    reply->element[elected ? HOLDER_VALUE : HOLDER_OWNER],
		    false);
		end = elected ? NULL : memrchr(holder.data, ':', holder.len);
		warnx("%s: held by %.*s; waiting", claim->name, end != NULL ?
		    (int)(end - (const char *)holder.data) : (int)holder.len,
		    (const char *)holder.data);
	}
	buf_release(&holder);
	freeReplyObject(reply);
}

struct delay {
	enum cause { CAUSE_NONE, CAUSE_LINE, CAUSE_CLUSTER } cause, reported;
	struct mono due;
};

/*
 * A standby may wait for months, so report each new cause of the delay once,
 * after it has lasted for a second.
 */
static void
warn_why_waiting(const struct claim *claim, struct delay *delay,
    enum cause cause, struct mono deadline)
{
	if (cause != delay->cause)
		delay->due = mono_after(NUM_NS_PER_S);
	delay->cause = cause;
	if (claim->opt->quiet || cause == delay->reported ||
	    !mono_passed(delay->due))
		return;
	delay->reported = cause;
	if (cause == CAUSE_LINE)
		report_holder(claim);
	else if (mono_left_ns(deadline) > CTL_WARN_MARGIN_NS)
		warnx("%s: %s; trying again", claim->name,
		    client_describe_failure(claim->client));
}

/* Wait briefly for our node to see that the lock has passed to us. */
static void
wait_in_lock_queue(struct claim *claim, struct mono deadline)
{
	int64_t wait_ms = claim->ttl_ns / NUM_NS_PER_MS / 3;
	struct arguments request = { 0 };
	char buffer[INT_TEXT_SIZE];
	bool may_have_arrived = true;
	redisReply *reply;

	if (wait_ms > LOCKWAIT_MS)
		wait_ms = LOCKWAIT_MS;
	if (mono_left_ns(deadline) / NUM_NS_PER_MS < wait_ms)
		wait_ms = mono_left_ns(deadline) / NUM_NS_PER_MS;
	client_refresh_members(claim->client, LOCKWAIT_MS * NUM_NS_PER_MS);
	arguments_add(&request, "LOCKWAIT");
	arguments_add(&request, claim->name);
	arguments_add(&request, claim->owner);
	arguments_add_int(&request, buffer, sizeof(buffer), wait_ms);
	reply = client_try_request(claim->client, &request, MONO_NEVER,
	    (wait_ms + 1000) * NUM_NS_PER_MS, &may_have_arrived);
	/* A lagging node does not know our claim yet, and answers at once. */
	if (reply == NULL || reply->type != REDIS_REPLY_INTEGER)
		ctl_sleep_briefly();
	freeReplyObject(reply);
}

static _Noreturn void
exit_busy(const struct claim *claim)
{
	if (!claim->opt->quiet)
		warnx("%s: not obtained", claim->name);
	exit(claim->opt->busy_status);
}

/*
 * Exit when -W is over: as busy if a recent answer said so, and else with 69.
 */
static _Noreturn void
exit_out_of_time(struct claim *claim, enum claim_outcome last)
{
	bool is_busy = claim->is_busy && !mono_passed(claim->busy_until);
	const char *why = client_describe_failure(claim->client);

	if (last == CLAIM_IN_LINE)
		why = "raftctl was stopped or held up until -W was over";
	unlock_or_exit(claim);
	if (is_busy)
		exit_busy(claim);
	errx(EX_UNAVAILABLE, "%s: %s", claim->name, why);
}

static void
retry_until_granted(struct claim *claim)
{
	int64_t wait_ns = claim->opt->wait_ns;
	struct delay delay = { 0 };
	enum claim_outcome outcome;
	struct retry retry;

	retry =
	    begin_silent_retry(claim, wait_ns == 0 ? CLIENT_TRY_NS : wait_ns);
	do {
		unlock_and_die_if_signalled(claim);
		outcome = request_lock_once(claim, &retry);
		unlock_and_die_if_signalled(claim);
		switch (outcome) {
		case CLAIM_GRANTED:
			return;
		case CLAIM_NOT_FREE:
			exit_busy(claim);
		case CLAIM_IN_LINE:
			warn_why_waiting(claim, &delay, CAUSE_LINE,
			    retry.deadline);
			/* The cluster answers, so forget earlier errors. */
			client_clear_errors(claim->client);
			wait_in_lock_queue(claim, retry.deadline);
			break;
		case CLAIM_LATE:
			client_set_error(claim->client, "the lock was granted, "
			    "but the answer took half of its ttl (see -t)");
			warn_why_waiting(claim, &delay, CAUSE_CLUSTER,
			    retry.deadline);
			break;
		case CLAIM_UNANSWERED:
			warn_why_waiting(claim, &delay, CAUSE_CLUSTER,
			    retry.deadline);
			(void)retry_pause(&retry);
			break;
		}
	} while (!mono_passed(retry.deadline));
	exit_out_of_time(claim, outcome);
}

static void
acquire_lock(struct claim *claim)
{
	claim->ttl_ns = claim->opt->ttl_ns > 0 ? claim->opt->ttl_ns :
	    TTL_DEFAULT_NS;
	if (claim->ttl_ns < TTL_MIN_NS)
		errx(EX_USAGE, "-t must be at least 500ms");
	generate_owner_name(claim);
	ctl_catch_signals();
	retry_until_granted(claim);
	/* From here on, signals are meant for the command. */
	ctl_block_signals(NULL);
	unlock_and_die_if_signalled(claim);
}

static void
warn_of_killed_processes(const struct claim *claim)
{
	if (claim->opt->quiet ||
	    !(claim->opt->verbose || isatty(STDERR_FILENO)))
		return;
	warnx("%s: ended the processes that the command left running; to start "
	    "a daemon under a lock, use lock --hold and unlock", claim->name);
}

static int
run_under_lock(struct client *client, const struct options *opt,
    const char *name, const char *value, char *argv[])
{
	struct claim claim = { .client = client, .opt = opt, .name = name,
	    .value = value, .has_command = true };
	struct lease *lease = lease_alloc_shared_state();
	struct renewal renewal;
	char token[INT_TEXT_SIZE];
	bool is_released, was_lost;
	int rc;

	acquire_lock(&claim);
	renewal = (struct renewal){ .client = client, .name = name,
	    .owner = claim.owner, .token = claim.token, .ttl_ns = claim.ttl_ns,
	    .sent_ns = claim.sent_ns };
	(void)snprintf(token, sizeof(token), "%" PRId64, claim.token);
	if (setenv("RAFT_LOCK_TOKEN", token, 1) == -1 ||
	    setenv("RAFT_LOCK_NAME", name, 1) == -1)
		err(EX_OSERR, "cannot set the environment");
	/* The guardian cannot share our connection. */
	client_disconnect(client);
	rc = lease_run_command(lease, argv, &renewal, opt->quiet);
	if (!lease_have_processes_ended(lease)) {
		warnx("%s: the command left processes that cannot be ended; "
		    "the lock is held until it expires", name);
		return EX_UNKNOWN;
	}
	client_rebuild_endpoints(client);
	is_released = unlock_or_leave_queue(&claim);
	was_lost = lease_was_lost(lease) || claim.was_not_held;
	if (was_lost)
		warnx("%s: lost while the command ran", name);
	/*
	 * If a signal ended the command, its children were about to end anyway.
	 */
	if (lease_had_stray_processes(lease) && !was_lost && rc < 128)
		warn_of_killed_processes(&claim);
	if (!is_released)
		warn_not_released(&claim);
	/* Die of ^C as the command did, so that a shell loop stops too. */
	if (rc == 128 + SIGINT && lease_was_interrupted(lease))
		exit_by_signal(SIGINT);
	return is_released && !was_lost ? rc : EX_UNKNOWN;
}

/* --- without a command --------------------------------------------------- */

/*
 * Acquire the lock, and print its token.  If printing fails, release the lock,
 * because nobody else could without the token.
 */
static int
acquire_lock_and_print_token(struct client *client, const struct options *opt,
    const char *name)
{
	struct claim claim = { .client = client, .opt = opt, .name = name };

	if (opt->ttl_ns == 0)
		ctl_usage_error("lock --hold needs -t ttl, "
		    "the time after which the lock expires");
	acquire_lock(&claim);
	if (printf("%" PRId64 "\n", claim.token) < 0 || fflush(stdout) == EOF) {
		warn("stdout");
		if (!unlock_or_leave_queue(&claim))
			warn_not_released(&claim);
		return EX_IOERR;
	}
	if (boot_now_ns() < claim.sent_ns + claim.ttl_ns)
		return EX_OK;
	warnx("%s: the lock was lost before the token was printed", name);
	return EX_UNKNOWN;
}

/* Return the reply that describes the lock's holder, or NULL if it is free. */
static redisReply *
fetch_holder(struct client *client, const char *name)
{
	struct arguments request = { 0 };
	redisReply *reply;

	arguments_add(&request, "HOLDER");
	arguments_add(&request, name);
	reply = client_read(client, &request);
	if (reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, HOLDER_FIELDS))
		return reply;
	freeReplyObject(reply);
	return NULL;
}

/* An owner without a tag comes from release 0.1, which always ran a command. */
static bool
owner_runs_command(const redisReply *owner)
{
	const char *end = memrchr(owner->str, ':', owner->len);

	return end != NULL &&
	    (strncmp(end + 1, RUN_TAG, strlen(RUN_TAG)) == 0 ||
	    strspn(end + 1, "0123456789abcdef") == OWNER_RANDOM_DIGITS);
}

/* Release the lock only if its holder has the given token. */
int
ctl_unlock(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct arguments request = { 0 };
	redisReply *reply, *unlocked = NULL;
	uint64_t token;
	int rc = EX_NO;

	ctl_require_operand_count(argc, argv, 2, 2);
	if (num_u64(argv[1], 1, INT64_MAX, &token) == -1)
		errx(EX_USAGE, "%s: not a token; give the number that lock "
		    "--hold printed", argv[1]);
	/* A stale read could return a former holder. */
	client_use_linearizable_reads(client);
	reply = fetch_holder(client, argv[0]);
	if (reply != NULL &&
	    reply->element[HOLDER_TOKEN]->integer == (int64_t)token) {
		if (owner_runs_command(reply->element[HOLDER_OWNER]))
			errx(EX_TEMPFAIL, "%s: a command runs under this lock; "
			    "end the command to release the lock", argv[0]);
		arguments_add(&request, "UNLOCK");
		arguments_add(&request, argv[0]);
		arguments_add_bytes(&request, reply->element[HOLDER_OWNER]->str,
		    reply->element[HOLDER_OWNER]->len);
		unlocked = client_write(client, &request);
		reply_expect(unlocked, REDIS_REPLY_INTEGER, 0);
		rc = unlocked->integer == 1 ? EX_OK : EX_NO;
	}
	freeReplyObject(unlocked);
	freeReplyObject(reply);
	if (rc == EX_NO && !opt->quiet)
		warnx("%s: not held with token %s; the lock may have expired "
		    "and passed to another client", argv[0], argv[1]);
	return rc;
}

/* --- listing locks ------------------------------------------------------- */

/* Print a lock's name, owner, token, value and number of waiters. */
static void
print_lock(const struct options *opt, const redisReply *lock)
{
	static struct buf line;

	reply_expect(lock, REDIS_REPLY_ARRAY, HOLDER_FIELDS);
	line.len = 0;
	ctl_append_field(opt, &line, lock->element[HOLDER_NAME], false);
	ctl_check_alloc(buf_put_byte(&line, '\t'));
	ctl_append_field(opt, &line, lock->element[HOLDER_OWNER], false);
	ctl_check_alloc(buf_printf(&line, "\t%lld\t",
	    lock->element[HOLDER_TOKEN]->integer));
	ctl_append_field(opt, &line, lock->element[HOLDER_VALUE], false);
	ctl_check_alloc(buf_printf(&line, "\t%lld",
	    lock->element[HOLDER_WAITERS]->integer));
	ctl_print_record(opt, &line);
}

static int
list_locks(struct client *client, const struct options *opt)
{
	struct arguments request = { 0 };
	redisReply *reply;
	size_t i;
	int rc;

	arguments_add(&request, "LOCKS");
	reply = client_read(client, &request);
	reply_expect(reply, REDIS_REPLY_ARRAY, 0);
	for (i = 0; i < reply->elements; i++)
		print_lock(opt, reply->element[i]);
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
	rc = reply->elements > 0 ? EX_OK : EX_NO;
	freeReplyObject(reply);
	return rc;
}

static int
print_elected_value(struct client *client, const char *name)
{
	redisReply *reply = fetch_holder(client, name);
	int rc = EX_NO;

	/* A plain lock has no value, and does not count as an election. */
	if (reply != NULL && reply->element[HOLDER_VALUE]->len > 0) {
		printf("%s\n", reply->element[HOLDER_VALUE]->str);
		rc = EX_OK;
	}
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
	freeReplyObject(reply);
	return rc;
}

/* One "--" before the command is skipped. */
static char **
find_command(char *argv[])
{
	if (argv[0] != NULL && strcmp(argv[0], "--") == 0)
		argv++;
	if (argv[0] == NULL)
		ctl_usage_error("a command is missing after --");
	return argv;
}

/*
 * Were options given that make sense only when acquiring a lock?  If operands
 * are then missing, a shell variable was probably empty.
 */
static bool
has_acquire_options(const struct options *opt)
{
	return opt->ttl_ns != 0 || opt->value != NULL ||
	    opt->busy_status != EX_TEMPFAIL;
}

int
ctl_lock(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	if (argc == 0 && (opt->hold || has_acquire_options(opt)))
		ctl_usage_error("name the lock");
	if (argc == 1 && !opt->hold)
		ctl_usage_error("name the command to run, or use --hold");
	if (argc > 1 && opt->hold)
		ctl_usage_error("--hold takes no command");
	if (argc == 0)
		return list_locks(client, opt);
	return opt->hold ? acquire_lock_and_print_token(client, opt, argv[0]) :
	    run_under_lock(client, opt, argv[0], NULL, find_command(argv + 1));
}

int
ctl_elect(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	char self[320], host[256] = "";

	if (opt->follow) {
		if (argc != 1 || has_acquire_options(opt))
			ctl_usage_error("-f takes only the name of the "
			    "election");
		follow_election(client, opt, argv[0]);
	}
	if (argc == 0 || (argc == 1 && has_acquire_options(opt)))
		ctl_usage_error("name the election and the command to run");
	if (argc == 1)
		return print_elected_value(client, argv[0]);
	if (opt->value != NULL && opt->value[0] == '\0')
		errx(EX_USAGE, "-m: the value must not be empty");
	if (gethostname(host, sizeof(host) - 1) == -1)
		err(EX_OSERR, "cannot get the host name");
	(void)snprintf(self, sizeof(self), "%s:%d", host, (int)getpid());
	return run_under_lock(client, opt, argv[0],
	    opt->value != NULL ? opt->value : self, find_command(argv + 1));
}
