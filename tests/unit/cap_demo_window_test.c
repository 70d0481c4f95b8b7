/* cap_demo_window: against a loop over all writes, for random ones. */

#include "cmd/cap-demo/judge/writes_in_time_window.h"

#include <stdlib.h>

#include "tap.h"

#define CNT	200

static void
naive(const struct window_write *w, size_t cnt, struct window *x)
{
	*x = (struct window){ .above = x->above, .below = x->below,
	    .earliest_ns = INT64_MAX };
	for (size_t i = 0; i < cnt; i++) {
		if (w[i].first_ns <= x->above || w[i].second_ns >= x->below)
			continue;
		x->cnt++;
		if (w[i].second_ns < x->earliest_ns)
			x->earliest_ns = w[i].second_ns;
		if (stamp_cmp(&w[i].stamp, &x->newest) > 0)
			x->newest = w[i].stamp;
	}
}

int
main(void)
{
	struct window_write writes[CNT];
	struct window windows[CNT], want;
	unsigned int bad = 0, some = 0;

	srandom(7);
	for (int round = 0; round < 300; round++) {
		size_t cnt = (size_t)random() % CNT, asked = CNT;
		long most = 1 + random() % 300;		/* many are equal */

		for (size_t i = 0; i < cnt; i++)
			writes[i] = (struct window_write){ random() % most,
			    random() % most, { (uint64_t)(random() % most),
			    (uint64_t)i + 1, 1 } };
		for (size_t i = 0; i < asked; i++)
			windows[i] = (struct window){ random() % most - 1,
			    random() % most + 1, i, 9, 9, { 0 } };
		if (window_summarize_writes(writes, cnt, windows, asked) == -1)
			tap_bail("window_answer");
		for (size_t i = 0; i < asked; i++) {
			want = windows[i];
			naive(writes, cnt, &want);
			bad += want.cnt != windows[i].cnt ||
			    want.earliest_ns != windows[i].earliest_ns ||
			    stamp_cmp(&want.newest, &windows[i].newest) != 0;
			some += want.cnt > 0;
		}
	}
	is_uint(bad, 0, "60000 windows as a loop finds them");
	ok(some > 10000, "many of them had writes");
	return tap_end();
}
