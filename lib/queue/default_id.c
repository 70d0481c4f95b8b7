/*
 * default_id: make and recognize the id of a message that was pushed without
 * one.
 */

#include "queue.h"

#include <string.h>

#include "ops.h"
#include "lib/base/num.h"

const char *
queue_id(const struct queue *q)
{
	return ops_of(q)->id(q);
}

void
queue_default_id(const struct queue *q, const struct queue_message *message,
    char buf[QUEUE_ID_MAX])
{
	const char *id = queue_id(q);
	char *p = mempcpy(buf, id, strnlen(id, 16));

	*p++ = '-';
	for (int shift = 28; shift >= 0; shift -= 4)
		*p++ = "0123456789abcdef"[message->epoch >> shift & 0xf];
	*p++ = '-';
	(void)num_format_u64(message->seq, p);
}

bool
queue_is_default_id(const void *id, size_t len, uint64_t seq)
{
	static const char pattern[] = "0123456789abcdef-01234567-";
	const size_t prefix_len = sizeof(pattern) - 1;
	const char *p = id;
	char number[24];
	size_t number_len;

	if (len <= prefix_len || p[prefix_len - 1] != '-')
		return false;
	number_len = num_format_u64(seq, number);
	if (len != prefix_len + number_len ||
	    memcmp(p + prefix_len, number, number_len) != 0)
		return false;
	for (size_t i = 0; i < prefix_len; i++)
		if (pattern[i] == '-' ? p[i] != '-' :
		    memchr(pattern, p[i], 16) == NULL)
			return false;
	return true;
}
