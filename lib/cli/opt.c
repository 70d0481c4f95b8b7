/* opt: parse options with getopt_long(3), and print help and usage errors. */

#include "opt.h"

#include <sys/param.h>

#include <err.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <getopt.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

/* Options with this id or a higher one have no letter. */
#define NO_LETTER	256
#define OPTIONS_MAX	64
#define WIDTH		80
/* The help of an option begins in this column at the latest. */
#define HELP_AT_MAX	28
#define CONTINUED_AT	8	/* Completions join lines with this indent. */
#define UNGROUPED_MAX	6	/* Up to this many options need no headings. */

static const struct opt standard_options[] = {
	{ 'h', "help", NULL, "print this" },
	{ 'V', "version", NULL, "print the version" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt *current;	/* The option that was parsed last. */

/* --- which options a synopsis names -------------------------------------- */

static bool
synopsis_names_option(const char *synopsis, const struct opt *opt)
{
	const char *p, *end;

	for (p = synopsis; (p = strchr(p, '-')) != NULL; p = end) {
		end = p + 1 + strcspn(p + 1, " |]");
		if (p != synopsis && strchr(" [|", p[-1]) == NULL)
			continue;
		if (p[1] != '-') {
			if (opt->id < NO_LETTER && memchr(p + 1, opt->id,
			    (size_t)(end - p - 1)) != NULL)
				return true;
		} else if (strlen(opt->name) == (size_t)(end - p - 2) &&
		    strncmp(opt->name, p + 2, strlen(opt->name)) == 0) {
			return true;
		}
	}
	return false;
}

static bool
is_heading(const struct opt *opt)
{
	return opt->id == 0;
}

static bool
is_in_synopses(const char *const *synopses, const struct opt *opt)
{
	if (synopses == NULL || is_heading(opt) || opt->help == NULL)
		return false;
	for (size_t i = 0; synopses[i] != NULL; i++)
		if (synopsis_names_option(synopses[i], opt))
			return true;
	return false;
}

static bool
is_listed_in_help(const struct opt_set *set, const struct opt *opt)
{
	return is_in_synopses(set->synopses, opt);
}

static bool
is_accepted(const struct opt_set *set, const struct opt *opt)
{
	return is_listed_in_help(set, opt) ||
	    is_in_synopses(set->unlisted, opt);
}

/* --- printing help and usage --------------------------------------------- */

/* Return the next word's length.  "[-n count]" and "queue ..." are one word. */
static size_t
measure_synopsis_word(const char *text)
{
	size_t i;
	int depth = 0;

	for (i = 0; text[i] != '\0' && (text[i] != ' ' || depth > 0 ||
	    strncmp(text + i, " ...", 4) == 0); i++)
		depth += (text[i] == '[') - (text[i] == ']');
	return i;
}

/*
 * Print text with line breaks between words.  The cursor is in column "at", and
 * further lines begin in column "indent".
 */
static void
print_wrapped(FILE *to, const char *text, int at, int indent,
    size_t (*measure)(const char *))
{
	bool first = true;

	while (text[0] != '\0') {
		int n = (int)measure(text);

		if (!first && at + 1 + n >= WIDTH) {
			fprintf(to, "\n%*s", indent, "");
			at = indent;
			first = true;
		}
		fprintf(to, "%s%.*s", first ? "" : " ", n, text);
		at += n + !first;
		first = false;
		text += n + (text[n] == ' ');
	}
	putc('\n', to);
}

static size_t
measure_word(const char *text)
{
	return strcspn(text, " ");
}

static void
print_synopses(FILE *to, const struct opt_set *set)
{
	const char *const *lines = set->brief;

	if (lines == NULL)
		lines = set->synopses;
	for (size_t i = 0; lines[i] != NULL; i++) {
		int at = fprintf(to, "%s %s ", i == 0 ? "usage:" : "      ",
		    getprogname());

		print_wrapped(to, lines[i], at, at, measure_synopsis_word);
	}
}

/* Print an option as in "  -n, --count count", and return the width. */
static int
print_option(FILE *to, const struct opt *opt)
{
	const char *arg = opt->arg == NULL ? "" : opt->arg;
	const char *space = opt->arg == NULL ? "" : " ";

	if (opt->id < NO_LETTER)
		return fprintf(to, "  -%c, --%s%s%s", opt->id, opt->name, space,
		    arg);
	return fprintf(to, "      --%s%s%s", opt->name, space, arg);
}

static int
measure_option(const struct opt *opt)
{
	return 8 + (int)(strlen(opt->name) +
	    (opt->arg == NULL ? 0 : 1 + strlen(opt->arg)));
}

static const char *
find_help(const struct opt_set *set, const struct opt *opt)
{
	const struct opt_meaning *row = set->meanings;

	if (row == NULL || set->verb == NULL)
		return opt->help;
	for (; row->verb != NULL; row++)
		if (row->id == opt->id && strcmp(row->verb, set->verb) == 0)
			return row->help;
	return opt->help;
}

static void
print_option_help(const struct opt_set *set, const struct opt *opt, int column)
{
	int at = print_option(stdout, opt);

	if (at + 2 > column) {
		putchar('\n');
		at = 0;
	}
	printf("%*s", column - at, "");
	print_wrapped(stdout, find_help(set, opt), column, column,
	    measure_word);
}

/* Return the column in which the explanations of the options begin. */
static int
find_help_column(const struct opt_set *set)
{
	int column = sizeof("  -V, --version  ") - 1;

	for (const struct opt *opt = set->options; opt->name != NULL; opt++) {
		int needed = measure_option(opt) + 2;

		if (is_listed_in_help(set, opt) && needed <= HELP_AT_MAX)
			column = MAX(column, needed);
	}
	return column;
}

static size_t
count_options(const struct opt_set *set)
{
	size_t cnt = 0;

	for (const struct opt *opt = set->options; opt->name != NULL; opt++)
		if (is_listed_in_help(set, opt))
			cnt++;
	return cnt;
}

/* Print a heading, unless it is the one that was printed last. */
static void
print_heading_if_changed(const char *heading, const char **last)
{
	if (strcmp(heading, *last) != 0)
		printf("\n%s:\n", heading);
	*last = heading;
}

/* A heading appears only if the set takes one of the options below it. */
static void
print_options(const struct opt_set *set)
{
	static const struct opt others = OPT_OTHERS;
	bool grouped = count_options(set) > UNGROUPED_MAX;
	const char *heading = grouped ? "Options" : "", *last = "";
	int column = find_help_column(set);

	if (!grouped)
		putchar('\n');
	for (const struct opt *opt = set->options; opt->name != NULL; opt++) {
		if (grouped && is_heading(opt))
			heading = opt->help;
		if (is_listed_in_help(set, opt)) {
			print_heading_if_changed(heading, &last);
			print_option_help(set, opt, column);
		}
	}
	print_heading_if_changed(grouped ? others.help : heading, &last);
	for (const struct opt *opt = standard_options; opt->name != NULL; opt++)
		print_option_help(set, opt, column);
}

/* Print the next name of a list; see opt_print_list_item(). */
static void
print_list_item(FILE *to, const char *heading, const char *name, int *column)
{
	if (*column == 0)
		*column = fprintf(to, "%s:", heading);
	else
		*column += fprintf(to, ",");
	if (*column + (int)strlen(name) + 2 >= WIDTH)
		*column = fprintf(to, "\n%*s", CONTINUED_AT - 1, "") - 1;
	*column += fprintf(to, " %s", name);
}

static void
print_described_verbs(const struct opt_verb *verbs)
{
	const struct opt_verb *verb;
	int column = CONTINUED_AT;

	for (verb = verbs; verb->name != NULL; verb++)
		if (verb->about != NULL)
			column = MAX(column, 2 + (int)strlen(verb->name) + 2);
	printf("\nVerbs; %s VERB -h explains each:\n", getprogname());
	for (verb = verbs; verb->name != NULL; verb++) {
		if (verb->about == NULL)
			continue;
		printf("  %-*s", column - 2, verb->name);
		print_wrapped(stdout, verb->about, column, column,
		    measure_word);
	}
}

static void
print_undescribed_verbs(const struct opt_verb *verbs)
{
	int column = 0;

	for (const struct opt_verb *verb = verbs; verb->name != NULL; verb++)
		if (verb->about == NULL)
			print_list_item(stdout, "Other verbs", verb->name,
			    &column);
	if (column > 0)
		putchar('\n');
}

static _Noreturn void
print_help_and_exit(const struct opt_set *set)
{
	print_synopses(stdout, set);
	if (set->about != NULL)
		print_wrapped(stdout, set->about, 0, 0, measure_word);
	if (set->examples[0] != NULL)
		printf("\nExamples:\n  $ %s\n", set->examples[0]);
	if (set->examples[1] != NULL)
		printf("  $ %s\n", set->examples[1]);
	if (set->verbs != NULL) {
		print_described_verbs(set->verbs);
		print_undescribed_verbs(set->verbs);
	}
	print_options(set);
	if (set->more != NULL)
		set->more();
	if (set->page != NULL)
		printf("\nSee %s.\n", set->page);
	exit(EX_OK);
}

static void
print_usage(const struct opt_set *set)
{
	print_synopses(stderr, set);
	fprintf(stderr, "For help, type: %s", getprogname());
	if (set->verb != NULL)
		fprintf(stderr, " %s", set->verb);
	fputs(" -h\n", stderr);
}

void
opt_usage_because(const struct opt_set *set, const char *format, ...)
{
	va_list args;

	print_usage(set);
	va_start(args, format);
	vwarnx(format, args);
	va_end(args);
	exit(EX_USAGE);
}

void
opt_check_operands(const struct opt_set *set, char *const operands[], int min,
    int max)
{
	int cnt = 0;

	while (operands[cnt] != NULL)
		cnt++;
	if (cnt == 0 && min > 0)
		opt_usage_because(set, "an operand is missing");
	if (cnt < min)
		opt_usage_because(set, "an operand is missing after %s",
		    operands[cnt - 1]);
	if (max == -1 || cnt <= max)
		return;
	for (int i = 1; i < cnt; i++)
		if (opt_is_known_option(set, operands[i]))
			opt_usage_because(set, "%s: options go before the "
			    "first operand", operands[i]);
	opt_usage_because(set, "%s: unexpected operand", operands[max]);
}

/* --- advice for unknown options ------------------------------------------ */

/*
 * This maps the options of other tools to our long options of similar meaning.
 */
static const struct opt_guess synonyms[] = {
	{ "--timeout* --deadline --block* --duration --time --seconds",
	    "wait limit time timeout" },
	{ "--workers --concurren* --parallel* --threads --proc*",
	    "jobs clients" },
	{ "--watch --tail --continuous --loop --forever --stream --live "
	    "--interval --subscribe --daemon",
	    "follow" },
	{ "--retry --retries --attempts --max-retries --max-attempts",
	    "tries" },
	{ "--num* --max* --limit --size --count --nodes --replicas --peers",
	    "count nodes replicas" },
	{ "--data* --directory --cluster --net* --path", "dir" },
	{ "--name --node --node-id --dedup* --unique", "id" },
	{ "--expir* --ttl --lease --visibility* --no-ack --manual-ack",
	    "ttl lease" },
	{ "--after --at --schedule* --latency", "delay" },
	{ "--format --output", "json format output" },
	{ "--html --plot --graph --visuali*", "report svg" },
	{ "--type --checker --spec", "model" },
	{ "--level --isolation --stale --linearizable", "consistency" },
	{ "--fault* --chaos --partition*", "nemesis" },
	{ "--consumer*", "group" },
	{ "--drain --stats --detail*", "all" },
	{ "--force --confirm", "yes" },
	{ "--silent", "quiet" },
	{ "--debug --log-level", "verbose" },
	{ NULL, NULL }
};

/* Does one of the patterns, which have spaces between them, match? */
static bool
matches_any_pattern(const char *patterns, const char *word)
{
	char pattern[WIDTH];

	while (*patterns != '\0') {
		int len = (int)measure_word(patterns);

		(void)snprintf(pattern, sizeof(pattern), "%.*s", len, patterns);
		if (fnmatch(pattern, word, 0) == 0)
			return true;
		patterns += len + strspn(patterns + len, " ");
	}
	return false;
}

const char *
opt_find_advice(const struct opt_guess *guesses, const char *word)
{
	for (; guesses != NULL && guesses->patterns != NULL; guesses++)
		if (matches_any_pattern(guesses->patterns, word))
			return guesses->advice;
	return NULL;
}

bool
opt_suggest_alternative(const struct opt_set *set, const char *word)
{
	const char *advice, *similar;
	char name[WIDTH];
	bool found = false;

	(void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(word, "="),
	    word);
	if ((advice = opt_find_advice(set->guesses, name)) != NULL) {
		warnx("%s", advice);
		return true;
	}
	if ((similar = opt_find_advice(synonyms, name)) == NULL)
		return false;
	for (const struct opt *opt = set->options; opt->name != NULL; opt++) {
		if (is_listed_in_help(set, opt) &&
		    matches_any_pattern(similar, opt->name)) {
			warnx("try --%s: %s", opt->name, find_help(set, opt));
			found = true;
		}
	}
	return found;
}

void
opt_print_list_item(const char *heading, const char *name, int *column)
{
	print_list_item(stderr, heading, name, column);
}

void
opt_list_verbs(const struct opt_set *set)
{
	int column = 0;

	for (size_t i = 0; set->verbs[i].name != NULL; i++)
		opt_print_list_item("Verbs", set->verbs[i].name, &column);
	putc('\n', stderr);
}

/* Print the long names, because the letters in a synopsis explain nothing. */
void
opt_list_options(FILE *to, const struct opt_set *set)
{
	char name[WIDTH];
	int column = 0;

	for (const struct opt *opt = set->options; opt->name != NULL; opt++) {
		if (!is_listed_in_help(set, opt))
			continue;
		if (opt->id < NO_LETTER)
			(void)snprintf(name, sizeof(name), "-%c --%s", opt->id,
			    opt->name);
		else
			(void)snprintf(name, sizeof(name), "--%s", opt->name);
		print_list_item(to, "Options", name, &column);
	}
	if (column > 0)
		putc('\n', to);
}

/*
 * getopt_long(3) leaves 0 in optopt after an unknown or ambiguous long option.
 */
static void
advise_on_refused_option(const struct opt_set *set, const char *word)
{
	const char letter[] = { '-', (char)optopt, '\0' };

	if (!opt_suggest_alternative(set, optopt == 0 ? word : letter))
		opt_list_options(stderr, set);
}

/* --- parsing options ----------------------------------------------------- */

struct getopt_tables {
	char letters[2 * OPTIONS_MAX + 2];
	struct option longs[OPTIONS_MAX + 1];
	size_t len, cnt;
};

static void
add_getopt_entry(struct getopt_tables *tables, const struct opt *opt)
{
	bool arg = opt->arg != NULL;

	if (tables->cnt == OPTIONS_MAX)
		errx(EX_SOFTWARE, "too many options (limit: %d)", OPTIONS_MAX);
	tables->longs[tables->cnt++] = (struct option){ opt->name,
	    arg ? required_argument : no_argument, NULL, opt->id };
	if (opt->id < NO_LETTER)
		tables->letters[tables->len++] = (char)opt->id;
	if (opt->id < NO_LETTER && arg)
		tables->letters[tables->len++] = ':';
}

static const struct opt *
find_option(const struct opt *opt, int id)
{
	while (opt->name != NULL && opt->id != id)
		opt++;
	return opt->name != NULL ? opt : NULL;
}

int
opt_next(const struct opt_set *set, int argc, char *argv[])
{
	struct getopt_tables tables = { .letters = "+", .len = 1 };
	const struct opt *opt;
	int id;

	for (opt = set->options; opt->name != NULL; opt++) {
		const struct opt *full = opt->help != NULL ?
		    opt : find_option(set->options, opt->id);

		if (opt->id == 'V' || (full != NULL && is_accepted(set, full)))
			add_getopt_entry(&tables, opt);
	}
	for (opt = standard_options; opt->name != NULL; opt++)
		add_getopt_entry(&tables, opt);
	/* --h always means --help, even if another option begins with h. */
	add_getopt_entry(&tables, &(struct opt){ .id = 'h', .name = "h" });
	id = getopt_long(argc, argv, tables.letters, tables.longs, NULL);
	if (id == -1)
		return -1;
	current = find_option(set->options, id);
	if (current != NULL && id != 'V')
		return id;
	if (id == 'h')
		print_help_and_exit(set);
	if (id != 'V') {
		print_usage(set);	/* getopt has printed the reason. */
		advise_on_refused_option(set, argv[optind - 1]);
		exit(EX_USAGE);
	}
	printf("%s %s\n", getprogname(), VERSION);
	exit(EX_OK);
}

void
opt_rewrite_help_verb(char *words[])
{
	static char option[] = "-h";

	if (words[0] == NULL || strcmp(words[0], "help") != 0)
		return;
	if (words[1] == NULL || words[1][0] == '-' ||
	    strcmp(words[1], "help") == 0) {
		words[0] = option;
		return;
	}
	/* After an operand, -h would be an operand, and the verb would run. */
	words[0] = words[1];
	words[1] = option;
}

bool
opt_is_known_option(const struct opt_set *set, const char *word)
{
	const struct opt *opt;
	/* This is the length of a long name, which may be abbreviated, or 0. */
	size_t len = strncmp(word, "--", 2) == 0 ? strcspn(word + 2, "=") : 0;

	if (word[0] != '-' || word[1] == '\0')
		return false;
	for (opt = set->options; opt->name != NULL; opt++)
		if (is_accepted(set, opt) && (len > 0 ?
		    strncmp(word + 2, opt->name, len) == 0 :
		    word[1] == opt->id))
			return true;
	return false;
}

void
opt_warn_misplaced_option(const struct opt_set *set, char *const operands[])
{
	char *const *before = operands - 1;

	if (isatty(STDERR_FILENO) && operands[0] != NULL &&
	    operands[1] != NULL && strcmp(*before, "--") != 0 &&
	    opt_is_known_option(set, operands[1]))
		warnx("%s is not read as an option, because it comes after "
		    "%s; options go first", operands[1], operands[0]);
}

/* --- arguments ----------------------------------------------------------- */

void
opt_refuse(const char *fmt, ...)
{
	char why[256];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(why, sizeof(why), fmt, args);
	va_end(args);
	if (current->id < NO_LETTER)
		errx(EX_USAGE, "-%c %s: %s", current->id, optarg, why);
	errx(EX_USAGE, "--%s %s: %s", current->name, optarg, why);
}

uint64_t
opt_number(uint64_t min, uint64_t max)
{
	uint64_t value;

	if (num_u64(optarg, min, max, &value) == 0)
		return value;
	if (max >= INT64_MAX)
		opt_refuse("expected a whole number of at least %" PRIu64,
		    min);
	opt_refuse("not a number from %" PRIu64 " to %" PRIu64, min, max);
}

int
opt_descriptor(void)
{
	int fd = (int)opt_number(0, INT_MAX);

	/* If fd were closed, the next file opened could get its number. */
	if (fcntl(fd, F_GETFD) == -1)
		opt_refuse("this descriptor is not open");
	return fd;
}

const char *
opt_output_path(void)
{
	if (strcmp(optarg, "-") == 0)
		warnx("--%s -: this is a file named -, not standard output; "
		    "write ./- if you mean that", current->name);
	return optarg;
}

uint64_t
opt_size(uint64_t min, uint64_t max)
{
	char from[24], to[24];
	uint64_t value;

	if (num_size(optarg, &value) == 0 && value >= min && value <= max)
		return value;
	opt_refuse("not a size from %s to %s",
	    num_format_size(min, from, sizeof(from)),
	    num_format_size(max, to, sizeof(to)));
}

int64_t
opt_duration(int64_t min_ns)
{
	char least[24];
	int64_t ns;

	if (num_duration(optarg, &ns) == -1)
		opt_refuse("not a duration, such as 500ms or 2h");
	if (ns < min_ns)
		opt_refuse("at least %s",
		    num_format_duration(min_ns, least, sizeof(least)));
	return ns;
}
