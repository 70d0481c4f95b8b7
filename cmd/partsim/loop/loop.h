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

/* What epoll watches; event is called with its events. */
struct watch {
	void (*event)(struct net *n, struct watch *w, uint32_t events);
	void *owner;
	unsigned int side;
};

/* Something to go on with at the end of the turn, or in the next one. */
struct loop_task {
	void (*run)(struct net *n, void *arg);
	void *arg;
	bool queued;
	struct loop_task *prev, *next;
};

struct timer {
	int64_t at_ns;
	uint64_t order;			/* ties go by age */
	size_t index;			/* in the heap, from 1; 0: not armed */
	void (*fire)(struct net *n, void *arg);
	void *arg;
};

struct loop {
	struct net *net;
	int64_t now_ns;			/* as loop_now() read it last */
	int epoll, wake;
	bool woken;			/* wake_watch has had an event. */
	int controls;			/* epoll too: where verbs come in */
	struct watch controls_watch, control_watch, wake_watch;
	int64_t polled_ns;		/* for verbs */
	/* the next turn must not wait */
	bool skip_sleep;
	bool had_events;			/* the last turn had events */
	int spin_skip, spin_rest, spin_won;
	struct timer **heap;		/* from 1 */
	size_t heap_cnt, heap_cap, heap_reserved;
	uint64_t heap_order;
	struct loop_task *first_task, *last_task;
};

void	loop_init(struct loop *lp, struct net *n);
int	loop_open(struct loop *lp);
void	loop_release(struct loop *lp);	/* even if loop_open() failed */
/* Wait for events until the deadline, and deal with them. */
int	loop_turn(struct loop *lp, struct mono deadline);
bool	timers_fire(struct loop *lp);	/* true: there were some */
/* once is enough */
void	loop_defer(struct loop *lp, struct loop_task *l);

void	loop_cancel_deferred(struct loop *lp, struct loop_task *l);
int	loop_watch(int epoll, int fd, struct watch *w, uint32_t events);
int	loop_rewatch(int epoll, int fd, struct watch *w, uint32_t events);
void	loop_unwatch(int epoll, int fd);
/*
 * The owner of timers makes room for them first, so that arming one cannot
 * fail.  -1: no memory.
 */
int	timers_reserve(struct loop *lp, size_t cnt);
void	timers_release(struct loop *lp, size_t cnt);
void	timer_arm(struct loop *lp, struct timer *t, int64_t at_ns);
/* Arm it step_ns after its last time; skip whole periods that are over. */
void	timer_repeat(struct loop *lp, struct timer *t, int64_t step_ns,
	    int64_t period_ns);
bool	timers_are_due(const struct loop *lp);
void	timer_disarm(struct loop *lp, struct timer *t);
int64_t	loop_now(struct loop *lp);	/* read the clock */
/* No memory or descriptors just now: what failed is to be tried again. */
bool	is_resource_shortage(int errnum);

#endif /* CMD_PARTSIM_LOOP_LOOP_H */
