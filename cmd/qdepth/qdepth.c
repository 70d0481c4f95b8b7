/* qdepth: print how many messages a queue holds; see qdepth(1). */

#include <err.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "qdepth.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/cli/opt.h"
#include "lib/cli/progress.h"
#include "lib/cli/std_streams.h"
#include "lib/qcli/diagnostics.h"

static const struct opt options[] = {
	OPT_HEADING("What to print"),
	{ 'a', "all", NULL, "print a table with states, ages and rates" },
	{ 'f', "follow", NULL, "look again every second" },
	{ 'J', "json", NULL, "print one JSON object for each queue" },
	{ 'o', "output", "prom", "print metrics for Prometheus" },

	OPT_HEADING("What to count"),
	{ 'S', "state", "state",
	    "count only messages that are ready, in-flight, delayed or dead" },
	{ 'g', "group", "group", "count only this group's messages" },

	OPT_HEADING("Alarms"),
	{ 'x', "max", "max",
	    "exit with 1 if there are more messages than this" },
	{ 'A', "age", "age", "exit with 1 if an unfinished message is older" },

	OPT_OTHERS,
	{ 'q', "quiet", NULL,
	    "do not warn of a held lock or of inexact counts" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_guess guesses[] = {
	{ "--queue --name --topic --dir*",
	    "the queue is the first operand, after the options" },
	{ "--host --port --addr* --server --url --broker --endpoint*",
	    "for a queue on a server, write nats://HOST:PORT/NAME in place "
	    "of its name" },
	{ NULL, NULL }
};

static const struct opt_set set = {
	.guesses = guesses,
	.options = options,
	.synopses = (const char *const[]){ "[-afJq] [-o prom] [-S state] "
	    "[-g group] [-x max] [-A age] queue ...", NULL },
	.about = "Print how many messages are in a queue.",
	.examples = {
		"qpush jobs one two && qdepth -a jobs",
		"qdepth -x 1000 -A 5m jobs || echo 'consumers are behind'",
	},
	.page = "qdepth(1)",
};

/* --- options ------------------------------------------------------------- */

static enum queue_state
parse_state(const char *text)
{
	static const struct {
		const char *name;
		enum queue_state state;
	} names[] = {
		{ "ready", QUEUE_READY }, { "in-flight", QUEUE_IN_FLIGHT },
		{ "delayed", QUEUE_DELAYED }, { "dead", QUEUE_DEAD },
	};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(names[i].name, text) == 0)
			return names[i].state;
	opt_refuse("expected ready, in-flight, delayed or dead");
}

static void
set_format(struct options *opts, enum format format)
{
	if (opts->format != FORMAT_NUMBER && opts->format != format)
		errx(EX_USAGE, "use only one of -a, -J and -o");
	opts->format = format;
}

static void
apply_option(struct options *opts, int ch)
{
	switch (ch) {
	case 'A':
		opts->age_ns = opt_duration(0);
		break;
	case 'a':
		set_format(opts, FORMAT_TABLE);
		break;
	case 'f':
		opts->follow = true;
		break;
	case 'g':
		opts->group = optarg;
		break;
	case 'J':
		set_format(opts, FORMAT_JSON);
		break;
	case 'o':
		if (strcmp(optarg, "prom") != 0)
			opt_refuse("the only output format is prom "
			    "(Prometheus)");
		set_format(opts, FORMAT_PROMETHEUS);
		break;
	case 'q':
		opts->quiet = true;
		break;
	case 'S':
		opts->state = parse_state(optarg);
		break;
	case 'x':
		opts->max = opt_number(0, UINT64_MAX);
		opts->has_max = true;
		break;
	}
}

/* --- reporting ----------------------------------------------------------- */

static void
write_output(const struct buf *out)
{
	if ((out->len > 0 && fwrite(out->data, out->len, 1, stdout) != 1) ||
	    fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
}

/* Read and print the statistics of all queues once.  Return the exit status. */
static int
report_queues(struct view *views, size_t cnt, const struct options *opts)
{
	bool live = opts->follow && opts->format == FORMAT_NUMBER &&
	    isatty(STDOUT_FILENO) && !progress_is_in_background(STDOUT_FILENO);
	struct buf out = { 0 };
	int status = EX_OK, rc;

	for (size_t i = 0; i < cnt; i++)
		if ((rc = view_refresh(&views[i], opts)) != EX_OK &&
		    status == EX_OK)
			status = rc;
	if (opts->follow && status != EX_OK)
		return status;
	if ((live ? live_draw(&out, views, cnt) :
	    format_views(&out, opts, views, cnt)) == -1)
		err(EX_OSERR, NULL);
	write_output(&out);
	buf_release(&out);
	for (size_t i = 0; i < cnt && status == EX_OK; i++)
		if (view_exceeds_limits(&views[i], opts))
			status = EX_NO;
	return status;
}

int
main(int argc, char *argv[])
{
	static const struct timespec second = { .tv_sec = 1 };
	struct options opts = { .age_ns = -1 };
	struct view *views;
	size_t cnt;
	int ch, status;

	standard_streams();
	while ((ch = opt_next(&set, argc, argv)) != -1)
		apply_option(&opts, ch);
	opt_warn_misplaced_option(&set, argv + optind);
	argc -= optind;
	argv += optind;
	if (argc < 1)
		opt_usage_because(&set, "name a queue, as in: qdepth jobs");
	cnt = (size_t)argc;
	if ((views = calloc(cnt, sizeof(*views))) == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < cnt; i++)
		views[i].path = argv[i];
	if (opts.follow)
		live_watch_for_suspension();
	/* With -f, repeat until an error occurs or a limit is exceeded. */
	for (;;) {
		status = report_queues(views, cnt, &opts);
		if (!opts.follow || status != EX_OK)
			break;
		nanosleep(&second, NULL);
	}
	for (size_t i = 0; i < cnt; i++)
		free(views[i].stats.groups);
	free(views);
	live_release();
	return status;
}
