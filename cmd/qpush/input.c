/*
 * input: records of standard input, read and framed while the last
 * batch is being stored.
 *
 * The thread holds the batch while it adds (BUSY) and lets go of it while it
 * waits (PARKED): in read(2), so that a lone message goes on its way at once,
 * or because all batches are full.  So what arrives while the disk is busy is
 * stored with the next sync, and a slow disk gets larger syncs.
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/chain/confirm.h"
#include "lib/chain/rescue.h"
#include "lib/os/thread.h"

#define PIPE_BYTES	(1 << 20)

/* --- a stream ------------------------------------------------------------ */

int
source_init(struct source *s, int fd, const struct frame *how,
    size_t record_max, struct failure *f)
{
	memset(s, 0, sizeof(*s));
	s->fd = fd;
	s->cap = BATCH_BYTES;
	if ((s->data = malloc(s->cap)) == NULL)
		return fail_errno(f, "cannot read the input", errno);
	frame_reader_init(&s->frames, how, record_max);
	/* Only fails where it is no pipe, or the user has too many of them. */
	(void)fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES);
	return 0;
}

void
source_release(struct source *s)
{
	free(s->data);
	s->data = NULL;
	buf_release(&s->titles);
}

/* Room for more: what was used goes, or the record grows. */
static int
source_room(struct source *s, struct failure *f)
{
	size_t cap = s->cap;
	unsigned char *p;

	if (s->from > 0) {
		memmove(s->data, s->data + s->from, s->to - s->from);
		s->to -= s->from;
		s->from = 0;
	}
	if (s->to < s->cap)
		return 0;
	if (__builtin_mul_overflow(cap, 2, &cap) ||
	    (p = realloc(s->data, cap)) == NULL)
		return fail_errno(f, "cannot read the input", ENOMEM);
	s->data = p;
	s->cap = cap;
	return 0;
}

/* The position in the input at which the next record begins. */
static uint64_t
locate_next_record(const struct source *s)
{
	return s->bytes - (s->to - s->from);
}

/* ^C ends the producer too, perhaps in the middle of a record. */
static bool
is_cut_short(struct source *s)
{
	if (qpush_signal_sent())
		return true;
	if (s->from == s->to || !confirm_is_torn(locate_next_record(s)))
		return false;
	warnx("qpop ended in the middle of a record, which is not stored");
	s->from = s->to;
	return true;
}

int
source_fill(struct source *s, struct failure *f)
{
	struct pollfd fds[3] = {
		{ .fd = s->fd, .events = POLLIN },
		{ .fd = qpush_wake_fd(), .events = POLLIN },
		{ .fd = nameless_fd(), .events = POLLIN },
	};
	ssize_t n;

	if (source_room(s, f) == -1)
		return -1;
	if (poll(fds, 3, -1) == -1) {
		if (errno == EINTR)
			return 0;
		return fail_errno(f, "cannot wait for events", errno);
	}
	/* Even without qpop, an input that has ended is not cut short. */
	if (fds[1].revents != 0 ||
	    (fds[2].revents != 0 && fds[0].revents != POLLHUP)) {
		s->eof = s->interrupted = true;
		return 0;
	}
	n = confirm_read(s->fd, s->data + s->to, s->cap - s->to);
	if (n == -1) {
		if (errno == EINTR || errno == EAGAIN)
			return 0;
		return fail(f, EX_IOERR, "stdin: %s",
		    strerror(errno));
	}
	if (n == 0) {
		s->eof = true;
		s->interrupted = is_cut_short(s);
		if (!s->interrupted)
			nameless_note_end_of_input();
	}
	s->to += (size_t)n;
	s->bytes += (uint64_t)n;
	return 0;
}

static void
report_skipped(struct maker *m, enum table_result result)
{
	const struct table *table = &m->table;

	if (m->o->quiet)
		return;
	if (result == TABLE_HEADER && table->titles > 0)
		warnx("line %" PRIu64 " is the header; skipped %u row%s above "
		    "it", table->line, table->titles,
		    table->titles == 1 ? "" : "s");
	if (result == TABLE_HEADER_AGAIN && !m->told_header_again) {
		warnx("line %" PRIu64 " repeats the header; such rows are "
		    "skipped", table->line);
		m->told_header_again = true;
	}
}

/* In a chain, a row above the header may be the rest of an earlier table. */
static int
remember_title(struct source *s, const struct table *table, size_t len)
{
	if (table->titles == s->titles_cnt || !confirm_is_wanted())
		return 0;
	s->titles_cnt = table->titles;
	return buf_put(&s->titles, s->data + s->from, len);
}

/* A row of a table can span lines, so the table finds its own records. */
static int
next_row(struct source *s, struct maker *m, struct frame_record *rec,
    struct failure *f)
{
	enum table_result result;

	m->table.row_max = s->frames.max;
	do {
		result = table_next(&m->table, s->data + s->from,
		    s->to - s->from, s->eof && !s->interrupted, rec);
		if (result == TABLE_MORE)
			return 0;
		if (result == TABLE_BAD)
			return fail(f, EX_DATAERR, "%s", m->table.why);
		if (result == TABLE_NO_MEMORY ||
		    remember_title(s, &m->table, rec->used) == -1)
			return fail_errno(f, "cannot read the table", ENOMEM);
		report_skipped(m, result);
		s->from += rec->used;
	} while (result != TABLE_ROW);
	m->line = m->table.line;
	return 1;
}

int
source_next(struct source *s, struct maker *m, struct frame_record *rec,
    struct failure *f)
{
	char size[24];
	int rc;

	if (selects_by(m->o, FIELD_COLUMN))
		return next_row(s, m, rec, f);
	rc = frame_next(&s->frames, s->data + s->from, s->to - s->from,
	    s->eof && !s->interrupted, rec);
	if (rc == 0)
		return 0;
	m->line++;
	if (rc == 1) {
		s->from += rec->used;
		return 1;
	}
	if (errno == EMSGSIZE)
		return fail_record(f, m, "longer than max-message (%s)",
		    num_format_size(m->max_message, size, sizeof(size)));
	return fail_record(f, m, "the input ends in the middle of this record");
}

/* --- the thread ---------------------------------------------------------- */

/* Let the batch be taken; when it is full, go on with the next one. */
static bool
park(struct input *in, bool full)
{
	bool stop;

	confirm_submit_milestones();
	pthread_mutex_lock(&in->lock);
	if (full) {
		in->full++;
		in->filling = (in->filling + 1) % BATCHES_MAX;
	}
	in->state = INPUT_PARKED;
	pthread_cond_broadcast(&in->changed);
	while (in->full == BATCHES_MAX && !in->stop)
		pthread_cond_wait(&in->changed, &in->lock);
	stop = in->stop;
	pthread_mutex_unlock(&in->lock);
	return !stop;
}

/* Have the batch again. */
static void
unpark(struct input *in)
{
	pthread_mutex_lock(&in->lock);
	in->state = INPUT_BUSY;
	pthread_mutex_unlock(&in->lock);
	in->maker.max_message = in->max_message;
	in->maker.now_ns = wall_now_ns();
	in->source.frames.max = maker_record_max(&in->maker);
}

static int
add_milestone(struct input *in, uint64_t position)
{
	if (confirm_add_milestone(in->maker.records, position) == -1)
		return fail_errno(&in->failure, "cannot read the input", errno);
	return 0;
}

/*
 * A short cut for lines that need only a copy.  It stops at a full batch
 * and before anything unusual, which source_next() and maker_add() then meet.
 */
static int
add_plain_records(struct input *in, bool confirms_each)
{
	struct queue_batch *batch = &in->batches[in->filling];
	struct source *s = &in->source;
	struct maker *m = &in->maker;

	while (batch->len < BATCH_BYTES) {
		const unsigned char *line = s->data + s->from;
		const unsigned char *end = memchr(line, s->frames.how.delim,
		    s->to - s->from);
		size_t len;

		if (end == NULL)
			break;
		len = (size_t)(end - line);
		if (len > m->max_message ||
		    queue_batch_add_plain(batch, line, len, m->now_ns) == -1)
			break;
		s->from += len + 1;
		m->line++;
		m->records++;
		if (confirms_each &&
		    add_milestone(in, locate_next_record(s)) == -1)
			return -1;
	}
	return 0;
}

/* Add all records that are there: 0, 1 stopped, -1. */
static int
add_records(struct input *in)
{
	struct source *s = &in->source;
	bool confirms_each = confirm_is_wanted();
	bool is_plain = maker_is_plain(&in->maker);
	struct frame_record rec;
	int rc;

	while ((rc = source_next(s, &in->maker, &rec, &in->failure)) == 1) {
		in->maker.unended = rec.used == rec.len;
		if (maker_add(&in->maker, &in->batches[in->filling], rec.data,
		    rec.len, &in->failure) == -1)
			return -1;
		if (confirms_each &&
		    add_milestone(in, locate_next_record(s)) == -1)
			return -1;
		if (is_plain && add_plain_records(in, confirms_each) == -1)
			return -1;
		if (in->batches[in->filling].len < BATCH_BYTES)
			continue;
		if (!park(in, true))
			return 1;
		unpark(in);
	}
	if (rc == -1)
		return -1;
	/* Output without a final delimiter must not keep its qpop waiting. */
	if (confirm_add_fragment(in->maker.records, s->bytes,
	    s->data + s->from, s->to - s->from) == -1)
		return fail_errno(&in->failure, "cannot read the input", errno);
	return 0;
}

static void *
input_main(void *arg)
{
	struct input *in = arg;
	int rc;

	do {
		if (!park(in, false))
			break;
		rc = source_fill(&in->source, &in->failure);
		unpark(in);
		if (rc == 0)
			rc = add_records(in);
	} while (rc == 0 && !in->source.eof);

	confirm_submit_milestones();
	pthread_mutex_lock(&in->lock);
	in->state = INPUT_ENDED;
	pthread_cond_broadcast(&in->changed);
	pthread_mutex_unlock(&in->lock);
	return NULL;
}

int
input_start(struct input *in, const struct options *o, int fd,
    uint64_t max_message, struct failure *f)
{
	int error;

	memset(in, 0, sizeof(*in));
	maker_init(&in->maker, o, max_message);
	in->max_message = max_message;
	if (source_init(&in->source, fd, &o->how,
	    maker_record_max(&in->maker), f) == -1)
		return -1;
	for (size_t i = 0; i < BATCHES_MAX; i++)
		queue_batch_init(&in->batches[i]);
	pthread_mutex_init(&in->lock, NULL);
	pthread_cond_init(&in->changed, NULL);
	in->state = INPUT_BUSY;
	if (thread_start(&in->thread, input_main, in, NULL) == -1) {
		error = errno;
		source_release(&in->source);
		return fail_errno(f, "cannot start a thread", error);
	}
	return 0;
}

int
input_take(struct input *in, struct queue_batch *b, bool *more)
{
	struct queue_batch empty = *b, *first = &in->batches[in->first];
	int got = 0;

	pthread_mutex_lock(&in->lock);
	/* A full one can be taken at any time. */
	while (in->full == 0 && (in->state == INPUT_BUSY ||
	    (in->state == INPUT_PARKED && first->count == 0)))
		pthread_cond_wait(&in->changed, &in->lock);
	if (first->count > 0) {
		*b = *first;
		*first = empty;
		got = 1;
	}
	if (in->full > 0) {
		in->first = (in->first + 1) % BATCHES_MAX;
		in->full--;
		pthread_cond_broadcast(&in->changed);
	}
	*more = in->full > 0;
	pthread_mutex_unlock(&in->lock);
	return got;
}

void
input_stop(struct input *in)
{
	pthread_mutex_lock(&in->lock);
	in->stop = true;
	pthread_cond_broadcast(&in->changed);
	pthread_mutex_unlock(&in->lock);
	qpush_wake();
	pthread_join(in->thread, NULL);
	rescue_confirmed_input("qpush", &in->source.titles);
	source_release(&in->source);
	for (size_t i = 0; i < BATCHES_MAX; i++)
		queue_batch_release(&in->batches[i]);
	maker_release(&in->maker);
	pthread_mutex_destroy(&in->lock);
	pthread_cond_destroy(&in->changed);
}
