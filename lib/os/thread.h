/*
 * thread: start a background thread that receives no signals.
 *
 * Source:  pthread_sigmask(3).  A signal that is sent to a process goes to any
 *          thread that has not blocked it, but our programs expect it in their
 *          main thread.
 */
#ifndef LIB_OS_THREAD_H
#define LIB_OS_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

struct thread_options {
	size_t stack_size;	/* In bytes; 0 means the system's default. */
	/*
	 * Set this if the thread uses a mapped file.  If SIGBUS is blocked, a
	 * failed access kills the process without calling the handler.
	 */
	bool receives_sigbus;
};

/*
 * Call run(arg) in a new thread, which the caller must join or detach.  The
 * options may be NULL.  Return 0, or -1 with an error of pthread_create(3) in
 * errno.
 */
int	thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg,
	    const struct thread_options *options);

#endif /* LIB_OS_THREAD_H */
