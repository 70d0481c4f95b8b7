/* retry_policy: see retry_policy.h. */

#include "retry_policy.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "source.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/base/random.h"
#include "lib/base/utf8.h"
#include "lib/os/durable_file.h"

#define QMAIL_LATER	111
#define QMAIL_NEVER	100
#define XARGS_STOP	255
#define BACKOFF_MAX_NS	(600 * NUM_NS_PER_S)
#define REPORTS_MAX	(4U << 20)	/* bytes read from descriptor 3 */
#define REPORT_LINE_MAX	40U
#define STATUS_TEXT_MAX	40U
#define SHOWN_MAX	48U		/* bytes of a dead letter */
#define UNREPORTED	(-1)

/* --- the fate ------------------------------------------------------------ */

int
outcome_read_status(const struct options *options, int wait_status)
{
	if (WIFSIGNALED(wait_status))
		return -WTERMSIG(wait_status);
	if (options->is_ok[WEXITSTATUS(wait_status)])
		return 0;
	return WEXITSTATUS(wait_status);
}

/* The wait doubles with each attempt, and is cut at random by up to half. */
static int64_t
choose_backoff_ns(int64_t base_ns, uint32_t attempt)
{
	int64_t ns = MIN(base_ns, BACKOFF_MAX_NS);

	for (uint32_t i = 1; i < attempt && ns > 0 && ns < BACKOFF_MAX_NS; i++)
		ns = MIN(2 * ns, BACKOFF_MAX_NS);
	return ns / 2 + ns / 2 / 1000 * (int64_t)(random64() % 1001);
}

void
outcome_check_backoff(const struct options *options, int64_t base_ns)
{
	static bool was_said;

	if (base_ns <= BACKOFF_MAX_NS || was_said || options->once)
		return;
	if (options->quiet || (!options->verbose && !isatty(STDERR_FILENO)))
		return;
	was_said = true;
	warnx("%s is limited to 10 minutes; for a longer wait, call \"qctl "
	    "snooze\" in the job",
	    options->has_backoff ? "-B" : "the queue's backoff");
}

static int64_t
choose_due_ns(const struct delivery *delivery)
{
	const struct consumer *consumer = delivery->source->consumer;
	/* This also reads the queue's clock, which queue_due() needs. */
	int64_t base_ns = source_read_limits(delivery->source).backoff_ns;

	if (delivery->is_snoozed && delivery->snooze.due_ns > wall_now_ns())
		return delivery->snooze.due_ns;
	if (delivery->is_snoozed)
		return queue_due(consumer->q, delivery->snooze.delay_ns);
	outcome_check_backoff(consumer->o, base_ns);
	return queue_due(consumer->q,
	    choose_backoff_ns(base_ns, delivery->message.attempt));
}

static bool
is_rejected(const struct delivery *delivery)
{
	if (delivery->end != END_BY_ITSELF)
		return delivery->end == END_REFUSED;
	return delivery->status == EX_DATAERR ||
	    delivery->status == QMAIL_NEVER;
}

static enum queue_fate_kind
choose_fate(const struct delivery *delivery)
{
	bool by_itself = delivery->end == END_BY_ITSELF;
	int status = delivery->status;
	uint64_t tries;

	if (delivery->source->consumer->o->once || (by_itself && status == 0))
		return QUEUE_ACK;
	if (delivery->is_snoozed && delivery->end == END_INTERRUPTED)
		return QUEUE_RETRY_UNCOUNTED;
	if (end_spares_message(delivery->end))
		return QUEUE_BACK;
	if (by_itself && (status == EX_TEMPFAIL || status == QMAIL_LATER))
		return QUEUE_RETRY_UNCOUNTED;
	if (is_rejected(delivery))
		return QUEUE_DIE;
	tries = source_read_limits(delivery->source).tries;
	if (tries == 0 || delivery->message.attempt < tries)
		return QUEUE_RETRY;
	return QUEUE_DIE;
}

static const char *
name_cause_of_death(const struct delivery *delivery)
{
	if (delivery->reason[0] != '\0')
		return delivery->reason;
	if (delivery->end == END_TIME_LIMIT)
		return "time limit";
	if (delivery->end == END_NO_ANSWER)
		return "no answer";
	return is_rejected(delivery) ? "rejected" : "tries";
}

/* A dead letter keeps the end of stderr, followed by a worker's long reason. */
static void
attach_last_output(struct delivery *delivery, const struct errlog *errlog)
{
	unsigned char output[QUEUE_OUTPUT_MAX];
	const char *reason = "";
	size_t len, reason_len;

	if (delivery->long_reason != NULL)
		reason = delivery->long_reason;
	reason_len = strnlen(reason, sizeof(output) / 2);
	len = errlog_read_tail(errlog, delivery->stderr_from, output,
	    sizeof(output) - reason_len);
	delivery->output = malloc(len + reason_len + 1);
	if (delivery->output == NULL)
		err(EX_OSERR, NULL);
	memcpy(delivery->output, output, len);
	memcpy(delivery->output + len, reason, reason_len);
	delivery->fate.output = delivery->output;
	delivery->fate.output_len = len + reason_len;
}

static void
describe_status(int status, char text[STATUS_TEXT_MAX])
{
	const char *name;

	if (status >= 0) {
		(void)snprintf(text, STATUS_TEXT_MAX, "exit status %d", status);
		return;
	}
	name = sigabbrev_np(-status);
	if (name == NULL)
		name = "?";
	(void)snprintf(text, STATUS_TEXT_MAX, "killed by SIG%s", name);
}

/*
 * Return ": " and the start of one of the delivery's payloads for a terminal;
 * logs get "".  A payload that was dropped is NULL.
 */
static const char *
show_payload(const struct delivery *delivery, const char *start, size_t whole)
{
	static char text[SHOWN_MAX + sizeof(": ...")];
	size_t most = MIN(whole, SHOWN_MAX), len = 0;

	if (whole == 0 || !isatty(STDERR_FILENO))
		return "";
	if (start == NULL)
		start = delivery->small;
	while (len < most && start[len] != '\n' && start[len] != '\0') {
		size_t size = utf8_next(start + len, most - len);

		if (size == 0)
			break;
		len += size;
	}
	(void)snprintf(text, sizeof(text), ": %.*s%s", (int)len, start,
	    len < whole ? "..." : "");
	return text;
}

static const char *
show_message(const struct delivery *delivery)
{
	return show_payload(delivery, delivery->message.payload,
	    delivery->message.payload_len);
}

static void
report_unusable_message(const struct delivery *delivery)
{
	const struct options *options = delivery->source->consumer->o;
	const char *form = options->worker ? "a record" : "an argument";
	const char *fate = options->once ? "lost" : "dead";

	if (!options->quiet)
		source_warn(delivery->source, delivery->message.seq,
		    "cannot be %s: %s (%s)%s", form, fate, delivery->reason,
		    show_message(delivery));
}

static void
report_failure(const struct delivery *delivery)
{
	const struct source *source = delivery->source;
	const struct options *options = source->consumer->o;
	const struct queue_fate *fate = &delivery->fate;
	uint32_t attempt = delivery->message.attempt;
	uint64_t seq = delivery->message.seq;
	char status[STATUS_TEXT_MAX], delay[32];

	describe_status(delivery->status, status);
	if (fate->kind == QUEUE_DIE) {
		if (!options->quiet)
			source_warn(source, seq, "%s in try %" PRIu32
			    ": dead (%s)%s", status, attempt, fate->reason,
			    show_message(delivery));
	} else if (options->verbose && fate->kind == QUEUE_BACK) {
		source_warn(source, seq, "%s: put back", status);
	} else if (options->verbose) {
		(void)num_format_duration(fate->due_ns - wall_now_ns(), delay,
		    sizeof(delay));
		source_warn(source, seq, "%s in try %" PRIu32 ": again in %s",
		    status, attempt, delay);
	}
}

void
outcome_decide(struct delivery *delivery, const struct errlog *errlog)
{
	struct queue_fate *fate = &delivery->fate;

	fate->kind = choose_fate(delivery);
	fate->status = delivery->status;
	if (fate->kind == QUEUE_RETRY || fate->kind == QUEUE_RETRY_UNCOUNTED)
		fate->due_ns = choose_due_ns(delivery);
	if (fate->kind == QUEUE_DIE) {
		fate->reason = name_cause_of_death(delivery);
		if (delivery->end != END_REFUSED)
			attach_last_output(delivery, errlog);
	}
	if (delivery->end == END_REFUSED)
		report_unusable_message(delivery);
	else if (fate->kind != QUEUE_ACK)
		report_failure(delivery);
}

bool
outcome_is_stop(int status)
{
	return status == EX_CANNOTRUN || status == EX_NOTFOUND ||
	    status == XARGS_STOP;
}

int
outcome_check_stop(const struct delivery *delivery)
{
	int status = delivery->status;

	if (delivery->end != END_BY_ITSELF || !outcome_is_stop(status))
		return 0;
	source_warn(delivery->source, delivery->message.seq,
	    "exit status %d: taking no more messages", status);
	return status == XARGS_STOP ? EX_STOPPED : status;
}

/* --- reports on single records ------------------------------------------- */

/* Read one line "record status" into the cnt statuses.  Returns 0, or -1. */
static int
parse_record_status(const char *line, size_t len, int *statuses, size_t cnt)
{
	char text[REPORT_LINE_MAX], *space;
	uint64_t record, status;

	if (len >= sizeof(text) || memchr(line, '\0', len) != NULL)
		return -1;
	memcpy(text, line, len);
	text[len] = '\0';
	space = strchr(text, ' ');
	if (space == NULL)
		return -1;
	*space = '\0';
	if (num_u64(text, 1, cnt, &record) == -1 ||
	    num_u64(space + 1, 0, UINT8_MAX, &status) == -1)
		return -1;
	statuses[record - 1] = (int)status;
	return 0;
}

static void
read_statuses(int fd, int *statuses, size_t cnt, bool quiet)
{
	const char *line, *newline;
	struct stat st;
	ssize_t left;
	char *text;

	if (fstat(fd, &st) == -1 || st.st_size == 0)
		return;
	/* A later line may correct an earlier one, so a part is of no use. */
	if (st.st_size > (off_t)REPORTS_MAX) {
		warnx("ignored the command's answers on descriptor 3: more "
		    "than %u bytes", REPORTS_MAX);
		return;
	}
	text = malloc((size_t)st.st_size);
	if (text == NULL)
		err(EX_OSERR, NULL);
	left = fsdur_pread_all(fd, text, (size_t)st.st_size, 0);
	for (line = text; left > 0; line = newline + 1) {
		size_t len;

		/* A last line without a newline may have been cut short. */
		newline = memchr(line, '\n', (size_t)left);
		if (newline == NULL)
			break;
		len = (size_t)(newline - line);
		if (parse_record_status(line, len, statuses, cnt) == -1 &&
		    !quiet)
			warnx("the command wrote an invalid line to descriptor "
			    "3 (expected a position in the batch and a "
			    "status): %.*s", (int)MIN(len, REPORT_LINE_MAX),
			    line);
		left -= (ssize_t)len + 1;
	}
	free(text);
}

/* Return a status or UNREPORTED for each record.  The caller frees them. */
static int *
collect_statuses(int fd, size_t cnt, bool quiet)
{
	int *statuses = calloc(cnt, sizeof(*statuses));

	if (statuses == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < cnt; i++)
		statuses[i] = UNREPORTED;
	read_statuses(fd, statuses, cnt, quiet);
	return statuses;
}

static bool
is_reported_failure(const struct options *options, int status)
{
	return status != UNREPORTED && status != 0 && !options->is_ok[status];
}

/*
 * Under -k, the good records of a failed command run again for their output.
 * If no record took the blame, that would never end.
 */
static bool
would_repeat_for_ever(const struct deliveries *batch, const int *statuses,
    size_t cnt)
{
	const struct options *options = TAILQ_FIRST(batch)->source->consumer->o;

	for (size_t i = 0; i < cnt; i++)
		if (statuses[i] == UNREPORTED ||
		    is_reported_failure(options, statuses[i]))
			return false;
	return options->keep_order;
}

void
outcome_read_reports(struct deliveries *batch, int fd, bool quiet)
{
	size_t cnt = deliveries_count(batch), index = 0;
	int *statuses = collect_statuses(fd, cnt, quiet);
	struct delivery *delivery;

	if (would_repeat_for_ever(batch, statuses, cnt)) {
		free(statuses);
		return;
	}
	deliveries_split(batch);
	TAILQ_FOREACH(delivery, batch, link) {
		int status = statuses[index++];

		if (status == UNREPORTED)
			continue;
		if (delivery->source->consumer->o->is_ok[status])
			status = 0;
		delivery->status = status;
		/* An interruption may be the cause of a reported failure. */
		if (status == 0 || !end_spares_message(delivery->end))
			delivery->end = END_BY_ITSELF;
	}
	free(statuses);
}

/* The delivery has one status for each of its messages.  True: it warned. */
static bool
warn_of_failures(const struct delivery *delivery, const int *statuses)
{
	const struct source *source = delivery->source;
	struct payload_cursor cursor = { 0 };
	bool has_warned = false;

	for (size_t i = 0; delivery_next_payload(delivery, &cursor); i++) {
		if (!is_reported_failure(source->consumer->o, statuses[i]))
			continue;
		source_warn(source, delivery->message.seq + i, "status %d on "
		    "descriptor 3, but acknowledged%s", statuses[i],
		    show_payload(delivery, cursor.data, cursor.len));
		has_warned = true;
	}
	return has_warned;
}

void
outcome_warn_of_reports(const struct deliveries *batch, int fd)
{
	static bool has_explained;
	const struct delivery *delivery;
	bool has_warned = false;
	size_t index = 0;
	int *statuses;

	if (lseek(fd, 0, SEEK_END) == 0)
		return;
	statuses = collect_statuses(fd, deliveries_count(batch), true);
	TAILQ_FOREACH(delivery, batch, link) {
		if (warn_of_failures(delivery, statuses + index))
			has_warned = true;
		index += delivery->messages_cnt;
	}
	free(statuses);
	if (has_warned && !has_explained) {
		warnx("a command that succeeds acknowledges its whole batch; "
		    "to keep failed messages, end it with exit 1");
		has_explained = true;
	}
}
