/* msgjson: convert messages to JSON and back. */

#include "msgjson.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "due_parse.h"
#include "lib/base/num.h"

/* The members beside the payload usually fit into this many bytes. */
#define OTHER_MEMBERS_LEN	256U

/*
 * The last conversion is cached, as the messages of a batch share their time.
 */
struct cached_time {
	int64_t ns;
	char text[MSGJSON_TIME_MAX];
};

char *
msgjson_format_time(int64_t ns, char buf[MSGJSON_TIME_MAX])
{
	int64_t frac = ns % NUM_NS_PER_S;
	time_t secs = (time_t)(ns / NUM_NS_PER_S);
	struct tm tm;
	size_t n;

	if (frac < 0) {
		frac += NUM_NS_PER_S;
		secs--;
	}
	if (gmtime_r(&secs, &tm) == NULL)
		memset(&tm, 0, sizeof(tm));
	n = strftime(buf, MSGJSON_TIME_MAX, "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(buf + n, MSGJSON_TIME_MAX - n, ".%09" PRId64 "Z", frac);
	return buf;
}

/* --- writing ------------------------------------------------------------- */

void
msgjson_add_time(struct json_writer *writer, const char *name, int64_t ns)
{
	static _Thread_local struct cached_time last;

	if (last.text[0] == '\0' || last.ns != ns) {
		last.ns = ns;
		msgjson_format_time(ns, last.text);
	}
	json_add_text(writer, name, last.text);
}

static void
add_id(struct json_writer *writer, const struct queue *q,
    const struct queue_message *message)
{
	char default_id[QUEUE_ID_MAX];

	if (message->id == NULL) {
		queue_default_id(q, message, default_id);
		json_add_bytes(writer, "id", default_id, strlen(default_id));
		return;
	}
	json_add_bytes(writer, "id", message->id, message->id_len);
	if (message->id_passed_on)
		json_add_bool(writer, "id_given", false);
	else if (queue_is_default_id(message->id, message->id_len,
	    message->seq))
		json_add_bool(writer, "id_given", true);
}

void
msgjson_start(struct json_writer *writer, const struct queue *q,
    const struct queue_message *message)
{
	/* One allocation is faster than growing in steps, but not required. */
	writer->text.len = 0;
	(void)buf_reserve(&writer->text,
	    message->payload_len + OTHER_MEMBERS_LEN);

	json_start(writer);
	json_add_uint(writer, "seq", message->seq);
	msgjson_add_time(writer, "ts", message->ts_ns);
	if (message->due_ns != 0)
		msgjson_add_time(writer, "due", message->due_ns);
	if (message->key != NULL)
		json_add_bytes(writer, "key", message->key, message->key_len);
	add_id(writer, q, message);
	json_add_uint(writer, "attempt", message->attempt);
	json_add_bytes(writer, "payload", message->payload,
	    message->payload_len);
}

int
msgjson_finish(struct json_writer *writer, const struct frame *how,
    struct buf *out)
{
	struct frame frame = *how;

	if (json_finish(writer) == -1)
		return -1;
	if (frame.kind == FRAME_WHOLE)
		frame = FRAME_LINES;
	return frame_put(&frame, out, writer->text.data, writer->text.len);
}

/* --- reading ------------------------------------------------------------- */

/* Each NAME_b64 follows its NAME, as json_read_text_or_base64() requires. */
enum member {
	M_PAYLOAD, M_PAYLOAD_B64, M_SEQ, M_TS, M_KEY, M_KEY_B64, M_ID, M_ID_B64,
	M_ID_GIVEN, M_DUE, M_CNT
};

static const char *const member_names[M_CNT] = {
	"payload", "payload_b64", "seq", "ts", "key", "key_b64", "id", "id_b64",
	"id_given", "due"
};

void
msgjson_release(struct msgjson *scratch)
{
	buf_release(&scratch->payload);
	buf_release(&scratch->key);
	buf_release(&scratch->id);
	buf_release(&scratch->time);
}

static int
refuse_message(const char **why, const char *text)
{
	*why = text;
	errno = EILSEQ;
	return -1;
}

/* Convert the member ts or due.  *ns is unchanged if the member is not set. */
static int
read_time(struct msgjson *scratch, const struct json_value *member, int64_t *ns,
    const char **why)
{
	static _Thread_local struct cached_time last;
	const char *text;

	if (!json_is_set(member))
		return 0;
	text = json_to_text(member, &scratch->time);
	if (text == NULL)
		return -1;
	if (text[0] != '\0' && strcmp(text, last.text) == 0) {
		*ns = last.ns;
		return 0;
	}
	if (due_parse_date(text, ns) == -1)
		return refuse_message(why,
		    "the members ts and due must be times in RFC 3339 format");
	last.ns = *ns;
	if (strlcpy(last.text, text, sizeof(last.text)) >= sizeof(last.text))
		last.text[0] = '\0';
	return 0;
}

/*
 * Did a user choose the message's id?  Output also shows the default id of a
 * message that has none, and such an id must not make later pushes count as
 * duplicates.
 */
static bool
has_user_given_id(const struct queue_message *message,
    const struct json_value members[])
{
	const struct json_value *seq = &members[M_SEQ];
	uint64_t number = 0;

	if (json_is_set(&members[M_ID_GIVEN]))
		return json_is_truthy(&members[M_ID_GIVEN]);
	if (!json_is_set(seq))
		return true;
	/* Other tools may have turned 7 into 7.0 or "7". */
	if (json_to_uint64(seq, &number) == -1)
		number = strtoull(seq->text, NULL, 10);
	return !queue_is_default_id(message->id, message->id_len, number);
}

int
msgjson_parse(struct msgjson *scratch, const void *text, size_t len,
    struct queue_message *message, const char **why)
{
	struct json_value members[M_CNT];

	*message = (struct queue_message){ 0 };
	*why = "out of memory";
	if (json_parse_object(text, len, member_names, members, M_CNT,
	    why) == -1)
		return -1;
	if (json_read_text_or_base64(&members[M_PAYLOAD], &scratch->payload,
	    &message->payload, &message->payload_len, why) == -1)
		return -1;
	if (message->payload == NULL)
		return refuse_message(why, "it has no payload");
	if (json_read_text_or_base64(&members[M_KEY], &scratch->key,
	    &message->key, &message->key_len, why) == -1)
		return -1;
	if (json_read_text_or_base64(&members[M_ID], &scratch->id, &message->id,
	    &message->id_len, why) == -1)
		return -1;
	if (message->id != NULL && !has_user_given_id(message, members)) {
		message->id = NULL;
		message->id_len = 0;
	}
	if (read_time(scratch, &members[M_TS], &message->ts_ns, why) == -1)
		return -1;
	return read_time(scratch, &members[M_DUE], &message->due_ns, why);
}
