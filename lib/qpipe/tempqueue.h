/*
 * tempqueue: create and remove the temporary queue of "qpush | qpop"; see
 * dsqueue-pipe(7).
 *
 * Layout:  An ordinary queue in $TMPDIR/qpipe.XXXXXX.
 * Errors:  As in queue.h, except that tempqueue_remove_or_report() prints.
 */
#ifndef LIB_QPIPE_TEMPQUEUE_H
#define LIB_QPIPE_TEMPQUEUE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RESUME_TEXT_MAX	4095

/*
 * The quoted arguments of qpop before and after the queue's name, for the
 * command that resumes a pipeline.  This is also a packet of handshake.h.
 */
struct resume_words {
	char options[RESUME_TEXT_MAX];
	unsigned char is_redirected;	/* qpop's output is not a terminal. */
	char command[RESUME_TEXT_MAX];
	unsigned char unused;
};

/* Return the limit for data in TMPDIR: half the free space, at most 1G. */
uint64_t	tempqueue_choose_size_limit(void);

/*
 * Create a queue, and store its absolute path.  If the caller will sync its
 * pushes, the first of them makes the queue durable.
 */
int	tempqueue_create(char path[PATH_MAX], bool will_sync);

/*
 * Remove the queue if every message is done.  Otherwise tell the user what it
 * holds, and how to resume or remove it.  is_whole says that qpush has stored
 * all of its input.
 */
void	tempqueue_remove_or_report(const char *path,
	    const struct resume_words *resume, bool is_whole);

/*
 * Quote count words for a shell, each after a blank.  If they do not fit, the
 * text is " ...".
 */
void	tempqueue_shell_quote_words(char text[RESUME_TEXT_MAX],
	    const char *const *words, size_t count);

#endif /* LIB_QPIPE_TEMPQUEUE_H */
