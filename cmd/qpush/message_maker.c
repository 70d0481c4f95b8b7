/*
 * message_maker: convert a record of the input into a message with key, id and
 * delay.
 */

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <string.h>

#include "qpush.h"
#include "lib/base/num.h"
#include "lib/chain/confirm_stored_input.h"

/*
 * JSON may need six bytes for each byte of a payload.  JSON_REST allows for the
 * key, the id and the other members.
 */
#define JSON_FACTOR	6U
#define JSON_REST	(2U * JSON_FACTOR * QUEUE_KEY_MAX + 65536U)
#define CLOCK_SKEW_NS	(600 * NUM_NS_PER_S)

static atomic_bool has_undated_ids;

bool
maker_saw_id_without_time(void)
{
	return has_undated_ids;
}

static void
select_column(struct table *table, int which, const struct field *field)
{
	if (field->kind != FIELD_COLUMN)
		return;
	table->names[which] = field->name;
	if (field->sep != '\0')
		table->separator[0] = (char)field->sep;
}

void
maker_init(struct maker *maker, const struct options *options,
    uint64_t max_message)
{
	*maker = (struct maker){ .options = options, .max_message = max_message,
	    .lines = reads_lines(options) };
	select_column(&maker->table, COLUMN_OF_KEY, &options->key_field);
	select_column(&maker->table, COLUMN_OF_ID, &options->id_field);
}

bool
maker_is_payload_only(const struct maker *maker)
{
	const struct options *options = maker->options;
	bool has_keys = options->key != NULL || options->key_delim != NULL ||
	    options->key_field.kind != FIELD_NONE;
	bool has_delay = options->delay_ns > 0 || options->due_ns != 0;

	return options->how.kind == FRAME_DELIM && !has_keys && !has_delay &&
	    !may_have_ids(options);
}

size_t
maker_record_max(const struct maker *maker)
{
	uint64_t max = maker->max_message;

	if (maker->options->json) {
		max = max * JSON_FACTOR + JSON_REST;
		if (max > INT_MAX)
			max = INT_MAX;
	} else if (maker->options->key_delim != NULL) {
		max += QUEUE_KEY_MAX + maker->options->key_delim_len;
	}
	return max;
}

static int
validate_key_or_id(const struct maker *maker, const char *what,
    const void *name, size_t len, struct failure *failure)
{
	if (name == NULL)
		return 0;
	if (len > QUEUE_KEY_MAX)
		return fail_bad_record(failure, maker,
		    "the %s is longer than 64k", what);
	if (len > 0 && memchr(name, '\0', len) != NULL)
		return fail_bad_record(failure, maker,
		    "there is a NUL in the %s", what);
	return 0;
}

/*
 * Return the latest timestamp that is accepted for an imported message.  A
 * message that comes back in a ring of queues is recognized by its id and time,
 * so it keeps its time even if its producer's clock is ahead of ours.
 */
static int64_t
latest_allowed_timestamp(const struct maker *maker,
    const struct queue_message *msg)
{
	if (msg->id != NULL && confirm_is_wanted())
		return maker->now_ns + CLOCK_SKEW_NS;
	return maker->now_ns;
}

static int
parse_json_message(struct maker *maker, struct queue_message *msg,
    const void *data, size_t len, struct failure *failure)
{
	const char *why;

	if (msgjson_parse(&maker->json, data, len, msg, &why) == -1) {
		if (errno == EILSEQ)
			return fail_bad_record(failure, maker,
			    "not a message in JSON: %s", why);
		return fail_errno(failure, "cannot read the JSON input", errno);
	}
	if (msg->id != NULL && msg->ts_ns == 0)
		has_undated_ids = true;
	/* Replace a timestamp that is negative or in the future. */
	if (msg->ts_ns < 0 || msg->ts_ns > latest_allowed_timestamp(maker, msg))
		msg->ts_ns = maker->now_ns;
	if (msg->due_ns <= maker->now_ns)
		msg->due_ns = 0;
	return 0;
}

/* Take a key or an id by number or from the cell that the table has found. */
static int
extract_key_or_id(struct maker *maker, int which, const void *data, size_t len,
    struct failure *failure)
{
	const struct field *field = &maker->options->key_field;
	struct cell *cell = &maker->table.cells[which];
	struct field_value *value = &maker->key;

	if (which == COLUMN_OF_ID) {
		field = &maker->options->id_field;
		value = &maker->id;
	}
	if (field->kind == FIELD_NUMBER)
		return field_extract(maker, field, data, len, value, failure);
	if (field->kind == FIELD_COLUMN)
		return field_from_cell(cell, value, failure);
	return 0;
}

static int
parse_plain_record(struct maker *maker, struct queue_message *msg,
    const void *data, size_t len, struct failure *failure)
{
	const struct options *options = maker->options;
	bool has_key_field = options->key_field.kind != FIELD_NONE;
	bool has_id_field = options->id_field.kind != FIELD_NONE;
	size_t payload_at = 0;
	int got = 0;

	if (has_key_field &&
	    extract_key_or_id(maker, COLUMN_OF_KEY, data, len, failure) == -1)
		return -1;
	if (has_id_field &&
	    extract_key_or_id(maker, COLUMN_OF_ID, data, len, failure) == -1)
		return -1;
	if (options->key_delim != NULL && (got = field_split_key(maker, data,
	    len, &maker->key, &payload_at, failure)) == -1)
		return -1;
	msg->payload = (const unsigned char *)data + payload_at;
	msg->payload_len = len - payload_at;
	if (has_selector_kind(options, FIELD_MEMBER) &&
	    json_field_extract(maker, msg->payload, msg->payload_len,
	    failure) == -1)
		return -1;
	if (has_key_field || got == 1) {
		msg->key = maker->key.at;
		msg->key_len = maker->key.len;
	}
	if (has_id_field) {
		msg->id = maker->id.at;
		msg->id_len = maker->id.len;
	}
	if (options->key != NULL) {
		msg->key = options->key;
		msg->key_len = strlen(options->key);
	}
	if (options->id != NULL) {
		if (maker->records > 0)
			return fail_bad_record(failure, maker,
			    "-i is for one message only");
		msg->id = options->id;
		msg->id_len = strlen(options->id);
	}
	if (options->delay_ns > 0)
		msg->due_ns = queue_due_after(options->queue,
		    options->delay_ns);
	if (options->due_ns > maker->now_ns)
		msg->due_ns = options->due_ns;
	return 0;
}

static int
add_message(struct maker *maker, struct queue_batch *batch, const void *data,
    size_t len, struct failure *failure)
{
	struct queue_message msg = maker->blank;
	char size[24];

	msg.ts_ns = maker->now_ns;
	if (maker->options->json) {
		if (parse_json_message(maker, &msg, data, len, failure) == -1)
			return -1;
	} else if (parse_plain_record(maker, &msg, data, len, failure) == -1) {
		return -1;
	}
	if (msg.id_len == 0)
		msg.id = NULL;		/* An empty id counts as no id. */
	if (validate_key_or_id(maker, "key", msg.key, msg.key_len,
	    failure) == -1 ||
	    validate_key_or_id(maker, "id", msg.id, msg.id_len, failure) == -1)
		return -1;
	if (msg.payload_len > maker->max_message)
		return fail_bad_record(failure, maker,
		    "longer than max-message (%s)",
		    num_format_size(maker->max_message, size, sizeof(size)));
	/*
	 * When it is run again, qpop sends only the remaining messages, so a
	 * repeated line would be mistaken for its first occurrence.
	 */
	if (maker->options->resume && msg.id == NULL && confirm_is_wanted())
		return fail_bad_record(failure, maker,
		    "--resume needs the whole input each time, but qpop sends "
		    "only the messages that are still in its queue; omit "
		    "--resume, or give ids with -I");
	/* A key of -F is a part of the payload, so it is not hashed again. */
	if (maker->options->resume && msg.id == NULL &&
	    content_id_assign(&maker->content_ids, maker->options->queue, &msg,
	    maker->options->key_field.kind == FIELD_NONE) == -1)
		return fail_errno(failure, "cannot compute the id", errno);
	if (queue_batch_add(batch, &msg) == -1)
		return fail_errno(failure, "cannot buffer the messages", errno);
	maker->records++;
	return 0;
}

static bool
is_blank_line(const unsigned char *line, size_t len)
{
	while (len > 0 && isspace(line[len - 1]))
		len--;
	return len == cell_measure_bom(line, len);
}

/*
 * Empty lines at the end of a table are not rows.  An empty line is therefore
 * held back until a later line shows that it was in the middle.
 */
int
maker_add_record(struct maker *maker, struct queue_batch *batch,
    const void *data, size_t len, struct failure *failure)
{
	bool empty = len == 0 || (len == 1 && *(const char *)data == '\r');

	if (maker->lacks_delimiter && maker->options->needs_last_delimiter)
		return fail_bad_record(failure, maker,
		    "no delimiter ends it, so it may have been cut short; "
		    "--resume accepts that only from a file");
	if (empty && maker->lines && maker->options->json)
		return 0;
	if (has_selector_kind(maker->options, FIELD_MEMBER) && maker->lines &&
	    is_blank_line(data, len))
		return 0;
	empty = empty && maker->lines &&
	    has_selector_kind(maker->options, FIELD_NUMBER);
	if (!empty || len != maker->deferred_len)
		for (; maker->deferred_cnt > 0; maker->deferred_cnt--)
			if (add_message(maker, batch, "\r", maker->deferred_len,
			    failure) == -1)
				return -1;
	if (!empty)
		return add_message(maker, batch, data, len, failure);
	maker->deferred_cnt++;
	maker->deferred_len = len;
	return 0;
}

void
maker_release(struct maker *maker)
{
	msgjson_release(&maker->json);
	content_id_release(&maker->content_ids);
	table_release(&maker->table);
	buf_release(&maker->key.text);
	buf_release(&maker->id.text);
}
