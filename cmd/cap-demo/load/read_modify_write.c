/* read_modify_write: read, modify and write a set or a counter. */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

/* A set may grow to this many bytes by the end of the load. */
#define SET_MAX		4096U

static bool
set_has_element(const struct buf *set, const char *element, size_t len)
{
	const char *p = (const char *)set->data, *end = p + set->len, *comma;

	for (; p < end; p = comma + 1) {
		if ((comma = memchr(p, ',', (size_t)(end - p))) == NULL)
			comma = end;
		if ((size_t)(comma - p) == len && memcmp(p, element, len) == 0)
			return true;
	}
	return false;
}

static void
add_element(struct buf *set, const char *element, size_t len)
{
	if (len == 0 || set_has_element(set, element, len))
		return;
	if ((set->len > 0 && buf_put_byte(set, ',') == -1) ||
	    buf_put(set, element, len) == -1)
		err(EX_OSERR, NULL);
}

void
rmw_union_siblings(struct buf *out, const struct dvv *entry)
{
	for (size_t i = 0; i < entry->cnt; i++) {
		const char *p = (const char *)entry->versions[i].value;
		const char *element;

		if (i == 0 && buf_put_str(out, p) == -1)
			err(EX_OSERR, NULL);
		while (i > 0 && *(element = p) != '\0') {
			p += strcspn(p, ",");
			add_element(out, element, (size_t)(p - element));
			p += *p == ',';
		}
	}
}

/*
 * A set may grow only in proportion to the elapsed time.  If it filled up
 * early, it could not show the effect of the partition.
 */
static bool
set_has_room(const struct run *run, const struct op *get, size_t len)
{
	return len < SET_MAX &&
	    (int64_t)len * run->recording.end_ns <= SET_MAX * get->due;
}

/* Increment the counter, or add an element to the set unless that is full. */
void
rmw_send_write(struct run *run, const struct op *get, const struct dvv *entry)
{
	bool is_set = run->recording.keys[get->key].class == SET_KEYS;
	struct op read = *get, *put;
	struct buf value = { 0 };
	unsigned long highest = 0, count;
	char next[24];

	if (is_set)
		rmw_union_siblings(&value, entry);
	for (size_t i = 0; !is_set && i < entry->cnt; i++) {
		count = strtoul((char *)entry->versions[i].value, NULL, 10);
		highest = count > highest ? count : highest;
	}
	if (!is_set || set_has_room(run, get, value.len)) {
		(void)snprintf(next, sizeof(next), "%zu",
		    is_set ? run->recording.ops_cnt + 1 : highest + 1);
		add_element(&value, next, strlen(next));
		put = recording_add_op(&run->recording, load_now_ns(run),
		    read.phase);
		put->key = read.key;
		put->node = read.node;
		put->level = read.level;
		put->is_put = put->modify = true;
		put->session = read.session;
		put->roaming = read.roaming;
		operation_send(run, put, &value, entry->context);
	}
	buf_release(&value);
}
