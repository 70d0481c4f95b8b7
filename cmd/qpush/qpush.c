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
#include "lib/chain/confirm.h"
#include "lib/cli/opt.h"
#include "lib/cli/progress.h"
#include "lib/cli/std_streams.h"
#include "lib/qcli/due.h"
#include "lib/qpipe/presence.h"

#define DELIM_MAX	64U		/* bytes of -K */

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

/* For what fails before there is a queue. */
static _Noreturn void
refuse(int status, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static _Noreturn void
refuse(int status, const char *format, ...)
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
key_delim_option(struct options *o)
{
	size_t len = strlen(optarg);

	if (num_delim(optarg, &o->key_delim_byte) == 0) {
		o->key_delim = (const char *)&o->key_delim_byte;
		o->key_delim_len = 1;
	} else if (len >= 1 && len <= DELIM_MAX) {
		o->key_delim = optarg;
		o->key_delim_len = len;
	} else {
		opt_refuse("not a delimiter of 1 to %u bytes", DELIM_MAX);
	}
}

static const char *
name_option(int letter)
{
	if (strlen(optarg) > QUEUE_KEY_MAX)
		refuse(EX_DATAERR, "-%c: longer than 64k", letter);
	return optarg;
}

static void
field_option(struct field *field)
{
	const char *problem = field_parse(field, optarg);

	if (problem != NULL)
		opt_refuse("%s", problem);
}

static void
delay_option(struct options *o)
{
	if (num_duration(optarg, &o->delay_ns) == 0)
		return;
	if (due_parse(optarg, wall_now_ns(), &o->due_ns) == -1)
		opt_refuse("not a duration, such as 5m, nor a time, such as "
		    "18:30 or 2026-12-24T08:00");
}

static void
one_option(struct options *o, int ch)
{
	switch (ch) {
	case '0': case 'd': case 'L': case 'w':
		if (frame_option(&o->how, ch, optarg) == -1)
			opt_refuse("not one byte; give a delimiter such as "
			    ": or '\\t'");
		break;
	case 'A':
		o->atomic = true;
		break;
	case 'D':
		delay_option(o);
		break;
	case 'F':
		field_option(&o->key_field);
		break;
	case 'i':
		o->id = name_option(ch);
		break;
	case 'I':
		field_option(&o->id_field);
		break;
	case 'J':
		o->json = true;
		break;
	case 'k':
		o->key = name_option(ch);
		break;
	case 'K':
		key_delim_option(o);
		break;
	case OPT_PRINT_SEQ:
		o->print_seq = true;
		break;
	case 'q':
		o->quiet = true;
		break;
	case OPT_RESUME:
		o->resume = true;
		break;
	case 'S':
		o->nosync = true;
		break;
	case 'v':
		o->verbose = true;
		break;
	case 'W':
		o->wait_ns = opt_duration(0);
		break;
	}
}

static void
check_columns(const struct options *o, int messages)
{
	const struct field *key = &o->key_field, *id = &o->id_field;

	if (messages > 0 || !reads_lines(o))
		errx(EX_USAGE, "%s is not a field's number; a column name "
		    "works only for a table on standard input, without message "
		    "operands, -0, -d, -L or -w",
		    key->kind == FIELD_COLUMN ? key->typed : id->typed);
	if (selects_by(o, FIELD_MEMBER))
		errx(EX_USAGE, "-F and -I: the input is either a table or "
		    "JSON; for JSON, begin both names with a dot");
	if (key->sep != '\0' && id->sep != '\0' && key->sep != id->sep)
		errx(EX_USAGE, "-F and -I name different separators");
}

static void
check_options(const struct options *o, int messages)
{
	int keys = (o->key != NULL) + (o->key_delim != NULL) +
	    (o->key_field.kind != FIELD_NONE);
	int ids = (o->id != NULL) + (o->id_field.kind != FIELD_NONE);
	bool own_ids = o->id_field.kind == FIELD_MEMBER &&
	    strcmp(o->id_field.typed, ".id") == 0;

	if (o->nameless && o->print_seq)
		opt_usage_because(&set, "--print-seq needs a queue with a "
		    "name");
	if (keys > 1)
		errx(EX_USAGE, "use only one of -k, -K and -F");
	if (ids > 1)
		errx(EX_USAGE, "use either -i or -I");
	if (o->json && (keys > 0 || (ids > 0 && !own_ids) || o->delay_ns > 0 ||
	    o->due_ns != 0))
		errx(EX_USAGE, "with -J, the input contains keys, ids and "
		    "delays: do not use options for them, except -I .id");
	if (o->id != NULL && messages > 1)
		errx(EX_USAGE, "-i is for one message only");
	if (selects_by(o, FIELD_COLUMN))
		check_columns(o, messages);
}

/* --- the work ------------------------------------------------------------ */

static int
push_operands(struct store *s, int argc, char *argv[], struct failure *f)
{
	struct maker m = { .o = s->o, .max_message = s->limits.max_message };
	struct queue_batch b;
	struct failure later;		/* after what comes before it */
	int rc = 0, bad = 0;

	queue_batch_init(&b);
	m.now_ns = wall_now_ns();
	for (int i = 0; i < argc && bad == 0 && rc == 0; i++) {
		bad = maker_add(&m, &b, argv[i], strlen(argv[i]), &later);
		if (b.len >= BATCH_BYTES && !s->o->atomic)
			rc = store_batch(s, &b, false, f);
	}
	if (rc == 0 && b.count > 0 && !(bad == -1 && s->o->atomic))
		rc = s->o->atomic ? store_whole(s, &b, f) :
		    store_batch(s, &b, false, f);
	if (rc == 0 && bad == -1) {
		*f = later;
		rc = -1;
	}
	queue_batch_release(&b);
	maker_release(&m);
	return rc;
}

static int
push_input(struct store *s, struct failure *f)
{
	struct queue_batch b;
	struct input in;
	bool more;
	int rc = 0;

	if (input_start(&in, s->o, STDIN_FILENO, s->limits.max_message,
	    f) == -1)
		return -1;
	queue_batch_init(&b);
	while (rc == 0 && input_take(&in, &b, &more)) {
		rc = store_batch(s, &b, more, f);
		queue_batch_clear(&b);
		in.max_message = s->limits.max_message;
		meter_show(s->stored, in.source.bytes);
	}
	input_stop(&in);
	if (rc == 0 && in.failure.status != 0) {
		if (in.failure.status == EX_DATAERR)
			confirm_show_refusal();
		*f = in.failure;
		rc = -1;
	}
	queue_batch_release(&b);
	return rc;
}

static void
tell_duplicates(const struct options *o, uint64_t duplicates, uint64_t stored)
{
	if (duplicates == 0 || !reports_counts(o))
		return;
	if (o->resume)
		warnx("%s: skipped %" PRIu64 " of %" PRIu64 " messages, which "
		    "were stored before", o->path, duplicates, stored);
	else
		warnx("%s: %" PRIu64 " of %" PRIu64 " messages were duplicates "
		    "and were not stored again", o->path, duplicates, stored);
}

/* Push the operands, or else standard input; returns how many are stored. */
static uint64_t
push_messages(struct options *o, int argc, char *argv[], struct failure *f)
{
	struct store s;
	uint64_t stored;

	if (o->nameless && nameless_create(o, f) == -1)
		return 0;
	if (store_open(&s, o, f) == -1)
		return 0;
	if (o->resume && resume_prepare(&s, f) == -1) {
		store_close(&s);
		return 0;
	}
	o->q = s.q;
	if (!o->quiet && argc == 0)
		meter_start(STDIN_FILENO);
	if (argc > 0)
		push_operands(&s, argc, argv, f);
	else if (o->atomic)
		atomic_run(&s, STDIN_FILENO, f);
	else
		push_input(&s, f);
	progress_erase();
	stored = s.stored;
	tell_duplicates(o, s.duplicates, stored);
	store_close(&s);
	return stored;
}

static void
show_end(int status, void *unused)
{
	(void)unused;
	presence_show_end(status == EX_OK);
}

int
main(int argc, char *argv[])
{
	struct options o = { .how = FRAME_LINES, .wait_ns = -1 };
	struct failure f = { 0 };
	uint64_t stored;
	bool qpop_left;
	int ch;

	standard_streams();
	(void)on_exit(show_end, NULL);
	while ((ch = opt_next(&set, argc, argv)) != -1)
		one_option(&o, ch);
	argc -= optind;
	argv += optind;
	o.nameless = argc == 0;
	if (!o.nameless) {
		if (!o.quiet)
			surprise_check_operands(&set, argv);
		o.path = argv[0];
		argc--;
		argv++;
	}
	check_options(&o, argc);
	if (o.resume)
		resume_check_options(&o, argc == 0);
	/* -A and -w store nothing before qpop has ended. */
	if (argc == 0 && !o.atomic && o.how.kind != FRAME_WHOLE)
		confirm_start();
	if (o.nameless)
		nameless_meet(&set);

	if (qpush_catch() == -1)
		refuse(EX_OSERR,
		    "cannot set up signal handling: %s", strerror(errno));
	stored = push_messages(&o, argc, argv, &f);
	qpop_left = o.nameless && nameless_leave(&f);
	if (f.status != 0)
		warnx("%s", f.text);
	if (f.status != 0 || qpush_signal() != 0 || qpop_left)
		warnx("stored %" PRIu64, stored);
	if (qpush_signal() != 0)
		exit_by_signal(qpush_signal());
	if (qpop_left)
		return qpush_end_by_sigpipe();
	return f.status;
}
