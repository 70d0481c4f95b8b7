/*
 * lifecycle: make and remove the streams of a queue.
 *
 * A stream is made closed (no message is small enough) and opened once its
 * consumers are there; whoever finds one that is not ready makes it so.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/num.h"

#define REPLICAS_WANTED	3
#define MAKING_NS	(5 * NUM_NS_PER_S)	/* others take no longer */
/* Settings of both streams; arguments: its name, the first two words of subjects. */
#define STREAM		"\"name\":\"%s\",\"subjects\":[\"%s.%s.>\"],"	\
			"\"storage\":\"file\",\"discard\":\"new\""

/* --- making -------------------------------------------------------------- */

int
jet_make_aside(struct jet *q)
{
	int rc = jet_info(q, q->aside);

	if (rc == -1 && errno == EBADMSG)
		rc = jet_api(q, "STREAM.CREATE", q->aside, "{" STREAM ",\"num_replicas\":"
		    "%u,\"max_bytes\":%" PRIu64 "}", q->aside, "dsqaside", q->name,
		    q->replicas, json_u64(q->config, "max_bytes"));
	return rc == -1 && errno != EEXIST ? -1 : 0;
}

static bool
is_made(struct json_object *info)
{
	return strstr(json_text(json_get(info, "config"), "description"),
	    " made=0") == NULL;
}

/*
 * A queue that is not made yet has had no message.  So the dead letters that were
 * stored by then belong to an earlier queue, whose removal was interrupted.
 */
static int
discard_leftovers(struct jet *q)
{
	uint64_t last, cnt;

	if (jet_last_aside(q, &last) == -1 || (last > 0 && jet_info(q, q->stream) == -1))
		return -1;
	if (last == 0 || json_u64(json_get(q->answer, "state"), "last_seq") != 0 ||
	    is_made(q->answer))
		return 0;
	return jet_discard(q, q->aside, "", last + 1, &cnt);
}

/* The dead letters' stream, the consumers, and then the gate is opened. */
static int
finish_once(struct jet *q)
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
	/* Another process may have finished it, and set attributes since. */
	if (jet_info(q, q->stream) == -1)
		return -1;
	if (is_made(q->answer))
		return jet_read(q);
	q->set.made = 1;
	return jet_save(q, false);
}

/* For a moment, servers of a cluster may deny that a new stream exists. */
static bool
wait_for_cluster(struct jet *q, struct mono end)
{
	if ((errno != ENOENT && errno != EBADMSG && errno != EPROTO) ||
	    mono_passed(end))
		return false;
	jet_sleep(q, MAKING_NS / 100);
	return true;
}

static int
read_new_stream(struct jet *q)
{
	struct mono end = mono_after(MAKING_NS);

	while (jet_read(q) == -1)
		if (!wait_for_cluster(q, end))
			return -1;
	return 0;
}

int
jet_finish(struct jet *q)
{
	struct mono end = MONO_NEVER;

	while (finish_once(q) == -1) {
		end = sooner(end, mono_after(MAKING_NS));
		if (!wait_for_cluster(q, end) || read_new_stream(q) == -1)
			return -1;
	}
	return 0;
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
	struct mono end = mono_after(MAKING_NS);
	int rc;

	while ((rc = read_new_stream(q)) == 0 && q->set.made == 0 &&
	    !mono_passed(end))
		jet_sleep(q, MAKING_NS / 100);
	json_object_put(q->config);
	q->config = config;
	if (rc == -1)
		return -1;
	json_put_u64(config, "num_replicas", q->replicas);
	return memcmp(&s.parts, &q->set.parts, offsetof(struct jet_setting, groups) -
	    offsetof(struct jet_setting, parts)) == 0 ? 0 : fail_with(EEXIST);
}

/* As many replicas as asked for; else three where there are three servers. */
static int
make_stream(struct jet *q, struct json_object *config)
{
	bool asked = json_get(config, "num_replicas") != NULL;

	if (!asked)
		json_put_u64(config, "num_replicas", REPLICAS_WANTED);
	if (jet_do(q, "STREAM.CREATE", q->stream, config) == 0)
		return 0;
	if (asked || errno != JET_EREPLICAS)
		return -1;
	json_put_u64(config, "num_replicas", 1);
	return jet_do(q, "STREAM.CREATE", q->stream, config);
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
			return queue_fail(EINVAL, "groups=: too many groups, "
			    "or an invalid group name");
		(void)strlcpy(s->groups[s->groups_cnt++], list, len + 1);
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
	if (jet_api(q, "INFO", "", "{}") == -1)
		return -1;
	return json_get(q->answer, "reserved_storage") != NULL ? 0 :
	    queue_fail(ENOTSUP, "this server would lose messages of several groups; "
	    "use version 2.10.27 or later");
}

/*
 * Remove our new stream if the server has refused a later part of the queue.
 * Nobody could finish it, and it would keep the name and the consumers that it
 * has got.  It holds no message.  Returns -1, with the errno of the refusal.
 */
static int
undo_if_refused(struct jet *q)
{
	char why[QUEUE_WHY_MAX];
	int errnum = errno;

	if (errnum != ENOSPC && errnum != ENOTSUP && errnum != JET_EREPLICAS)
		return -1;
	(void)strlcpy(why, queue_why(errnum), sizeof(why));
	if (jet_info(q, q->stream) == -1 || is_made(q->answer))
		return queue_fail(errnum, "%s", why);
	/* The request is slow, and its second copy finds no stream. */
	if (jet_api(q, "STREAM.DELETE", q->stream, "{}") == 0 ||
	    errno == ENOENT)
		(void)jet_api(q, "STREAM.DELETE", q->aside, "{}");
	return queue_fail(errnum, "%s", why);
}

static int
make(struct jet *q, const struct queue_create *how)
{
	struct jet_setting *s = &q->set;
	char text[2 * JET_SUBJECT_MAX];

	jet_default_settings(s);
	if (take_groups(s, how->groups == NULL ? "main" : how->groups) == -1)
		return -1;
	snprintf(text, sizeof(text), "{" STREAM ",\"retention\":\"%s\"}", q->stream,
	    "dsqueue", q->name, s->groups_cnt == 1 ? "workqueue" : "interest");
	if ((q->config = json_tokener_parse(text)) == NULL)
		return fail_with(ENOMEM);
	if (jet_take_attributes(q, how->attributes) == -1 ||
	    jet_write_settings(q) == -1 ||
	    (s->max_bytes != 0 && jet_reserve(q) == -1) ||
	    (s->groups_cnt > 1 && check_groups(q) == -1))
		return -1;
	if (make_stream(q, q->config) == -1)
		return errno == EEXIST && take_over(q) == 0 ? jet_finish(q) : -1;
	if (read_new_stream(q) == -1)
		return -1;
	return jet_finish(q) == -1 ? undo_if_refused(q) : 0;
}

/* --- the table's part ---------------------------------------------------- */

void
jet_warn_if_lossy(struct queue *queue)
{
	struct jet *q = jet_of(queue);

	if (q->version == 9 && q->replicas > 1)
		jet_warn(q, JET_WARN_LOSSY, "a cluster of NATS 2.9 can lose "
		    "confirmed messages when its leader changes; use NATS 2.11 "
		    "or later");
}

int
jet_create(const char *path, const struct queue_create *how)
{
	struct jet *q;
	int rc;

	if ((q = jet_connect(path, queue_admin_warner(), path)) == NULL)
		return -1;
	rc = make(q, how != NULL ? how : &(struct queue_create){ 0 });
	if (rc == 0)
		jet_warn_if_lossy((struct queue *)(void *)q);
	jet_disconnect(q);
	return rc;
}

int
jet_remove(const char *path)
{
	struct jet *q;
	bool gone;
	int rc;

	if ((q = jet_connect(path, queue_admin_warner(), path)) == NULL)
		return -1;
	rc = jet_read(q);
	gone = rc == -1 && errno == ENOENT;
	if (rc == 0 || errno == EPROTONOSUPPORT)
		rc = jet_api(q, "STREAM.DELETE", q->stream, "{}");
	/*
	 * The stream is missing if our request was sent twice, or if an earlier
	 * removal was interrupted and has left only the dead letters.
	 */
	if (rc == 0 || errno == ENOENT)
		rc = jet_api(q, "STREAM.DELETE", q->aside, "{}");
	if (rc == -1 && errno == EBADMSG)
		rc = gone ? fail_with(ENOENT) : 0;
	jet_disconnect(q);
	return rc;
}
