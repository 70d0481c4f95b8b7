/* lincheck: judge recorded histories of a store; see lincheck(1). */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/history/op.h"
#include "cmd/lincheck/judge/linz.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "lib/opt.h"
#include "lib/standard.h"
#include "lincheck.h"

#define WAIT_DEFAULT	(60 * NUM_NS_PER_S)
#define MEMORY_DEFAULT	(UINT64_C(1) << 30)
#define MEMORY_MIN	(UINT64_C(1) << 20)
#define SHOW_NS		NUM_NS_PER_S	/* between two lines of progress */

enum { FAULTS = 256, INDEPENDENT, INIT, INIT_UNKNOWN, LOG_BASE, MEMORY, NIL,
	REUSE, STATES, SVG };

static const struct opt options[] = {
	{ 'c', "consistency", "level", "judge this level: linearizable, "
	    "sequential, regular or all (linearizable)" },
	{ 'f', "format", "format", "read edn, log, txt, json or tsv "
	    "(detected)" },
	{ 'J', "json", NULL, "print one JSON object for each file" },
	{ 'm', "model", "model", "judge a register, cas-register, kv, lock, "
	    "mutex, fifo, stack, unordered-queue, at-least-once, set, log, "
	    "counter or multi-register (guessed)" },
	{ 'q', "quiet", NULL, "print nothing; the exit status gives the "
	    "verdict" },
	{ 'v', "verbose", NULL, "print the order that was found, and "
	    "statistics" },
	{ 'W', "wait", "limit", "stop searching after limit (1m)" },
	{ FAULTS, "faults", "log", "show the faults of this log of partsim" },
	{ INDEPENDENT, "independent", NULL, "read values as [key value]" },
	{ INIT, "init", "value", "start every register with value" },
	{ INIT_UNKNOWN, "init-unknown", NULL, "accept any state at the start" },
	{ LOG_BASE, "log-base", "n", "give a log's first item this offset "
	    "(0)" },
	{ MEMORY, "memory", "size", "limit the memory of a search (1G)" },
	{ NIL, "nil", "absent|any", "take a read of nil as \"nothing there\", "
	    "or ignore it (absent)" },
	{ REUSE, "reuse", NULL, "let a process go on before it has its "
	    "answer" },
	{ STATES, "states", "n", "stop a search after n configurations" },
	{ SVG, "svg", "file", "draw the operations that prove a violation" },
	{ 0, NULL, NULL, NULL }
};

static const char *const synopses[] = {
	"[-Jqv] [-c level] [-f format] [-m model] [-W limit] [--faults log] "
	    "[--independent] [--init value | --init-unknown] [--log-base n] "
	    "[--memory size] [--nil absent|any] [--reuse] [--states n] "
	    "[--svg file] [file ...]",
	"record [-p process] [-W limit] [--fail-status list] [--keep-empty] "
	    "[--nil-status list] -o history function key argument command "
	    "[arg ...]",
	NULL
};

static void
more(void)
{
	puts("\nlincheck record runs a command and records it; its options are "
	    "listed by\nlincheck record -h.");
}

static const struct opt_set set = { options, synopses,
    "Judge whether one copy of an object could have given the answers in a "
    "history.", more };

struct options {
	struct hist_conf hist;
	struct linz_conf linz;
	const char *init, *svg, *faults;
	int64_t wait_ns;
	bool all, quiet, verbose, json, many;
};

static const char *const level_names[] = {
	[LINZ_LINEARIZABLE] = "linearizable",
	[LINZ_SEQUENTIAL] = "sequential", [LINZ_REGULAR] = "regular",
};

static const char *const not_names[] = {
	[LINZ_LINEARIZABLE] = "not-linearizable",
	[LINZ_SEQUENTIAL] = "not-sequential", [LINZ_REGULAR] = "not-regular",
};

/* --- one file ------------------------------------------------------------ */

static int
warn_note(const struct hist_note *note, const char *name)
{
	char text[sizeof(note->text)];

	(void)strlcpy(text, note->text, sizeof(text));
	for (char *p = text; *p != '\0'; p++)
		if ((unsigned char)*p < ' ' || *p == 0x7f)
			*p = '?';	/* quoted from a hostile file */
	if (note->line > 0)
		warnx("%s: line %ju: %s", name, (uintmax_t)note->line, text);
	else
		warnx("%s: %s", name, text);
	return EX_DATAERR;
}

/* What the verdict is not about. */
static void
warn_skipped(const struct hist_note *note, const char *name)
{
	struct buf f = { 0 };

	if (note->dropped > 0)
		warnx("%s: line %ju is cut off and does not count", name,
		    (uintmax_t)note->dropped);
	if (note->nemesis > 0)
		warnx("%s: skipped %ju records of the nemesis", name,
		    (uintmax_t)note->nemesis);
	if (note->unknown > 0 && (op_print_text(note->unknown_f,
	    strlen(note->unknown_f), false, sizeof(note->unknown_f), &f) ==
	    -1 || buf_put_byte(&f, 0) == -1))
		err(EX_OSERR, NULL);
	if (note->unknown > 0)
		warnx("%s: skipped %ju records of functions that no model has, "
		    "such as \"%s\"", name, (uintmax_t)note->unknown, f.data);
	if (note->steps_back > 0)
		warnx("%s: line %ju: the time steps back; the order of the file "
		    "counts", name, (uintmax_t)note->steps_back);
	if (note->twice > 0)
		warnx("%s: skipped %ju lines that repeat another, the first is "
		    "line %ju", name, (uintmax_t)note->twice,
		    (uintmax_t)note->twice_line);
	buf_release(&f);
}

static int
read_file(const struct options *o, const char *name, struct op_history *h,
    struct hist_note *note)
{
	int fd = STDIN_FILENO, rc, saved;

	if (strcmp(name, "-") != 0) {
		fd = open(name, O_RDONLY | O_CLOEXEC);
		if (fd == -1) {
			warn("%s", name);
			return exit_status(errno);
		}
	}
	rc = hist_read(fd, &o->hist, h, note);
	saved = errno;
	if (fd != STDIN_FILENO)
		(void)close(fd);
	errno = saved;
	if (rc == -1 && errno == EBADMSG)
		return warn_note(note, name);
	if (rc == -1) {
		warn("%s", name);
		return exit_status(errno);
	}
	if (!o->quiet)
		warn_skipped(note, name);
	return EX_OK;
}

static int
warn_misfit(const struct op_history *h, const struct linz_result *r,
    const char *name)
{
	const struct op *op = &h->ops[r->bad_op];
	struct buf f = { 0 };
	size_t len;
	const char *text = op_text(h->values, op->f, &len);

	if (op_print_text(text, len, false, 40, &f) == -1 ||
	    buf_put_byte(&f, 0) == -1)
		err(EX_OSERR, NULL);
	warnx("%s: %s %u: %s: %.*s", name, h->crowded ? "record" : "line",
	    op->call_line, f.data, (int)r->words.len, r->words.data);
	buf_release(&f);
	return EX_DATAERR;
}

/* --- progress, for people ------------------------------------------------- */

struct show {
	struct mono start, next;	/* when it began, is shown again */
	int64_t wait_ns;
	bool shown;
};

static void
show_progress(void *arg, const struct linz_progress *now)
{
	struct show *s = arg;
	int64_t ns;
	char left[24];

	if (!mono_passed(s->next))
		return;
	ns = mono_now().ns - s->start.ns;
	s->next = mono_after(SHOW_NS);
	s->shown = true;
	fprintf(stderr, "\r%ju of %ju operations placed, %ju states, %ju/s, "
	    "at most %s left\033[K", (uintmax_t)now->placed,
	    (uintmax_t)now->to_place, (uintmax_t)now->states,
	    (uintmax_t)((double)now->states * 1e9 / (double)ns),
	    num_format_duration(ns > s->wait_ns ? 0 : (s->wait_ns - ns) /
	    NUM_NS_PER_S * NUM_NS_PER_S, left, sizeof(left)));
}

/* A line that is redrawn, only where somebody sees it. */
static void
begin_show(struct show *s, const struct options *o, struct linz_conf *conf)
{
	*s = (struct show){ mono_now(), mono_after(SHOW_NS), o->wait_ns,
	    false };
	if (o->quiet || !isatty(STDOUT_FILENO) || !isatty(STDERR_FILENO))
		return;
	conf->progress = show_progress;
	conf->progress_arg = s;
}

static void
end_show(const struct show *s)
{
	if (s->shown)
		fputs("\r\033[K", stderr);
}

/* --- the verdict ---------------------------------------------------------- */

/* -c all: the weaker levels, once the strongest does not hold. */
static int
judge_all(struct op_history *h, const struct linz_conf *conf,
    struct linz_result *r, struct lincheck_levels *levels)
{
	struct linz_conf c = *conf;
	struct linz_result weaker;

	levels->asked = true;
	for (int level = 0; level < 3; level++)
		levels->of[level] = r->verdict;
	if (r->verdict == LINZ_YES || r->reason == LINZ_EMPTY ||
	    r->reason == LINZ_AMBIGUOUS || r->reason == LINZ_CUT ||
	    r->reason == LINZ_SKIPPED)
		return 0;
	c.want_order = c.want_window = false;
	for (int level = LINZ_SEQUENTIAL; level <= LINZ_REGULAR; level++) {
		c.level = (enum linz_level)level;
		if (linz_judge(h, &c, &weaker) == -1)
			return -1;
		levels->of[level] = weaker.verdict;
		levels->without[level] = weaker.reason == LINZ_NO_MEANING;
		r->states += weaker.states;
		linz_release(&weaker);
	}
	return 0;
}

/*
 * Operations that are not there may be what explains the others, or what has no
 * explanation.
 */
static void
doubt(const struct hist_note *note, struct linz_result *r)
{
	if (r->reason == LINZ_EMPTY)
		return;
	if (note->lost_op)
		r->reason = LINZ_CUT;
	else if (note->unknown_op || (note->unknown > 0 &&
	    r->verdict == LINZ_NO))
		r->reason = LINZ_SKIPPED;
	else
		return;
	r->verdict = LINZ_UNKNOWN;
	r->window_cnt = 0;
}

/* Of all levels the strongest that holds, unless a stronger one is open. */
static const char *
verdict_name(const struct lincheck_report *p)
{
	if (p->r->verdict == LINZ_UNKNOWN)
		return "unknown";
	if (!p->levels->asked)
		return p->r->verdict == LINZ_YES ? level_names[p->level] :
		    not_names[p->level];
	for (int level = 0; level < 3; level++) {
		if (p->levels->of[level] == LINZ_YES)
			return level_names[level];
		if (p->levels->of[level] == LINZ_UNKNOWN &&
		    !p->levels->without[level])
			return not_names[LINZ_LINEARIZABLE];
	}
	return "none";
}

static void
print_report(const struct options *o, struct lincheck_report *p, int64_t ns)
{
	char took[24];

	p->verdict = verdict_name(p);
	if (o->verbose)
		warnx("%s: format %s, model %s, %ju operations, %ju keys, "
		    "%ju states explored, %s", p->file,
		    hist_format_name(p->note->format),
		    linz_model_name(p->r->model), (uintmax_t)p->r->ops,
		    (uintmax_t)p->r->keys, (uintmax_t)p->r->states,
		    num_format_duration(ns, took, sizeof(took)));
	if (o->quiet)
		return;
	if (o->json) {
		report_json(p);
		return;
	}
	if (p->show_file)
		printf("%s\t%s\n", p->verdict, p->file);
	else
		printf("%s\n", p->verdict);
	report_text(p);
	if (o->verbose)
		report_order(p);
}

static void
draw(const struct options *o, const struct lincheck_report *p)
{
	int status;

	if (o->svg == NULL || p->r->window_cnt == 0 ||
	    timeline_svg(p, o->svg) == 0)
		return;
	status = exit_status_made(errno);
	err(status == EX_TEMPFAIL ? EX_IOERR : status, "%s", o->svg);
}

static int
check(const struct options *o, const char *name)
{
	struct linz_conf conf = o->linz;
	struct lincheck_levels levels = { 0 };
	struct lincheck_report p = { .file = name, .levels = &levels,
	    .level = conf.level, .show_file = o->many };
	struct op_history h = { 0 };
	struct linz_result r;
	struct hist_note note = { 0 };
	struct mono start = mono_now();
	struct show show;
	int rc = read_file(o, name, &h, &note), status;

	if (rc != EX_OK)
		return rc;
	if (o->init != NULL &&
	    hist_value(&h, note.format, o->init, &conf.init) == -1)
		errx(EX_USAGE, "--init %s: not a value as the format %s writes "
		    "it", o->init, hist_format_name(note.format));
	conf.deadline = mono_after(o->wait_ns);
	conf.want_order = o->verbose && !o->quiet;
	conf.want_window = !o->quiet || o->svg != NULL;
	begin_show(&show, o, &conf);
	if (o->faults != NULL)
		faults_read(o->faults, &h, &p.faults);
	rc = linz_judge(&h, &conf, &r);
	if (rc == 0)
		doubt(&note, &r);
	if (rc == 0 && o->all)
		rc = judge_all(&h, &conf, &r, &levels);
	end_show(&show);
	if (rc == -1 && errno != EBADMSG)
		err(EX_OSERR, "%s", name);
	if (rc == -1) {
		status = warn_misfit(&h, &r, name);
	} else {
		p.h = &h;
		p.r = &r;
		p.note = &note;
		print_report(o, &p, mono_now().ns - start.ns);
		draw(o, &p);
		status = r.verdict == LINZ_YES ? EX_OK :
		    r.verdict == LINZ_NO ? EX_NO : EX_NOVERDICT;
	}
	faults_release(&p.faults);
	linz_release(&r);
	op_history_release(&h);
	return status;
}

/* What cannot be read is above all, then no, then no verdict. */
static int
worse(int a, int b)
{
	static const int order[] = { EX_OK, EX_NOVERDICT, EX_NO };
	int ia = 3, ib = 3;

	for (int i = 0; i < 3; i++) {
		if (a == order[i])
			ia = i;
		if (b == order[i])
			ib = i;
	}
	return ib > ia ? b : a;
}

/* --- options ------------------------------------------------------------- */

static void
set_level(struct options *o, const char *text)
{
	o->all = strcmp(text, "all") == 0;
	o->linz.level = LINZ_LINEARIZABLE;
	for (int i = 0; !o->all; i++) {
		if (i == 3)
			opt_refuse("not linearizable, sequential, regular or "
			    "all");
		o->linz.level = (enum linz_level)i;
		if (strcmp(text, level_names[i]) == 0)
			break;
	}
}

static void
parse(struct options *o, int argc, char *argv[])
{
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		switch (id) {
		case 'c':
			set_level(o, optarg);
			break;
		case 'f':
			if (hist_format_parse(optarg, &o->hist.format) == -1)
				opt_refuse("not edn, log, txt, json or tsv");
			break;
		case 'J':
			o->json = true;
			break;
		case 'm':
			if (linz_model_parse(optarg, &o->linz.model) == -1)
				opt_refuse("not a model; -h lists them");
			break;
		case 'q':
			o->quiet = true;
			break;
		case 'v':
			o->verbose = true;
			break;
		case 'W':
			o->wait_ns = opt_duration(0);
			break;
		case FAULTS:
			o->faults = optarg;
			break;
		case INDEPENDENT:
			o->hist.independent = HIST_YES;
			break;
		case INIT:
			o->init = optarg;
			break;
		case INIT_UNKNOWN:
			o->linz.init_unknown = true;
			break;
		case LOG_BASE:
			o->linz.log_base = opt_number(0, INT64_MAX);
			break;
		case MEMORY:
			o->linz.memory_max = opt_size(MEMORY_MIN, SIZE_MAX / 2);
			break;
		case NIL:
			o->linz.nil_any = strcmp(optarg, "any") == 0;
			if (!o->linz.nil_any && strcmp(optarg, "absent") != 0)
				opt_refuse("not absent or any");
			break;
		case REUSE:
			o->hist.reuse = true;
			break;
		case STATES:
			o->linz.states_max = opt_number(1, UINT64_MAX);
			break;
		case SVG:
			o->svg = optarg;
			break;
		}
	}
}

int
main(int argc, char *argv[])
{
	struct options o = { .wait_ns = WAIT_DEFAULT };
	int status = EX_OK;

	standard_streams();
	if (argc > 1 && strcmp(argv[1], "record") == 0) {
		argv[1] = argv[0];	/* complaints are in its name */
		return record_main(argc - 1, argv + 1);
	}
	o.linz.memory_max = MEMORY_DEFAULT;
	parse(&o, argc, argv);
	argc -= optind;
	argv += optind;
	o.many = argc > 1;
	if (o.svg != NULL && o.many)
		errx(EX_USAGE, "--svg takes one file");
	if (o.init != NULL && o.linz.init_unknown)
		errx(EX_USAGE, "--init and --init-unknown exclude each other");
	if (argc == 0)
		status = check(&o, "-");
	for (int i = 0; i < argc; i++) {
		status = worse(status, check(&o, argv[i]));
		if (fflush(stdout) == EOF)
			break;
	}
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
	return status;
}
