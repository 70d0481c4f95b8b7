/*
 * machine: the state of each model.  Operations change it in place and can be
 * undone, and its fingerprint is updated in constant time.
 *
 * The fingerprint of a state is the sum over its keys.
 */

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bind.h"
#include "machine.h"
#include "lib/base/array.h"

static enum linz_kind
kind_of(const struct linz_prob *p)
{
	switch (p->model) {
	case LINZ_FIFO:
		return KIND_FIFO;
	case LINZ_SET:
		return KIND_SET;
	case LINZ_LOG:
		return KIND_LOG;
	case LINZ_MULTI_REGISTER:
		return KIND_MULTI;
	case LINZ_STACK:
		return KIND_STACK;
	case LINZ_UNORDERED:
	case LINZ_AT_LEAST_ONCE:
		return KIND_BAG;
	case LINZ_COUNTER:
		return KIND_COUNTER;
	case LINZ_AUTO:
	case LINZ_REGISTER:
	case LINZ_CAS_REGISTER:
	case LINZ_KV:
	case LINZ_LOCK:
	case LINZ_MUTEX:
		break;
	}
	for (size_t i = 0; i < p->cnt; i++)
		if (p->ops[i].f == LINZ_APPEND)
			return KIND_STR;
	return KIND_REG;
}

/* What this key's state adds to the fingerprint. */
static void
contribution(const struct linz_machine *m, uint32_t key, uint64_t out[2])
{
	const struct linz_cell *c = &m->cells[key];

	if (m->kind == KIND_REG || m->kind == KIND_MULTI) {
		digest_mix(key, c->val, 0, 0, out);
		return;
	}
	digest_mix(key, c->d.p[0], c->d.len, c->val, out);
	out[1] += digest_scramble(c->d.p[1] +
	    UINT64_C(0x2545f4914f6cdd1d) * key);
}

static void
leave(struct linz_machine *m, uint32_t key)
{
	uint64_t x[2];

	contribution(m, key, x);
	m->h[0] -= x[0];
	m->h[1] -= x[1];
}

static void
enter(struct linz_machine *m, uint32_t key)
{
	uint64_t x[2];

	contribution(m, key, x);
	m->h[0] += x[0];
	m->h[1] += x[1];
}

/* A list is no text: nothing but itself is like it. */
static struct digest
text_of(const struct op_values *v, uint32_t id)
{
	struct digest d = { { 0, 0 }, 0 };
	size_t len;
	const char *p = op_text(v, id, &len);

	if (op_kind(v, id) < OP_LIST)
		return digest_text(p, len);
	digest_mix(id, 4, 5, 6, d.p);
	d.p[0] %= DIGEST_PRIME;
	d.p[1] %= DIGEST_PRIME;
	return d;
}

/*
 * What a key with appends holds: of which kind it was written, or GROWN once
 * something was appended: that is text, however it was written.
 */
#define GROWN		UINT32_MAX
#define KNOWN		(UINT32_C(1) << 31)	/* see put_in() */

static void
set_text(const struct op_values *v, struct linz_cell *c, uint32_t id,
    struct digest d)
{
	c->val = op_kind(v, id);
	c->d = id != OP_NIL ? d : (struct digest){ { 0, 0 }, 0 };
}

/* Digests of what operations carry: cas needs two. */
static int
init_digests(struct linz_machine *m)
{
	const struct linz_prob *p = m->p;
	const uint32_t *list;
	size_t cnt;

	m->digests = calloc(p->cnt * 2 + 1, sizeof(*m->digests));
	if (m->digests == NULL)
		return -1;
	m->size += p->cnt * 2 * sizeof(*m->digests);
	for (size_t i = 0; i < p->cnt; i++) {
		const struct linz_op *o = &p->ops[i];
		struct digest *d = &m->digests[2 * i];

		if (m->kind == KIND_STR) {
			d[0] = text_of(p->v, o->operand1);
			if (o->f == LINZ_CAS)
				d[1] = text_of(p->v, o->new_value);
		} else if (o->f == LINZ_SET_READ) {
			list = op_items(p->v, o->list, &cnt);
			if (digest_set(list, cnt, d) == -1)
				return -1;
		} else if (o->f == LINZ_LOG_READ) {
			list = op_items(p->v, o->list, &cnt);
			for (size_t j = 0; j < cnt; j++)
				d[0] = digest_push(d[0], list[j]);
		}
	}
	return 0;
}

/* Room for all items each queue, stack or log can ever hold. */
static int
init_items(struct linz_machine *m)
{
	const struct linz_prob *p = m->p;
	uint32_t at = 0;

	m->items = calloc(p->cnt + 1, sizeof(*m->items));
	if (m->items == NULL)
		return -1;
	m->size += p->cnt * sizeof(*m->items);
	for (size_t i = 0; i < p->cnt; i++)
		m->cells[p->ops[i].key - p->key0].tail++;
	for (uint32_t k = 0; k < p->keys; k++) {
		uint32_t cnt = m->cells[k].tail;

		m->cells[k].head = m->cells[k].tail = at;
		at += cnt;
	}
	return 0;
}

static int
by_element(const void *a, const void *b)
{
	const struct linz_element *x = a, *y = b;

	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	return x->value < y->value ? -1 : x->value > y->value;
}

/* All that can ever be in a set or in a queue without order. */
static int
init_elements(struct linz_machine *m)
{
	const struct linz_prob *p = m->p;
	size_t cnt = 0;

	m->elements = calloc(p->cnt + 1, sizeof(*m->elements));
	m->in = calloc(p->cnt + 1, 1);
	if (m->elements == NULL || m->in == NULL)
		return -1;
	m->size += p->cnt * (sizeof(*m->elements) + 1);
	for (size_t i = 0; i < p->cnt; i++)
		if (p->ops[i].f == LINZ_ADD || p->ops[i].f == LINZ_REMOVE ||
		    p->ops[i].f == LINZ_ENQUEUE)
			m->elements[cnt++] = (struct linz_element){
			    p->ops[i].key - p->key0, p->ops[i].item };
	qsort(m->elements, cnt, sizeof(*m->elements), by_element);
	m->elements_cnt = 0;
	for (size_t i = 0; i < cnt; i++)
		if (i == 0 || by_element(&m->elements[i],
		    &m->elements[i - 1]) != 0)
			m->elements[m->elements_cnt++] = m->elements[i];
	if (m->kind != KIND_BAG)
		return 0;
	m->items = calloc(m->elements_cnt + 1, sizeof(*m->items));
	m->size += m->elements_cnt * sizeof(*m->items);
	return m->items == NULL ? -1 : 0;
}

/* The place of an element, or elements_cnt. */
static size_t
find(const struct linz_machine *m, uint32_t key, uint32_t value)
{
	struct linz_element want = { key, value };
	const struct linz_element *e = bsearch(&want, m->elements,
	    m->elements_cnt, sizeof(want), by_element);

	return e == NULL ? m->elements_cnt : (size_t)(e - m->elements);
}

uint8_t *
linz_element(const struct linz_machine *m, uint32_t key, uint32_t value)
{
	size_t at = find(m, key, value);

	return at == m->elements_cnt ? NULL : &m->in[at];
}

int
linz_machine_init(struct linz_machine *m, const struct linz_prob *p)
{
	int64_t count = 0;

	*m = (struct linz_machine){ .p = p, .kind = kind_of(p) };
	m->cells = calloc(p->keys + 1, sizeof(*m->cells));
	if (m->cells == NULL)
		goto fail;
	m->size = p->keys * sizeof(*m->cells);
	if (m->kind == KIND_STR || m->kind == KIND_SET || m->kind == KIND_LOG)
		if (init_digests(m) == -1)
			goto fail;
	if (m->kind == KIND_FIFO || m->kind == KIND_LOG ||
	    m->kind == KIND_STACK)
		if (init_items(m) == -1)
			goto fail;
	if ((m->kind == KIND_SET || m->kind == KIND_BAG) &&
	    init_elements(m) == -1)
		goto fail;
	for (uint32_t k = 0; k < p->keys; k++) {
		m->cells[k].val = p->init;
		if (m->kind == KIND_STR)
			set_text(p->v, &m->cells[k], p->init,
			    text_of(p->v, p->init));
		else if (m->kind == KIND_COUNTER &&
		    linz_whole(p->v, p->init, &count) == 0)
			m->cells[k].d.p[0] = (uint64_t)count;
		enter(m, k);
	}
	return 0;
fail:
	linz_machine_release(m);
	errno = ENOMEM;
	return -1;
}

void
linz_machine_release(struct linz_machine *m)
{
	free(m->cells);
	free(m->items);
	free(m->in);
	free(m->elements);
	free(m->digests);
	free(m->undo_vals);
	*m = (struct linz_machine){ 0 };
}

static bool
can_log_read(const struct linz_machine *m, const struct linz_cell *c,
    const struct linz_op *o, struct digest d)
{
	size_t cnt;
	const uint32_t *list;

	if (o->start_offset == 0)
		return digest_eq(c->d, d);
	list = op_items(m->p->v, o->list, &cnt);
	if (c->d.len <= o->start_offset)
		return cnt == 0;
	return cnt == c->d.len - o->start_offset && memcmp(m->items + c->head +
	    o->start_offset, list, cnt * sizeof(*list)) == 0;
}

/* Reads of a transaction see its own earlier writes. */
static bool
can_txn(const struct linz_machine *m, const struct linz_op *o)
{

	for (uint32_t i = 0; i < o->parts_cnt; i++) {
		const struct linz_part *part = linz_part(m->p, o, i);
		uint32_t val = m->cells[part->key].val;

		if (part->write)
			continue;
		for (uint32_t j = 0; j < i; j++) {
			const struct linz_part *own = linz_part(m->p, o, j);

			if (own->write && own->key == part->key)
				val = own->value;
		}
		if (val != part->value)
			return false;
	}
	return true;
}

static bool
str_is(const struct op_values *v, const struct linz_cell *c, uint32_t id,
    struct digest d)
{
	enum op_kind kind = op_kind(v, id);

	if (id == OP_NIL || kind >= OP_LIST || c->val != GROWN)
		return c->val == kind && (id == OP_NIL || digest_eq(c->d, d));
	return digest_eq(c->d, d);
}

/* The element of a queue without order that this dequeue takes. */
static size_t
taken(const struct linz_machine *m, const struct linz_op *o)
{
	uint32_t key = o->key - m->p->key0;
	size_t at = 0;

	if (!o->optional)
		return find(m, key, o->item);
	/* Whatever is there: it is done only to find nothing afterwards. */
	while (m->elements[at].key != key || (m->items[at] & ~KNOWN) == 0)
		at++;
	return at;
}

static bool
can_dequeue(const struct linz_machine *m, const struct linz_cell *c,
    const struct linz_op *o)
{
	size_t at;

	if (m->kind == KIND_BAG) {
		if (o->optional || o->item == OP_NIL)
			return (c->d.len > 0) == o->optional;
		at = taken(m, o);
		return at < m->elements_cnt && (m->p->model ==
		    LINZ_AT_LEAST_ONCE ? m->items[at] != 0 :
		    (m->items[at] & ~KNOWN) != 0);
	}
	if (o->optional)
		return c->head < c->tail;
	if (o->item == OP_NIL)
		return c->head == c->tail;
	return c->head < c->tail &&
	    m->items[m->kind == KIND_STACK ? c->tail - 1 : c->head] == o->item;
}

bool
linz_can(const struct linz_machine *m, uint32_t op)
{
	const struct linz_op *o = &m->p->ops[op];
	const struct linz_cell *c = &m->cells[o->key - m->p->key0];

	switch (o->f) {
	case LINZ_READ:
	case LINZ_CAS:
		if (m->kind == KIND_STR)
			return str_is(m->p->v, c, o->expected,
			    m->digests[2 * (size_t)op]);
		return c->val == o->expected;
	case LINZ_DEQUEUE:
		return can_dequeue(m, c, o);
	case LINZ_COUNT_READ:
		return c->d.p[0] == linz_number(o);
	case LINZ_SET_READ:
		return digest_eq(c->d, m->digests[2 * (size_t)op]);
	case LINZ_LOG_APPEND:
		return o->offset_plus_one == 0 ||
		    o->offset_plus_one - 1 == c->d.len;
	case LINZ_LOG_READ:
		return can_log_read(m, c, o, m->digests[2 * (size_t)op]);
	case LINZ_TXN:
		return can_txn(m, o);
	default:
		return true;
	}
}

static int
do_txn(struct linz_machine *m, const struct linz_op *o)
{
	size_t had = m->undo_cap;

	for (uint32_t i = 0; i < o->parts_cnt; i++) {
		const struct linz_part *part = linz_part(m->p, o, i);

		if (!part->write)
			continue;
		if (array_room(&m->undo_vals, m->undo_cnt, &m->undo_cap,
		    sizeof(*m->undo_vals)) == -1)
			return -1;
		m->undo_vals[m->undo_cnt++] = m->cells[part->key].val;
		leave(m, part->key);
		m->cells[part->key].val = part->value;
		enter(m, part->key);
	}
	m->size += (m->undo_cap - had) * sizeof(*m->undo_vals);
	return 0;
}

/*
 * A queue without order counts how often each element is there.  KNOWN: it has
 * been there; what is delivered at least once may then come again.  The state
 * is what is there, the sum of the elements' hashes, and what is known.
 */
static void
put_in(struct linz_machine *m, struct linz_cell *c, size_t at,
    struct linz_undo *u)
{
	uint64_t known[2];

	u->at = (uint32_t)at;
	u->item = m->items[at];
	if (m->items[at] == 0 && m->p->model == LINZ_AT_LEAST_ONCE) {
		digest_mix(at, 4, 5, 6, known);
		c->d.p[0] += known[0];
		c->d.p[1] += known[1];
	}
	m->items[at] = (m->items[at] + 1) | KNOWN;
	c->d = digest_add(c->d, m->elements[at].value);
}

static void
take_out(struct linz_machine *m, struct linz_cell *c, size_t at,
    struct linz_undo *u)
{
	u->at = (uint32_t)at;
	u->item = m->items[at];
	if ((m->items[at] & ~KNOWN) == 0)
		return;			/* once more */
	m->items[at]--;
	c->d = digest_remove(c->d, m->elements[at].value);
}

static void
change(struct linz_machine *m, const struct linz_op *o,
    const struct digest *d, struct linz_cell *c, struct linz_undo *u)
{
	uint32_t key = o->key - m->p->key0;
	uint8_t *in;

	switch (o->f) {
	case LINZ_WRITE:
		if (m->kind == KIND_STR)
			set_text(m->p->v, c, o->value, d[0]);
		else
			c->val = o->value;
		break;
	case LINZ_CAS:
		if (m->kind == KIND_STR)
			set_text(m->p->v, c, o->new_value, d[1]);
		else
			c->val = o->new_value;
		break;
	case LINZ_APPEND:
		c->d = digest_concat(c->d, d[0]);
		c->val = GROWN;
		break;
	case LINZ_ENQUEUE:
	case LINZ_LOG_APPEND:
		if (m->kind == KIND_BAG) {
			put_in(m, c, find(m, key, o->item), u);
			break;
		}
		u->item = m->items[c->tail];
		m->items[c->tail++] = o->item;
		c->d = digest_push(c->d, o->item);
		break;
	case LINZ_DEQUEUE:
		if (m->kind == KIND_BAG) {
			take_out(m, c, taken(m, o), u);
		} else if (m->kind == KIND_STACK) {
			c->d = digest_pop(c->d, m->items[--c->tail]);
		} else if (c->head < c->tail) {
			c->d = digest_shift(c->d, m->items[c->head]);
			c->head++;
		}
		break;
	case LINZ_COUNT:
		c->d.p[0] += linz_number(o);
		break;
	case LINZ_ADD:
	case LINZ_REMOVE:
		in = linz_element(m, key, o->item);
		assert(in != NULL);	/* it was added with all others */
		if (*in == (o->f == LINZ_ADD))
			break;
		*in = o->f == LINZ_ADD;
		c->d = o->f == LINZ_ADD ?
		    digest_add(c->d, o->item) : digest_remove(c->d, o->item);
		break;
	default:
		break;
	}
}

int
linz_do(struct linz_machine *m, uint32_t op, struct linz_undo *u)
{
	const struct linz_op *o = &m->p->ops[op];
	uint32_t key = o->key - m->p->key0;
	static const struct digest none[2];

	u->h[0] = m->h[0];
	u->h[1] = m->h[1];
	if (o->f == LINZ_TXN)
		return do_txn(m, o);
	u->cell = m->cells[key];
	if (linz_pure(m->p, o))
		return 0;
	leave(m, key);
	change(m, o, m->digests == NULL ? none : &m->digests[2 * (size_t)op],
	    &m->cells[key], u);
	enter(m, key);
	return 0;
}

void
linz_undo(struct linz_machine *m, uint32_t op, const struct linz_undo *u)
{
	const struct linz_op *o = &m->p->ops[op];
	uint32_t key = o->key - m->p->key0;

	m->h[0] = u->h[0];
	m->h[1] = u->h[1];
	if (o->f == LINZ_TXN) {
		for (uint32_t i = o->parts_cnt; i > 0; i--)
			if (linz_part(m->p, o, i - 1)->write)
				m->cells[linz_part(m->p, o, i - 1)->key].val =
				    m->undo_vals[--m->undo_cnt];
		return;
	}
	if ((o->f == LINZ_ADD || o->f == LINZ_REMOVE) &&
	    m->cells[key].d.len != u->cell.d.len) {
		uint8_t *in = linz_element(m, key, o->item);

		assert(in != NULL);
		*in = o->f == LINZ_REMOVE;
	}
	/* A stack writes over what was taken from it. */
	if (m->kind == KIND_BAG && !linz_pure(m->p, o))
		m->items[u->at] = u->item;
	else if (m->kind == KIND_STACK && o->f == LINZ_ENQUEUE)
		m->items[u->cell.tail] = u->item;
	m->cells[key] = u->cell;
}

bool
linz_pure(const struct linz_prob *p, const struct linz_op *o)
{
	switch (o->f) {
	case LINZ_READ:
	case LINZ_SET_READ:
	case LINZ_LOG_READ:
	case LINZ_COUNT_READ:
		return true;
	case LINZ_CAS:
		return o->expected == o->new_value;
	case LINZ_DEQUEUE:
		return !o->optional && o->item == OP_NIL;
	case LINZ_TXN:
		for (uint32_t i = 0; i < o->parts_cnt; i++)
			if (p->parts[o->first_part + i].write)
				return false;
		return true;
	default:
		return false;
	}
}
