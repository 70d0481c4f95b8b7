/* id: the id that a message has when its user gave it none. */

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
queue_default_id(const struct queue *q, const struct queue_message *m,
    char buf[QUEUE_ID_MAX])
{
	const char *id = queue_id(q);
	char *p = mempcpy(buf, id, strnlen(id, 16));

	*p++ = '-';
	for (int shift = 28; shift >= 0; shift -= 4)
		*p++ = "0123456789abcdef"[m->epoch >> shift & 0xf];
	*p++ = '-';
	(void)num_format_u64(m->seq, p);
}

bool
queue_is_default_id(const void *id, size_t len, uint64_t seq)
{
	static const char form[] = "0123456789abcdef-01234567-";
	const size_t head = sizeof(form) - 1;
	const char *p = id;
	char number[24];
	size_t n;

	if (len <= head || p[head - 1] != '-')
		return false;
	n = num_format_u64(seq, number);
	if (len != head + n || memcmp(p + head, number, n) != 0)
		return false;
	for (size_t i = 0; i < head; i++)
		if (form[i] == '-' ? p[i] != '-' :
		    memchr(form, p[i], 16) == NULL)
			return false;
	return true;
}
