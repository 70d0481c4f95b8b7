/* dead: the verbs that list, print, requeue and remove dead letters. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/qcli/msgjson.h"

/* A listing on a terminal shows this many bytes of each message. */
#define BEGINNING_MAX	64U

struct dead_walk {
	const struct options *options;
	const char *path;
	struct queue *q;
	uint32_t group;
	struct queue_dead letter;	/* The current dead letter. */
	bool damaged;			/* Some dead letter was damaged. */
	struct buf seqs;		/* The numbers to requeue or remove. */
};

/* Print a status such as "3", or "signal 9" for a negative one. */
static void
print_exit_status(FILE *stream, int status)
{
	if (status < 0)
		fprintf(stream, "signal %d", -status);
	else
		fprintf(stream, "%d", status);
}

/* Return the last non-empty line of the command's standard error. */
static const unsigned char *
find_last_stderr_line(const struct queue_dead *dead, size_t *len)
{
	const unsigned char *begin, *end = dead->output + dead->output_len;

	while (end > dead->output && end[-1] == '\n')
		end--;
	for (begin = end; begin > dead->output && begin[-1] != '\n'; begin--)
		;
	*len = (size_t)(end - begin);
	return begin;
}

static void
print_dead_as_json(const struct dead_walk *walk)
{
	const struct queue_dead *dead = &walk->letter;
	struct json_writer *object = dead->damaged ? start_json() :
	    start_message_json(walk->q, &dead->m);

	if (dead->damaged) {
		json_add_uint(object, "seq", dead->m.seq);
		json_add_bool(object, "damaged", true);
	}
	json_add_uint(object, "tries", dead->tries);
	msgjson_add_time(object, "died", dead->died_ns);
	json_add_text(object, "reason", dead->reason);
	if (dead->status < 0)
		json_add_int(object, "signal", -dead->status);
	else
		json_add_int(object, "status", dead->status);
	json_add_bytes(object, "stderr", dead->output, dead->output_len);
	put_json_record(walk->options, object);
}

/* --- printing a dead letter ---------------------------------------------- */

/* Print an indented line with the first bytes of the message. */
static void
print_payload_start(const struct queue_message *message)
{
	const unsigned char *payload = message->payload;
	size_t len = message->payload_len;

	if (len > BEGINNING_MAX) {
		len = BEGINNING_MAX;
		/* The cut must not fall inside a character of UTF-8. */
		while (len > 0 && (payload[len] & 0xc0) == 0x80)
			len--;
	}
	putchar('\t');
	print_escaped_cell(payload, len, false);
	puts(len < message->payload_len ? "..." : "");
}

static void
print_dead_letter_row(struct dead_walk *walk)
{
	const struct queue_dead *dead = &walk->letter;
	char time[MSGJSON_TIME_MAX];
	const unsigned char *line;
	size_t len;

	if (walk->options->json) {
		print_dead_as_json(walk);
		return;
	}
	printf("%" PRIu64 "\t%s\t%" PRIu64 "\t%s\t", dead->m.seq,
	    msgjson_format_time(dead->died_ns, time), dead->tries,
	    dead->reason);
	print_exit_status(stdout, dead->status);
	putchar('\t');
	if (dead->m.key == NULL)
		putchar('-');
	else
		print_escaped_cell(dead->m.key, dead->m.key_len, false);
	putchar('\t');
	line = find_last_stderr_line(dead, &len);
	/* Even this last column escapes tabs, as it has in every release. */
	print_escaped_cell(line, len, false);
	putchar('\n');
	if (!dead->damaged && isatty(STDOUT_FILENO))
		print_payload_start(&dead->m);
}

static void
print_dead_letter(struct dead_walk *walk)
{
	const struct queue_dead *dead = &walk->letter;
	char time[MSGJSON_TIME_MAX];

	if (walk->options->json) {
		print_dead_as_json(walk);
		return;
	}
	if (walk->options->verbose) {
		flush_output();
		fprintf(stderr, "%s: seq %" PRIu64 ", died %s of %s, status ",
		    getprogname(), dead->m.seq,
		    msgjson_format_time(dead->died_ns, time), dead->reason);
		print_exit_status(stderr, dead->status);
		fprintf(stderr, ", tries %" PRIu64 "\n", dead->tries);
		fwrite(dead->output, 1, dead->output_len, stderr);
		if (dead->output_len > 0 &&
		    dead->output[dead->output_len - 1] != '\n')
			fputc('\n', stderr);
	}
	if (!dead->damaged)
		put_record(walk->options, &dead->m);
}

/* --- the walk ------------------------------------------------------------ */

enum action { ACTION_LS, ACTION_PEEK, ACTION_REQUEUE, ACTION_RM };

/* Requeue or remove the collected messages, and return how many succeeded. */
static uint64_t
requeue_or_remove_collected(struct dead_walk *walk, enum action action)
{
	const uint64_t *seqs = (const void *)walk->seqs.data;
	size_t cnt = walk->seqs.len / sizeof(*seqs);
	int *errnums = calloc(cnt + 1, sizeof(*errnums));
	uint64_t count = 0;

	if (errnums == NULL)
		err(EX_OSERR, NULL);
	if (cnt > 0 && queue_requeue_or_rm_dead(walk->q, walk->group,
	    action == ACTION_REQUEUE, seqs, errnums, cnt) == -1)
		exit_with_queue_error(walk->path, NULL);
	/* A dead letter that has vanished meanwhile is silently skipped. */
	for (size_t i = 0; i < cnt; i++) {
		count += errnums[i] == 0;
		if (errnums[i] == EEXIST)
			warnx("message %" PRIu64 ": skipped: its id was pushed "
			    "again meanwhile", seqs[i]);
	}
	free(errnums);
	return count;
}

static void
print_or_collect_letter(struct dead_walk *walk, enum action action,
    uint64_t seq)
{
	if (walk->letter.damaged && action != ACTION_RM) {
		warnx("%s: message %" PRIu64 " is damaged%s", walk->path, seq,
		    action == ACTION_REQUEUE ? " and stays dead" : "");
		walk->damaged = true;
		if (action == ACTION_REQUEUE)
			return;
	}
	if (action == ACTION_LS)
		print_dead_letter_row(walk);
	else if (action == ACTION_PEEK)
		print_dead_letter(walk);
	else if (buf_put(&walk->seqs, &seq, sizeof(seq)) == -1)
		err(EX_OSERR, NULL);
}

/* Visit at most `limit` selected dead letters, and return their count. */
static uint64_t
visit_dead_letters(struct dead_walk *walk, enum action action,
    const struct seqs *seqs, uint64_t limit)
{
	struct selection selection;
	uint64_t seq = 0, count = 0;
	int rc;

	selection_init(&selection, walk->options, walk->q);
	for (size_t i = 0; count < limit && (seqs->cnt == 0 || i < seqs->cnt);
	    i++) {
		if (seqs->cnt > 0)
			seq = seqs->seq[i];
		rc = queue_dead_next(walk->q, walk->group, &seq, &walk->letter);
		if (rc == -1)
			exit_with_queue_error(walk->path, NULL);
		if (rc == 0)
			break;
		if ((seqs->cnt == 0 || seq == seqs->seq[i]) &&
		    selection_matches(&selection, &walk->letter.m)) {
			print_or_collect_letter(walk, action, seq);
			count++;
		}
		seq++;
	}
	selection_release(&selection);
	return count;
}

static int
run_dead_verb(const struct options *options, int argc, char *argv[],
    enum action action)
{
	/* This is on the heap, because it holds 4 KiB of standard error. */
	struct dead_walk *walk = calloc(1, sizeof(*walk));
	bool is_read_only = action == ACTION_LS || action == ACTION_PEEK;
	struct seqs seqs;
	uint64_t count, limit;
	int status;

	if (walk == NULL)
		err(EX_OSERR, NULL);
	seqs_parse(&seqs, argc - 1, argv + 1);
	if (!is_read_only && !options->all && seqs.cnt == 0 &&
	    options->key == NULL && options->id == NULL &&
	    options->match == NULL)
		errx(EX_USAGE, "%s: select messages by number, -i, -k or -m, "
		    "or all of them with -a", options->verb);
	walk->options = options;
	walk->path = argv[0];
	walk->q = open_queue(argv[0], is_read_only ? QUEUE_READ : QUEUE_USE);
	walk->group = find_group_or_exit(walk->q, argv[0], options->group);
	limit = choose_output_limit(options, &seqs,
	    action == ACTION_PEEK ? 1 : UINT64_MAX);
	count = visit_dead_letters(walk, action, &seqs, limit);
	if (!is_read_only)
		count = requeue_or_remove_collected(walk, action);
	if (!is_read_only && !options->quiet)
		printf("%" PRIu64 "\n", count);
	seqs_release(&seqs);
	queue_close(walk->q);
	buf_release(&walk->seqs);
	status = count > 0 && !walk->damaged ? EX_OK : EX_NO;
	free(walk);
	flush_output();
	return status;
}

int
qctl_dead_ls(const struct options *options, int argc, char *argv[])
{
	return run_dead_verb(options, argc, argv, ACTION_LS);
}

int
qctl_dead_peek(const struct options *options, int argc, char *argv[])
{
	return run_dead_verb(options, argc, argv, ACTION_PEEK);
}

int
qctl_dead_requeue(const struct options *options, int argc, char *argv[])
{
	return run_dead_verb(options, argc, argv, ACTION_REQUEUE);
}

int
qctl_dead_rm(const struct options *options, int argc, char *argv[])
{
	return run_dead_verb(options, argc, argv, ACTION_RM);
}
