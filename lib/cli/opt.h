/*
 * opt: the options of a program or of one of its verbs, from one table.  It
 * reads them, says what is wrong with them, and writes the text of -h.
 *
 * The first 24 lines of that text are enough to begin: the usage, what the
 * program is for, the examples, and the common verbs.  The options follow.
 * The completions read the text; completions/dsutils.bash says what they
 * expect of it.
 *
 * Source:  getopt_long(3), whose messages and abbreviations these are.
 * Errors:  for mains: what the user got wrong is printed to standard error
 *          with the SYNOPSIS or the option's name, and ends the program with
 *          64.  -h and -V print their text and end it with 0.
 * Threads: none; getopt(3) has one state a process.
 */
#ifndef LIB_CLI_OPT_H
#define LIB_CLI_OPT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/*
 * A second entry with the same id and no help keeps an abbreviation working that a newer
 * option would make ambiguous.  With the id 'V', it abbreviates --version.
 */
struct opt {
	int id;			/* the letter, or above 255 if it has none */
	const char *name;	/* after "--" */
	const char *arg;	/* the name of its argument; NULL: it has none */
	const char *help;	/* begins with a verb: "print at most count ..." */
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
	const char *patterns;	/* of the shell, as in "--max* --limit" */
	const char *advice;
};

/* A verb in the program's -h.  Put the common verbs first. */
struct opt_verb {
	const char *name;
	const char *about;	/* A short sentence, or NULL for none. */
};

/*
 * A synopsis holds what the manual page shows after the program's name, as in
 * "[-aJ] [-n count] [--force] queue ...".  The options that it names are those
 * that are taken, besides -h and -V.
 */
struct opt_set {
	const struct opt *options;	/* ends with an entry without a name */
	const char *const *synopses;	/* ends with NULL */
	const char *about;		/* for -h, a sentence; may be NULL */
	void (*more)(void);		/* for -h, what follows; may be NULL */
	const char *verb;		/* The verb that it is for, or NULL. */
	/*
	 * Commands that -h shows, or NULL.  The first example of a program
	 * must work in an empty directory.
	 */
	const char *examples[2];
	const char *page;		/* The manual page, as in "qpop(1)". */
	/* The rest may be NULL.  Each ends with an entry that is NULL. */
	const struct opt_meaning *meanings;
	const struct opt_guess *guesses;
	const char *const *unlisted;	/* Synopses that -h does not show. */
	/* Printed in place of long synopses, as in "verb [option ...]". */
	const char *const *brief;
	const struct opt_verb *verbs;
};

/*
 * The id of the next option, its argument in optarg; -1 when optind is the
 * first operand.  Options end there.  For another set or another argv, give
 * optind the value 0 before the first call.
 */
int	opt_next(const struct opt_set *set, int argc, char *argv[]);

/*
 * Call this with the words that begin where a verb is expected.  It changes
 * "help" to "-h", and "help VERB ..." to "VERB -h ...".
 */
void	opt_translate_help(char *words[]);

/*
 * After the last option, with argv + optind: on a terminal, say so when the
 * word after the first operand is an option of the set.  Options end at the
 * first operand, so that word is not read as one.
 */
void	opt_hint(const struct opt_set *set, char *const operands[]);

/* Return the advice of the first row that matches the word, or NULL. */
const char	*opt_find_advice(const struct opt_guess *guesses,
		    const char *word);

/*
 * Say what to type instead of an unknown long option: the advice of the set,
 * or else its options that have a similar meaning.  False if there are none.
 */
bool	opt_advise(const struct opt_set *set, const char *word);

/*
 * Print a list such as "Verbs: get, put" to standard error, one name a call.
 * *column is 0 before the first name.  The caller ends the last line.
 */
void	opt_list_name(const char *heading, const char *name, int *column);

/* Print the names of the set's verbs to standard error, after "Verbs:". */
void	opt_list_verbs(const struct opt_set *set);

/* Print the names of the set's options, after "Options:". */
void	opt_list_options(FILE *to, const struct opt_set *set);

/* Is the word an option of the set, as it is typed? */
bool	opt_looks_taken(const struct opt_set *set, const char *word);

/* Print the SYNOPSIS, how to get help, and the reason; then exit with 64. */
_Noreturn void	opt_usage_because(const struct opt_set *set,
		    const char *format, ...)
		    __attribute__((format(printf, 2, 3)));

/* End that way unless there are min to max operands; max may be -1 for any. */
void	opt_check_operands(const struct opt_set *set, char *const operands[],
	    int min, int max);

/* The argument of the option that opt_next() returned last. */
uint64_t	opt_number(uint64_t min, uint64_t max);
uint64_t	opt_size(uint64_t min, uint64_t max);
int64_t		opt_duration(int64_t min_ns);
int		opt_descriptor(void);	/* one that is open */

/* The name of a file or directory to create.  It warns of the name "-". */
const char	*opt_output_path(void);

/* Say what is wrong with that argument: "-n 0: " and this. */
_Noreturn void	opt_refuse(const char *fmt, ...)
		    __attribute__((format(printf, 1, 2)));

#endif /* LIB_CLI_OPT_H */
