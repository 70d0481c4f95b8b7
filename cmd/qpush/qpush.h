/*
 * qpush: the types and functions that the files of qpush(1) share.
 *
 * qpush.c reads the options and pushes operands.  Records of standard input are
 * read by a thread, input.c, made into messages by message_maker.c, and stored
 * batch by batch by store.c, which waits for room; with -A atomic.c stores them
 * all at once.  nameless_queue.c provides the queue of "qpush | qpop".  Keys
 * and ids come from key_or_id_field.c (by number), table/ (by column) and
 * json_field.c (from JSON).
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
#include "lib/cli/opt.h"
#include "lib/cli/record_framing.h"
#include "lib/field/field.h"
#include "lib/qcli/msgjson.h"
#include "lib/queue/produce.h"

/* A batch counts as full once it has this many bytes. */
#define BATCH_BYTES	(UINT32_C(1) << 20)
/* This many batches can be filled while the disk is busy. */
#define BATCHES_MAX	8

struct options {
	struct frame how;
	bool json, atomic, nosync, quiet, verbose, print_seq;
	bool resume;
	/*
	 * Refuse a last record without a delimiter, because the producer may
	 * have been killed in the middle of it.
	 */
	bool needs_last_delimiter;
	const char *key;		/* The key of all messages, from -k. */
	const char *key_delim;	/* The delimiter after a key, from -K. */
	size_t key_delim_len;
	unsigned char key_delim_byte;
	struct field key_field, id_field;
	const char *id;		/* The id of the only message, from -i. */
	/* -D gives either a delay from now or a time of the wall clock. */
	int64_t delay_ns, due_ns;
	int64_t wait_ns;	/* The limit of -W, or -1 for no limit. */
	/* Delays need the queue's clock, and --resume needs the queue's id. */
	const struct queue *queue;
	const char *path;
	/* qpush creates a temporary queue for the qpop in its pipeline. */
	bool nameless;
};

static inline bool
may_have_ids(const struct options *options)
{
	return options->json || options->resume || options->id != NULL ||
	    options->id_field.kind != FIELD_NONE;
}

/* Is the user told how many messages were skipped or requeued? */
static inline bool
should_report_counts(const struct options *options)
{
	return options->verbose || (!options->quiet && isatty(STDERR_FILENO));
}

/* Is the argument of -F or -I of this kind? */
static inline bool
has_selector_kind(const struct options *options, enum field_kind kind)
{
	return options->key_field.kind == kind ||
	    options->id_field.kind == kind;
}

static inline bool
reads_lines(const struct options *options)
{
	return options->how.kind == FRAME_DELIM && options->how.delim == '\n';
}

/* --- fail.c: recording errors -------------------------------------------- */

/* The exit status and text of an error.  A status of 0 means no error. */
struct failure {
	int status;
	char text[PATH_MAX + QUEUE_ERROR_MAX];
};

/* Record the exit status and the text in *failure, and return -1. */
int	fail(struct failure *failure, int status, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));
/* Fail with the text "WHAT: ERROR", and the exit status that fits errnum. */
int	fail_errno(struct failure *failure, const char *what, int errnum);

/* Fail with status 65, and name the current record as the cause. */
struct maker;
int	fail_bad_record(struct failure *failure, const struct maker *maker,
	    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* --- signal.c: SIGINT and SIGTERM ---------------------------------------- */

/* Install the signal handlers.  Return 0, or -1 with errno. */
int	qpush_catch_signals(void);
/* Return the SIGINT or SIGTERM that has been caught, or 0. */
int	qpush_caught_signal(void);
/*
 * Has SIGINT or SIGTERM arrived, even if its handler has not run yet?  Any
 * thread may call this.
 */
bool	qpush_was_signalled(void);
/*
 * Return a descriptor that becomes readable after a signal or a call of
 * qpush_wake_reader().
 */
int	qpush_wake_fd(void);
void	qpush_wake_reader(void);
/* Die of SIGPIPE; or return an exit status, if qpush began with it ignored. */
int	qpush_end_by_sigpipe(void);

/* --- message_maker.c: from a record to a message ------------------------- */

/* The indexes of the columns of -F and -I in table.names and table.cells. */
enum { COLUMN_OF_KEY, COLUMN_OF_ID };

/* A maker converts the records of the input into messages. */
struct maker {
	const struct options *options;
	bool lines;			/* The records are lines of input. */
	struct msgjson json;
	struct table table;
	struct content_ids content_ids;
	bool warned_of_second_header;
	/* The line in which the current record begins. */
	uint64_t line;
	struct field_value key, id;	/* The key and id of the last record. */
	/*
	 * The number of empty lines that are held back in case they end the
	 * input.
	 */
	uint64_t deferred_cnt;
	/* The length of each such line: 0, or 1 for a carriage return. */
	size_t deferred_len;
	uint64_t records;	/* The number of messages made so far. */
	bool lacks_delimiter;	/* No delimiter ends the current record. */
	uint64_t max_message;
	int64_t now_ns;		/* The time at which the records were read. */
	/* This stays zero: gcc copies a message faster than it clears one. */
	struct queue_message blank;
};

/* Prepare to make messages from standard input. */
void	maker_init(struct maker *maker, const struct options *options,
	    uint64_t max_message);

/* Has any record of -J had an id but no time?  Any thread may call this. */
bool	maker_saw_id_without_time(void);

/* Are the records delimited, and stored without any key, id or delay? */
bool	maker_is_payload_only(const struct maker *maker);

/* Return the length of the longest record that can become a message. */
size_t	maker_record_max(const struct maker *maker);

/*
 * Convert the record to a message, and add that to the batch.  Return 0, or -1
 * if the record was not added.
 */
int	maker_add_record(struct maker *maker, struct queue_batch *batch,
	    const void *data, size_t len, struct failure *failure);

void	maker_release(struct maker *maker);

/* --- key_or_id_field.c: keys and ids in a record -------------------------- */

/*
 * Extract a numbered field from a record.  Return -1 if the field is missing or
 * a quote is not closed.
 */
int	field_extract(const struct maker *maker, const struct field *field,
	    const void *data, size_t len, struct field_value *value,
	    struct failure *failure);
/* Use the text of a cell as the key or id. */
int	field_from_cell(struct cell *cell, struct field_value *value,
	    struct failure *failure);
/*
 * Extract the key that precedes the delimiter of -K, set *payload_at to the
 * offset of the payload, and return 1.  Return 0 if the record has no key, and
 * -1 on error.
 */
int	field_split_key(const struct maker *maker, const void *data, size_t len,
	    struct field_value *value, size_t *payload_at,
	    struct failure *failure);

/* --- json_field.c: keys and ids in JSON ------------------------------ */

/*
 * Parse a JSON object, and set maker->key and maker->id to the members that -F
 * and -I select.
 */
int	json_field_extract(struct maker *maker, const char *text, size_t len,
	    struct failure *failure);

/* --- input.c: records of standard input ------------------------------ */

/*
 * A source is an input stream with its buffer.  A signal ends the input, and a
 * record that is incomplete by then is dropped.
 */
struct source {
	int fd;
	struct frame_reader frames;
	unsigned char *data;
	/* The unconsumed bytes lie between from and to. */
	size_t from, to, cap;
	/* The skipped rows above a table's header, if they came from qpop. */
	struct buf titles;
	unsigned int titles_cnt;
	bool eof, interrupted;
	_Atomic uint64_t bytes;		/* The number of bytes read so far. */
};

int	source_init(struct source *source, int fd, const struct frame *how,
	    size_t record_max, struct failure *failure);
void	source_release(struct source *source);
/* Wait for input, and read once.  Return 0, or -1 on error. */
int	source_fill_buffer(struct source *source, struct failure *failure);
/*
 * Get the next record from the buffer, and return 1.  Return 0 if the buffer
 * has no complete record, and -1 on error.
 */
int	source_next_record(struct source *source, struct maker *maker,
	    struct frame_record *record, struct failure *failure);

/*
 * The reading thread fills a ring of batches.  Whenever the storing thread is
 * ready, it exchanges its empty batch for the oldest one, unless records are
 * just being added to that batch.
 */
struct input {
	struct source source;
	struct maker maker;
	_Atomic uint64_t max_message;	/* The storing thread updates this. */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct queue_batch batches[BATCHES_MAX];
	/* The index of the oldest batch, and the number of full batches. */
	unsigned int first, full;
	/* The index of the batch that the reading thread fills. */
	unsigned int filling;
	enum { INPUT_BUSY, INPUT_PARKED, INPUT_ENDED } state;
	bool stop;
	struct failure failure;		/* This is valid after INPUT_ENDED. */
};

int	input_start(struct input *input, const struct options *options, int fd,
	    uint64_t max_message, struct failure *failure);
/*
 * Wait for messages, exchange the empty batch for them, and return 1.  Return 0
 * at the end of the input.  *more is true if the next call will not wait.
 */
int	input_take_batch(struct input *input, struct queue_batch *batch,
	    bool *more);
void	input_stop(struct input *input);

/* --- store.c: pushing batches to the queue ------------------------------- */

struct store {
	struct queue *queue;
	const struct options *options;
	struct queue_limits limits;
	/* This many messages from the start of the input are stored. */
	uint64_t stored;
	/* This many of them were in the queue before. */
	uint64_t duplicates;
	/* The sequence numbers of the last push, for --print-seq. */
	uint64_t *seqs;
	size_t seqs_cap;
	/* This many messages were stored after one that failed. */
	uint64_t beyond;
	/* The number of messages in an atomic push of several batches, or 0. */
	uint64_t atomic_cnt;
	/* These messages are appended, and will be synced with later ones. */
	struct queue_pushed unsynced;
	uint64_t unsynced_cnt;
	unsigned int unsynced_batches;
	bool waiting;			/* qpush is waiting for room. */
	uint64_t refusals;		/* This many tries found no room. */
	bool compacted;		/* The queue was compacted during this wait. */
	/* nameless_make_room() has removed the limit max-bytes. */
	bool bound_lifted;
	/* When to warn that the queue is full. */
	struct mono warn_full_at;
	/* When to warn that dead letters fill the queue. */
	struct mono warn_dead_at;
	bool warned_of_dead;
	struct mono deadline;		/* When to give up the wait for room. */
};

/* Open the queue, and create it if it does not exist. */
int	store_open(struct store *store, const struct options *options,
	    struct failure *failure);
void	store_close(struct store *store);

/*
 * Store the batch durably, and wait for room if necessary.  The batch is
 * overwritten.  After an error, store->stored counts the part that was stored.
 * If more is true, another batch follows at once, and the sync may wait for it.
 */
int	store_batch(struct store *store, struct queue_batch *batch, bool more,
	    struct failure *failure);

/* Like store_batch(), but store either all of the messages or none. */
int	store_batch_atomically(struct store *store, struct queue_batch *batch,
	    struct failure *failure);

/*
 * These are the single steps of storing, for atomic.c.  store_push() returns 1
 * if the queue has no room; first is false for the later batches of an atomic
 * push.  For store_commit(), pushed->seq must be the number of the first
 * message.
 */
int	store_push(struct store *store, struct queue_batch *batch, int flags,
	    bool first, struct queue_pushed *pushed, struct failure *failure);
int	store_wait_for_room(struct store *store, struct failure *failure);
int	store_commit(struct store *store, const struct queue_pushed *pushed,
	    uint64_t count, struct failure *failure);

/* --- notify_parent_qpop.c: qpush inside a job of qpop --------------------- */

/*
 * Call this before ids are stored.  If qpush runs in a job of qpop, the first
 * call waits until that qpop has told its queues, or fails at the deadline.
 */
int	notify_parent_of_ids(const struct options *options,
	    struct mono deadline, struct failure *failure);

/* --- nameless_queue.c: "qpush | qpop" ------------------------------------ */

/* Wait for a qpop to join, or end the program with the usage. */
void	nameless_await_qpop(const struct opt_set *set);

/* Create the queue, set options->path, and send it to qpop. */
int	nameless_create_queue(struct options *options, struct failure *failure);

/* Return a descriptor that is readable once qpop has ended; -1 without qpop. */
int	nameless_qpop_fd(void);

/* All input has been read; the command that resumes the pipe will say so. */
void	nameless_note_end_of_input(void);

/*
 * The queue is full.  If nobody is going to make room, end the input and lift
 * the bound.  Returns 1 to push again, 0 to wait, or -1 with errno.
 */
int	nameless_make_room(struct store *store);

/*
 * Tell qpop how the input has ended.  If qpop has ended first, remove or report
 * the queue, and return true.
 */
bool	nameless_finish(struct failure *failure);

/* --- prepare_resume.c: --resume ------------------------------------------- */

/*
 * Set options->needs_last_delimiter, or end the program if --resume cannot
 * work.
 */
void	resume_check_options(struct options *options, bool reads_input);

/* Make sure that the queue forgets no id, and requeue its dead letters. */
int	resume_prepare(struct store *store, struct failure *failure);

/* --- usage_warnings.c: warnings -------------------------------------- */

/*
 * Warn of messages that look like options.  The operands are a part of argv,
 * and begin with the queue.
 */
void	usage_warn_of_late_options(const struct opt_set *set,
	    char *const operands[]);
void	usage_warn_of_dedup_mistakes(const struct store *store);
void	usage_warn_of_dropped_duplicate(const struct store *store,
	    const struct queue_pushed *pushed);

/* --- atomic.c: -A ---------------------------------------------------- */

/* Store all of the input, or none of it. */
int	atomic_push_input(struct store *store, int fd, struct failure *failure);

/* --- progress_meter.c: the text of the progress line --------------------- */

void	meter_start(int input_fd);
void	meter_show(uint64_t stored, uint64_t bytes_read);

#endif /* CMD_QPUSH_QPUSH_H */
