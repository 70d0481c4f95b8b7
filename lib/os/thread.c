/* thread: start a background thread that receives no signals. */

#include "thread.h"

#include <errno.h>
#include <signal.h>

int
thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg,
    const struct thread_options *options)
{
	pthread_attr_t attributes;
	sigset_t blocked, saved;
	int error;

	(void)pthread_attr_init(&attributes);
	/* A size below the system's minimum leaves the default in place. */
	if (options != NULL && options->stack_size > 0)
		(void)pthread_attr_setstacksize(&attributes,
		    options->stack_size);
	(void)sigfillset(&blocked);
	if (options != NULL && options->receives_sigbus)
		(void)sigdelset(&blocked, SIGBUS);

	/* The new thread inherits the mask, so no signal can reach it first. */
	(void)pthread_sigmask(SIG_SETMASK, &blocked, &saved);
	error = pthread_create(thread, &attributes, run, arg);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	(void)pthread_attr_destroy(&attributes);
	if (error != 0) {
		errno = error;
		return -1;
	}
	return 0;
}
