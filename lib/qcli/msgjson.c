/*
 * msgjson: messages to JSON and back.  json-c escapes and parses, resolv.h
 * knows base64; what is ours is only which bytes are text.
 */

#include "msgjson.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <json-c/json.h>

#include "due.h"
#include "lib/jsonline.h"
#include "lib/num.h"

#define NAME_MAX_LEN	64U
#define GIVEN		"id_given"

char *
msgjson_time(int64_t ns, char buf[MSGJSON_TIME_MAX])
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

static int
add_time(struct json_object *object, const char *name, int64_t ns)
{
	char text[MSGJSON_TIME_MAX];

	return jsonline_add(object, name,
	    json_object_new_string(msgjson_time(ns, text)));
}

static int
fill(struct json_object *object, const struct queue *q,
    const struct queue_message *m)
{
	char id[QUEUE_ID_MAX];

	if (jsonline_add(object, "seq", json_object_new_uint64(m->seq)) == -1 ||
	    add_time(object, "ts", m->ts_ns) == -1)
		return -1;
	if (m->due_ns != 0 && add_time(object, "due", m->due_ns) == -1)
		return -1;
	if (m->key != NULL &&
	    jsonline_add_bytes(object, "key", m->key, m->key_len) == -1)
		return -1;
	if (m->id != NULL) {
		if (jsonline_add_bytes(object, "id", m->id, m->id_len) == -1 ||
		    ((m->id_passed_on || queue_is_default_id(m->id, m->id_len,
		    m->seq)) && jsonline_add(object, GIVEN,
		    json_object_new_boolean(!m->id_passed_on)) == -1))
			return -1;
	} else {
		queue_default_id(q, m, id);
		if (jsonline_add(object, "id", json_object_new_string(id)) == -1)
			return -1;
	}
	if (jsonline_add(object, "attempt",
	    json_object_new_uint64(m->attempt)) == -1)
		return -1;
	return jsonline_add_bytes(object, "payload", m->payload, m->payload_len);
}

struct json_object *
msgjson_object(const struct queue *q, const struct queue_message *m)
{
	struct json_object *object = json_object_new_object();

	if (object == NULL || fill(object, q, m) == -1) {
		json_object_put(object);
		errno = ENOMEM;
		return NULL;
	}
	return object;
}

/* --- reading ------------------------------------------------------------- */

void
msgjson_release(struct msgjson *j)
{
	if (j->tok != NULL)
		json_tokener_free(j->tok);
	json_object_put(j->object);
	for (size_t i = 0; i < sizeof(j->decoded) / sizeof(j->decoded[0]); i++)
		buf_release(&j->decoded[i]);
	memset(j, 0, sizeof(*j));
}

static int
wrong(const char **why, const char *text)
{
	*why = text;
	errno = EILSEQ;
	return -1;
}

static int
get_time(struct json_object *object, const char *name, int64_t *ns,
    const char **why)
{
	struct json_object *value = json_object_object_get(object, name);

	*ns = 0;
	if (value == NULL)
		return 0;
	if (!json_object_is_type(value, json_type_string) ||
	    due_date(json_object_get_string(value), ns) == -1)
		return wrong(why, "ts and due must be times of RFC 3339");
	return 0;
}

/*
 * The default id that was written for a message is none of the user's: it says
 * nothing of what else may be pushed.  Nor does one that a later message has.
 */
static int
get_id(struct msgjson *j, struct queue_message *m, const char **why)
{
	struct json_object *seq = json_object_object_get(j->object, "seq");
	struct json_object *given = json_object_object_get(j->object, GIVEN);
	int rc = jsonline_get_bytes(j->object, "id", &j->decoded[2], &m->id,
	    &m->id_len, why);

	if (rc == 1 && (given != NULL ? !json_object_get_boolean(given) :
	    seq != NULL && queue_is_default_id(m->id, m->id_len,
	    json_object_get_uint64(seq)))) {
		m->id = NULL;
		m->id_len = 0;
	}
	return rc;
}

int
msgjson_get(struct msgjson *j, const void *text, size_t len,
    struct queue_message *m, const char **why)
{
	int rc;

	*m = (struct queue_message){ 0 };
	*why = "out of memory";
	json_object_put(j->object);
	j->object = jsonline_read(&j->tok, text, len, why);
	if (j->object == NULL)
		return -1;
	rc = jsonline_get_bytes(j->object, "payload", &j->decoded[0], &m->payload,
	    &m->payload_len, why);
	if (rc == 0)
		return wrong(why, "it has no payload");
	if (rc == -1 ||
	    jsonline_get_bytes(j->object, "key", &j->decoded[1], &m->key, &m->key_len,
	    why) == -1 ||
	    get_id(j, m, why) == -1 ||
	    get_time(j->object, "ts", &m->ts_ns, why) == -1)
		return -1;
	return get_time(j->object, "due", &m->due_ns, why);
}

int
msgjson_frame(const struct frame *how, struct buf *out,
    struct json_object *object)
{
	struct buf line = { 0 };
	int rc;

	if (how->kind == FRAME_WHOLE ||
	    (how->kind == FRAME_DELIM && how->delim == '\n'))
		return jsonline_write(out, object);
	rc = jsonline_write(&line, object);
	if (rc == 0)
		rc = frame_put(how, out, line.data, line.len - 1);
	buf_release(&line);
	return rc;
}
