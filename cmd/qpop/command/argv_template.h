/*
 * argv_template: the command of -x or -e, from which each job gets its
 * arguments.
 *
 * A word that uses the message is repeated for each message of a batch.  If no
 * word has a placeholder, the messages follow the last word.
 *
 * Source:  qpop-xargs(7); execve(2), "Limits on size of arguments".
 * Errors:  A lack of memory ends the program.
 */
#ifndef CMD_QPOP_COMMAND_ARGV_TEMPLATE_H
#define CMD_QPOP_COMMAND_ARGV_TEMPLATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The kernel's limit for one argument with its NUL. */
#define TEMPLATE_WORD_MAX	131072U

struct template;

/* Without expand, only a whole argument "{}" is a placeholder, as for -x. */
struct template	*template_open(char *const *command, bool expand);
void	template_close(struct template *template);	/* NULL is allowed */

/* Return the text between the braces of a word's first placeholder, or NULL. */
const char	*template_first_placeholder(const struct template *template,
		    size_t word_index);

/*
 * Would a batch shift the positions of arguments after word_index?  It does if
 * one of them, other than the last, is repeated for each message.
 */
bool	template_batch_shifts_args(const struct template *template,
	    size_t word_index);

/*
 * Lower the limits of a batch, so that its arguments and their pointers need
 * at most room bytes.  Neither limit falls below 1.
 */
void	template_limit_batch(const struct template *template, size_t room,
	    uint64_t *messages, uint64_t *bytes);

/* Forget the last job, and begin one with these values of {#} and {%}. */
void	template_begin_job(struct template *template, uint64_t job,
	    unsigned int slot);

/* Returns NULL, or the reason why the message was not added to the job. */
const char	*template_add_message(struct template *template,
		    const void *message, size_t len);

/* The job's argv is valid until the next job begins. */
char	**template_build_argv(struct template *template);

#endif /* CMD_QPOP_COMMAND_ARGV_TEMPLATE_H */
