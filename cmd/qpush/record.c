/* record: from a record of the input to a message; see qpush(1). */

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <string.h>

#include "qpush.h"
#include "lib/base/num.h"
#include "lib/chain/confirm.h"

/* A byte may take six as JSON, and the rest of the object has its bounds. */
#define JSON_FACTOR	6U
#define JSON_REST	(2U * JSON_FACTOR * QUEUE_KEY_MAX + 65536U)
#define CLOCK_SKEW_NS	(600 * NUM_NS_PER_S)

static atomic_bool has_undated_ids;

bool
maker_has_undated_ids(void)
{
	return has_undated_ids;
}

static void
name_column(struct table *table, int which, const struct field *field)
{
	if (field->kind != FIELD_COLUMN)
		return;
	table->names[which] = field->name;
	if (field->sep != '\0')
		table->separator[0] = (char)field->sep;
}

void
maker_init(struct maker *m, const struct options *o, uint64_t max_message)
{
	*m = (struct maker){ .o = o, .max_message = max_message,
	    .lines = reads_lines(o) };
	name_column(&m->table, COLUMN_OF_KEY, &o->key_field);
	name_column(&m->table, COLUMN_OF_ID, &o->id_field);
}

bool
maker_is_plain(const struct maker *m)
{
	const struct options *o = m->o;
	bool has_keys = o->key != NULL || o->key_delim != NULL ||
	    o->key_field.kind != FIELD_NONE;
	bool has_delay = o->delay_ns > 0 || o->due_ns != 0;

	return o->how.kind == FRAME_DELIM && !has_keys && !has_delay &&
	    !may_have_ids(o);
}

size_t
maker_record_max(const struct maker *m)
{
	uint64_t max = m->max_message;

	if (m->o->json) {
		max = max * JSON_FACTOR + JSON_REST;
		if (max > INT_MAX)
			max = INT_MAX;
	} else if (m->o->key_delim != NULL) {
		max += QUEUE_KEY_MAX + m->o->key_delim_len;
	}
	return max;
}

static int
check_name(const struct maker *m, const char *what, const void *name,
    size_t len, struct failure *f)
{
	if (name == NULL)
		return 0;
	if (len > QUEUE_KEY_MAX)
		return fail_record(f, m, "the %s is longer than 64k", what);
	if (len > 0 && memchr(name, '\0', len) != NULL)
		return fail_record(f, m, "there is a NUL in the %s", what);
	return 0;
}

/*
 * A message that comes back in a ring of queues is known by its id and time.
 * So it keeps its time even if the clock of its producer is ahead of ours.
 */
static int64_t
latest_push_time(const struct maker *m, const struct queue_message *msg)
{
	if (msg->id != NULL && confirm_is_wanted())
		return m->now_ns + CLOCK_SKEW_NS;
	return m->now_ns;
}

static int
from_json(struct maker *m, struct queue_message *msg, const void *data,
    size_t len, struct failure *f)
{
	const char *why;

	if (msgjson_get(&m->json, data, len, msg, &why) == -1) {
		if (errno == EILSEQ)
			return fail_record(f, m, "not a message in JSON: %s",
			    why);
		return fail_errno(f, "cannot read the JSON input", errno);
	}
	if (msg->id != NULL && msg->ts_ns == 0)
		has_undated_ids = true;
	/* Nobody pushed it in the future, or before there were clocks. */
	if (msg->ts_ns < 0 || msg->ts_ns > latest_push_time(m, msg))
		msg->ts_ns = m->now_ns;
	if (msg->due_ns <= m->now_ns)
		msg->due_ns = 0;
	return 0;
}

/* Take a key or an id by number or from the cell that the table has found. */
static int
take_field(struct maker *m, int which, const void *data, size_t len,
    struct failure *f)
{
	const struct field *field = &m->o->key_field;
	struct cell *cell = &m->table.cells[which];
	struct field_value *part = &m->key;

	if (which == COLUMN_OF_ID) {
		field = &m->o->id_field;
		part = &m->id;
	}
	if (field->kind == FIELD_NUMBER)
		return field_take(m, field, data, len, part, f);
	if (field->kind == FIELD_COLUMN)
		return field_from_cell(cell, part, f);
	return 0;
}

static int
from_record(struct maker *m, struct queue_message *msg, const void *data,
    size_t len, struct failure *f)
{
	const struct options *o = m->o;
	bool has_key_field = o->key_field.kind != FIELD_NONE;
	bool has_id_field = o->id_field.kind != FIELD_NONE;
	size_t rest = 0;
	int got = 0;

	if (has_key_field && take_field(m, COLUMN_OF_KEY, data, len, f) == -1)
		return -1;
	if (has_id_field && take_field(m, COLUMN_OF_ID, data, len, f) == -1)
		return -1;
	if (o->key_delim != NULL && (got = field_split(m, data, len, &m->key,
	    &rest, f)) == -1)
		return -1;
	msg->payload = (const unsigned char *)data + rest;
	msg->payload_len = len - rest;
	if (selects_by(o, FIELD_MEMBER) &&
	    member_take(m, msg->payload, msg->payload_len, f) == -1)
		return -1;
	if (has_key_field || got == 1) {
		msg->key = m->key.at;
		msg->key_len = m->key.len;
	}
	if (has_id_field) {
		msg->id = m->id.at;
		msg->id_len = m->id.len;
	}
	if (o->key != NULL) {
		msg->key = o->key;
		msg->key_len = strlen(o->key);
	}
	if (o->id != NULL) {
		if (m->records > 0)
			return fail_record(f, m, "-i is for one message only");
		msg->id = o->id;
		msg->id_len = strlen(o->id);
	}
	if (o->delay_ns > 0)
		msg->due_ns = queue_due(o->q, o->delay_ns);
	if (o->due_ns > m->now_ns)
		msg->due_ns = o->due_ns;
	return 0;
}

static int
add(struct maker *m, struct queue_batch *b, const void *data, size_t len,
    struct failure *f)
{
	struct queue_message msg = m->blank;
	char size[24];

	msg.ts_ns = m->now_ns;
	if (m->o->json) {
		if (from_json(m, &msg, data, len, f) == -1)
			return -1;
	} else if (from_record(m, &msg, data, len, f) == -1) {
		return -1;
	}
	if (msg.id_len == 0)
		msg.id = NULL;		/* an empty id is none */
	if (check_name(m, "key", msg.key, msg.key_len, f) == -1 ||
	    check_name(m, "id", msg.id, msg.id_len, f) == -1)
		return -1;
	if (msg.payload_len > m->max_message)
		return fail_record(f, m, "longer than max-message (%s)",
		    num_format_size(m->max_message, size, sizeof(size)));
	/* qpop sends only the rest, so a repeated line would seem stored. */
	if (m->o->resume && msg.id == NULL && confirm_is_wanted())
		return fail_record(f, m, "--resume needs the whole input each "
		    "time, but qpop sends only the messages that are still in "
		    "its queue; omit --resume, or give ids with -I");
	/* A key of -F is a part of the payload. */
	if (m->o->resume && msg.id == NULL && census_give_id(&m->census,
	    m->o->q, &msg, m->o->key_field.kind == FIELD_NONE) == -1)
		return fail_errno(f, "cannot compute the id", errno);
	if (queue_batch_add(b, &msg) == -1)
		return fail_errno(f, "cannot buffer the messages", errno);
	m->records++;
	return 0;
}

static bool
is_blank(const unsigned char *line, size_t len)
{
	while (len > 0 && isspace(line[len - 1]))
		len--;
	return len == cell_measure_mark(line, len);
}

/*
 * Empty lines behind a table are none of its rows.  So they wait until another
 * line shows that they were in the middle.
 */
int
maker_add(struct maker *m, struct queue_batch *b, const void *data,
    size_t len, struct failure *f)
{
	bool empty = len == 0 || (len == 1 && *(const char *)data == '\r');

	if (m->unended && m->o->needs_last_delimiter)
		return fail_record(f, m, "no delimiter ends it, so it may have "
		    "been cut short; --resume accepts that only from a file");
	if (empty && m->lines && m->o->json)
		return 0;
	if (selects_by(m->o, FIELD_MEMBER) && m->lines && is_blank(data, len))
		return 0;
	empty = empty && m->lines && selects_by(m->o, FIELD_NUMBER);
	if (!empty || len != m->held_len)
		for (; m->held > 0; m->held--)
			if (add(m, b, "\r", m->held_len, f) == -1)
				return -1;
	if (!empty)
		return add(m, b, data, len, f);
	m->held++;
	m->held_len = len;
	return 0;
}

void
maker_release(struct maker *m)
{
	msgjson_release(&m->json);
	census_release(&m->census);
	table_release(&m->table);
	buf_release(&m->key.text);
	buf_release(&m->id.text);
}
