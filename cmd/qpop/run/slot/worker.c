/*
 * worker: send messages to a long-running command, and read its answers.
 *
 * The number of bytes that are still in the input pipe shows which messages the
 * process has read.
 */

#include "worker.h"

#include <sys/ioctl.h>
#include <sys/param.h>

#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/worker_answer.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SILENCE_NS	(10 * NUM_NS_PER_S)
#define USUAL_PIPE_SIZE	(64U << 10)
#define READ_SIZE	(16U << 10)

LIST_HEAD(tag_bucket, delivery);

/* This state begins again with each process. */
struct connection {
	int input_fd;		/* The pipe to its stdin, or -1. */
	struct buf input;	/* Records on their way into that pipe. */
	size_t input_done;	/* Bytes of input that are already written. */
	uint64_t written;	/* All bytes that were written to the pipe. */
	uint64_t known_read;	/* Bytes that the process has certainly read. */
	bool input_full;	/* The last write did not fit into the pipe. */
	bool input_writable;
	struct buf answers;	/* Answers that are read, but not decoded. */
	bool answers_readable;
	bool has_answered;
	bool broke_protocol;
	struct mono started_at;
	struct mono reading_since;	/* MONO_NEVER until its first read. */
};

struct worker {
	const struct options *options;
	struct health *health;
	unsigned int number;
	struct deliveries waiting;
	struct deliveries sent;		/* The oldest message is first. */
	struct tag_bucket *by_tag;	/* A hash table of the sent messages. */
	int answers_fd;		/* Each new pipe gets this same number. */
	char answer_path[48];
	struct connection process;
};

static void
reset_connection(struct connection *process)
{
	close_watched_fd(&process->input_fd);
	buf_release(&process->input);
	buf_release(&process->answers);
	*process = (struct connection){ .input_fd = -1,
	    .reading_since = MONO_NEVER };
}

struct worker *
worker_open(const struct options *options, struct health *health,
    unsigned int number)
{
	struct worker *worker = malloc(sizeof(*worker));

	if (worker == NULL)
		err(EX_OSERR, NULL);
	*worker = (struct worker){ .options = options, .health = health,
	    .number = number, .answers_fd = -1, .process.input_fd = -1 };
	reset_connection(&worker->process);
	TAILQ_INIT(&worker->waiting);
	TAILQ_INIT(&worker->sent);
	worker->by_tag = calloc(options->batch, sizeof(*worker->by_tag));
	if (worker->by_tag == NULL)
		err(EX_OSERR, NULL);
	return worker;
}

void
worker_close(struct worker *worker)
{
	if (worker == NULL)
		return;
	reset_connection(&worker->process);
	close_watched_fd(&worker->answers_fd);
	free(worker->by_tag);
	free(worker);
}

/* --- messages ------------------------------------------------------------- */

const struct deliveries *
worker_sent_list(const struct worker *worker)
{
	return &worker->sent;
}

const struct deliveries *
worker_unsent_list(const struct worker *worker)
{
	return &worker->waiting;
}

static bool
is_running_crash_suspect(const struct worker *worker)
{
	const struct delivery *oldest = TAILQ_FIRST(&worker->sent);

	return oldest != NULL && oldest->suspect;
}

bool
worker_accepts_more(const struct worker *worker)
{
	return TAILQ_EMPTY(&worker->waiting) &&
	    !is_running_crash_suspect(worker);
}

void
worker_add_messages(struct worker *worker, struct deliveries *messages)
{
	TAILQ_CONCAT(&worker->waiting, messages, link);
}

void
worker_take_back_unsent(struct worker *worker, struct deliveries *withdrawn)
{
	TAILQ_CONCAT(withdrawn, &worker->waiting, link);
}

static struct tag_bucket *
find_bucket(const struct worker *worker, uint64_t tag)
{
	return &worker->by_tag[tag % worker->options->batch];
}

static void
remove_from_sent(struct worker *worker, struct delivery *delivery,
    struct deliveries *destination)
{
	LIST_REMOVE(delivery, sent.same_hash);
	delivery_move_to_list(delivery, &worker->sent, destination);
}

/* Returns false, and appends nothing, if the record holds its own delimiter. */
static bool
append_record(struct worker *worker, struct delivery *delivery)
{
	static uint64_t last_tag;
	const struct frame *frame = &worker->options->frame;
	struct connection *process = &worker->process;
	struct buf *input = &process->input;
	size_t start = input->len, len;

	delivery->sent.tag = ++last_tag;
	if (source_format_record(delivery, input) == -1)
		err(EX_OSERR, NULL);
	len = input->len - start;
	if (frame->kind == FRAME_DELIM &&
	    memchr(input->data + start, frame->delim, len - 1) != NULL) {
		input->len = start;
		return false;
	}
	delivery->sent.start = process->written + start - process->input_done;
	delivery->sent.end = delivery->sent.start + len;
	return true;
}

void
worker_buffer_unsent_messages(struct worker *worker, off_t stderr_size,
    struct deliveries *refused)
{
	while (!TAILQ_EMPTY(&worker->waiting) &&
	    !is_running_crash_suspect(worker)) {
		struct delivery *delivery = TAILQ_FIRST(&worker->waiting);
		bool busy = !TAILQ_EMPTY(&worker->sent);
		struct tag_bucket *bucket;

		if (delivery->suspect && busy)
			return;
		delivery->stderr_from = stderr_size;
		if (!append_record(worker, delivery)) {
			delivery_mark_refused(delivery,
			    "contains the delimiter");
			delivery_move_to_list(delivery, &worker->waiting,
			    refused);
			continue;
		}
		delivery->sent.at = mono_now();
		delivery->sent.waited_for_others = busy;
		bucket = find_bucket(worker, delivery->sent.tag);
		LIST_INSERT_HEAD(bucket, delivery, sent.same_hash);
		delivery_move_to_list(delivery, &worker->waiting,
		    &worker->sent);
	}
}

/* A write that fails needs no report: the end of the process follows. */
void
worker_write_input(struct worker *worker)
{
	struct connection *process = &worker->process;
	size_t len = process->input.len - process->input_done;
	bool was_full = process->input_full;
	int fd = process->input_fd;
	ssize_t n;

	if (len == 0 || (was_full && !process->input_writable))
		return;
	/* If the pipe holds a whole record, our death cannot cut it short. */
	if (!was_full && len > USUAL_PIPE_SIZE)
		(void)fcntl(fd, F_SETPIPE_SZ, (int)MIN(len, INT_MAX));
	n = write(fd, process->input.data + process->input_done, len);
	if (n > 0) {
		process->input_done += (size_t)n;
		process->written += (uint64_t)n;
	}
	if (process->input_done > process->input.len / 2) {
		buf_drop(&process->input, process->input_done);
		process->input_done = 0;
	}
	process->input_full = n != (ssize_t)len;
	process->input_writable = false;
	if (process->input_full && events_watch(fd, EPOLLOUT | EPOLLET,
	    &process->input_writable) == -1)
		err(EX_OSERR, "cannot wait for events");
}

/* Has the process read its input up to this offset? */
static bool
has_read_up_to(struct connection *process, uint64_t offset)
{
	int unread = 0;

	if (process->known_read < offset) {
		(void)ioctl(process->input_fd, FIONREAD, &unread);
		process->known_read = process->written - (uint64_t)unread;
	}
	if (process->known_read > 0 &&
	    process->reading_since.ns == MONO_NEVER.ns)
		process->reading_since = mono_now();
	return process->known_read >= offset;
}

bool
worker_has_begun_message(struct worker *worker)
{
	const struct delivery *oldest = TAILQ_FIRST(&worker->sent);

	return oldest != NULL &&
	    has_read_up_to(&worker->process, oldest->sent.start + 1);
}

/* The time that a process needs to start up does not count. */
struct mono
worker_deadline(const struct worker *worker)
{
	const struct delivery *oldest = TAILQ_FIRST(&worker->sent);
	int64_t limit_ns = worker->options->limit_ns, start_ns;

	if (oldest == NULL || limit_ns < 0)
		return MONO_NEVER;
	start_ns = MAX(oldest->sent.at.ns, worker->process.reading_since.ns);
	if (start_ns > MONO_NEVER.ns - limit_ns)
		return MONO_NEVER;
	return (struct mono){ start_ns + limit_ns };
}

/* --- answers -------------------------------------------------------------- */

static const char *
describe_malformed_answer(const struct options *options)
{
	if (options->tagged)
		return "did not answer \"tag status [reason]\" with the tag of "
		    "an unanswered message";
	if (options->json)
		return "did not answer \"seq status [reason]\" with the seq of "
		    "its message";
	return "did not answer \"status [reason]\"";
}

/* Returns the sent message that the answer is for, or NULL. */
static struct delivery *
find_answered_message(const struct worker *worker, const struct answer *answer)
{
	struct delivery *delivery = TAILQ_FIRST(&worker->sent);

	if (worker->options->tagged) {
		const struct tag_bucket *bucket;

		bucket = find_bucket(worker, answer->number);
		LIST_FOREACH(delivery, bucket, sent.same_hash)
			if (delivery->sent.tag == answer->number)
				return delivery;
		return NULL;
	}
	if (worker->options->json && delivery->message.seq != answer->number)
		return NULL;
	return delivery;
}

/* Take one line as an answer.  Returns NULL, or what is wrong with the line. */
static const char *
apply_answer_line(struct worker *worker, char *line, size_t len,
    struct deliveries *answered)
{
	struct delivery *delivery = NULL;
	struct answer answer;

	if (answer_decode(&answer, line, len, worker->options->json) == 0)
		delivery = find_answered_message(worker, &answer);
	if (delivery == NULL)
		return describe_malformed_answer(worker->options);
	if (!has_read_up_to(&worker->process, delivery->sent.end))
		return "answered before it had read its message";
	delivery->facts.has_answer = true;
	delivery->facts.answer = (uint8_t)answer.status;
	memcpy(delivery->reason, answer.reason, sizeof(delivery->reason));
	if (strcmp(answer.text, answer.reason) != 0)
		delivery->long_reason = strndup(answer.text, QUEUE_OUTPUT_MAX);
	remove_from_sent(worker, delivery, answered);
	worker->process.has_answered = true;
	health_record_answer(worker->health);
	return NULL;
}

/* Accept all complete lines.  Returns NULL, or what is wrong with one. */
static const char *
apply_answer_lines(struct worker *worker, struct deliveries *answered)
{
	struct buf *answers = &worker->process.answers;
	const char *fault = NULL;
	size_t done = 0;

	while (fault == NULL && done < answers->len) {
		char *line = (char *)answers->data + done;
		size_t left = answers->len - done, len;
		const char *newline = memchr(line, '\n', MIN(left, ANSWER_MAX));

		if (TAILQ_EMPTY(&worker->sent))
			return "answered without a message";
		if (newline == NULL && left > ANSWER_MAX)
			return "answered with more than 64k";
		if (newline == NULL)
			break;
		len = (size_t)(newline - line) + 1;
		if (len < left && !worker->options->tagged)
			return "answered with more than one line";
		fault = apply_answer_line(worker, line, len, answered);
		done += len;
	}
	buf_drop(answers, done);
	return fault;
}

int
worker_read_answers(struct worker *worker, bool force,
    struct deliveries *answered)
{
	struct connection *process = &worker->process;

	if (force)
		process->answers_readable = true;
	while (process->answers_readable) {
		char data[READ_SIZE];
		ssize_t n = read(worker->answers_fd, data, sizeof(data));
		const char *fault;

		process->answers_readable = n == (ssize_t)sizeof(data);
		if (n <= 0)
			break;
		if (buf_put(&process->answers, data, (size_t)n) == -1)
			err(EX_OSERR, NULL);
		fault = apply_answer_lines(worker, answered);
		if (fault != NULL) {
			warnx("worker %u %s; stopping it", worker->number,
			    fault);
			process->broke_protocol = true;
			return -1;
		}
	}
	return 0;
}

/* --- processes ------------------------------------------------------------ */

/*
 * Opening our end of a pipe through /proc gives a new end of that pipe.  Only
 * our own user may do that, and no file is left behind when we are killed.
 */
static void
make_answer_path(struct worker *worker)
{
	char pid[16] = "";

	/* /proc may belong to another PID namespace than getpid(). */
	if (readlink("/proc/self", pid, sizeof(pid) - 1) == -1)
		(void)strlcpy(worker->answer_path, "/dev/fd/3",
		    sizeof(worker->answer_path));
	else
		(void)snprintf(worker->answer_path, sizeof(worker->answer_path),
		    "/proc/%s/fd/%d", pid, worker->answers_fd);
}

/* The descriptor keeps its number, so its path never names another file. */
static int
replace_answer_pipe(struct worker *worker, int *write_fd)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) == -1)
		return -1;
	*write_fd = ends[1];
	if (worker->answers_fd == -1) {
		worker->answers_fd = ends[0];
		make_answer_path(worker);
	} else {
		int rc = dup3(ends[0], worker->answers_fd, O_CLOEXEC);

		(void)close(ends[0]);
		if (rc == -1)
			return -1;
	}
	if (fcntl(worker->answers_fd, F_SETFL, O_NONBLOCK) == -1)
		return -1;
	return events_watch(worker->answers_fd, EPOLLIN | EPOLLET,
	    &worker->process.answers_readable);
}

int
worker_open_pipes(struct worker *worker, int *stdin_fd, int *answer_fd)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) == -1)
		return -1;
	*stdin_fd = ends[0];
	worker->process.input_fd = ends[1];
	worker->process.started_at = mono_now();
	if (fcntl(ends[1], F_SETFL, O_NONBLOCK) == -1)
		return -1;
	return replace_answer_pipe(worker, answer_fd);
}

const char *
worker_answer_path(const struct worker *worker)
{
	return worker->answer_path;
}

static const char *
describe_awaited_step(const struct worker *worker)
{
	if (worker->process.known_read == 0)
		return "read a message from its standard input";
	if (worker->options->tagged)
		return "answer with a line \"tag status\" on descriptor 3";
	if (worker->options->json)
		return "answer with a line \"seq status\" on descriptor 3";
	return "answer with a line such as \"0\" on descriptor 3";
}

void
worker_check_startup(struct worker *worker)
{
	struct connection *process = &worker->process;

	if (process->has_answered)
		return;
	(void)has_read_up_to(process, 1);	/* This sets reading_since. */
	if (worker->health->warned_silence || worker->options->quiet ||
	    mono_now().ns - process->started_at.ns < SILENCE_NS)
		return;
	worker->health->warned_silence = true;
	warnx("waiting for worker %u to %s", worker->number,
	    describe_awaited_step(worker));
}

void
worker_close_input(struct worker *worker)
{
	close_watched_fd(&worker->process.input_fd);
}

static void
hint_that_launcher_closes_fd(struct worker *worker)
{
	struct health *health = worker->health;

	if (health->ever_answered || health->warned_descriptor ||
	    worker->process.broke_protocol || worker->options->quiet)
		return;
	health->warned_descriptor = true;
	warnx("worker %u ended without any answer on descriptor 3; if a "
	    "launcher such as npm closes that descriptor, write the answers to "
	    "the file $Q_ANSWER", worker->number);
}

void
worker_blame_message_for_exit(struct worker *worker, bool timed_out,
    struct deliveries *culprits)
{
	struct connection *process = &worker->process;
	struct delivery *oldest = TAILQ_FIRST(&worker->sent), *delivery;
	bool was_alone = TAILQ_NEXT(oldest, link) == NULL;

	/* A process may retire after an answer, and leave a message unread. */
	if (!worker_has_begun_message(worker)) {
		if (!process->has_answered)
			health_record_failed_start(worker->health);
		return;
	}
	if (!timed_out && !worker->health->output_broke)
		hint_that_launcher_closes_fd(worker);
	/* A message may have spent its time waiting for earlier ones. */
	if (timed_out && oldest->sent.waited_for_others)
		was_alone = false;
	if (was_alone) {
		health_record_fatal_message(worker->health, oldest, timed_out);
		remove_from_sent(worker, oldest, culprits);
		return;
	}
	TAILQ_FOREACH(delivery, &worker->sent, link)
		if (has_read_up_to(process, delivery->sent.start + 1))
			delivery->suspect = true;
	if (!worker->options->quiet)
		warnx("worker %u %s; its unanswered messages (%zu) now run one "
		    "at a time", worker->number,
		    timed_out ? "exceeded the time limit" : "ended",
		    deliveries_count_messages(&worker->sent));
}

void
worker_reset_after_exit(struct worker *worker)
{
	struct deliveries later = TAILQ_HEAD_INITIALIZER(later);

	worker_take_back_unsent(worker, &later);
	while (!TAILQ_EMPTY(&worker->sent))
		remove_from_sent(worker, TAILQ_FIRST(&worker->sent),
		    &worker->waiting);
	worker_add_messages(worker, &later);
	events_unwatch(worker->answers_fd);
	reset_connection(&worker->process);
}
