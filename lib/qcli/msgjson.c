/*
 * msgjson: messages to JSON and back.  To build json-c's tree takes several times as
 * long as all the rest of a push or pop.  So messages are written here, and read by
 * usual.c where it can; tests/fuzz/msgjson.c compares both with json-c.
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
#include "lib/utf8.h"
#include "usual.h"

#define GIVEN		"id_given"
#define USUAL_REST	256U		/* bytes of an object beside the payload */

/* The messages of a batch have the same time: it is converted once. */
struct known_time {
	int64_t ns;
	char text[MSGJSON_TIME_MAX];
};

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
put_number(struct buf *line, const char *before, uint64_t n)
{
	char text[24];

	return buf_put_str(line, before) == -1 ? -1 :
	    buf_put(line, text, num_format_u64(n, text));
}

static int
put_escaped(struct buf *line, const unsigned char *p, size_t len)
{
	static const char letters[] = { ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n',
		['\f'] = 'f', ['\r'] = 'r', ['"'] = '"', ['\\'] = '\\' };
	size_t from = 0, i;

	while (from < len &&
	    (i = from + jsonline_plain(p + from, len - from)) < len) {
		if (buf_put(line, p + from, i - from) == -1 ||
		    (letters[p[i]] == '\0' ? buf_printf(line, "\\u%04x", p[i]) :
		    buf_put(line, (char[]){ '\\', letters[p[i]] }, 2)) == -1)
			return -1;
		from = i + 1;
	}
	return from == len ? 0 : buf_put(line, p + from, len - from);
}

static int
put_base64(struct buf *line, const unsigned char *p, size_t len)
{
	size_t size = (len + 2) / 3 * 4;

	if (buf_reserve(line, size + 1) == -1)
		return -1;
	(void)b64_ntop(p, len, (char *)line->data + line->len, size + 1);
	line->len += size;
	return 0;
}

int
msgjson_add(struct buf *line, const char *name, const void *data, size_t len)
{
	bool text = len == 0 || utf8_text(data, len);

	if (buf_put(line, ",\"", 2) == -1 || buf_put_str(line, name) == -1 ||
	    buf_put_str(line, text ? "\":\"" : "_b64\":\"") == -1 ||
	    (text ? put_escaped : put_base64)(line, data, len) == -1)
		return -1;
	return buf_put_byte(line, '"');
}

static int
put_time(struct buf *line, const char *name, int64_t ns)
{
	static _Thread_local struct known_time last;

	if (last.text[0] == '\0' || last.ns != ns) {
		last.ns = ns;
		msgjson_time(ns, last.text);
	}
	return msgjson_add(line, name, last.text, strlen(last.text));
}

static int
put_id(struct buf *line, const struct queue *q, const struct queue_message *m)
{
	char id[QUEUE_ID_MAX];

	if (m->id == NULL) {
		queue_default_id(q, m, id);
		return msgjson_add(line, "id", id, strlen(id));
	}
	if (msgjson_add(line, "id", m->id, m->id_len) == -1)
		return -1;
	if (m->id_passed_on)
		return buf_put_str(line, ",\"" GIVEN "\":false");
	return !queue_is_default_id(m->id, m->id_len, m->seq) ? 0 :
	    buf_put_str(line, ",\"" GIVEN "\":true");
}

int
msgjson_begin(struct buf *line, const struct queue *q,
    const struct queue_message *m)
{
	line->len = 0;
	if (buf_reserve(line, m->payload_len + USUAL_REST) == -1 ||
	    put_number(line, "{\"seq\":", m->seq) == -1 ||
	    put_time(line, "ts", m->ts_ns) == -1 ||
	    (m->due_ns != 0 && put_time(line, "due", m->due_ns) == -1) ||
	    (m->key != NULL &&
	    msgjson_add(line, "key", m->key, m->key_len) == -1) ||
	    put_id(line, q, m) == -1 ||
	    put_number(line, ",\"attempt\":", m->attempt) == -1)
		return -1;
	return msgjson_add(line, "payload", m->payload, m->payload_len);
}

int
msgjson_end(const struct frame *how, struct buf *out, struct buf *line,
    struct json_object *more)
{
	size_t begun = line->len;
	int rc;

	if (more == NULL || (begun > 0 && json_object_object_length(more) == 0)) {
		json_object_put(more);
		rc = buf_put(line, "}\n", 2);
	} else if ((rc = jsonline_write(line, more)) == 0 && begun > 0) {
		line->data[begun] = ',';	/* in place of its brace */
	}
	if (rc == 0)
		rc = frame_put(how, out, line->data,
		    line->len - (how->kind != FRAME_WHOLE));
	line->len = 0;
	return rc;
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

/* text NULL: there is no time. */
static int
parse_time(const char *text, int64_t *ns, const char **why)
{
	static _Thread_local struct known_time last;

	*ns = text == NULL ? 0 : last.ns;
	if (text == NULL || (text[0] != '\0' && strcmp(text, last.text) == 0))
		return 0;
	if (due_date(text, ns) == -1)
		return wrong(why, "ts and due must be times of RFC 3339");
	last.ns = *ns;
	if (strlcpy(last.text, text, sizeof(last.text)) >= sizeof(last.text))
		last.text[0] = '\0';
	return 0;
}

static int
get_time(struct json_object *object, const char *name, int64_t *ns,
    const char **why)
{
	struct json_object *value = json_object_object_get(object, name);

	if (value != NULL && !json_object_is_type(value, json_type_string))
		return parse_time("", ns, why);
	return parse_time(json_object_get_string(value), ns, why);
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

static int
from_usual(const struct usual *u, struct queue_message *m, const char **why)
{
	m->payload = u->payload;
	m->payload_len = strlen(u->payload);
	m->key = u->key;
	m->key_len = u->key == NULL ? 0 : strlen(u->key);
	if (u->id != NULL && !(u->has_seq &&
	    queue_is_default_id(u->id, strlen(u->id), u->seq))) {
		m->id = u->id;
		m->id_len = strlen(u->id);
	}
	return parse_time(u->ts, &m->ts_ns, why) == -1 ? -1 :
	    parse_time(u->due, &m->due_ns, why);
}

int
msgjson_get(struct msgjson *j, const void *text, size_t len,
    struct queue_message *m, const char **why)
{
	struct usual u;
	int rc;

	*m = (struct queue_message){ 0 };
	*why = "out of memory";
	if (usual_read(&u, &j->decoded[0], text, len) && u.payload != NULL)
		return from_usual(&u, m, why);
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
