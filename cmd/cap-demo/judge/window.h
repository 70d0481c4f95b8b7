/*
 * window: of many writes, those that began or ended within a window of
 * time, for many windows at once.
 *
 * Cost:    n log n for n writes and windows together.
 */
#ifndef CMD_CAP_DEMO_JUDGE_WINDOW_H
#define CMD_CAP_DEMO_JUDGE_WINDOW_H

#include <stddef.h>
#include <stdint.h>

#include "cmd/cap-demo/store/hlc.h"

struct window_write {
	int64_t a, b;			/* two moments of it */
	struct stamp stamp;
};

/* What is asked: the writes whose a is above and whose b is below these. */
struct window {
	int64_t above, below;
	size_t id;			/* the caller's */
	unsigned int cnt;		/* how many they are */
	int64_t least;			/* the least b; INT64_MAX: none */
	struct stamp newest;		/* zero: none */
};

/* Answers all windows; changes the order of both arrays.  0, -1 ENOMEM. */
int	window_answer(struct window_write *writes, size_t writes_cnt,
	    struct window *windows, size_t windows_cnt);

#endif /* CMD_CAP_DEMO_JUDGE_WINDOW_H */
