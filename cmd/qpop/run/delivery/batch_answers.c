/* batch_answers: read the statuses that a batch has written to descriptor 3. */

#include "batch_answers.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "source_queue.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"

/* We ignore all answers if descriptor 3 has received more bytes than this. */
#define ANSWERS_BYTES_MAX	(4U << 20)
#define ANSWER_LINE_MAX	40U
#define UNANSWERED	(-1)

/* Read one line "record status" into the cnt statuses.  Returns 0, or -1. */
static int
parse_record_status(const char *line, size_t len, int *statuses, size_t cnt)
{
	char text[ANSWER_LINE_MAX], *space;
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
	if (st.st_size > (off_t)ANSWERS_BYTES_MAX) {
		warnx("ignored the command's answers on descriptor 3: more "
		    "than %u bytes", ANSWERS_BYTES_MAX);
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
			    "status): %.*s", (int)MIN(len, ANSWER_LINE_MAX),
			    line);
		left -= (ssize_t)len + 1;
	}
	free(text);
}

/* Return a status or UNANSWERED for each record.  The caller frees them. */
static int *
collect_statuses(int fd, size_t cnt, bool quiet)
{
	int *statuses = calloc(cnt, sizeof(*statuses));

	if (statuses == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < cnt; i++)
		statuses[i] = UNANSWERED;
	read_statuses(fd, statuses, cnt, quiet);
	return statuses;
}

static bool
is_answered_failure(const struct options *options, int status)
{
	return status != UNANSWERED && status != 0 &&
	    !options->policy.is_ok[status];
}

/*
 * Under -k, the good records of a failed command run again for their output.
 * If all records were answered as good, that would never end.
 */
static bool
would_repeat_for_ever(const struct deliveries *batch, const int *statuses,
    size_t cnt)
{
	const struct options *options =
	    TAILQ_FIRST(batch)->source->consumer->options;

	for (size_t i = 0; i < cnt; i++)
		if (statuses[i] == UNANSWERED ||
		    is_answered_failure(options, statuses[i]))
			return false;
	return options->keep_order;
}

void
batch_answers_read(struct deliveries *batch, int fd, bool quiet)
{
	size_t cnt = deliveries_count_messages(batch), index = 0;
	int *statuses = collect_statuses(fd, cnt, quiet);
	struct delivery *delivery;

	if (would_repeat_for_ever(batch, statuses, cnt)) {
		free(statuses);
		return;
	}
	deliveries_unbundle(batch);
	TAILQ_FOREACH(delivery, batch, link) {
		int status = statuses[index++];

		if (status == UNANSWERED)
			continue;
		delivery->facts.has_answer = true;
		delivery->facts.answer = (uint8_t)status;
	}
	free(statuses);
}

/* statuses has one entry for each message.  Returns true after a warning. */
static bool
warn_of_failures(const struct delivery *delivery, const int *statuses)
{
	const struct source *source = delivery->source;
	struct payload_cursor cursor = { 0 };
	bool has_warned = false;

	for (size_t i = 0; delivery_next_payload(delivery, &cursor); i++) {
		if (!is_answered_failure(source->consumer->options,
		    statuses[i]))
			continue;
		source_warn_of_message(source, delivery->message.seq + i,
		    "status %d on " "descriptor 3, but acknowledged%s",
		    statuses[i],
		    delivery_preview_payload(delivery, cursor.data,
		    cursor.len));
		has_warned = true;
	}
	return has_warned;
}

void
batch_answers_warn_if_ignored(const struct deliveries *batch, int fd)
{
	static bool has_explained;
	const struct delivery *delivery;
	bool has_warned = false;
	size_t index = 0;
	int *statuses;

	if (lseek(fd, 0, SEEK_END) == 0)
		return;
	statuses = collect_statuses(fd, deliveries_count_messages(batch), true);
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
