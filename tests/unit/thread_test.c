/* thread: which signals are blocked in a new thread, and in its creator. */

#include "lib/os/thread.h"

#include <signal.h>

#include "tap.h"

static void *
read_signal_mask(void *mask)
{
	(void)pthread_sigmask(SIG_BLOCK, NULL, mask);
	return NULL;
}

static bool
is_blocked_in_new_thread(int sig, const struct thread_options *options)
{
	pthread_t thread;
	sigset_t mask;

	if (thread_start(&thread, read_signal_mask, &mask, options) == -1)
		tap_bail("thread_start");
	(void)pthread_join(thread, NULL);
	return sigismember(&mask, sig) == 1;
}

int
main(void)
{
	const struct thread_options maps_a_file = { .receives_sigbus = true };
	const struct thread_options tiny_stack = { .stack_size = 1 };
	sigset_t mask;

	ok(is_blocked_in_new_thread(SIGINT, NULL), "signals are blocked");
	ok(!is_blocked_in_new_thread(SIGBUS, &maps_a_file),
	    "a thread can receive SIGBUS");
	ok(is_blocked_in_new_thread(SIGINT, &maps_a_file),
	    "such a thread still blocks other signals");
	ok(is_blocked_in_new_thread(SIGINT, &tiny_stack),
	    "a thread starts even if the system needs a larger stack");
	(void)read_signal_mask(&mask);
	ok(sigismember(&mask, SIGINT) == 0, "the creator keeps its mask");
	return tap_end();
}
