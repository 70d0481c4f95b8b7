/* entry_format: encode and decode log entries; raft-wire(5) has the format. */

#include <stdlib.h>

#include "inside.h"
#include "lib/base/crc.h"

#define ENTRY_MAGIC		UINT32_C(0x31424652)	/* "RFB1", of level 0 */
/* Each level adds this to the magic number, so level 1 has "RFB2". */
#define ENTRY_LEVEL		UINT32_C(0x01000000)
#define ENTRY_HEADER_LEN	32
#define COMMAND_HEADER_LEN	13	/* argc, length of client, seq */

/* Offsets in the header, after the magic number and the checksum. */
enum { AT_CLOCK = 8, AT_ORIGIN = 16, AT_COUNT = 24, AT_BODY_LEN = 28 };

static bool
take_bytes(struct entry *entry, size_t len, const unsigned char **p)
{
	if (entry->left < len)
		return false;
	*p = entry->p;
	entry->p += len;
	entry->left -= len;
	return true;
}

static bool
take_arg(struct entry *entry, struct resp_arg *arg)
{
	const unsigned char *p;

	if (!take_bytes(entry, 4, &p))
		return false;
	arg->len = le_get32(p);
	return take_bytes(entry, arg->len, &arg->data);
}

static bool
take_command(struct entry *entry, struct entry_command *command)
{
	const unsigned char *p;
	size_t i;

	if (!take_bytes(entry, COMMAND_HEADER_LEN, &p))
		return false;
	command->argc = le_get32(p);
	command->client_len = p[4];
	command->seq = le_get64(p + 5);
	if (command->argc == 0 || command->argc > RESP_ARGS_MAX ||
	    command->client_len > FSM_CLIENT_MAX ||
	    !take_bytes(entry, command->client_len, &command->client))
		return false;
	for (i = 0; i < command->argc; i++)
		if (!take_arg(entry, &command->argv[i]))
			return false;
	return true;
}

/* Check all commands first, so that a bad entry is never half applied. */
static bool
are_commands_valid(struct entry entry, struct entry_command *command)
{
	while (entry.count-- > 0)
		if (!take_command(&entry, command))
			return false;
	return entry.left == 0;
}

bool
entry_open(const void *entry, size_t len, struct entry *e,
    struct entry_command *command)
{
	const unsigned char *p = entry;
	size_t body;

	if (len < ENTRY_HEADER_LEN ||
	    (le_get32(p) - ENTRY_MAGIC) % ENTRY_LEVEL != 0 ||
	    (le_get32(p) - ENTRY_MAGIC) / ENTRY_LEVEL > FSM_LEVEL)
		return false;
	body = le_get32(p + AT_BODY_LEN);
	if (body > len - ENTRY_HEADER_LEN ||
	    len - ENTRY_HEADER_LEN - body > 7 ||
	    le_get64(p + AT_CLOCK) > CLOCK_MAX ||
	    hash64(p + 8, ENTRY_HEADER_LEN - 8 + body, 0) >> 32 !=
	    le_get32(p + 4))
		return false;
	*e = (struct entry){ p + ENTRY_HEADER_LEN, body, le_get32(p + AT_COUNT),
	    (int64_t)le_get64(p + AT_CLOCK) };
	return are_commands_valid(*e, command);
}

bool
entry_next(struct entry *entry, struct entry_command *command)
{
	if (entry->count == 0)
		return false;
	entry->count--;
	return take_command(entry, command);
}

/* --- making entries ------------------------------------------------------ */

static int
put_arg(struct buf *buf, const void *data, size_t len)
{
	unsigned char word[4];

	le_put32(word, (uint32_t)len);
	return buf_put(buf, word, 4) == -1 || buf_put(buf, data, len) == -1 ?
	    -1 : 0;
}

static int
reserve_header(struct fsm_batch *batch)
{
	static const unsigned char zero[ENTRY_HEADER_LEN];

	return batch->b.len > 0 ? 0 :
	    buf_put(&batch->b, zero, ENTRY_HEADER_LEN);
}

int
fsm_batch_add(struct fsm_batch *batch, const void *client, size_t client_len,
    uint64_t seq, const struct resp_arg *argv, size_t argc)
{
	unsigned char head[COMMAND_HEADER_LEN];
	size_t at, i;

	if (reserve_header(batch) == -1)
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

	if (reserve_header(batch) == -1)
		return -1;
	len = batch->b.len;
	if (buf_put(&batch->b, zero, -len % 8) == -1)
		return -1;
	p = batch->b.data;
	le_put32(p, ENTRY_MAGIC + (uint32_t)batch->level * ENTRY_LEVEL);
	le_put64(p + AT_CLOCK, (uint64_t)clock_ms);
	le_put64(p + AT_ORIGIN, origin);
	le_put32(p + AT_COUNT, batch->count);
	le_put32(p + AT_BODY_LEN, (uint32_t)(len - ENTRY_HEADER_LEN));
	le_put32(p + 4, (uint32_t)(hash64(p + 8, len - 8, 0) >> 32));
	/*
	 * The log keeps the entry for a long time, so free the spare capacity.
	 */
	if ((p = realloc(batch->b.data, batch->b.len)) != NULL) {
		batch->b.data = p;
		batch->b.cap = batch->b.len;
	}
	return 0;
}

bool
fsm_batch_touch_lock_waiters(struct fsm *fsm, const struct fsm_batch *batch,
    int64_t now_ms)
{
	static _Thread_local struct entry_command command;
	struct entry entry;
	bool all = true;

	if (batch->count == 0)
		return true;
	entry = (struct entry){ batch->b.data + ENTRY_HEADER_LEN,
	    batch->b.len - ENTRY_HEADER_LEN, batch->count, 0 };
	while (entry_next(&entry, &command))
		all &= fsm_touch_lock_waiter(fsm, command.argv, command.argc,
		    now_ms);
	return all;
}

size_t
fsm_batch_size(const struct fsm_batch *batch)
{
	return batch->b.len;
}

uint64_t
fsm_get_entry_id(const void *entry, size_t len)
{
	const unsigned char *p = entry;

	return len < ENTRY_HEADER_LEN ? 0 : le_get64(p + AT_ORIGIN);
}
