/*
 * hlc: hybrid logical clocks, and the stamps that order all writes of a key.
 *
 * Source:  Kulkarni and others, "Logical physical clocks", OPODIS 2014.
 * Layout:  A clock value has 48 bits of milliseconds since the epoch, then a
 *          16-bit counter.  The counter overflows into the milliseconds, so
 *          values are compared and incremented as plain integers.
 * Order:   Stamps are compared by clock, then node, then seq.  A coordinator
 *          never repeats a seq, so two of its writes have different stamps even
 *          if their clock values are equal.
 * Threads: The module has no state of its own.
 */
#ifndef CMD_CAP_DEMO_STORE_HLC_H
#define CMD_CAP_DEMO_STORE_HLC_H

#include <stdint.h>

struct hlc {
	uint64_t last;			/* The highest value issued or seen. */
};

struct stamp {
	uint64_t hlc;			/* This is 0 if there was no write. */
	uint64_t seq;
	uint16_t node;
};

/* Return a clock value for an event at now_ms, higher than all before. */
uint64_t	hlc_tick(struct hlc *clock, int64_t now_ms);

/*
 * Advance the clock to a value that came with a message.  Fail with ERANGE, and
 * change nothing, if the value is more than skew_max_ms ahead of now_ms.
 */
int	hlc_receive(struct hlc *clock, uint64_t remote, int64_t now_ms,
	    int64_t skew_max_ms);

/* Return the physical time in a clock value. */
int64_t	hlc_to_ms(uint64_t hlc);

/* Compare two stamps as strcmp(3) does; the older stamp is the lesser. */
int	stamp_cmp(const struct stamp *a, const struct stamp *b);

#endif /* CMD_CAP_DEMO_STORE_HLC_H */
