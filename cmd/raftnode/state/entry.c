/* entry: log entries as bytes, made and read back; raft-wire(5). */

#include <stdlib.h>

#include "inside.h"
#include "lib/base/crc.h"

#define ENTRY_MAGIC	UINT32_C(0x31424652)	/* "RFB1", of level 0 */
#define ENTRY_LEVEL	UINT32_C(0x01000000)	/* "RFB2" of level 1 ... */
#define ENTRY_HEAD	32

static bool
take(struct entry *e, size_t len, const unsigned char **p)
{
	if (e->left < len)
		return false;
	*p = e->p;
	e->p += len;
	e->left -= len;
	return true;
}

static bool
take_arg(struct entry *e, struct resp_arg *arg)
{
	const unsigned char *p;

	if (!take(e, 4, &p))
		return false;
	arg->len = le_get32(p);
	return take(e, arg->len, &arg->data);
}

static bool
take_command(struct entry *e, struct entry_command *c)
{
	const unsigned char *p;
	size_t i;

	if (!take(e, 13, &p))
		return false;
	c->argc = le_get32(p);
	c->client_len = p[4];
	c->seq = le_get64(p + 5);
	if (c->argc == 0 || c->argc > RESP_ARGS_MAX ||
	    c->client_len > FSM_CLIENT_MAX ||
	    !take(e, c->client_len, &c->client))
		return false;
	for (i = 0; i < c->argc; i++)
		if (!take_arg(e, &c->argv[i]))
			return false;
	return true;
}

/* All of it is readable, before anything of it is done. */
static bool
whole(struct entry e, struct entry_command *c)
{
	while (e.count-- > 0)
		if (!take_command(&e, c))
			return false;
	return e.left == 0;
}

bool
entry_open(const void *entry, size_t len, struct entry *e,
    struct entry_command *c)
{
	const unsigned char *p = entry;
	size_t body;

	if (len < ENTRY_HEAD || (le_get32(p) - ENTRY_MAGIC) % ENTRY_LEVEL != 0 ||
	    (le_get32(p) - ENTRY_MAGIC) / ENTRY_LEVEL > FSM_LEVEL)
		return false;
	body = le_get32(p + 28);
	if (body > len - ENTRY_HEAD || len - ENTRY_HEAD - body > 7 ||
	    le_get64(p + 8) > CLOCK_MAX ||
	    hash64(p + 8, ENTRY_HEAD - 8 + body, 0) >> 32 != le_get32(p + 4))
		return false;
	*e = (struct entry){ p + ENTRY_HEAD, body, le_get32(p + 24),
	    (int64_t)le_get64(p + 8) };
	return whole(*e, c);
}

bool
entry_next(struct entry *e, struct entry_command *c)
{
	if (e->count == 0)
		return false;
	e->count--;
	return take_command(e, c);
}

/* --- making entries ------------------------------------------------------ */

static int
put_arg(struct buf *b, const void *data, size_t len)
{
	unsigned char word[4];

	le_put32(word, (uint32_t)len);
	return buf_put(b, word, 4) == -1 || buf_put(b, data, len) == -1 ? -1 :
	    0;
}

static int
batch_begin(struct fsm_batch *batch)
{
	static const unsigned char zero[ENTRY_HEAD];

	return batch->b.len > 0 ? 0 : buf_put(&batch->b, zero, ENTRY_HEAD);
}

int
fsm_batch_add(struct fsm_batch *batch, const void *client, size_t client_len,
    uint64_t seq, const struct resp_arg *argv, size_t argc)
{
	unsigned char head[13];
	size_t at, i;

	if (batch_begin(batch) == -1)
		return -1;
	at = batch->b.len;
	le_put32(head, (uint32_t)argc);
	head[4] = (unsigned char)client_len;
	le_put64(head + 5, seq);
	if (buf_put(&batch->b, head, sizeof(head)) == -1 ||
	    buf_put(&batch->b, client, client_len) == -1)
		goto fail;
	for (i = 0; i < argc; i++)
		if (put_arg(&batch->b, argv[i].data, argv[i].len) == -1)
			goto fail;
	batch->count++;
	return 0;
fail:
	batch->b.len = at;
	return -1;
}

int
fsm_batch_end(struct fsm_batch *batch, int64_t clock_ms, uint64_t origin)
{
	static const unsigned char zero[8];
	unsigned char *p;
	size_t len;

	if (batch_begin(batch) == -1)
		return -1;
	len = batch->b.len;
	if (buf_put(&batch->b, zero, -len % 8) == -1)
		return -1;
	p = batch->b.data;
	le_put32(p, ENTRY_MAGIC + (uint32_t)batch->level * ENTRY_LEVEL);
	le_put64(p + 8, (uint64_t)clock_ms);
	le_put64(p + 16, origin);
	le_put32(p + 24, batch->count);
	le_put32(p + 28, (uint32_t)(len - ENTRY_HEAD));
	le_put32(p + 4, (uint32_t)(hash64(p + 8, len - 8, 0) >> 32));
	/* The log keeps it for long: without what it had in reserve. */
	if ((p = realloc(batch->b.data, batch->b.len)) != NULL) {
		batch->b.data = p;
		batch->b.cap = batch->b.len;
	}
	return 0;
}

bool
fsm_batch_waits(struct fsm *f, const struct fsm_batch *batch, int64_t now_ms)
{
	static _Thread_local struct entry_command c;
	struct entry e;
	bool all = true;

	if (batch->count == 0)
		return true;
	e = (struct entry){ batch->b.data + ENTRY_HEAD,
	    batch->b.len - ENTRY_HEAD, batch->count, 0 };
	while (entry_next(&e, &c))
		all &= fsm_waits(f, c.argv, c.argc, now_ms);
	return all;
}

size_t
fsm_batch_size(const struct fsm_batch *batch)
{
	return batch->b.len;
}

uint64_t
fsm_entry_origin(const void *entry, size_t len)
{
	const unsigned char *p = entry;

	return len < ENTRY_HEAD ? 0 : le_get64(p + 16);
}
