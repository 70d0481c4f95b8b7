/* qpush: append messages to a queue; see qpush(1). */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/chain/confirm_stored_input.h"
#include "lib/cli/opt.h"
#include "lib/cli/progress.h"
#include "lib/cli/std_streams.h"
#include "lib/qcli/due_parse.h"
#include "lib/qpipe/qpush_presence.h"

#define DELIM_MAX	64U	/* The longest delimiter of -K, in bytes. */

enum { OPT_PRINT_SEQ = 256, OPT_RESUME };

static const struct opt options[] = {
	OPT_HEADING("Keys, whose messages are handled in order"),
	{ 'k', "key", "key", "give all messages this key" },
	{ 'F', "key-field", "field", "take the key from this field of each "
	    "message: a number, the name of a column, or a .member of JSON" },
	{ 'K', "key-delimiter", "delim", "read the key before this delimiter" },

	OPT_HEADING("Ids, which prevent duplicates"),
	{ 'i', "id", "id", "store the message only once under this id" },
	{ 'I', "id-field", "field", "take the id from this field of each "
	    "message" },
	{ OPT_RESUME, "resume", NULL, "skip what an earlier --resume has "
	    "stored, and requeue dead letters" },

	OPT_HEADING("Storing"),
	{ 'D', "delay", "delay",
	    "deliver after this duration, or at this time" },
	{ 'W', "wait", "wait", "wait at most this long for room in a queue "
	    "that has a limit: qctl create queue max-messages=N" },
	{ 'A', "atomic", NULL, "store all messages or none" },
	{ 'S', "no-sync", NULL, "do not wait for the disk" },

	OPT_HEADING("Input other than lines"),
	{ '0', "null", NULL, "read messages that end with a NUL" },
	{ 'd', "delimiter", "delim", "read messages that end with this byte" },
	{ 'L', "length", NULL, "read messages that follow their length" },
	{ 'w', "whole", NULL, "read all input as one message" },
	{ 'J', "json", NULL, "read the JSON that qpop -J and qctl dump write" },

	OPT_OTHERS,
	{ OPT_PRINT_SEQ, "print-seq", NULL,
	    "print the number of each message" },
	{ 'q', "quiet", NULL, "report only errors" },
	{ 'v', "verbose", NULL, "report duplicates" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_guess guesses[] = {
	{ "--max* --limit* --capacity",
	    "a limit belongs to the queue; set it with: qctl create queue "
	    "max-messages=N" },
	{ "--file* --from* --input --stdin",
	    "to store a file as one message, type: qpush -w queue <file; "
	    "without -w, each line is a message" },
	{ "--message --msg --body --data --payload",
	    "messages are operands: qpush queue message" },
	{ "--prio*",
	    "push urgent messages to a queue of their own, and take them "
	    "with: qpop --first urgent queue command" },
	{ "--partition*",
	    "order is kept per key, so no partitions are needed: use -k key "
	    "or -F field" },
	{ "--no-block* --nonblock* --no-wait --nowait",
	    "to fail at once if the queue is full, use -W 0" },
	{ "--ttl --expir*", "messages do not expire; qctl cancel drops one" },
	{ "--retries --tries --create",
	    "such settings belong to the queue; qctl create -h lists them" },
	{ "--batch*",
	    "each operand or line is a message; -A stores all or none" },
	{ "--queue --name --topic --dir*",
	    "the queue is the first operand, after the options" },
	{ "--host --port --addr* --server --url --broker --endpoint*",
	    "for a queue on a server, write nats://HOST:PORT/NAME in place "
	    "of its name" },
	{ NULL, NULL }
};

static const struct opt_set set = {
	.options = options,
	.guesses = guesses,
	.synopses = (const char *const[]){ "[-0AJLqSvw] [-d delim] "
	    "[-k key | -K delim | -F field[:sep]] [-i id | -I field[:sep]] "
	    "[-D delay] [-W wait] [--print-seq] [--resume] "
	    "[queue [message ...]]", NULL },
	.about = "Append messages, or the lines of standard input, to a queue."
	    "  In \"qpush | qpop\" the queue needs no name.",
	.examples = {
		"qpush jobs 'first message' 'second message'",
		"find logs -type f -print0 | qpush -0 files",
	},
	.page = "qpush(1)",
};

/* Report an error that occurs before the queue is open, and exit. */
static _Noreturn void
exit_with_nothing_stored(int status, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static _Noreturn void
exit_with_nothing_stored(int status, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vwarnx(format, ap);
	va_end(ap);
	warnx("stored 0");
	exit(status);
}

/* --- options ------------------------------------------------------------- */

static void
parse_key_delimiter(struct options *opts)
{
	size_t len = strlen(optarg);

	if (num_parse_delimiter(optarg, &opts->key_delim_byte) == 0) {
		opts->key_delim = (const char *)&opts->key_delim_byte;
		opts->key_delim_len = 1;
	} else if (len >= 1 && len <= DELIM_MAX) {
		opts->key_delim = optarg;
		opts->key_delim_len = len;
	} else {
		opt_refuse("not a delimiter of 1 to %u bytes", DELIM_MAX);
	}
}

static const char *
parse_key_or_id(int letter)
{
	if (strlen(optarg) > QUEUE_KEY_MAX)
		exit_with_nothing_stored(EX_DATAERR, "-%c: longer than 64k",
		    letter);
	return optarg;
}

static void
parse_field_selector(struct field *field)
{
	const char *problem = field_parse(field, optarg);

	if (problem != NULL)
		opt_refuse("%s", problem);
}

static void
parse_delay(struct options *opts)
{
	if (num_duration(optarg, &opts->delay_ns) == 0)
		return;
	if (due_parse(optarg, wall_now_ns(), &opts->due_ns) == -1)
		opt_refuse("not a duration, such as 5m, nor a time, such as "
		    "18:30 or 2026-12-24T08:00");
}

static void
apply_option(struct options *opts, int ch)
{
	switch (ch) {
	case '0': case 'd': case 'L': case 'w':
		if (frame_set_from_option(&opts->how, ch, optarg) == -1)
			opt_refuse("not one byte; give a delimiter such as "
			    ": or '\\t'");
		break;
	case 'A':
		opts->atomic = true;
		break;
	case 'D':
		parse_delay(opts);
		break;
	case 'F':
		parse_field_selector(&opts->key_field);
		break;
	case 'i':
		opts->id = parse_key_or_id(ch);
		break;
	case 'I':
		parse_field_selector(&opts->id_field);
		break;
	case 'J':
		opts->json = true;
		break;
	case 'k':
		opts->key = parse_key_or_id(ch);
		break;
	case 'K':
		parse_key_delimiter(opts);
		break;
	case OPT_PRINT_SEQ:
		opts->print_seq = true;
		break;
	case 'q':
		opts->quiet = true;
		break;
	case OPT_RESUME:
		opts->resume = true;
		break;
	case 'S':
		opts->nosync = true;
		break;
	case 'v':
		opts->verbose = true;
		break;
	case 'W':
		opts->wait_ns = opt_duration(0);
		break;
	}
}

static void
check_column_options(const struct options *opts, int messages)
{
	const struct field *key = &opts->key_field, *id = &opts->id_field;

	if (messages > 0 || !reads_lines(opts))
		errx(EX_USAGE, "%s is not a field's number; a column name "
		    "works only for a table on standard input, without message "
		    "operands, -0, -d, -L or -w",
		    key->kind == FIELD_COLUMN ? key->typed : id->typed);
	if (has_selector_kind(opts, FIELD_MEMBER))
		errx(EX_USAGE, "-F and -I: the input is either a table or "
		    "JSON; for JSON, begin both names with a dot");
	if (key->sep != '\0' && id->sep != '\0' && key->sep != id->sep)
		errx(EX_USAGE, "-F and -I name different separators");
}

static void
check_options(const struct options *opts, int messages)
{
	int keys = (opts->key != NULL) + (opts->key_delim != NULL) +
	    (opts->key_field.kind != FIELD_NONE);
	int ids = (opts->id != NULL) + (opts->id_field.kind != FIELD_NONE);
	bool own_ids = opts->id_field.kind == FIELD_MEMBER &&
	    strcmp(opts->id_field.typed, ".id") == 0;

	if (opts->nameless && opts->print_seq)
		opt_usage_because(&set, "--print-seq needs a queue with a "
		    "name");
	if (keys > 1)
		errx(EX_USAGE, "use only one of -k, -K and -F");
	if (ids > 1)
		errx(EX_USAGE, "use either -i or -I");
	if (opts->json && (keys > 0 || (ids > 0 && !own_ids) ||
	    opts->delay_ns > 0 || opts->due_ns != 0))
		errx(EX_USAGE, "with -J, the input contains keys, ids and "
		    "delays: do not use options for them, except -I .id");
	if (opts->id != NULL && messages > 1)
		errx(EX_USAGE, "-i is for one message only");
	if (has_selector_kind(opts, FIELD_COLUMN))
		check_column_options(opts, messages);
}

/* --- pushing ------------------------------------------------------------- */

static int
push_operands(struct store *store, int argc, char *argv[],
    struct failure *failure)
{
	struct maker maker = { .options = store->options,
	    .max_message = store->limits.max_message };
	struct queue_batch batch;
	/* This is reported once the operands before it are stored. */
	struct failure bad_operand;
	int rc = 0, add_rc = 0;

	queue_batch_init(&batch);
	maker.now_ns = wall_now_ns();
	for (int i = 0; i < argc && add_rc == 0 && rc == 0; i++) {
		add_rc = maker_add_record(&maker, &batch, argv[i],
		    strlen(argv[i]), &bad_operand);
		if (batch.len >= BATCH_BYTES && !store->options->atomic)
			rc = store_batch(store, &batch, false, failure);
	}
	if (rc == 0 && batch.count > 0 &&
	    !(add_rc == -1 && store->options->atomic))
		rc = store->options->atomic ?
		    store_batch_atomically(store, &batch, failure) :
		    store_batch(store, &batch, false, failure);
	if (rc == 0 && add_rc == -1) {
		*failure = bad_operand;
		rc = -1;
	}
	queue_batch_release(&batch);
	maker_release(&maker);
	return rc;
}

static int
push_input(struct store *store, struct failure *failure)
{
	struct queue_batch batch;
	struct input input;
	bool more;
	int rc = 0;

	if (input_start(&input, store->options, STDIN_FILENO,
	    store->limits.max_message, failure) == -1)
		return -1;
	queue_batch_init(&batch);
	while (rc == 0 && input_take_batch(&input, &batch, &more)) {
		rc = store_batch(store, &batch, more, failure);
		queue_batch_clear(&batch);
		input.max_message = store->limits.max_message;
		meter_show(store->stored, input.source.bytes);
	}
	input_stop(&input);
	if (rc == 0 && input.failure.status != 0) {
		if (input.failure.status == EX_DATAERR)
			confirm_publish_bad_record();
		*failure = input.failure;
		rc = -1;
	}
	queue_batch_release(&batch);
	return rc;
}

static void
report_duplicates(const struct options *opts, uint64_t duplicates,
    uint64_t stored)
{
	if (duplicates == 0 || !should_report_counts(opts))
		return;
	if (opts->resume)
		warnx("%s: skipped %" PRIu64 " of %" PRIu64 " messages, which "
		    "were stored before", opts->path, duplicates, stored);
	else
		warnx("%s: %" PRIu64 " of %" PRIu64 " messages were duplicates "
		    "and were not stored again", opts->path, duplicates,
		    stored);
}

/* Push the operands, or else standard input.  Return how many are stored. */
static uint64_t
push_messages(struct options *opts, int argc, char *argv[],
    struct failure *failure)
{
	struct store store;
	uint64_t stored;

	if (opts->nameless && nameless_create_queue(opts, failure) == -1)
		return 0;
	if (store_open(&store, opts, failure) == -1)
		return 0;
	if (opts->resume && resume_prepare(&store, failure) == -1) {
		store_close(&store);
		return 0;
	}
	opts->queue = store.queue;
	if (!opts->quiet && argc == 0)
		meter_start(STDIN_FILENO);
	if (argc > 0)
		push_operands(&store, argc, argv, failure);
	else if (opts->atomic)
		atomic_push_input(&store, STDIN_FILENO, failure);
	else
		push_input(&store, failure);
	progress_erase();
	stored = store.stored;
	report_duplicates(opts, store.duplicates, stored);
	store_close(&store);
	return stored;
}

static void
publish_exit_status(int status, void *unused)
{
	(void)unused;
	presence_publish_exit(status == EX_OK);
}

int
main(int argc, char *argv[])
{
	struct options opts = { .how = FRAME_LINES, .wait_ns = -1 };
	struct failure failure = { 0 };
	uint64_t stored;
	bool qpop_left;
	int ch;

	standard_streams();
	(void)on_exit(publish_exit_status, NULL);
	while ((ch = opt_next(&set, argc, argv)) != -1)
		apply_option(&opts, ch);
	argc -= optind;
	argv += optind;
	opts.nameless = argc == 0;
	if (!opts.nameless) {
		if (!opts.quiet)
			usage_warn_of_late_options(&set, argv);
		opts.path = argv[0];
		argc--;
		argv++;
	}
	check_options(&opts, argc);
	if (opts.resume)
		resume_check_options(&opts, argc == 0);
	/*
	 * With -A or -w, nothing is stored until the input ends, so a qpop that
	 * writes the input must not wait for confirmations.
	 */
	if (argc == 0 && !opts.atomic && opts.how.kind != FRAME_WHOLE)
		confirm_start_listening();
	if (opts.nameless)
		nameless_await_qpop(&set);

	if (qpush_catch_signals() == -1)
		exit_with_nothing_stored(EX_OSERR,
		    "cannot set up signal handling: %s", strerror(errno));
	stored = push_messages(&opts, argc, argv, &failure);
	qpop_left = opts.nameless && nameless_finish(&failure);
	if (failure.status != 0)
		warnx("%s", failure.text);
	if (failure.status != 0 || qpush_caught_signal() != 0 || qpop_left)
		warnx("stored %" PRIu64, stored);
	if (qpush_caught_signal() != 0)
		exit_by_signal(qpush_caught_signal());
	if (qpop_left)
		return qpush_end_by_sigpipe();
	return failure.status;
}
