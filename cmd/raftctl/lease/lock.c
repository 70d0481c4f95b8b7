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
make_owner(struct claim *cl)
{
	char host[256] = "";
	uint64_t bytes;

	if (gethostname(host, sizeof(host) - 1) == -1 ||
	    getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
		err(EX_OSERR, NULL);
	(void)snprintf(cl->owner, sizeof(cl->owner), "%s:%d:%s%016" PRIx64,
	    host, (int)getpid(), cl->runs ? RUNS : HELD, bytes);
}

/* --- the line ------------------------------------------------------------ */

static void
claim_words(const struct claim *cl, struct words *w, char room[24])
{
	words_add(w, cl->value != NULL ? "ELECT" : "LOCK");
	words_add(w, cl->name);
	words_add(w, cl->owner);
	words_add_int(w, room, 24, cl->ttl_ns / NUM_NS_PER_MS);
	if (cl->value != NULL)
		words_add(w, cl->value);
	if (cl->opt->wait_ns == 0)
		words_add(w, "NOWAIT");
}

/* tell_delay() and tell_held() report delays, with the name of the lock. */
static struct retry
begin_tries(const struct claim *cl, int64_t wait_ns)
{
	struct retry retry = retry_begin(cl->client, wait_ns);

	retry.write = true;
	retry.maybe = cl->asked;
	retry.tell = MONO_NEVER;
	return retry;
}

/*
 * Leave the line, or release the lock; false if no node confirms it.  After its
 * time the lock is free without us.
 */
static bool
withdraw(struct claim *cl)
{
	int64_t limit_ns = MIN(cl->opt->wait_ns, cl->ttl_ns);
	struct retry retry = begin_tries(cl, MAX(limit_ns, WITHDRAW_NS));
	struct words w = { 0 }, once = { 0 };
	redisReply *r;
	char seq[24];

	words_add(&w, "UNLOCK");
	words_add(&w, cl->name);
	words_add(&w, cl->owner);
	client_once(cl->client, &w, &once, seq);
	retry.try_ns = NUM_NS_PER_S;
	do {
		if (retry_send(&retry, &once, &r) != RETRY_ANSWERED)
			continue;
		if (r->type == REDIS_REPLY_INTEGER) {
			cl->gone = r->integer == 0;
			freeReplyObject(r);
			return true;
		}
		retry_reject(&retry, r);
	} while (retry_pause(&retry));
	return false;
}

/* Say how long others may have to wait. */
static void
tell_held(const struct claim *cl)
{
	warnx("%s: %s; the lock may be held for another %" PRId64
	    " s: it could not be released, and expires by itself", cl->name,
	    client_reason(cl->client), cl->ttl_ns / NUM_NS_PER_S + 1);
}

static void
check_caught(struct claim *cl)
{
	int sig = ctl_caught();

	if (sig == 0)
		return;
	if (cl->asked && !withdraw(cl))
		tell_held(cl);
	exit_by_signal(sig);
}

/* Before the end: the lock is not ours, and we are not in line; or 79. */
static void
give_up(struct claim *cl)
{
	if (!cl->asked || withdraw(cl))
		return;
	tell_held(cl);
	exit(EX_UNKNOWN);
}

/* An error ends the program. */
static enum claim_outcome
read_claim(struct claim *cl, const redisReply *r)
{
	if (r->type == REDIS_REPLY_ERROR)
		give_up(cl);
	cl->asked = true;
	if (!reply_some(r, REDIS_REPLY_INTEGER, 0))
		return CLAIM_NOT_FREE;
	cl->token = r->integer;
	if (cl->token <= 0)
		return CLAIM_IN_LINE;
	/* The answer was slow, or this machine was suspended. */
	if (boot_now_ns() >= cl->sent_ns + cl->ttl_ns / 2)
		return CLAIM_LATE;
	return CLAIM_GRANTED;
}

/*
 * A node that slept may pass the request on when we have long left: withdraw()
 * has a higher number, and so it does nothing then.
 */
static enum claim_outcome
send_claim(struct claim *cl, struct retry *retry)
{
	struct words w = { 0 }, once = { 0 };
	enum claim_outcome outcome;
	enum retry_outcome tried;
	char room[24], seq[24];
	struct mono known;
	redisReply *r;

	claim_words(cl, &w, room);
	client_once(cl->client, &w, &once, seq);
	cl->sent_ns = boot_now_ns();
	known = mono_after(BUSY_NS);	/* we may be stopped before we read it */
	retry->maybe = cl->asked;
	tried = retry_send(retry, &once, &r);
	cl->asked = retry->maybe;
	if (tried != RETRY_ANSWERED)
		return CLAIM_UNANSWERED;
	outcome = read_claim(cl, r);
	freeReplyObject(r);
	cl->busy = outcome == CLAIM_IN_LINE || outcome == CLAIM_NOT_FREE;
	cl->known = known;
	return outcome;
}

/*
 * Who has the lock?  An election's value, or the owner's HOST:PID without what makes
 * it unique.
 */
static void
tell_waiting(const struct claim *cl)
{
	struct words w = { 0 };
	struct buf who = { 0 };
	bool maybe = true, elected;
	const char *end;
	redisReply *r;

	words_add(&w, "HOLDER");
	words_add(&w, cl->name);
	r = client_try(cl->client, &w, MONO_NEVER, NUM_NS_PER_S, &maybe);
	if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements == 6) {
		elected = r->element[3]->len > 0;
		ctl_column(cl->opt, &who, r->element[elected ? 3 : 1], false);
		end = elected ? NULL : memrchr(who.data, ':', who.len);
		warnx("%s: held by %.*s; waiting", cl->name, end != NULL ?
		    (int)(end - (const char *)who.data) : (int)who.len,
		    (const char *)who.data);
	}
	buf_release(&who);
	freeReplyObject(r);
}

struct delay {
	enum cause { CAUSE_NONE, CAUSE_LINE, CAUSE_CLUSTER } cause, told;
	struct mono due;
};

/* A standby may wait for months: say why, when a new cause has lasted a second. */
static void
tell_delay(const struct claim *cl, struct delay *d, enum cause cause,
    struct mono deadline)
{
	if (cause != d->cause)
		d->due = mono_after(NUM_NS_PER_S);
	d->cause = cause;
	if (cl->opt->quiet || cause == d->told || !mono_passed(d->due))
		return;
	d->told = cause;
	if (cause == CAUSE_LINE)
		tell_waiting(cl);
	else if (mono_left_ns(deadline) > CTL_SOON_NS)
		warnx("%s: %s; trying again", cl->name,
		    client_reason(cl->client));
}

/* Wait, for a short time, until our node sees a change. */
static void
look(struct claim *cl, struct mono deadline)
{
	int64_t ms = cl->ttl_ns / NUM_NS_PER_MS / 3;
	struct words w = { 0 };
	char room[24];
	bool maybe = true;
	redisReply *r;

	if (ms > SLICE_MS)
		ms = SLICE_MS;
	if (mono_left_ns(deadline) / NUM_NS_PER_MS < ms)
		ms = mono_left_ns(deadline) / NUM_NS_PER_MS;
	client_learn(cl->client, SLICE_MS * NUM_NS_PER_MS);
	words_add(&w, "LOCKWAIT");
	words_add(&w, cl->name);
	words_add(&w, cl->owner);
	words_add_int(&w, room, sizeof(room), ms);
	r = client_try(cl->client, &w, MONO_NEVER, (ms + 1000) * NUM_NS_PER_MS,
	    &maybe);
	/* A node that lags behind does not know us yet. */
	if (r == NULL || r->type != REDIS_REPLY_INTEGER)
		ctl_nap();
	freeReplyObject(r);
}

static _Noreturn void
exit_busy(const struct claim *cl)
{
	if (!cl->opt->quiet)
		warnx("%s: not obtained", cl->name);
	exit(cl->opt->busy_status);
}

/* -W is over.  A recent place in line shows that the lock is busy. */
static _Noreturn void
exit_out_of_time(struct claim *cl, enum claim_outcome last)
{
	bool busy = cl->busy && !mono_passed(cl->known);
	const char *why = client_reason(cl->client);

	if (last == CLAIM_IN_LINE)
		why = "raftctl was stopped or held up until -W was over";
	give_up(cl);
	if (busy)
		exit_busy(cl);
	errx(EX_UNAVAILABLE, "%s: %s", cl->name, why);
}

static void
obtain(struct claim *cl)
{
	int64_t wait_ns = cl->opt->wait_ns;
	struct delay delay = { 0 };
	enum claim_outcome outcome;
	struct retry retry;

	retry = begin_tries(cl, wait_ns == 0 ? CLIENT_TRY_NS : wait_ns);
	do {
		check_caught(cl);
		outcome = send_claim(cl, &retry);
		check_caught(cl);
		switch (outcome) {
		case CLAIM_GRANTED:
			return;
		case CLAIM_NOT_FREE:
			exit_busy(cl);
		case CLAIM_IN_LINE:
			tell_delay(cl, &delay, CAUSE_LINE, retry.deadline);
			client_begin(cl->client);	/* errors are over */
			look(cl, retry.deadline);
			break;
		case CLAIM_LATE:
			client_set_error(cl->client, "the lock was granted, "
			    "but the answer took half of its ttl (see -t)");
			tell_delay(cl, &delay, CAUSE_CLUSTER, retry.deadline);
			break;
		case CLAIM_UNANSWERED:
			tell_delay(cl, &delay, CAUSE_CLUSTER, retry.deadline);
			(void)retry_pause(&retry);
			break;
		}
	} while (!mono_passed(retry.deadline));
	exit_out_of_time(cl, outcome);
}

static void
get(struct claim *cl)
{
	cl->ttl_ns = cl->opt->ttl_ns > 0 ? cl->opt->ttl_ns : TTL_NS;
	if (cl->ttl_ns < TTL_MIN_NS)
		errx(EX_USAGE, "-t must be at least 500ms");
	make_owner(cl);
	ctl_catch();
	obtain(cl);
	ctl_block(NULL);		/* from here on, signals are for the command */
	check_caught(cl);
}

static void
tell_swept(const struct claim *cl)
{
	if (cl->opt->quiet || !(cl->opt->verbose || isatty(STDERR_FILENO)))
		return;
	warnx("%s: ended the processes that the command left running; to "
	    "start a daemon under a lock, use lock --hold and unlock",
	    cl->name);
}

static int
run(struct client *c, const struct options *opt, const char *name,
    const char *value, char *argv[])
{
	struct claim cl = { .client = c, .opt = opt, .name = name,
	    .value = value, .runs = true };
	struct lease *l = lease_new();
	struct renewal renewal;
	char token[24];
	bool given, lost;
	int rc;

	get(&cl);
	renewal = (struct renewal){ .client = c, .name = name,
	    .owner = cl.owner,
	    .token = cl.token, .ttl_ns = cl.ttl_ns, .sent_ns = cl.sent_ns };
	(void)snprintf(token, sizeof(token), "%" PRId64, cl.token);
	if (setenv("RAFT_LOCK_TOKEN", token, 1) == -1 ||
	    setenv("RAFT_LOCK_NAME", name, 1) == -1)
		err(EX_OSERR, "cannot set the environment");
	client_drop(c);			/* two processes cannot share it */
	rc = lease_run(l, argv, &renewal, opt->quiet);
	if (!lease_empty(l)) {
		warnx("%s: the command left processes that cannot be ended; "
		    "the lock is held until it expires", name);
		return EX_UNKNOWN;
	}
	client_use_learnt(c);
	given = withdraw(&cl);
	lost = lease_lost(l) || cl.gone;
	if (lost)
		warnx("%s: lost while the command ran", name);
	/* After a signal, the rest of the command was about to end anyway. */
	if (lease_swept(l) && !lost && rc < 128)
		tell_swept(&cl);
	if (!given)
		tell_held(&cl);
	/* So that a loop of the shell stops, too. */
	if (rc == 128 + SIGINT && lease_interrupted(l))
		exit_by_signal(SIGINT);
	return given && !lost ? rc : EX_UNKNOWN;
}

/* --- without a command --------------------------------------------------- */

/* Nobody could give back a lock whose token was not printed. */
static int
hold(struct client *c, const struct options *opt, const char *name)
{
	struct claim cl = { .client = c, .opt = opt, .name = name };

	if (opt->ttl_ns == 0)
		ctl_usage("lock --hold needs -t ttl, the time after which the "
		    "lock expires");
	get(&cl);
	if (printf("%" PRId64 "\n", cl.token) < 0 || fflush(stdout) == EOF) {
		warn("stdout");
		if (!withdraw(&cl))
			tell_held(&cl);
		return EX_IOERR;
	}
	if (boot_now_ns() < cl.sent_ns + cl.ttl_ns)
		return EX_OK;
	warnx("%s: the lock was lost before the token was printed", name);
	return EX_UNKNOWN;
}

/* NULL: nobody */
static redisReply *
holder(struct client *c, const char *name)
{
	struct words w = { 0 };
	redisReply *r;

	words_add(&w, "HOLDER");
	words_add(&w, name);
	r = client_read(c, &w);
	if (reply_some(r, REDIS_REPLY_ARRAY, 6))
		return r;
	freeReplyObject(r);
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
ctl_unlock(struct client *c, const struct options *opt, int argc, char *argv[])
{
	struct words w = { 0 };
	redisReply *r, *done = NULL;
	uint64_t token;
	int rc = EX_NO;

	ctl_check_operands(argc, argv, 2, 2);
	if (num_u64(argv[1], 1, INT64_MAX, &token) == -1)
		errx(EX_USAGE, "%s: not a token; give the number that lock "
		    "--hold printed", argv[1]);
	client_set_linear(c);		/* an older holder would be told */
	r = holder(c, argv[0]);
	if (r != NULL && r->element[2]->integer == (int64_t)token) {
		if (is_run(r->element[1]))
			errx(EX_TEMPFAIL, "%s: a command runs under this lock; "
			    "end the command to release the lock", argv[0]);
		words_add(&w, "UNLOCK");
		words_add(&w, argv[0]);
		words_add_bytes(&w, r->element[1]->str, r->element[1]->len);
		done = client_write(c, &w);
		reply_expect(done, REDIS_REPLY_INTEGER, 0);
		rc = done->integer == 1 ? EX_OK : EX_NO;
	}
	freeReplyObject(done);
	freeReplyObject(r);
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
	ctl_column(opt, &b, e->element[0], false);
	ctl_must(buf_put_byte(&b, '\t'));
	ctl_column(opt, &b, e->element[1], false);
	ctl_must(buf_printf(&b, "\t%lld\t", e->element[2]->integer));
	ctl_column(opt, &b, e->element[3], false);
	ctl_must(buf_printf(&b, "\t%lld", e->element[5]->integer));
	ctl_record(opt, &b);
}

/* name, holder, token, value, how many wait */
static int
list_locks(struct client *c, const struct options *opt)
{
	struct words w = { 0 };
	redisReply *r;
	size_t i;
	int rc;

	words_add(&w, "LOCKS");
	r = client_read(c, &w);
	reply_expect(r, REDIS_REPLY_ARRAY, 0);
	for (i = 0; i < r->elements; i++)
		print_lock(opt, r->element[i]);
	if (fflush(stdout) == EOF)
		ctl_stdout_failed();
	rc = r->elements > 0 ? EX_OK : EX_NO;
	freeReplyObject(r);
	return rc;
}

static int
show_elected(struct client *c, const char *name)
{
	redisReply *r = holder(c, name);
	int rc = EX_NO;

	/* A lock has no value: nobody was elected. */
	if (r != NULL && r->element[3]->len > 0) {
		printf("%s\n", r->element[3]->str);
		rc = EX_OK;
	}
	if (fflush(stdout) == EOF)
		ctl_stdout_failed();
	freeReplyObject(r);
	return rc;
}

/* One "--" before the command is skipped. */
static char **
command_of(char *argv[])
{
	if (argv[0] != NULL && strcmp(argv[0], "--") == 0)
		argv++;
	if (argv[0] == NULL)
		ctl_usage("a command is missing after --");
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
ctl_lock(struct client *c, const struct options *opt, int argc, char *argv[])
{
	if (argc == 0 && (opt->hold || wants_command(opt)))
		ctl_usage("name the lock");
	if (argc == 1 && !opt->hold)
		ctl_usage("name the command to run, or use --hold");
	if (argc > 1 && opt->hold)
		ctl_usage("--hold takes no command");
	if (argc == 0)
		return list_locks(c, opt);
	return opt->hold ? hold(c, opt, argv[0]) :
	    run(c, opt, argv[0], NULL, command_of(argv + 1));
}

int
ctl_elect(struct client *c, const struct options *opt, int argc, char *argv[])
{
	char self[320], host[256] = "";

	if (opt->follow) {
		if (argc != 1 || wants_command(opt))
			ctl_usage("-f takes only the name of the election");
		observe_election(c, opt, argv[0]);
	}
	if (argc == 0 || (argc == 1 && wants_command(opt)))
		ctl_usage("name the election and the command to run");
	if (argc == 1)
		return show_elected(c, argv[0]);
	if (opt->value != NULL && opt->value[0] == '\0')
		errx(EX_USAGE, "-m: the value must not be empty");
	if (gethostname(host, sizeof(host) - 1) == -1)
		err(EX_OSERR, "cannot get the host name");
	(void)snprintf(self, sizeof(self), "%s:%d", host, (int)getpid());
	return run(c, opt, argv[0], opt->value != NULL ? opt->value : self,
	    command_of(argv + 1));
}
