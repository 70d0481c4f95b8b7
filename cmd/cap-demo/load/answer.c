/* answer: record a replica's answer to an operation. */

#include <err.h>
#include <stdlib.h>

#include "inside.h"
#include "lib/base/exits.h"

/* Since when eventual clients know of a write that this read has returned. */
static int64_t
known_since(struct rec *w, const struct rec *read)
{
	if (w->first_read == NEVER)
		w->first_read = read->end;
	return rec_answered(w) && w->end < w->first_read ? w->end :
	    w->first_read;
}

/*
 * The write that a read is judged by.  Strong reads are a register of the first
 * sibling.  An eventual read is as fresh as the sibling that became known last:
 * a slow write may have replaced writes that began after it.
 */
static uint32_t
value_read(struct run *r, const struct rec *c, const struct dvv *e)
{
	int64_t latest = -1, known;
	uint32_t last = 0;

	for (size_t i = 0; i < e->cnt; i++) {
		uint32_t v = load_value(r, e->versions[i].value);

		if (c->level == REGWIRE_STRONG || v == NO_VALUE)
			return v;
		if ((known = known_since(&r->seen.recs[v - 1], c)) > latest) {
			latest = known;
			last = v;
		}
	}
	return last;
}

/* The versions in an answer: those that a write replaced, or the final ones. */
static void
mark_versions(struct run *r, const struct rec *c, const struct dvv *e)
{
	for (size_t i = 0; i < e->cnt; i++) {
		uint32_t v = load_value(r, e->versions[i].value);

		if (v != NO_VALUE && c->put)
			r->seen.recs[v - 1].replaced = true;
		else if (v != NO_VALUE && c->phase == FINAL)
			r->seen.recs[v - 1].current = true;
	}
}

void
answer_take(struct run *r, const struct regwire_msg *m)
{
	struct rec *c;

	if (m->id == 0 || m->id > r->seen.recs_cnt)
		return;
	c = &r->seen.recs[m->id - 1];
	/* A write whose client has given up replaces others all the same. */
	if (c->done && (!c->put || m->outcome == ABD_REFUSED))
		return;
	c->stamp = m->stamp;
	if (c->put && m->outcome != ABD_REFUSED)
		mark_versions(r, c, &m->entry);
	if (c->done)
		return;
	operation_end(r, c, m->outcome, m->reason);
	c->rounds = m->rounds;
	if (c->level == REGWIRE_EVENTUAL && c->outcome == ABD_OK) {
		for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
			c->context[i] = (uint32_t)m->entry.context[i];
		c->context[c->node] += c->put;	/* the write itself */
	}
	if (!c->put && c->outcome == ABD_OK) {
		mark_versions(r, c, &m->entry);
		c->siblings = (uint8_t)m->entry.cnt;
		c->value = value_read(r, c, &m->entry);
		/* A later write would count in a phase that is over. */
		if (c->modify && c->phase == r->phase)
			update_write(r, c, &m->entry);
		else if (c->phase == FINAL && m->entry.cnt > 0 &&
		    r->seen.keys[c->key].class >= REGISTERS) {
			struct buf all = { 0 };

			update_join_set(&all, &m->entry);
			if (buf_put_byte(&all, '\0') == -1)
				err(EX_OSERR, NULL);
			free(r->seen.final[c->key]);
			r->seen.final[c->key] = (char *)all.data;
		}
	}
}
