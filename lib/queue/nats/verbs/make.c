/*
 * make: make and remove the streams of a queue.
 *
 * A stream is made closed (no message is small enough) and opened once its
 * consumers are there; whoever finds one that is not ready makes it so.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/num.h"

#define REPLICAS_WANTED	3
#define MAKING_NS	(5 * NUM_NS_PER_S)	/* others take no longer */

/* --- making -------------------------------------------------------------- */

static struct json_object *
stream_config(const struct jet *q, const char *name, const char *subjects)
{
	struct json_object *c = json_object_new_object(),
	    *list = json_object_new_array();
	char text[JET_SUBJECT_MAX];

	snprintf(text, sizeof(text), "%s.%s.>", subjects, q->name);
	json_object_array_add(list, json_object_new_string(text));
	json_put_text(c, "name", name);
	json_put(c, "subjects", list);
	json_put_text(c, "storage", "file");
	json_put_text(c, "discard", "new");
	return c;
}

int
jet_make_aside(struct jet *q)
{
	struct json_object *c;

	if (jet_do(q, "STREAM.INFO", q->aside, NULL) == 0)
		return 0;
	if (errno != EBADMSG)
		return -1;
	c = stream_config(q, q->aside, "dsqaside");
	json_put_u64(c, "num_replicas", q->replicas);
	json_put_u64(c, "max_bytes", json_u64(q->config, "max_bytes"));
	return jet_do(q, "STREAM.CREATE", q->aside, c) == -1 &&
	    errno != EEXIST ? -1 : 0;
}

/*
 * A queue that is not made yet has had no message.  So the dead letters that were
 * stored by then belong to an earlier queue, whose removal was interrupted.
 */
static int
discard_leftovers(struct jet *q)
{
	struct json_object *a;
	uint64_t last, cnt;
	bool unmade;

	if (jet_last_aside(q, &last) == -1)
		return -1;
	if (last == 0)
		return 0;
	if ((a = jet_api(q, "STREAM.INFO", q->stream, "")) == NULL)
		return -1;
	unmade = strstr(json_text(json_get(a, "config"),
	    "description"), " made=0") != NULL &&
	    json_u64(json_get(a, "state"), "last_seq") == 0;
	json_object_put(a);
	return !unmade ? 0 :
	    jet_discard(q, q->aside, &cnt, "{\"seq\":%" PRIu64 "}", last + 1);
}

/* The dead letters' stream, the consumers, and then the gate is opened. */
int
jet_finish(struct jet *q)
{
	struct jet_parts all = { .cnt = 0 };

	if (q->set.made != 0)
		return 0;
	if (jet_make_aside(q) == -1 || discard_leftovers(q) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++)
		all.part[all.cnt++] = i;
	for (all.group = 1; all.group <= q->set.groups_cnt; all.group++)
		if (jet_make_consumers(q, &all) == -1)
			return -1;
	q->set.made = 1;
	return jet_save(q);
}

/* Until somebody has made it to its end, or is too late for that. */
static int
wait_for_maker(struct jet *q)
{
	struct mono end = mono_after(MAKING_NS);
	int rc;

	while ((rc = jet_read(q)) == 0 && q->set.made == 0 && !mono_passed(end))
		(void)line_wait(q->line, 1, -1, mono_after(MAKING_NS / 100));
	return rc;
}

/*
 * There is a stream of this name.  If it is the same queue, and nobody finishes
 * it, its creation was interrupted, and we go on with it.
 */
static int
take_over(struct jet *q)
{
	struct jet_setting s = q->set;
	struct json_object *config = json_object_get(q->config);
	int rc = wait_for_maker(q);

	if (rc == 0 && (q->set.made != 0 || memcmp(&s.parts, &q->set.parts,
	    offsetof(struct jet_setting, groups) -
	    offsetof(struct jet_setting, parts)) != 0)) {
		errno = EEXIST;
		rc = -1;
	}
	if (rc == 0) {
		json_put_u64(config, "num_replicas", q->replicas);
		json_object_put(q->config);
		q->config = json_object_get(config);
	}
	json_object_put(config);
	return rc;
}

/* As many replicas as asked for; else three where there are three servers. */
static int
make_stream(struct jet *q, struct json_object *config, bool asked)
{
	if (!asked)
		json_put_u64(config, "num_replicas", REPLICAS_WANTED);
	if (jet_do(q, "STREAM.CREATE", q->stream, json_object_get(config)) == 0)
		return 0;
	if (asked || errno != JET_EREPLICAS)
		return -1;
	json_put_u64(config, "num_replicas", 1);
	return jet_do(q, "STREAM.CREATE", q->stream, json_object_get(config));
}

static int
take_groups(struct jet_setting *s, const char *list)
{
	size_t len;

	for (;; list += len + 1) {
		len = strcspn(list, ",");
		if (len == 0 || len > QUEUE_NAME_MAX ||
		    s->groups_cnt == JET_GROUPS_MAX ||
		    strspn(list, "abcdefghijklmnopqrstuvwxyz"
		    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") < len)
			return queue_fail(EINVAL, "groups=: no such value");
		memcpy(s->groups[s->groups_cnt], list, len);
		s->groups[s->groups_cnt++][len] = '\0';
		if (list[len] == '\0')
			return 0;
	}
}

/*
 * When version 2.9 restarts, it drops messages that only some groups have taken.
 * libnats does not report the version, but later ones have this field.
 */
static int
check_groups(struct jet *q)
{
	struct json_object *a = jet_api(q, "INFO", "", "");
	bool safe = json_get(a, "reserved_storage") != NULL;

	if (a == NULL)
		return -1;
	json_object_put(a);
	return safe ? 0 : queue_fail(ENOTSUP, "this server would lose messages "
	    "of several groups; use version 2.10.27 or later");
}

static int
make(struct jet *q, const struct queue_create *how)
{
	struct jet_setting *s = &q->set;
	bool asked;

	jet_default_settings(s);
	q->config = stream_config(q, q->stream, "dsqueue");
	if (take_groups(s, how == NULL || how->groups == NULL ? "main" :
	    how->groups) == -1 || (how != NULL &&
	    jet_take_attributes(q->config, s, how->attributes) == -1) ||
	    jet_write_settings(q) == -1 ||
	    (s->max_bytes != 0 && jet_reserve(q) == -1))
		return -1;
	if (s->groups_cnt > 1 && check_groups(q) == -1)
		return -1;
	json_put(q->config, "retention", json_object_new_string(
	    s->groups_cnt == 1 ? "workqueue" : "interest"));
	asked = json_get(q->config, "num_replicas") != NULL;
	if (make_stream(q, q->config, asked) == -1)
		return errno == EEXIST && take_over(q) == 0 ? jet_finish(q) :
		    -1;
	return jet_read(q) == -1 ? -1 : jet_finish(q);
}

/* --- the table's part ---------------------------------------------------- */

int
jet_create(const char *path, const struct queue_create *how)
{
	struct jet *q;
	int rc;

	if (jet_connect(&q, path) == -1)
		return -1;
	rc = make(q, how);
	jet_disconnect(q);
	return rc;
}

int
jet_remove(const char *path)
{
	struct jet *q;
	bool gone;
	int rc;

	if (jet_connect(&q, path) == -1)
		return -1;
	rc = jet_read(q);
	if (rc == 0 || errno == EPROTONOSUPPORT)
		rc = jet_do(q, "STREAM.DELETE", q->stream, NULL);
	/* Only dead letters are left of a removal that was interrupted. */
	gone = rc == -1 && errno == ENOENT;
	if (rc == 0 || gone) {
		rc = jet_do(q, "STREAM.DELETE", q->aside, NULL);
		if (rc == -1 && errno == EBADMSG) {
			errno = ENOENT;
			rc = gone ? -1 : 0;
		}
	}
	jet_disconnect(q);
	return rc;
}
