/*
 * writes_in_time_window: summarize the writes that fall into each of many
 * windows of time.
 *
 * Each write has two times, usually its start and its end.  It falls into a
 * window if its first time is later than window.above, and its second time is
 * earlier than window.below.  n writes and windows take O(n log n) in all.
 */
#ifndef CMD_CAP_DEMO_JUDGE_WRITES_IN_TIME_WINDOW_H
#define CMD_CAP_DEMO_JUDGE_WRITES_IN_TIME_WINDOW_H

#include <stddef.h>
#include <stdint.h>

#include "cmd/cap-demo/store/hlc.h"

struct window_write {
	int64_t first_ns, second_ns;
	struct stamp stamp;
};

/* The caller sets the bounds and the id; the other members are the result. */
struct window {
	int64_t above, below;
	size_t id;			/* This module does not use the id. */
	/* The number of writes in the window. */
	unsigned int cnt;
	/* Their least second_ns, or INT64_MAX. */
	int64_t earliest_ns;
	struct stamp newest;		/* Their newest stamp, or zero. */
};

/*
 * Fill in all windows, and reorder both arrays.  Return 0, or -1 with
 * ENOMEM.
 */
int	window_summarize_writes(struct window_write *writes, size_t writes_cnt,
	    struct window *windows, size_t windows_cnt);

#endif /* CMD_CAP_DEMO_JUDGE_WRITES_IN_TIME_WINDOW_H */
