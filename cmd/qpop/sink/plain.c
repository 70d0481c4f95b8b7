/* plain: a pipe or a terminal, in which output is safe once it is written. */

#include "inside.h"

static uint64_t
mark_output(struct sink *sink, uint64_t len, uint64_t printed_since)
{
	(void)sink;
	(void)len;
	(void)printed_since;
	return 0;
}

static void
report_all_safe(struct sink *sink, struct chain_link *link,
    struct sink_news *news)
{
	(void)sink;
	(void)link;
	*news = (struct sink_news){ .safe = UINT64_MAX };
}

const struct sink_operations plain_operations = {
	.mark = mark_output,
	.look = report_all_safe,
};
