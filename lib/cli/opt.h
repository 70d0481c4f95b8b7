/*
 * opt: parse the options of a program or verb, report mistakes in them, and
 * print the text of -h, all from one table.
 *
 * The first 24 lines of that text are enough to begin: the usage, what the
 * program is for, the examples, and the common verbs.  The options follow.
 * The completions read the text; completions/dsutils.bash says what they
 * expect of it.
 *
 * Source:  getopt_long(3), whose messages and abbreviations these are.
 * Errors:  A usage error is printed to standard error with the SYNOPSIS or the
 *          option's name, and exits with 64.  -h and -V exit with 0.
 * Threads: Only one thread may call this, as getopt(3) has global state.
 */
#ifndef LIB_CLI_OPT_H
#define LIB_CLI_OPT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/*
 * A second entry with the same id and no help keeps an abbreviation working
 * that a newer option would make ambiguous.  With the id 'V', it abbreviates
 * --version.
 */
struct opt {
	/* The letter, or a number above 255 for a long option without one. */
	int id;
	const char *name;	/* The long name, without "--". */
	/* The name of the argument, or NULL if there is none. */
	const char *arg;
	const char *help;	/* The text for -h, which begins with a verb. */
};

/*
 * In a table, these rows begin a group of options for -h.  Put the common
 * options first, and OPT_OTHERS last.
 */
#define OPT_HEADING(text)	{ 0, "", NULL, text }
#define OPT_OTHERS		OPT_HEADING("Other options")

/* The help of an option for one verb, where it differs from the table's. */
struct opt_meaning {
	const char *verb;
	int id;
	const char *help;
};

/* Advice for an option or a verb that a user may expect from other tools. */
struct opt_guess {
	const char *patterns;	/* Shell patterns, as in "--max* --limit". */
	const char *advice;
};

/* A verb in the program's -h.  Put the common verbs first. */
struct opt_verb {
	const char *name;
	const char *about;	/* A short sentence, or NULL for none. */
};

/*
 * A synopsis holds what the manual page shows after the program's name, as in
 * "[-aJ] [-n count] [--force] queue ...".  Only the options that it names are
 * accepted, besides -h and -V.
 */
struct opt_set {
	const struct opt *options;	/* The last entry has no name. */
	const char *const *synopses;	/* The last entry is NULL. */
	const char *about;		/* A summary for -h, or NULL. */
	/* A function that prints more help after the options, or NULL. */
	void (*more)(void);
	const char *verb;	/* The verb that has these options, or NULL. */
	/*
	 * Commands that -h shows, or NULL.  The first example of a program
	 * must work in an empty directory.
	 */
	const char *examples[2];
	const char *page;		/* The manual page, as in "qpop(1)". */
	/* The lists below are optional.  Each ends with a NULL entry. */
	const struct opt_meaning *meanings;
	const struct opt_guess *guesses;
	const char *const *unlisted;	/* Synopses that -h does not show. */
	/* Printed in place of long synopses, as in "verb [option ...]". */
	const char *const *brief;
	const struct opt_verb *verbs;
};

/*
 * Return the id of the next option, and leave its argument in optarg.  Return
 * -1 at the first operand, whose index is then optind.  To parse another set or
 * another argv, first set optind to 0.
 */
int	opt_next(const struct opt_set *set, int argc, char *argv[]);

/*
 * Call this with the words that begin where a verb is expected.  It changes
 * "help" to "-h", and "help VERB ..." to "VERB -h ...".
 */
void	opt_rewrite_help_verb(char *words[]);

/*
 * At a terminal, warn if the word after the first operand is an option of the
 * set, because options end at the first operand.  Call this after the last
 * option, with argv + optind.
 */
void	opt_warn_misplaced_option(const struct opt_set *set,
	    char *const operands[]);

/* Return the advice of the first row that matches the word, or NULL. */
const char	*opt_find_advice(const struct opt_guess *guesses,
		    const char *word);

/*
 * Suggest what to type instead of an unknown long option: print the set's
 * advice, or else its options of a similar meaning.  Return false if there is
 * no suggestion.
 */
bool	opt_suggest_alternative(const struct opt_set *set, const char *word);

/*
 * Print a list such as "Verbs: get, put" to standard error, one name a call.
 * *column is 0 before the first name.  The caller ends the last line.
 */
void	opt_print_list_item(const char *heading, const char *name, int *column);

/* Print the names of the set's verbs to standard error, after "Verbs:". */
void	opt_list_verbs(const struct opt_set *set);

/* Print the names of the set's options, after "Options:". */
void	opt_list_options(FILE *to, const struct opt_set *set);

/* Does this word of a command line begin like an option of the set? */
bool	opt_is_known_option(const struct opt_set *set, const char *word);

/* Print the SYNOPSIS, how to get help, and the reason; then exit with 64. */
_Noreturn void	opt_usage_because(const struct opt_set *set,
		    const char *format, ...)
		    __attribute__((format(printf, 2, 3)));

/*
 * Exit with a usage error unless there are min to max operands.  A max of -1
 * means no limit.
 */
void	opt_check_operands(const struct opt_set *set, char *const operands[],
	    int min, int max);

/*
 * These parse the argument of the option that opt_next() returned last, and
 * exit with 64 if it is invalid.
 */
uint64_t	opt_number(uint64_t min, uint64_t max);
uint64_t	opt_size(uint64_t min, uint64_t max);
int64_t		opt_duration(int64_t min_ns);
int		opt_descriptor(void);	/* The descriptor must be open. */

/* Return the argument as the path of an output file, and warn if it is "-". */
const char	*opt_output_path(void);

/* Print the current option, its argument and this reason; then exit with 64. */
_Noreturn void	opt_refuse(const char *fmt, ...)
		    __attribute__((format(printf, 1, 2)));

#endif /* LIB_CLI_OPT_H */
