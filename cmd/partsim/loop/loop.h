/*
 * loop: events, timers, and work that is left for the end of a turn.  The loop
 * knows nothing of the net; it only passes the net to the functions it calls.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_PARTSIM_LOOP_LOOP_H
#define CMD_PARTSIM_LOOP_LOOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/clock.h"

struct net;

/* The handler for a descriptor that epoll watches. */
struct watch {
	void (*event)(struct net *net, struct watch *watch, uint32_t events);
	void *owner;
	unsigned int side;
};

/* A task that runs at the end of this turn of the loop, or in the next one. */
struct loop_task {
	void (*run)(struct net *net, void *arg);
	void *arg;
	bool queued;
	struct loop_task *prev, *next;
};

struct timer {
	int64_t at_ns;
	/*
	 * Timers with equal times fire in the order in which they were armed.
	 */
	uint64_t order;
	/* Its place in the heap, from 1; 0 if it is not armed. */
	size_t index;
	void (*fire)(struct net *net, void *arg);
	void *arg;
};

struct loop {
	struct net *net;
	/* The time that loop_now() read last. */
	int64_t now_ns;
	int epoll, wake;
	bool woken;			/* wake_watch has had an event. */
	/* A second epoll set, for the control connections. */
	int controls;
	struct watch controls_watch, control_watch, wake_watch;
	/* The time when that set was last polled. */
	int64_t polled_ns;
	/* The next turn must not sleep. */
	bool skip_sleep;
	bool had_events;		/* The last turn had events. */
	/*
	 * For busy polling: the turns still to skip, the length of the last
	 * backoff, and the successes in a row.
	 */
	int spin_skip, spin_rest, spin_won;
	struct timer **heap;		/* The earliest timer is heap[1]. */
	size_t heap_cnt, heap_cap, heap_reserved;
	uint64_t heap_order;
	struct loop_task *first_task, *last_task;
};

void	loop_init(struct loop *loop, struct net *net);
int	loop_open(struct loop *loop);
/* Call this even if loop_open() failed. */
void	loop_release(struct loop *loop);
/* Wait for events until the deadline, and deal with them. */
int	loop_turn(struct loop *loop, struct mono deadline);
/* Fire the timers that are due; return true if there were any. */
bool	timers_fire(struct loop *loop);
/* Queue a task, unless it is queued already. */
void	loop_defer(struct loop *loop, struct loop_task *task);

void	loop_cancel_deferred(struct loop *loop, struct loop_task *task);
int	loop_watch(int epoll, int fd, struct watch *watch, uint32_t events);
int	loop_rewatch(int epoll, int fd, struct watch *watch, uint32_t events);
void	loop_unwatch(int epoll, int fd);
/*
 * Reserve room for timers, so that arming them cannot fail.  Return -1 if
 * memory runs out.
 */
int	timers_reserve(struct loop *loop, size_t cnt);
void	timers_unreserve(struct loop *loop, size_t cnt);
void	timer_arm(struct loop *loop, struct timer *timer, int64_t at_ns);
/*
 * Arm a timer step_ns after its last time, skipping periods that have passed.
 */
void	timer_repeat(struct loop *loop, struct timer *timer, int64_t step_ns,
	    int64_t period_ns);
bool	timers_are_due(const struct loop *loop);
void	timer_disarm(struct loop *loop, struct timer *timer);
/* Read the clock into now_ns, and return it. */
int64_t	loop_now(struct loop *loop);
/*
 * Does errnum mean a lack of memory or descriptors, so that a retry may work?
 */
bool	is_resource_shortage(int errnum);

#endif /* CMD_PARTSIM_LOOP_LOOP_H */
