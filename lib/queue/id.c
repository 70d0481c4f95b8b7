/* id: the id that a message has when its user gave it none. */

#include "queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "ops.h"

const char *
queue_id(const struct queue *q)
{
	return ops_of(q)->id(q);
}

void
queue_default_id(const struct queue *q, const struct queue_message *m,
    char buf[QUEUE_ID_MAX])
{
	snprintf(buf, QUEUE_ID_MAX, "%.16s-%08x-%" PRIu64, queue_id(q),
	    m->epoch, m->seq);
}

bool
queue_is_default_id(const void *id, size_t len, uint64_t seq)
{
	static const char form[] = "0123456789abcdef-01234567-";
	const size_t head = sizeof(form) - 1;
	const char *p = id;
	char number[24];
	int n;

	if (len <= head || p[head - 1] != '-')
		return false;
	n = snprintf(number, sizeof(number), "%" PRIu64, seq);
	if (len != head + (size_t)n || memcmp(p + head, number, (size_t)n) != 0)
		return false;
	for (size_t i = 0; i < head; i++)
		if (form[i] == '-' ? p[i] != '-' :
		    memchr(form, p[i], 16) == NULL)
			return false;
	return true;
}
