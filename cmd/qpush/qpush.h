/*
 * qpush: what its files share; see qpush(1).
 *
 * qpush.c reads the options and pushes operands.  Records of standard input are
 * read by a thread, input.c, made into messages by record.c, and
 * stored batch by batch by store.c, which waits for room; with -A
 * atomic.c stores them all at once.  nameless.c provides the queue of
 * "qpush | qpop".  Keys and ids come from field.c (by number), table/ (by
 * column) and json_field.c (from JSON).
 */
#ifndef CMD_QPUSH_QPUSH_H
#define CMD_QPUSH_QPUSH_H

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include "content_id.h"
#include "cmd/qpush/table/table.h"
#include "lib/base/buf.h"
#include "lib/cli/frame.h"
#include "lib/cli/opt.h"
#include "lib/field/field.h"
#include "lib/qcli/msgjson.h"
#include "lib/queue/produce.h"

#define BATCH_BYTES	(UINT32_C(1) << 20)	/* of a batch, more or less */
#define BATCHES_MAX	8		/* that gather while the disk is busy */

struct options {
	struct frame how;
	bool json, atomic, nosync, quiet, verbose, print_seq;
	bool resume;
	bool needs_last_delimiter;	/* The producer may have been killed. */
	const char *key;		/* -k */
	const char *key_delim;		/* -K */
	size_t key_delim_len;
	unsigned char key_delim_byte;
	struct field key_field, id_field;
	const char *id;			/* -i */
	int64_t delay_ns, due_ns;	/* from now; or wall clock */
	int64_t wait_ns;		/* -1: for ever */
	const struct queue *q;		/* for its clock and its id */
	const char *path;
	bool nameless;			/* The queue is made for one qpop. */
};

static inline bool
may_have_ids(const struct options *o)
{
	return o->json || o->resume || o->id != NULL ||
	    o->id_field.kind != FIELD_NONE;
}

/* Is the user told how many messages were skipped or requeued? */
static inline bool
reports_counts(const struct options *o)
{
	return o->verbose || (!o->quiet && isatty(STDERR_FILENO));
}

/* Is the argument of -F or -I of this kind? */
static inline bool
selects_by(const struct options *o, enum field_kind kind)
{
	return o->key_field.kind == kind || o->id_field.kind == kind;
}

static inline bool
reads_lines(const struct options *o)
{
	return o->how.kind == FRAME_DELIM && o->how.delim == '\n';
}

/* --- fail.c ---------------------------------------------------------- */

/* Why it ends early; status 0: it does not. */
struct failure {
	int status;
	char text[PATH_MAX + QUEUE_WHY_MAX];
};

/* Set f and return -1. */
int	fail(struct failure *f, int status, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));
/* The same for an errno of the library; what: what could not be done. */
int	fail_errno(struct failure *f, const char *what, int errnum);

/* The record at hand is bad: fail with 65 and the record's number. */
struct maker;
int	fail_record(struct failure *f, const struct maker *m,
	    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* --- signal.c -------------------------------------------------------- */

int	qpush_catch(void);		/* from here on; -1: errno */
/* The signal that asks to end, or 0. */
int	qpush_signal(void);
/* Has one been sent?  For any thread, also before the handler has run. */
bool	qpush_signal_sent(void);
/* A descriptor that becomes readable with it, or by qpush_wake(). */
int	qpush_wake_fd(void);
void	qpush_wake(void);
/* Die of SIGPIPE; or return an exit status, if qpush began with it ignored. */
int	qpush_end_by_sigpipe(void);

/* --- record.c: from a record to a message ---------------------------- */

/* These are the places of -F and -I among the names of a table. */
enum { COLUMN_OF_KEY, COLUMN_OF_ID };

struct maker {
	const struct options *o;
	bool lines;			/* the records are lines of a file */
	struct msgjson json;
	struct table table;
	struct census census;
	bool told_header_again;
	uint64_t line;			/* The record at hand begins in it. */
	struct field_value key, id;	/* of the last record */
	uint64_t held;			/* empty lines; perhaps the last ones */
	size_t held_len;		/* 0, or 1 for a carriage return */
	uint64_t records;		/* made so far */
	bool unended;			/* no newline ends the record at hand */
	uint64_t max_message;
	int64_t now_ns;			/* when the records came */
	/* This stays zero: gcc copies a message faster than it clears one. */
	struct queue_message blank;
};

/* Prepare to make messages from standard input. */
void	maker_init(struct maker *m, const struct options *o,
	    uint64_t max_message);

/* For any thread: has a record of -J had an id, but no time? */
bool	maker_has_undated_ids(void);

/* Is each record delimited, and its message no more than that payload? */
bool	maker_is_plain(const struct maker *m);

/* The longest record that can become a message. */
size_t	maker_record_max(const struct maker *m);

/* Add the record to the batch; -1: *f says why not, nothing was added. */
int	maker_add(struct maker *m, struct queue_batch *b, const void *data,
	    size_t len, struct failure *f);

void	maker_release(struct maker *m);

/* --- field.c: keys and ids in a record ------------------------------- */

/* The field of a record; -1: there is none, or its quotes do not close. */
int	field_take(const struct maker *m, const struct field *field,
	    const void *data, size_t len, struct field_value *part,
	    struct failure *f);
/* Use the text of a cell as the key or id. */
int	field_from_cell(struct cell *cell, struct field_value *part,
	    struct failure *f);
/* The key before the delimiter of -K: 1, and *rest is where the payload begins; 0
 * there is no key; -1. */
int	field_split(const struct maker *m, const void *data, size_t len,
	    struct field_value *part, size_t *rest, struct failure *f);

/* --- json_field.c: keys and ids in JSON ------------------------------ */

/* Check the object, and set m->key and m->id if members are to give them. */
int	member_take(struct maker *m, const char *text, size_t len,
	    struct failure *f);

/* --- input.c: records of standard input ------------------------------ */

/*
 * A stream and what was read of it.  source_next() returns 1 with a record,
 * 0 when the next would have to be waited for (or there is none: eof), -1;
 * source_fill() reads once: 0, or -1.  A signal ends the input, a record that
 * is not whole by then is dropped.
 */
struct source {
	int fd;
	struct frame_reader frames;
	unsigned char *data;
	size_t from, to, cap;
	struct buf titles;		/* rows of a qpop above the header */
	unsigned int titles_cnt;
	bool eof, interrupted;
	_Atomic uint64_t bytes;		/* read so far */
};

int	source_init(struct source *s, int fd, const struct frame *how,
	    size_t record_max, struct failure *f);
void	source_release(struct source *s);
int	source_fill(struct source *s, struct failure *f);
int	source_next(struct source *s, struct maker *m,
	    struct frame_record *rec, struct failure *f);

/*
 * A thread that reads and frames the next input while the last is being
 * stored.  It fills batches, one after the other; the storing thread exchanges
 * its empty batch for the first of them as soon as it has time, unless records
 * that have arrived are just being added to that one.
 */
struct input {
	struct source source;
	struct maker maker;
	_Atomic uint64_t max_message;	/* told by the storing thread */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct queue_batch batches[BATCHES_MAX];	/* a ring */
	unsigned int first, full;	/* full ones, then the one that is filled */
	unsigned int filling;		/* the thread's */
	enum { INPUT_BUSY, INPUT_PARKED, INPUT_ENDED } state;
	bool stop;
	struct failure failure;		/* once ended */
};

int	input_start(struct input *in, const struct options *o, int fd,
	    uint64_t max_message, struct failure *f);
/*
 * Exchange b, which is empty, for what has arrived: 1; 0 at the end.  *more: the
 * next call will not have to wait.
 */
int	input_take(struct input *in, struct queue_batch *b, bool *more);
void	input_stop(struct input *in);

/* --- store.c: batches into the queue --------------------------------- */

struct store {
	struct queue *q;
	const struct options *o;
	struct queue_limits limits;
	uint64_t stored;		/* a prefix of the input */
	uint64_t duplicates;		/* of them, stored before */
	uint64_t *seqs;			/* of one push, for --print-seq */
	size_t seqs_cap;
	uint64_t beyond;		/* stored, but not one before them */
	uint64_t need;			/* room an atomic push must find */
	struct queue_pushed owed;	/* appended, and to be synced with more */
	uint64_t owed_cnt;
	unsigned int owed_batches;
	bool waiting;			/* and queue_waiting() knows */
	uint64_t refusals;		/* This many tries found no room. */
	bool compacted;			/* This wait has freed all it can. */
	bool bound_lifted;		/* See nameless_make_room(). */
	struct mono say_at;		/* then the user is told, once */
	struct mono clogged_at;		/* See say_clogged(). */
	bool said_clogged;
	struct mono deadline;		/* of this wait */
};

/* Open the queue, or make it. */
int	store_open(struct store *s, const struct options *o,
	    struct failure *f);
void	store_close(struct store *s);

/*
 * Store all of b, waiting for room, and have it on stable storage; b is spoilt.
 * -1: perhaps a first part of it, as s->stored says.  more: another batch follows
 * at once, and may be synced together with this one.
 */
int	store_batch(struct store *s, struct queue_batch *b, bool more,
	    struct failure *f);

/* The same, all of it at once or nothing. */
int	store_whole(struct store *s, struct queue_batch *b,
	    struct failure *f);

/*
 * The steps, for what is stored in another way.  store_push() returns 1 when
 * there is no room, and store_wait() waits for some; first: not the middle of
 * an atomic push.  store_commit() wants the number of the first message.
 */
int	store_push(struct store *s, struct queue_batch *b, int flags,
	    bool first, struct queue_pushed *pushed, struct failure *f);
int	store_wait(struct store *s, struct failure *f);
int	store_commit(struct store *s, const struct queue_pushed *pushed,
	    uint64_t count, struct failure *f);

/* --- notify_parent.c ------------------------------------------------- */

/*
 * Call this before ids are stored.  If qpush runs in a job of qpop, the first
 * call waits until that qpop has told its queues, or fails at the deadline.
 */
int	announce_ids(const struct options *options, struct mono deadline,
	    struct failure *failure);

/* --- nameless.c: "qpush | qpop" -------------------------------------- */

/* Wait for a qpop to join, or end the program with the usage. */
void	nameless_meet(const struct opt_set *set);

/* Create the queue, set o->path, and send it to qpop. */
int	nameless_create(struct options *o, struct failure *f);

/* Return a descriptor that is readable once qpop has ended; -1 without qpop. */
int	nameless_fd(void);

/* All input has been read; the command that resumes the pipe will say so. */
void	nameless_note_end_of_input(void);

/*
 * The queue is full.  If nobody is going to make room, end the input and lift
 * the bound.  Returns 1 to push again, 0 to wait, or -1 with errno.
 */
int	nameless_make_room(struct store *s);

/*
 * Tell qpop how the input has ended.  If qpop has ended first, remove or report
 * the queue, and return true.
 */
bool	nameless_leave(struct failure *f);

/* --- resume.c: --resume ---------------------------------------------- */

/* Set o->needs_last_delimiter, or end the program if --resume cannot work. */
void	resume_check_options(struct options *o, bool reads_input);

/* Make sure that the queue forgets no id, and requeue its dead letters. */
int	resume_prepare(struct store *s, struct failure *f);

/* --- usage_warnings.c: warnings -------------------------------------- */

/* The operands are a part of argv, and begin with the queue. */
void	surprise_check_operands(const struct opt_set *set,
	    char *const operands[]);
void	surprise_check_ids(const struct store *s);
void	surprise_check_discards(const struct store *s,
	    const struct queue_pushed *pushed);

/* --- atomic.c: -A ---------------------------------------------------- */

/* All of standard input, or nothing. */
int	atomic_run(struct store *s, int fd, struct failure *f);

/* --- meter.c: the text of the progress line -------------------------- */

void	meter_start(int input_fd);
void	meter_show(uint64_t stored, uint64_t bytes_read);

#endif /* CMD_QPUSH_QPUSH_H */
