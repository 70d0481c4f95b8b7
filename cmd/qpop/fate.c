/*
 * fate: what the end of a command means for its messages.
 *
 *	0		acknowledged
 *	75, 111		again later, the try does not count
 *	65, 100		dead at once
 *	126, 127, 255	as anything else, but qpop stops
 *	anything else	again later, or dead after the last try
 *
 * The status of a command that we stopped, by -T or by a signal, means nothing:
 * the command may have exited cleanly with its work half done.  A message whose
 * output was lost is not done either.  A worker's answer stands for the status; its
 * own exit status means nothing.
 *
 * A command with a batch that does not exit with 0 may have written the status of
 * single records to descriptor 3, as lines "record status".
 */

#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "lib/random.h"
#include "run.h"

#define STATUS_LATER	111		/* qmail's 75 */
#define STATUS_HARD	100		/* qmail's 65 */
#define STATUS_STOP	255		/* xargs's */
#define BACKOFF_MAX	(600 * NUM_NS_PER_S)
#define LINES_MAX	(4U << 20)	/* bytes read from descriptor 3 */
#define LINE_MAX_LEN	40U
#define FAILURES_MAX	65536U		/* that a later try may make good */
#define UNSAID		INT_MIN		/* of a record, on descriptor 3 */

/* A status as struct queue_fate has it: exit status, or -signal. */
static int
status_of(const struct slot *s)
{
	return WIFSIGNALED(s->status) ? -WTERMSIG(s->status) :
	    WEXITSTATUS(s->status);
}

/* min(10 m, base x 2^(attempt-1)) x random[0.5,1] */
static int64_t
backoff_ns(int64_t base_ns, uint32_t attempt)
{
	int64_t ns = base_ns < BACKOFF_MAX ? base_ns : BACKOFF_MAX;

	for (uint32_t k = 1; k < attempt && ns > 0 && ns < BACKOFF_MAX; k++)
		ns = ns < BACKOFF_MAX / 2 ? ns * 2 : BACKOFF_MAX;
	/* Milliseconds are fine enough for chance. */
	return ns / 2 + ns / 2 / 1000 * (int64_t)(random64() % 1001);
}

/* --- descriptor 3 -------------------------------------------------------- */

/* "record status": 0, or -1. */
static int
read_line(const char *line, size_t len, size_t cnt, int *statuses)
{
	char text[LINE_MAX_LEN], *space;
	uint64_t record, status;

	if (len >= sizeof(text) || memchr(line, '\0', len) != NULL)
		return -1;
	memcpy(text, line, len);
	text[len] = '\0';
	if ((space = strchr(text, ' ')) == NULL)
		return -1;
	*space = '\0';
	if (num_u64(text, 1, cnt, &record) == -1 ||
	    num_u64(space + 1, 0, STATUS_STOP, &status) == -1)
		return -1;
	statuses[record - 1] = (int)status;
	return 0;
}

/* Set the statuses that the command reported; leave the others alone. */
static int
read_statuses(const struct run *r, const struct slot *s, int *statuses)
{
	struct stat st;
	char *text, *p, *end, *nl;
	size_t len;
	ssize_t n;

	if (fstat(s->fate_fd, &st) == -1 || st.st_size == 0)
		return 0;
	len = (size_t)st.st_size;
	/* A later line may correct an earlier one, so a part is no use. */
	if (len > LINES_MAX) {
		warnx("descriptor 3: ignored: more than %u bytes", LINES_MAX);
		return 0;
	}
	if ((text = malloc(len)) == NULL)
		return -1;
	n = fsdur_pread_all(s->fate_fd, text, len, 0);
	for (p = text, end = text + (n > 0 ? n : 0); p < end; p = nl + 1) {
		nl = memchr(p, '\n', (size_t)(end - p));
		if (nl == NULL)
			break;		/* not finished: 1 may be 12 */
		if (read_line(p, (size_t)(nl - p), s->cnt, statuses) == -1 &&
		    !r->o->quiet)
			warnx("descriptor 3: not \"record status\": %.*s",
			    nl - p < 40 ? (int)(nl - p) : 40, p);
	}
	free(text);
	return 0;
}

/* --- what has failed so far ---------------------------------------------- */

static int
compare_seq(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static void
forget_failure(struct run *r, uint64_t seq)
{
	uint64_t **node = tfind(&seq, &r->failures, compare_seq), *found;

	if (node == NULL)
		return;
	found = *node;
	(void)tdelete(&seq, &r->failures, compare_seq);
	free(found);
	r->failures_cnt--;
}

/* The try failed; a later one may succeed. */
static void
note_failure(struct run *r, uint64_t seq)
{
	uint64_t *key, **node;

	if (tfind(&seq, &r->failures, compare_seq) != NULL)
		return;
	key = malloc(sizeof(*key));
	node = NULL;
	if (key != NULL && r->failures_cnt < FAILURES_MAX) {
		*key = seq;
		node = tsearch(key, &r->failures, compare_seq);
	}
	if (node == NULL) {
		free(key);
		r->failed = true;	/* for good */
		return;
	}
	r->failures_cnt++;
}

void
fate_release(struct run *r)
{
	tdestroy(r->failures, free);
	r->failures = NULL;
}

static void
count(struct run *r, const struct queue_fate *f)
{
	r->failed |= f->kind == QUEUE_DIE;
	if (f->kind == QUEUE_DIE || f->kind == QUEUE_ACK)
		forget_failure(r, f->seq);
	else
		note_failure(r, f->seq);
}

/* --- one message --------------------------------------------------------- */

static const char *
describe(int status, char *buf, size_t len)
{
	if (status < 0)
		(void)snprintf(buf, len, "killed by SIG%s",
		    sigabbrev_np(-status) == NULL ? "?" :
		    sigabbrev_np(-status));
	else
		(void)snprintf(buf, len, "exit status %d", status);
	return buf;
}

static void
tell(const struct run *r, const struct queue_fate *f, const struct taken *t)
{
	char what[40], delay[32];

	(void)describe(f->status, what, sizeof(what));
	if (f->kind == QUEUE_DIE && !r->o->quiet)
		warnx("message %" PRIu64 ": %s in try %" PRIu32 ": dead (%s)",
		    f->seq, what, t->attempt, f->reason);
	else if (f->kind == QUEUE_BACK && r->o->verbose)
		warnx("message %" PRIu64 ": %s: put back", f->seq, what);
	else if (f->kind != QUEUE_ACK && r->o->verbose)
		warnx("message %" PRIu64 ": %s in try %" PRIu32
		    ": again in %s", f->seq, what, t->attempt,
		    num_format_duration(f->due_ns - wall_now_ns(), delay,
		    sizeof(delay)));
}

static void
later(const struct run *r, const struct taken *t, struct queue_fate *f)
{
	int64_t base = r->o->has_backoff ? r->o->backoff_ns :
	    r->limits.backoff_ns;

	f->due_ns = queue_due(r->c->q, backoff_ns(base, t->attempt));
}

static void
counted(const struct run *r, const struct slot *s, const struct taken *t,
    struct queue_fate *f)
{
	uint64_t tries = r->o->has_tries ? r->o->tries : r->limits.tries;

	if (tries == 0 || t->attempt < tries) {
		f->kind = QUEUE_RETRY;
		later(r, t, f);
		return;
	}
	f->kind = QUEUE_DIE;
	f->reason = s->late ? "time limit" : s->unanswered ? "no answer" :
	    "tries";
}

/* These statuses ask us to take no more messages. */
static void
stop(struct run *r, const struct queue_fate *f)
{
	char what[40];

	if (r->stop_status != 0 || (f->status != EX_CANNOTRUN &&
	    f->status != EX_NOTFOUND && f->status != STATUS_STOP))
		return;
	r->stop_status = f->status == STATUS_STOP ? EX_STOPPED : f->status;
	warnx("message %" PRIu64 ": %s: taking no more messages", f->seq,
	    describe(f->status, what, sizeof(what)));
}

/* named: the command reported the status of this message on descriptor 3. */
static void
decide(struct run *r, const struct slot *s, const struct taken *t, bool named,
    struct queue_fate *f)
{
	bool late = (s->late || s->unanswered) && !named;
	bool back = s->lost || (s->put_back && !named);
	bool done = f->status == 0 && !late && !back;

	if (done || r->o->once) {
		f->kind = QUEUE_ACK;
		r->failed |= !done && !s->put_back;
	} else if (back || s->put_back || r->out_gone) {
		f->kind = QUEUE_BACK;
	} else if (!late && (f->status == EX_TEMPFAIL ||
	    f->status == STATUS_LATER)) {
		f->kind = QUEUE_RETRY_UNCOUNTED;
		later(r, t, f);
	} else if (!late && (f->status == EX_DATAERR ||
	    f->status == STATUS_HARD)) {
		f->kind = QUEUE_DIE;
		f->reason = "rejected";
	} else {
		counted(r, s, t, f);
	}
	if (f->kind == QUEUE_DIE && s->worker.answer.reason[0] != '\0')
		f->reason = s->worker.answer.reason;
	if (!late && !back && !r->out_gone)
		stop(r, f);
}

void
fate_died(void *run, uint64_t seq, uint32_t tries)
{
	struct run *r = run;

	r->failed = true;
	forget_failure(r, seq);
	if (!r->o->quiet)
		warnx("message %" PRIu64 ": not done after try %" PRIu32
		    ": dead (tries)", seq, tries);
}

/* --- all of a command ---------------------------------------------------- */

static void
look_again(const void *node, VISIT which, void *run)
{
	struct run *r = run;

	if ((which == postorder || which == leaf) && !r->failed)
		r->failed = take_waits(r->c, **(uint64_t *const *)node);
}

/* Another consumer may have finished the message meanwhile. */
bool
fate_in_vain(struct run *r)
{
	twalk_r(r->failures, look_again, r);
	return r->failed;
}

/*
 * An administrator ended the claim.  A message that still waits was not
 * acknowledged; any other was cancelled, and has not failed.
 */
static void
taken_away(struct run *r, const struct queue_fate *fates, size_t cnt)
{
	for (size_t i = 0; i < cnt; i++) {
		if (!fates[i].stale)
			continue;
		if (!r->o->quiet)
			warnx("%s: message %" PRIu64 " was taken away from its "
			    "command", r->o->path, fates[i].seq);
		if (!take_waits(r->c, fates[i].seq))
			forget_failure(r, fates[i].seq);
		else if (fates[i].kind == QUEUE_ACK)
			r->failed = true;
	}
}

static void
settle(struct run *r, struct slot *s, struct queue_fate *fates,
    size_t cnt)
{
	if (queue_settle_each(r->c->q, s->claim, fates, cnt) == 0)
		return;
	if (errno == ESTALE)
		taken_away(r, fates, cnt);
	else
		take_failed(r->c, "a message will come again");
}

/* The end of stderr, then the worker's reason if a dead letter cuts it short. */
static size_t
last_words(const struct slot *s, unsigned char output[QUEUE_OUTPUT_MAX])
{
	const struct answer *a = &s->worker.answer;
	size_t len = relay_tail(s, output), more, keep;

	if (a->text == NULL || strcmp(a->text, a->reason) == 0)
		return len;
	more = strnlen(a->text, QUEUE_OUTPUT_MAX / 2);
	keep = len + more > QUEUE_OUTPUT_MAX ? QUEUE_OUTPUT_MAX - more : len;
	memmove(output, output + len - keep, keep);
	memcpy(output + keep, a->text, more);
	return keep + more;
}

void
fate_settle(struct run *r, struct slot *s)
{
	struct queue_fate *fates = calloc(s->cnt, sizeof(*fates));
	int *statuses = calloc(s->cnt, sizeof(*statuses));
	unsigned char output[QUEUE_OUTPUT_MAX];
	size_t output_len = 0;
	bool tailed = false;

	if (fates == NULL || statuses == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < s->cnt; i++)
		statuses[i] = UNSAID;
	if (r->o->batch > 1 && (status_of(s) != 0 || s->late ||
	    s->put_back) && read_statuses(r, s, statuses) == -1)
		err(EX_OSERR, NULL);
	/* It may have failed because nobody reads our output. */
	if (status_of(s) != 0 && relay_gone())
		r->out_gone = true;
	queue_limits(r->c->q, &r->limits);
	for (size_t i = 0; i < s->cnt; i++) {
		struct queue_fate *f = &fates[i];

		f->seq = s->taken[i].seq;
		f->status = statuses[i] == UNSAID ? status_of(s) :
		    statuses[i];
		decide(r, s, &s->taken[i], statuses[i] != UNSAID, f);
		if (f->kind == QUEUE_DIE) {
			if (!tailed)
				output_len = last_words(s, output);
			tailed = true;
			f->output = output;
			f->output_len = output_len;
		}
		count(r, f);
		tell(r, f, &s->taken[i]);
	}
	settle(r, s, fates, s->cnt);
	free(fates);
	free(statuses);
}

void
fate_refused(struct run *r, struct slot *s)
{
	struct queue_fate f = { .seq = s->taken[0].seq,
	    .kind = r->o->once ? QUEUE_ACK : QUEUE_DIE, .status = EX_DATAERR,
	    .reason = s->refused };

	r->failed = true;
	forget_failure(r, f.seq);
	if (!r->o->quiet)
		warnx("message %" PRIu64 ": cannot be %s: %s (%s)", f.seq,
		    r->o->worker ? "a record" : "an argument",
		    r->o->once ? "lost" : "dead", f.reason);
	settle(r, s, &f, 1);
}

void
fate_put_back(struct run *r, struct slot *s, const struct taken *taken,
    size_t cnt)
{
	struct queue_fate *fates;

	if (cnt == 0)
		return;
	if ((fates = calloc(cnt, sizeof(*fates))) == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < cnt; i++)
		fates[i] = (struct queue_fate){ .seq = taken[i].seq,
		    .kind = QUEUE_BACK };
	settle(r, s, fates, cnt);
	free(fates);
}
