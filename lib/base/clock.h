/*
 * clock: the monotonic clock, the wall clock and absolute deadlines.
 *
 * Source:  clock_gettime(2).
 * Units:   nanoseconds; struct mono keeps monotonic time from being added to
 *          a byte count or to wall clock time by mistake.
 */
#ifndef LIB_BASE_CLOCK_H
#define LIB_BASE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

struct mono {
	int64_t ns;		/* A time of CLOCK_MONOTONIC. */
};

#define MONO_NEVER	((struct mono){ INT64_MAX })

struct mono	mono_now(void);
/* Return the time since the epoch, from CLOCK_REALTIME. */
int64_t		wall_now_ns(void);
/* Return the time since boot, including suspension, from CLOCK_BOOTTIME. */
int64_t		boot_now_ns(void);

/* Return the time ns from now, or MONO_NEVER if ns is negative or too large. */
struct mono	mono_after(int64_t ns);

/* Return the nanoseconds until the deadline, or 0 once it has passed. */
int64_t		mono_left_ns(struct mono deadline);

/* Return the timeout for poll(2): rounded up to ms, or -1 for MONO_NEVER. */
int		mono_left_ms(struct mono deadline);
bool		mono_passed(struct mono deadline);

struct mono	mono_earlier(struct mono a, struct mono b);

#endif /* LIB_BASE_CLOCK_H */
