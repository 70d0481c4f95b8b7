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
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/retry.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SLICE_MS	300		/* one look at the line */
#define WITHDRAW_NS	(2 * NUM_NS_PER_S)
#define BUSY_NS		(3 * NUM_NS_PER_S)	/* more than one hung node costs */
#define TTL_NS		(10 * NUM_NS_PER_S)
#define TTL_MIN_NS	(NUM_NS_PER_S / 2)

struct claim {
	struct client *client;
	const struct options *opt;
	const char *name, *value;	/* value: an election's */
	char owner[320];
	int64_t ttl_ns;
	int64_t token;
	int64_t sent_ns;	/* when what was confirmed was sent */
	bool busy;		/* by the last answer, another client has it */
	struct mono known;	/* until then that answer counts without a newer one */
	bool asked;		/* a request may have arrived: it may be ours */
	bool gone;		/* it had none when it gave it back */
	bool runs;		/* a command will run under it */
};

enum claim_outcome {
	CLAIM_GRANTED,
	CLAIM_LATE,		/* granted, but the lease may be over */
	CLAIM_IN_LINE,
	CLAIM_NOT_FREE,		/* and -W 0 has asked for no place in line */
	CLAIM_UNANSWERED,
};

/* Before the random part of an owner: they tell unlock if a command runs. */
#define HELD		"hold-"
#define RUNS		"run-"
#define OWNER_HEX	16	/* digits */

static void
make_owner(struct claim *claim)
{
	char host[256] = "";
	uint64_t bytes;

	if (gethostname(host, sizeof(host) - 1) == -1 ||
	    getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
		err(EX_OSERR, NULL);
	(void)snprintf(claim->owner, sizeof(claim->owner),
	    "%s:%d:%s%016" PRIx64, host, (int)getpid(),
	    claim->runs ? RUNS : HELD, bytes);
}

/* --- the line ------------------------------------------------------------ */

static void
claim_words(const struct claim *claim, struct arguments *request,
    char buffer[24])
{
	arguments_add(request, claim->value != NULL ? "ELECT" : "LOCK");
	arguments_add(request, claim->name);
	arguments_add(request, claim->owner);
	arguments_add_int(request, buffer, 24, claim->ttl_ns / NUM_NS_PER_MS);
	if (claim->value != NULL)
		arguments_add(request, claim->value);
	if (claim->opt->wait_ns == 0)
		arguments_add(request, "NOWAIT");
}

/* tell_delay() and tell_held() report delays, with the name of the lock. */
static struct retry
begin_tries(const struct claim *claim, int64_t wait_ns)
{
	struct retry retry = retry_begin(claim->client, wait_ns);

	retry.is_write = true;
	retry.may_have_arrived = claim->asked;
	retry.warn_at = MONO_NEVER;
	return retry;
}

/*
 * Leave the line, or release the lock; false if no node confirms it.  After its
 * time the lock is free without us.
 */
static bool
withdraw(struct claim *claim)
{
	int64_t limit_ns = MIN(claim->opt->wait_ns, claim->ttl_ns);
	struct retry retry = begin_tries(claim, MAX(limit_ns, WITHDRAW_NS));
	struct arguments request = { 0 }, once = { 0 };
	redisReply *reply;
	char seq[24];

	arguments_add(&request, "UNLOCK");
	arguments_add(&request, claim->name);
	arguments_add(&request, claim->owner);
	client_make_idempotent(claim->client, &request, &once, seq);
	retry.try_ns = NUM_NS_PER_S;
	do {
		if (retry_send(&retry, &once, &reply) != RETRY_ANSWERED)
			continue;
		if (reply->type == REDIS_REPLY_INTEGER) {
			claim->gone = reply->integer == 0;
			freeReplyObject(reply);
			return true;
		}
		retry_reject(&retry, reply);
	} while (retry_pause(&retry));
	return false;
}

/* Say how long others may have to wait. */
static void
tell_held(const struct claim *claim)
{
	warnx("%s: %s; the lock may be held for another %" PRId64 " s: "
	    "it could not be released, and expires by itself", claim->name,
	    client_describe_failure(claim->client),
	    claim->ttl_ns / NUM_NS_PER_S + 1);
}

static void
check_caught(struct claim *claim)
{
	int sig = ctl_get_caught_signal();

	if (sig == 0)
		return;
	if (claim->asked && !withdraw(claim))
		tell_held(claim);
	exit_by_signal(sig);
}

/* Before the end: the lock is not ours, and we are not in line; or 79. */
static void
give_up(struct claim *claim)
{
	if (!claim->asked || withdraw(claim))
		return;
	tell_held(claim);
	exit(EX_UNKNOWN);
}

/* An error ends the program. */
static enum claim_outcome
read_claim(struct claim *claim, const redisReply *reply)
{
	if (reply->type == REDIS_REPLY_ERROR)
		give_up(claim);
	claim->asked = true;
	if (!reply_expect_or_nil(reply, REDIS_REPLY_INTEGER, 0))
		return CLAIM_NOT_FREE;
	claim->token = reply->integer;
	if (claim->token <= 0)
		return CLAIM_IN_LINE;
	/* The answer was slow, or this machine was suspended. */
	if (boot_now_ns() >= claim->sent_ns + claim->ttl_ns / 2)
		return CLAIM_LATE;
	return CLAIM_GRANTED;
}

/*
 * A node that slept may pass the request on when we have long left: withdraw()
 * has a higher number, and so it does nothing then.
 */
static enum claim_outcome
send_claim(struct claim *claim, struct retry *retry)
{
	struct arguments request = { 0 }, once = { 0 };
	enum claim_outcome outcome;
	enum retry_outcome tried;
	char buffer[24], seq[24];
	struct mono known;
	redisReply *reply;

	claim_words(claim, &request, buffer);
	client_make_idempotent(claim->client, &request, &once, seq);
	claim->sent_ns = boot_now_ns();
	known = mono_after(BUSY_NS);	/* we may be stopped before we read it */
	retry->may_have_arrived = claim->asked;
	tried = retry_send(retry, &once, &reply);
	claim->asked = retry->may_have_arrived;
	if (tried != RETRY_ANSWERED)
		return CLAIM_UNANSWERED;
	outcome = read_claim(claim, reply);
	freeReplyObject(reply);
	claim->busy = outcome == CLAIM_IN_LINE || outcome == CLAIM_NOT_FREE;
	claim->known = known;
	return outcome;
}

/*
 * Who has the lock?  An election's value, or the owner's HOST:PID without what makes
 * it unique.
 */
static void
tell_waiting(const struct claim *claim)
{
	struct arguments request = { 0 };
	struct buf who = { 0 };
	bool may_have_arrived = true, elected;
	const char *end;
	redisReply *reply;

	arguments_add(&request, "HOLDER");
	arguments_add(&request, claim->name);
	reply = client_try_request(claim->client, &request, MONO_NEVER,
	    NUM_NS_PER_S, &may_have_arrived);
	if (reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
	    reply->elements == 6) {
		elected = reply->element[3]->len > 0;
		ctl_add_column(claim->opt, &who,
		    reply->element[elected ? 3 : 1], false);
		end = elected ? NULL : memrchr(who.data, ':', who.len);
		warnx("%s: held by %.*s; waiting", claim->name, end != NULL ?
		    (int)(end - (const char *)who.data) : (int)who.len,
		    (const char *)who.data);
	}
	buf_release(&who);
	freeReplyObject(reply);
}

struct delay {
	enum cause { CAUSE_NONE, CAUSE_LINE, CAUSE_CLUSTER } cause, reported;
	struct mono due;
};

/* A standby may wait for months: say why, when a new cause has lasted a second. */
static void
tell_delay(const struct claim *claim, struct delay *d, enum cause cause,
    struct mono deadline)
{
	if (cause != d->cause)
		d->due = mono_after(NUM_NS_PER_S);
	d->cause = cause;
	if (claim->opt->quiet || cause == d->reported || !mono_passed(d->due))
		return;
	d->reported = cause;
	if (cause == CAUSE_LINE)
		tell_waiting(claim);
	else if (mono_left_ns(deadline) > CTL_WARN_MARGIN_NS)
		warnx("%s: %s; trying again", claim->name,
		    client_describe_failure(claim->client));
}

/* Wait, for a short time, until our node sees a change. */
static void
look(struct claim *claim, struct mono deadline)
{
	int64_t ms = claim->ttl_ns / NUM_NS_PER_MS / 3;
	struct arguments request = { 0 };
	char buffer[24];
	bool may_have_arrived = true;
	redisReply *reply;

	if (ms > SLICE_MS)
		ms = SLICE_MS;
	if (mono_left_ns(deadline) / NUM_NS_PER_MS < ms)
		ms = mono_left_ns(deadline) / NUM_NS_PER_MS;
	client_refresh_members(claim->client, SLICE_MS * NUM_NS_PER_MS);
	arguments_add(&request, "LOCKWAIT");
	arguments_add(&request, claim->name);
	arguments_add(&request, claim->owner);
	arguments_add_int(&request, buffer, sizeof(buffer), ms);
	reply = client_try_request(claim->client, &request, MONO_NEVER,
	    (ms + 1000) * NUM_NS_PER_MS, &may_have_arrived);
	/* A node that lags behind does not know us yet. */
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

/* -W is over.  A recent place in line shows that the lock is busy. */
static _Noreturn void
exit_out_of_time(struct claim *claim, enum claim_outcome last)
{
	bool busy = claim->busy && !mono_passed(claim->known);
	const char *why = client_describe_failure(claim->client);

	if (last == CLAIM_IN_LINE)
		why = "raftctl was stopped or held up until -W was over";
	give_up(claim);
	if (busy)
		exit_busy(claim);
	errx(EX_UNAVAILABLE, "%s: %s", claim->name, why);
}

static void
obtain(struct claim *claim)
{
	int64_t wait_ns = claim->opt->wait_ns;
	struct delay delay = { 0 };
	enum claim_outcome outcome;
	struct retry retry;

	retry = begin_tries(claim, wait_ns == 0 ? CLIENT_TRY_NS : wait_ns);
	do {
		check_caught(claim);
		outcome = send_claim(claim, &retry);
		check_caught(claim);
		switch (outcome) {
		case CLAIM_GRANTED:
			return;
		case CLAIM_NOT_FREE:
			exit_busy(claim);
		case CLAIM_IN_LINE:
			tell_delay(claim, &delay, CAUSE_LINE, retry.deadline);
			client_begin_request(claim->client);	/* errors are over */
			look(claim, retry.deadline);
			break;
		case CLAIM_LATE:
			client_set_error(claim->client, "the lock was granted, "
			    "but the answer took half of its ttl (see -t)");
			tell_delay(claim, &delay, CAUSE_CLUSTER,
			    retry.deadline);
			break;
		case CLAIM_UNANSWERED:
			tell_delay(claim, &delay, CAUSE_CLUSTER,
			    retry.deadline);
			(void)retry_pause(&retry);
			break;
		}
	} while (!mono_passed(retry.deadline));
	exit_out_of_time(claim, outcome);
}

static void
get(struct claim *claim)
{
	claim->ttl_ns = claim->opt->ttl_ns > 0 ? claim->opt->ttl_ns : TTL_NS;
	if (claim->ttl_ns < TTL_MIN_NS)
		errx(EX_USAGE, "-t must be at least 500ms");
	make_owner(claim);
	ctl_catch_signals();
	obtain(claim);
	ctl_block_signals(NULL);		/* from here on, signals are for the command */
	check_caught(claim);
}

static void
tell_swept(const struct claim *claim)
{
	if (claim->opt->quiet ||
	    !(claim->opt->verbose || isatty(STDERR_FILENO)))
		return;
	warnx("%s: ended the processes that the command left running; to "
	    "start a daemon under a lock, use lock --hold and unlock",
	    claim->name);
}

static int
run(struct client *client, const struct options *opt, const char *name,
    const char *value, char *argv[])
{
	struct claim claim = { .client = client, .opt = opt, .name = name,
	    .value = value, .runs = true };
	struct lease *lease = lease_create();
	struct renewal renewal;
	char token[24];
	bool given, lost;
	int rc;

	get(&claim);
	renewal = (struct renewal){ .client = client, .name = name,
	    .owner = claim.owner, .token = claim.token, .ttl_ns = claim.ttl_ns,
	    .sent_ns = claim.sent_ns };
	(void)snprintf(token, sizeof(token), "%" PRId64, claim.token);
	if (setenv("RAFT_LOCK_TOKEN", token, 1) == -1 ||
	    setenv("RAFT_LOCK_NAME", name, 1) == -1)
		err(EX_OSERR, "cannot set the environment");
	client_disconnect(client);			/* two processes cannot share it */
	rc = lease_run_command(lease, argv, &renewal, opt->quiet);
	if (!lease_have_processes_ended(lease)) {
		warnx("%s: the command left processes that cannot be ended; "
		    "the lock is held until it expires", name);
		return EX_UNKNOWN;
	}
	client_use_learned_members(client);
	given = withdraw(&claim);
	lost = lease_was_lost(lease) || claim.gone;
	if (lost)
		warnx("%s: lost while the command ran", name);
	/* After a signal, the rest of the command was about to end anyway. */
	if (lease_had_leftovers(lease) && !lost && rc < 128)
		tell_swept(&claim);
	if (!given)
		tell_held(&claim);
	/* So that a loop of the shell stops, too. */
	if (rc == 128 + SIGINT && lease_was_interrupted(lease))
		exit_by_signal(SIGINT);
	return given && !lost ? rc : EX_UNKNOWN;
}

/* --- without a command --------------------------------------------------- */

/* Nobody could give back a lock whose token was not printed. */
static int
hold(struct client *client, const struct options *opt, const char *name)
{
	struct claim claim = { .client = client, .opt = opt, .name = name };

	if (opt->ttl_ns == 0)
		ctl_usage_error("lock --hold needs -t ttl, "
		    "the time after which the lock expires");
	get(&claim);
	if (printf("%" PRId64 "\n", claim.token) < 0 || fflush(stdout) == EOF) {
		warn("stdout");
		if (!withdraw(&claim))
			tell_held(&claim);
		return EX_IOERR;
	}
	if (boot_now_ns() < claim.sent_ns + claim.ttl_ns)
		return EX_OK;
	warnx("%s: the lock was lost before the token was printed", name);
	return EX_UNKNOWN;
}

/* NULL: nobody */
static redisReply *
holder(struct client *client, const char *name)
{
	struct arguments request = { 0 };
	redisReply *reply;

	arguments_add(&request, "HOLDER");
	arguments_add(&request, name);
	reply = client_read(client, &request);
	if (reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, 6))
		return reply;
	freeReplyObject(reply);
	return NULL;
}

/* Release 0.1 ran a command under every lock, and marked none. */
static bool
is_run(const redisReply *owner)
{
	const char *end = memrchr(owner->str, ':', owner->len);

	return end != NULL && (strncmp(end + 1, RUNS, strlen(RUNS)) == 0 ||
	    strspn(end + 1, "0123456789abcdef") == OWNER_HEX);
}

/* The token says which holder; only that one is made to leave. */
int
ctl_unlock(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct arguments request = { 0 };
	redisReply *reply, *done = NULL;
	uint64_t token;
	int rc = EX_NO;

	ctl_check_operands(argc, argv, 2, 2);
	if (num_u64(argv[1], 1, INT64_MAX, &token) == -1)
		errx(EX_USAGE, "%s: not a token; give the number that lock "
		    "--hold printed", argv[1]);
	client_set_linear(client);		/* an older holder would be told */
	reply = holder(client, argv[0]);
	if (reply != NULL && reply->element[2]->integer == (int64_t)token) {
		if (is_run(reply->element[1]))
			errx(EX_TEMPFAIL, "%s: a command runs under this lock; "
			    "end the command to release the lock", argv[0]);
		arguments_add(&request, "UNLOCK");
		arguments_add(&request, argv[0]);
		arguments_add_bytes(&request, reply->element[1]->str,
		    reply->element[1]->len);
		done = client_write(client, &request);
		reply_expect(done, REDIS_REPLY_INTEGER, 0);
		rc = done->integer == 1 ? EX_OK : EX_NO;
	}
	freeReplyObject(done);
	freeReplyObject(reply);
	if (rc == EX_NO && !opt->quiet)
		warnx("%s: not held with token %s; the lock may have expired "
		    "and passed to another client", argv[0], argv[1]);
	return rc;
}

/* --- what is held -------------------------------------------------------- */

static void
print_lock(const struct options *opt, const redisReply *e)
{
	static struct buf b;

	reply_expect(e, REDIS_REPLY_ARRAY, 6);
	b.len = 0;
	ctl_add_column(opt, &b, e->element[0], false);
	ctl_check_alloc(buf_put_byte(&b, '\t'));
	ctl_add_column(opt, &b, e->element[1], false);
	ctl_check_alloc(buf_printf(&b, "\t%lld\t", e->element[2]->integer));
	ctl_add_column(opt, &b, e->element[3], false);
	ctl_check_alloc(buf_printf(&b, "\t%lld", e->element[5]->integer));
	ctl_print_record(opt, &b);
}

/* name, holder, token, value, how many wait */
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
show_elected(struct client *client, const char *name)
{
	redisReply *reply = holder(client, name);
	int rc = EX_NO;

	/* A lock has no value: nobody was elected. */
	if (reply != NULL && reply->element[3]->len > 0) {
		printf("%s\n", reply->element[3]->str);
		rc = EX_OK;
	}
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
	freeReplyObject(reply);
	return rc;
}

/* One "--" before the command is skipped. */
static char **
command_of(char *argv[])
{
	if (argv[0] != NULL && strcmp(argv[0], "--") == 0)
		argv++;
	if (argv[0] == NULL)
		ctl_usage_error("a command is missing after --");
	return argv;
}

/* Options of a command, and there is none: a variable of the shell was empty. */
static bool
wants_command(const struct options *opt)
{
	return opt->ttl_ns != 0 || opt->value != NULL ||
	    opt->busy_status != EX_TEMPFAIL;
}

int
ctl_lock(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	if (argc == 0 && (opt->hold || wants_command(opt)))
		ctl_usage_error("name the lock");
	if (argc == 1 && !opt->hold)
		ctl_usage_error("name the command to run, or use --hold");
	if (argc > 1 && opt->hold)
		ctl_usage_error("--hold takes no command");
	if (argc == 0)
		return list_locks(client, opt);
	return opt->hold ? hold(client, opt, argv[0]) :
	    run(client, opt, argv[0], NULL, command_of(argv + 1));
}

int
ctl_elect(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	char self[320], host[256] = "";

	if (opt->follow) {
		if (argc != 1 || wants_command(opt))
			ctl_usage_error("-f takes only the name of the "
			    "election");
		follow_election(client, opt, argv[0]);
	}
	if (argc == 0 || (argc == 1 && wants_command(opt)))
		ctl_usage_error("name the election and the command to run");
	if (argc == 1)
		return show_elected(client, argv[0]);
	if (opt->value != NULL && opt->value[0] == '\0')
		errx(EX_USAGE, "-m: the value must not be empty");
	if (gethostname(host, sizeof(host) - 1) == -1)
		err(EX_OSERR, "cannot get the host name");
	(void)snprintf(self, sizeof(self), "%s:%d", host, (int)getpid());
	return run(client, opt, argv[0], opt->value != NULL ? opt->value : self,
	    command_of(argv + 1));
}
