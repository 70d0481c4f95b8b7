/*
 * consumer_backlog: survey the server's consumers of a group, to learn how many
 * messages each partition has, and repair consumers that disagree with the
 * stream.
 */

#include "stream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

/* A pull request asks for at most this many messages. */
#define PULL_MAX	4096U
/* A pull request waits at most this long for a message. */
#define PULL_WAIT_NS	(30 * NUM_NS_PER_S)
/* While a consumer is wrong, we repeat the survey with these limits. */
#define SURVEY_PAUSE_NS	(50 * NUM_NS_PER_MS)
#define SURVEYS_MAX	40

struct survey {
	/* The consumers' names begin with this. */
	char prefix[JET_NAME_MAX + 16];
	bool seen[JET_PARTS_MAX + 1];
	struct jet_partition_list missing;
	/* If this is NULL, we wait for every consumer. */
	const struct jet_work_test *work;
	bool is_partial;
};

/* Return the consumer's partition, or -1 if it is not one of the group's. */
static int
partition_of_consumer_name(const struct jet *q, const char *prefix,
    const char *name)
{
	size_t len = strlen(prefix);
	unsigned long part;
	char *end;

	if (strncmp(name, prefix, len) != 0)
		return -1;
	part = strtoul(name + len, &end, 10);
	return *end != '\0' || part > q->settings.partitions ? -1 : (int)part;
}

/* Return our limit for pull requests, or the consumer's if that is lower. */
static uint64_t
cap_by_consumer_config(struct json_object *config, const char *name,
    uint64_t ours)
{
	uint64_t limit = json_get_u64(config, name);

	return limit == 0 || limit > ours ? ours : limit;
}

static void
record_backlog(struct jet *q, struct survey *survey, struct json_object *info)
{
	int part =
	    partition_of_consumer_name(q, survey->prefix,
	    json_get_text(info, "name"));
	struct json_object *config = json_get_member(info, "config");
	struct jet_backlog *backlog;

	if (part == -1)
		return;
	backlog = &q->backlogs[part];
	backlog->is_misconfigured =
	    !jet_is_consumer_config_safe(q, (unsigned int)part, config);
	backlog->halt_reason = jet_explain_halted_consumer((unsigned int)part,
	    info);
	backlog->paused = json_get_u64(info, "paused") != 0;
	backlog->is_outdated = backlog->is_misconfigured;
	survey->seen[part] = true;
	backlog->pending = json_get_u64(info, "num_pending");
	backlog->in_flight = json_get_u64(info, "num_ack_pending");
	backlog->last_delivered =
	    json_get_u64(json_get_member(info, "delivered"), "stream_seq");
	backlog->ack_floor = backlog->in_flight == 0 ? backlog->last_delivered :
	    json_get_u64(json_get_member(info, "ack_floor"), "stream_seq");
	backlog->waiting = json_get_u64(info, "num_waiting");
	backlog->batch_max =
	    cap_by_consumer_config(config, "max_batch", PULL_MAX);
	backlog->bytes_max =
	    cap_by_consumer_config(config, "max_bytes", UINT64_MAX);
	backlog->wait_ns =
	    (int64_t)cap_by_consumer_config(config, "max_expires",
	    PULL_WAIT_NS);
}

static int
request_consumer_info(struct jet_call *call, const char *reply)
{
	const struct survey *survey = call->arg;
	char path[JET_SUBJECT_MAX];

	(void)jet_format_consumer_name(call->q, call->q->group,
	    survey->missing.part[call->index], path);
	return jet_send_api(call->q, "CONSUMER.INFO", path, "", reply);
}

/*
 * The answer describes one consumer, or a list of them.  A list names as
 * "missing" the consumers that the server cannot reach now.  Then we repeat the
 * request, unless the caller has other work.
 */
static int
on_consumer_info(struct jet_call *call, struct received *received)
{
	struct jet *q = call->q;
	struct survey *survey = call->arg;
	struct json_object *list = json_get_member(q->answer, "consumers");

	(void)received;
	record_backlog(q, survey, q->answer);
	for (size_t i = 0; i < json_get_length(list); i++)
		record_backlog(q, survey, json_object_array_get_idx(list, i));
	list = json_get_member(q->answer, "missing");
	for (size_t i = 0; i < json_get_length(list); i++) {
		int part = partition_of_consumer_name(q, survey->prefix,
		    json_object_get_string(json_object_array_get_idx(list, i)));

		if (part == -1 || survey->seen[part])
			continue;
		survey->is_partial = survey->work != NULL &&
		    survey->work->exists(survey->work->arg);
		return survey->is_partial ? JET_DONE : JET_RETRY;
	}
	return JET_DONE;
}

static void
list_unseen_consumers(const struct jet *q, struct survey *survey)
{
	survey->missing.cnt = 0;
	for (unsigned int i = 0; i <= q->settings.partitions; i++)
		if (!survey->seen[i])
			survey->missing.part[survey->missing.cnt++] = i;
}

/*
 * Fetch the state of all the group's consumers.  The server lists at most 256,
 * and in a cluster its second page does not continue the first.  So we request
 * the others one by one.
 */
static int
fetch_backlogs_once(struct jet *q, uint32_t group,
    const struct jet_work_test *work, struct survey *survey)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_publication publication = { .subject = subject, .data = "" };
	struct jet_call list = { .arg = survey, .cnt = 1,
	    .request = &publication, .on_answer = on_consumer_info,
	    .is_api = true };
	struct jet_call call = { .arg = survey, .send = request_consumer_info,
	    .on_answer = on_consumer_info, .harmless_errno = ENOENT,
	    .is_api = true };

	if (q->backlogs == NULL)
		q->backlogs =
		    calloc(q->settings.partitions + 1, sizeof(*q->backlogs));
	if (q->backlogs == NULL)
		return -1;
	q->backlogs_cnt = (unsigned int)q->settings.partitions + 1;
	q->group = group;
	*survey = (struct survey){ .missing.group = group, .work = work };
	for (unsigned int i = 0; i <= q->settings.partitions; i++)
		q->backlogs[i].is_outdated = true;
	/* The prefix is the name "GROUP-0" without its last character. */
	(void)strlcpy(survey->prefix,
	    jet_format_consumer_name(q, group, 0, subject),
	    sizeof(survey->prefix));
	survey->prefix[strlen(survey->prefix) - 1] = '\0';
	snprintf(subject, sizeof(subject), "%s.CONSUMER.LIST.%s", q->api_prefix,
	    q->stream);
	if (jet_call_run(q, &list) == -1)
		return -1;
	if (survey->is_partial)
		return 0;
	list_unseen_consumers(q, survey);
	call.cnt = survey->missing.cnt;
	if (jet_call_run(q, &call) == -1)
		return -1;
	list_unseen_consumers(q, survey);
	return 0;
}

/*
 * Return how many consumers are missing or misconfigured, or -1 on error.  With
 * may_repair, also create or correct them.
 */
static int
repair_consumers(struct jet *q, struct survey *survey, bool may_repair)
{
	int cnt = (int)survey->missing.cnt;

	for (unsigned int i = 0; i <= q->settings.partitions; i++) {
		cnt += q->backlogs[i].is_misconfigured;
		if (may_repair && q->backlogs[i].is_misconfigured &&
		    jet_replace_consumer(q, i, 0) == -1)
			return -1;
	}
	if (may_repair && jet_create_consumers(q, &survey->missing) == -1 &&
	    errno != EPROTO)
		return -1;
	return cnt;
}

uint64_t
jet_sum_backlogs(const struct jet *q)
{
	uint64_t cnt = 0;

	for (unsigned int i = 0; i <= q->settings.partitions; i++)
		cnt += q->backlogs[i].pending + q->backlogs[i].in_flight;
	return cnt;
}

bool
jet_subject_has_no_consumer(const struct jet *q, const char *subject)
{
	char unkeyed_prefix[JET_SUBJECT_MAX];
	int len = snprintf(unkeyed_prefix, sizeof(unkeyed_prefix),
	    "dsqueue.%s.free.", q->name);

	return jet_parse_partition(q, subject, NULL) == 0 &&
	    strncmp(subject, unkeyed_prefix, (size_t)len) != 0;
}

/*
 * Return 1 and set *part if a consumer does not know of the stream's last
 * message, 0 if there is no such consumer, and -1 on error.  In a cluster the
 * lag may last for a moment, or for ever after servers were paused.
 */
static int
find_consumer_missing_last_msg(struct jet *q, unsigned int *part)
{
	const struct jet_backlog *backlog;
	struct jet_raw_message raw;
	int rc;

	if (q->replicas < 2 || jet_sum_backlogs(q) >= q->messages)
		return 0;
	if ((rc = jet_fetch_message(q, q->last_seq, "", &raw)) != 1)
		return rc;
	*part = jet_parse_partition(q, raw.subject, NULL);
	backlog = &q->backlogs[*part];
	return backlog->pending + backlog->in_flight == 0 &&
	    backlog->last_delivered < raw.seq &&
	    !jet_subject_has_no_consumer(q, raw.subject);
}

static int
report_faulty_consumer(struct jet *q, bool may_repair)
{
	/* The whole queue may have been removed, so check that first. */
	if (jet_fetch_state(q) == -1)
		return -1;
	return queue_fail(EBADMSG,
	    "a consumer of stream %s is missing or was changed; %s", q->stream,
	    may_repair ? "it cannot be corrected now" : "run qctl repair");
}

/* A faulty consumer counts too few messages, so repeat until all are sound. */
int
jet_fetch_backlogs_until_work(struct jet *q, uint32_t group,
    const struct jet_work_test *work)
{
	bool may_repair = q->mode != QUEUE_READ;
	struct survey survey;
	unsigned int part = 0;
	int wrong, rc;

	for (int surveys = 1; fetch_backlogs_once(q, group, work, &survey) == 0;
	    surveys++) {
		if (survey.is_partial)
			return 1;
		if (q->settings.is_created == 0)
			return 0;	/* A half-created queue is empty. */
		if ((wrong = repair_consumers(q, &survey, may_repair)) == -1)
			return -1;
		if (wrong > 0 && (!may_repair || surveys == SURVEYS_MAX))
			return report_faulty_consumer(q, may_repair);
		if (wrong == 0 &&
		    (rc = find_consumer_missing_last_msg(q, &part)) != 1)
			return rc;
		if (surveys == SURVEYS_MAX)
			return queue_fail(ECONNRESET, "a server has not caught "
			    "up with the others; qpop repairs that");
		if (wrong == 0 && may_repair && surveys == SURVEYS_MAX / 2 &&
		    jet_replace_consumer(q, part, 0) == -1)
			return -1;
		jet_sleep(q, SURVEY_PAUSE_NS);
	}
	return -1;
}

int
jet_fetch_backlogs(struct jet *q, uint32_t group)
{
	return jet_fetch_backlogs_until_work(q, group, NULL);
}

/* --- where the stream and its consumers disagree -------------------------- */

static int
warn_if_subject_lacks_consumer(void *arg, const char *subject)
{
	struct jet *q = arg;

	if (jet_subject_has_no_consumer(q, subject))
		jet_warn_once(q, JET_WARN_STRAY,
		    "no consumer reads the messages on subject "
		    "%s; qctl repair makes them dead letters", subject);
	return 0;
}

/* Warn if the stream holds messages on a subject that no consumer reads. */
static int
warn_of_undeliverable_messages(struct jet *q)
{
	uint64_t last_seq = q->last_seq;

	if (jet_sum_backlogs(q) >= q->messages || q->settings.groups_cnt != 1 ||
	    (q->warned & JET_WARN_STRAY) != 0)
		return 0;
	/* Before the costly listing, rule out recent pushes and ACKs. */
	if (jet_fetch_state(q) == -1)
		return -1;
	if (jet_sum_backlogs(q) + (q->last_seq - last_seq) >= q->messages)
		return 0;
	return jet_visit_subjects(q, q->stream, ">",
	    warn_if_subject_lacks_consumer, q);
}

/*
 * A crash of NATS 2.9 can bring acknowledged messages back into the stream.
 * Return 1 if a partition of keys has such a message, while its one message in
 * flight is gone.  Return 0 if that is not so, and -1 on error.  We leave
 * replicas alone, because one that lags may deny a message that exists.
 */
static int
stores_only_earlier_deliveries(struct jet *q, unsigned int part)
{
	uint64_t seq = q->backlogs[part].last_delivered;
	struct jet_raw_message raw;
	int found;

	if (q->version != SERVER_2_9 || q->replicas > 1 || part == 0)
		return 0;
	if (seq > q->last_seq)
		return 0;	/* A new message may get this number. */
	found = jet_has_message_in_range(q, part, 1, seq - 1);
	if (found != 1)
		return found;
	found = jet_fetch_message(q, seq, "", &raw);
	return found == -1 ? -1 : found == 0;
}

/* The server needs only the message's number; see jet_parse_delivery(). */
static int
ack_last_delivery(struct jet *q, unsigned int part)
{
	char path[JET_SUBJECT_MAX], subject[JET_SUBJECT_MAX + 64];
	struct jet_publication ack = { .subject = subject, .data = "" };
	struct jet_call call = { .cnt = 1, .request = &ack };

	(void)jet_format_consumer_name(q, q->group, part, path);
	snprintf(subject, sizeof(subject), "$JS.ACK.%s.1.%" PRIu64 ".0.0.0",
	    path, q->backlogs[part].last_delivered);
	return jet_call_run(q, &call);
}

/* Return 1 if the consumer was repaired, 0 if it was not, and -1 on error. */
static int
correct_in_flight_count(struct jet *q, unsigned int part)
{
	bool may_repair = q->mode != QUEUE_READ;
	int rc = jet_still_stores_delivered(q, part);

	if (rc == -1)
		return -1;
	if (rc == 0) {
		if (may_repair)
			rc = jet_replace_consumer(q, part, 0);
		q->backlogs[part].in_flight = 0;
		return rc;
	}
	rc = stores_only_earlier_deliveries(q, part);
	if (rc != 1)
		return rc;
	q->backlogs[part].in_flight = 0;
	if (!may_repair)
		return 0;
	/* A new consumer would repeat the earlier messages, out of order. */
	return ack_last_delivery(q, part) == -1 ? -1 : 1;
}

int
jet_correct_in_flight_counts(struct jet *q)
{
	int repaired = 0, rc;

	if (warn_of_undeliverable_messages(q) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->settings.partitions; i++) {
		if (q->backlogs[i].in_flight == 0)
			continue;
		rc = correct_in_flight_count(q, i);
		if (rc == -1)
			return -1;
		repaired |= rc;
	}
	if (repaired && jet_fetch_backlogs(q, q->group) == -1)
		return -1;
	return repaired;
}

bool
jet_server_may_skip_messages(const struct jet *q, unsigned int part)
{
	return q->version <= SERVER_2_10 && q->replicas > 1 &&
	    q->settings.groups_cnt == 1 && part > 0;
}

int
jet_check_for_skipped_message(struct jet *q,
    const struct jet_delivery *delivery, uint64_t finished)
{
	int64_t nap_ns = NUM_NS_PER_MS;
	struct mono end;
	int rc;

	/* An acknowledged message takes a moment to leave the stream. */
	end = mono_after(SURVEYS_MAX * SURVEY_PAUSE_NS +
	    SURVEYS_MAX * q->calls.trip_ns);
	while ((rc = jet_has_message_in_range(q, delivery->part, finished + 1,
	    delivery->seq - 1)) == 1 && !mono_passed(end)) {
		jet_sleep(q, nap_ns);
		nap_ns += nap_ns < SURVEY_PAUSE_NS ? nap_ns : 0;
	}
	if (rc != 1)
		return rc;
	if (jet_fetch_backlogs(q, q->group) == -1)
		return -1;
	/* Another worker may have replaced it already. */
	if (q->backlogs[delivery->part].last_delivered >= delivery->seq)
		rc = jet_replace_consumer(q, delivery->part, 1);
	return rc == -1 ? -1 : 1;
}
