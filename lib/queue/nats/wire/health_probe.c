/* health_probe: request STREAM.INFO, and check the replicas in the answer. */

#include "health_probe.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "wire.h"
#include "lib/base/num.h"
#include "lib/base/random.h"

#define INBOX_WORD	"s"
/* We check plan->quit at this interval. */
#define SLICE_MS	10
/* This error passes a probe, because only the cluster's leader sends it. */
#define NO_SUCH_STREAM	10059U

static bool
had_recent_contact(struct json_object *replica, int64_t contact_ns)
{
	uint64_t silent_ns = json_get_u64(replica, "active");

	/* A zero means either just now, or never. */
	if (silent_ns == 0)
		return json_get_u64(replica, "current") != 0;
	return silent_ns <= (uint64_t)contact_ns;
}

static bool
leader_reaches_majority(struct json_object *info, int64_t contact_ns)
{
	struct json_object *cluster = json_get_member(info, "cluster");
	struct json_object *replicas = json_get_member(cluster, "replicas");
	uint64_t members =
	    json_get_u64(json_get_member(info, "config"), "num_replicas");
	uint64_t reachable = 1;		/* The list leaves out the leader. */

	if (json_get_u64(json_get_member(info, "error"),
	    "err_code") == NO_SUCH_STREAM)
		return true;
	if (members == 1)
		return true;
	if (*json_get_text(cluster, "leader") == '\0')
		return false;
	for (size_t i = 0; i < json_get_length(replicas); i++)
		if (had_recent_contact(json_object_array_get_idx(replicas, i),
		    contact_ns))
			reachable++;
	return reachable > members / 2;
}

static bool
answer_shows_majority(struct received *received, int64_t contact_ns)
{
	size_t len;
	struct json_object *info =
	    json_tokener_parse(received_get_data(received, &len));
	bool is_good = leader_reaches_majority(info, contact_ns);

	json_object_put(info);
	return is_good;
}

/* NATS_OK means that the server has read the request. */
static natsStatus
send_probe(const struct probe *probe, const char *reply)
{
	const struct probe_plan *plan = probe->plan;
	char subject[JET_SUBJECT_MAX];
	natsStatus status;

	snprintf(subject, sizeof(subject), "%s.STREAM.INFO.%s",
	    plan->q->api_prefix, plan->q->stream);
	status = nats.natsConnection_PublishRequestString(probe->handle,
	    subject, reply, "{}");
	if (status == NATS_OK)
		status = nats.natsConnection_FlushTimeout(probe->handle,
		    2 * plan->wait_ns / NUM_NS_PER_MS);
	return status;
}

bool
probe_intercept_answer(struct jet *q, struct received *received)
{
	if (strcmp(jet_get_inbox_suffix(q, received), INBOX_WORD) != 0)
		return false;
	if (answer_shows_majority(received, PROBE_CONTACT_NS))
		q->has_probe_passed = true;
	return true;
}

enum probe_result
probe_current_server(const struct probe *probe)
{
	struct jet *q = probe->plan->q;
	char reply[JET_SUBJECT_MAX];
	struct mono end;

	if (nats.natsConnection_IsReconnecting(probe->handle))
		return PROBE_FAILED;
	snprintf(reply, sizeof(reply), "%s" INBOX_WORD, q->inbox);
	if (send_probe(probe, reply) != NATS_OK)
		return PROBE_UNKNOWN;
	end = mono_after(probe->plan->wait_ns);
	while (!atomic_exchange(&q->has_probe_passed, false)) {
		if (probe->plan->quit)
			return PROBE_UNKNOWN;
		if (mono_passed(end))
			return PROBE_FAILED;
		(void)poll(NULL, 0, SLICE_MS);
	}
	return PROBE_PASSED;
}

static enum probe_result
await_passing_answer(const struct probe_plan *plan, natsSubscription *answers,
    int64_t contact_ns)
{
	struct mono end = mono_after(plan->wait_ns);

	while (!mono_passed(end)) {
		natsStatus status;
		natsMsg *message;
		bool is_good;

		if (plan->quit)
			return PROBE_UNKNOWN;
		status =
		    nats.natsSubscription_NextMsg(&message, answers, SLICE_MS);
		if (status == NATS_TIMEOUT)
			continue;
		if (status != NATS_OK)
			break;
		is_good = answer_shows_majority((struct received *)message,
		    contact_ns);
		nats.natsMsg_Destroy(message);
		if (is_good)
			return PROBE_PASSED;
	}
	return PROBE_FAILED;
}

enum probe_result
probe_other_server(const struct probe *probe, int64_t contact_ns)
{
	enum probe_result result = PROBE_UNKNOWN;
	natsSubscription *answers = NULL;
	char reply[JET_SUBJECT_MAX];
	natsStatus status;

	snprintf(reply, sizeof(reply), "_INBOX.%" PRIx64 "." INBOX_WORD,
	    random64());
	status =
	    nats.natsConnection_SubscribeSync(&answers, probe->handle, reply);
	if (status == NATS_OK && send_probe(probe, reply) == NATS_OK)
		result = await_passing_answer(probe->plan, answers, contact_ns);
	nats.natsSubscription_Destroy(answers);
	return result;
}

void
probe_get_server_id(const struct probe *probe, char id[PROBE_ID_MAX])
{
	id[0] = '\0';
	(void)nats.natsConnection_GetConnectedServerId(probe->handle, id,
	    PROBE_ID_MAX);
}
