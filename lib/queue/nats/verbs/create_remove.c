/*
 * create_remove: create and remove the streams of a queue.
 *
 * A new stream refuses all messages, through a size limit of one byte, until
 * its consumers exist.  Any writer that finds a half-created queue completes
 * it.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/num.h"

#define REPLICAS_WANTED	3
/* We wait this long for a creation by another process, or in a cluster. */
#define CREATION_NS	(5 * NUM_NS_PER_S)
/*
 * The settings of both streams.  The arguments are the stream's name, and the
 * first two words of its subjects.
 */
#define STREAM_FORMAT	"\"name\":\"%s\",\"subjects\":[\"%s.%s.>\"],"	\
			"\"storage\":\"file\",\"discard\":\"new\""

/* --- creating ------------------------------------------------------------- */

int
jet_create_side_stream(struct jet *q)
{
	int rc = jet_fetch_stream_info(q, q->side_stream);

	if (rc == -1 && errno == EBADMSG)
		rc = jet_call_api(q, "STREAM.CREATE", q->side_stream,
		    "{" STREAM_FORMAT ",\"num_replicas\":"
		    "%u,\"max_bytes\":%" PRIu64 "}", q->side_stream, "dsqaside",
		    q->name, q->replicas, json_get_u64(q->config, "max_bytes"));
	return rc == -1 && errno != EEXIST ? -1 : 0;
}

static bool
is_creation_complete(struct json_object *info)
{
	return strstr(json_get_text(json_get_member(info, "config"),
	    "description"), " made=0") == NULL;
}

/*
 * A half-created queue has had no message.  So any records in its side stream
 * belong to an earlier queue, whose removal was interrupted.
 */
static int
purge_stale_side_stream(struct jet *q)
{
	uint64_t last, cnt;

	if (jet_fetch_last_side_seq(q, &last) == -1 ||
	    (last > 0 && jet_fetch_stream_info(q, q->stream) == -1))
		return -1;
	if (last == 0 || json_get_u64(json_get_member(q->answer, "state"),
	    "last_seq") != 0 || is_creation_complete(q->answer))
		return 0;
	return jet_purge_matching(q, q->side_stream, "", last + 1, &cnt);
}

/* Create the side stream and the consumers, and then allow pushes. */
static int
try_to_complete_creation(struct jet *q)
{
	struct jet_partition_list all = { .cnt = 0 };

	if (q->settings.is_created != 0)
		return 0;
	if (jet_create_side_stream(q) == -1 || purge_stale_side_stream(q) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->settings.partitions; i++)
		all.part[all.cnt++] = i;
	for (all.group = 1; all.group <= q->settings.groups_cnt; all.group++)
		if (jet_create_consumers(q, &all) == -1)
			return -1;
	/* Another process may have completed the queue, and set attributes. */
	if (jet_fetch_stream_info(q, q->stream) == -1)
		return -1;
	if (is_creation_complete(q->answer))
		return jet_fetch_state(q);
	q->settings.is_created = 1;
	return jet_save_settings(q, false);
}

/*
 * For a moment, servers of a cluster may deny that a new stream exists.  If
 * errno may be due to that and time is left, pause and return true.
 */
static bool
pause_if_error_transient(struct jet *q, struct mono end)
{
	if ((errno != ENOENT && errno != EBADMSG && errno != EPROTO) ||
	    mono_passed(end))
		return false;
	jet_sleep(q, CREATION_NS / 100);
	return true;
}

static int
read_new_stream(struct jet *q)
{
	struct mono end = mono_after(CREATION_NS);

	while (jet_fetch_state(q) == -1)
		if (!pause_if_error_transient(q, end))
			return -1;
	return 0;
}

int
jet_complete_creation(struct jet *q)
{
	struct mono end = MONO_NEVER;

	while (try_to_complete_creation(q) == -1) {
		end = pick_earlier(end, mono_after(CREATION_NS));
		if (!pause_if_error_transient(q, end) ||
		    read_new_stream(q) == -1)
			return -1;
	}
	return 0;
}

/* Compare all members between the id and the groups, including is_created. */
static bool
have_same_attributes(const struct jet_settings *a, const struct jet_settings *b)
{
	size_t start = offsetof(struct jet_settings, partitions);
	size_t end = offsetof(struct jet_settings, groups);

	return memcmp((const char *)a + start, (const char *)b + start,
	    end - start) == 0;
}

/*
 * A stream of this name exists.  Return 0 if it has our settings and nobody
 * completes it in time: its creation was interrupted, and we continue it.
 * Otherwise fail, usually with EEXIST.
 */
static int
adopt_existing_stream(struct jet *q)
{
	struct jet_settings wanted = q->settings;
	struct json_object *config = json_object_get(q->config);
	struct mono end = mono_after(CREATION_NS);
	int rc;

	while ((rc = read_new_stream(q)) == 0 && q->settings.is_created == 0 &&
	    !mono_passed(end))
		jet_sleep(q, CREATION_NS / 100);
	json_object_put(q->config);
	q->config = config;
	if (rc == -1)
		return -1;
	json_put_u64(config, "num_replicas", q->replicas);
	if (!have_same_attributes(&wanted, &q->settings))
		return fail_with_errno(EEXIST);
	return 0;
}

/* Unless the user chose the replicas, try three, and fall back to one. */
static int
create_stream(struct jet *q, struct json_object *config)
{
	bool is_chosen = json_get_member(config, "num_replicas") != NULL;

	if (!is_chosen)
		json_put_u64(config, "num_replicas", REPLICAS_WANTED);
	if (jet_call_api_object(q, "STREAM.CREATE", q->stream, config) == 0)
		return 0;
	if (is_chosen || errno != JET_EREPLICAS)
		return -1;
	json_put_u64(config, "num_replicas", 1);
	return jet_call_api_object(q, "STREAM.CREATE", q->stream, config);
}

static int
parse_group_names(struct jet_settings *settings, const char *list)
{
	size_t len;

	for (;; list += len + 1) {
		len = strcspn(list, ",");
		if (len == 0 || len > QUEUE_NAME_MAX ||
		    settings->groups_cnt == JET_GROUPS_MAX ||
		    strspn(list, "abcdefghijklmnopqrstuvwxyz"
		    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") < len)
			return queue_fail(EINVAL, "groups=: too many groups, "
			    "or an invalid group name");
		(void)strlcpy(settings->groups[settings->groups_cnt++], list,
		    len + 1);
		if (list[len] == '\0')
			return 0;
	}
}

/*
 * When NATS 2.9 restarts, it drops messages that only some groups have taken.
 * We recognize later versions by the field reserved_storage.
 */
static int
check_server_supports_groups(struct jet *q)
{
	if (jet_call_api(q, "INFO", "", "{}") == -1)
		return -1;
	if (json_get_member(q->answer, "reserved_storage") != NULL)
		return 0;
	return queue_fail(ENOTSUP, "this server would lose messages of several "
	    "groups; use version 2.10.27 or later");
}

/*
 * Remove our new stream if the server has refused a later part of the queue.
 * Nobody could complete it, and it would occupy its name and its consumers.  It
 * holds no message.  Return -1, with the errno of the refusal.
 */
static int
delete_streams_if_refused(struct jet *q)
{
	char why[QUEUE_ERROR_MAX];
	int errnum = errno;

	if (errnum != ENOSPC && errnum != ENOTSUP && errnum != JET_EREPLICAS)
		return -1;
	(void)strlcpy(why, queue_strerror(errnum), sizeof(why));
	if (jet_fetch_stream_info(q, q->stream) == -1 ||
	    is_creation_complete(q->answer))
		return queue_fail(errnum, "%s", why);
	/* A slow deletion is sent twice, and the second finds no stream. */
	if (jet_call_api(q, "STREAM.DELETE", q->stream, "{}") == 0 ||
	    errno == ENOENT)
		(void)jet_call_api(q, "STREAM.DELETE", q->side_stream, "{}");
	return queue_fail(errnum, "%s", why);
}

static int
create_queue(struct jet *q, const struct queue_create *how)
{
	struct jet_settings *settings = &q->settings;
	char text[2 * JET_SUBJECT_MAX];

	jet_init_settings(settings);
	if (parse_group_names(settings,
	    how->groups == NULL ? "main" : how->groups) == -1)
		return -1;
	snprintf(text, sizeof(text), "{" STREAM_FORMAT ",\"retention\":\"%s\"}",
	    q->stream, "dsqueue", q->name,
	    settings->groups_cnt == 1 ? "workqueue" : "interest");
	if ((q->config = json_tokener_parse(text)) == NULL)
		return fail_with_errno(ENOMEM);
	if (jet_apply_attributes(q, how->attributes) == -1 ||
	    jet_format_description(q) == -1)
		return -1;
	if (settings->max_bytes != 0 && jet_set_max_bytes_if_required(q) == -1)
		return -1;
	if (settings->groups_cnt > 1 && check_server_supports_groups(q) == -1)
		return -1;
	if (create_stream(q, q->config) == -1)
		return errno == EEXIST && adopt_existing_stream(q) == 0 ?
		    jet_complete_creation(q) : -1;
	if (read_new_stream(q) == -1)
		return -1;
	return jet_complete_creation(q) == -1 ?
	    delete_streams_if_refused(q) : 0;
}

/* --- the operations of ops.h ---------------------------------------------- */

void
jet_warn_if_lossy(struct queue *queue)
{
	struct jet *q = jet_from_queue(queue);

	if (q->version == SERVER_2_9 && q->replicas > 1)
		jet_warn_once(q, JET_WARN_LOSSY,
		    "a cluster of NATS 2.9 can lose "
		    "confirmed messages when its leader changes; use NATS 2.11 "
		    "or later");
}

int
jet_create(const char *path, const struct queue_create *how)
{
	struct jet *q;
	int rc;

	if ((q = jet_connect(path, queue_get_admin_warn_fn(), path)) == NULL)
		return -1;
	rc = create_queue(q, how != NULL ? how : &(struct queue_create){ 0 });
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

	if ((q = jet_connect(path, queue_get_admin_warn_fn(), path)) == NULL)
		return -1;
	rc = jet_fetch_state(q);
	gone = rc == -1 && errno == ENOENT;
	if (rc == 0 || errno == EPROTONOSUPPORT)
		rc = jet_call_api(q, "STREAM.DELETE", q->stream, "{}");
	/*
	 * The stream is missing if our request was sent twice, or if an earlier
	 * removal was interrupted and has left only the dead letters.
	 */
	if (rc == 0 || errno == ENOENT)
		rc = jet_call_api(q, "STREAM.DELETE", q->side_stream, "{}");
	if (rc == -1 && errno == EBADMSG)
		rc = gone ? fail_with_errno(ENOENT) : 0;
	jet_disconnect(q);
	return rc;
}
