/* update: read, modify and write a set or a counter. */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

#define SET_MAX		4096U		/* bytes, at the end of the load */

static bool
has_word(const struct buf *b, const char *word, size_t len)
{
	const char *p = (const char *)b->data, *end = p + b->len, *comma;

	for (; p < end; p = comma + 1) {
		if ((comma = memchr(p, ',', (size_t)(end - p))) == NULL)
			comma = end;
		if ((size_t)(comma - p) == len && memcmp(p, word, len) == 0)
			return true;
	}
	return false;
}

static void
add_word(struct buf *b, const char *word, size_t len)
{
	if (len == 0 || has_word(b, word, len))
		return;
	if ((b->len > 0 && buf_put_byte(b, ',') == -1) ||
	    buf_put(b, word, len) == -1)
		err(EX_OSERR, NULL);
}

/* All that the versions of a set hold: "3,15,40". */
void
update_join_set(struct buf *b, const struct dvv *e)
{
	for (size_t i = 0; i < e->cnt; i++) {
		const char *p = (const char *)e->versions[i].value, *word;

		if (i == 0 && buf_put_str(b, p) == -1)
			err(EX_OSERR, NULL);
		while (i > 0 && *(word = p) != '\0') {
			p += strcspn(p, ",");
			add_word(b, word, (size_t)(p - word));
			p += *p == ',';
		}
	}
}

/* A set that was full early would show nothing of the partition. */
static bool
set_has_room(const struct run *r, const struct rec *get, size_t len)
{
	return len < SET_MAX &&
	    (int64_t)len * r->seen.end_ns <= SET_MAX * get->due;
}

/* Write what a read found, and one more; a set without room stays as it is. */
void
update_write(struct run *r, const struct rec *get, const struct dvv *e)
{
	bool set = r->seen.keys[get->key].class == SET_KEYS;
	struct rec old = *get, *c;
	struct buf value = { 0 };
	unsigned long most = 0, v;
	char next[24];

	if (set)
		update_join_set(&value, e);
	for (size_t i = 0; !set && i < e->cnt; i++) {
		v = strtoul((char *)e->versions[i].value, NULL, 10);
		most = v > most ? v : most;
	}
	if (!set || set_has_room(r, get, value.len)) {
		(void)snprintf(next, sizeof(next), "%zu", set ?
		    r->seen.recs_cnt + 1 : most + 1);
		add_word(&value, next, strlen(next));
		c = recording_add(&r->seen, run_now(r), old.phase);
		c->key = old.key;
		c->node = old.node;
		c->level = old.level;
		c->put = c->modify = true;
		c->session = old.session;
		c->roaming = old.roaming;
		operation_send(r, c, &value, e->context);
	}
	buf_release(&value);
}
