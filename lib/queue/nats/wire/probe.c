/* probe: see probe.h. */

#include "probe.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/num.h"
#include "lib/random.h"
#include "wire.h"

#define SLICE_MS	50		/* between two looks at plan->quit */
#define NO_SUCH_STREAM	10059U		/* Only the cluster's leader says so. */

static bool
was_heard(struct json_object *replica, int64_t contact_ns)
{
	uint64_t silent_ns = json_u64(replica, "active");

	if (silent_ns == 0)		/* This means just now, or never. */
		return json_u64(replica, "current") != 0;
	return silent_ns <= (uint64_t)contact_ns;
}

static bool
shows_majority(struct json_object *info, int64_t contact_ns)
{
	struct json_object *cluster = json_get(info, "cluster");
	struct json_object *replicas = json_get(cluster, "replicas");
	uint64_t members = json_u64(json_get(info, "config"), "num_replicas");
	uint64_t heard = 1;		/* The list leaves out the leader. */

	if (json_u64(json_get(info, "error"), "err_code") == NO_SUCH_STREAM)
		return true;
	if (members == 1)
		return true;
	if (*json_text(cluster, "leader") == '\0')
		return false;
	for (size_t i = 0; i < json_length(replicas); i++)
		if (was_heard(json_object_array_get_idx(replicas, i),
		    contact_ns))
			heard++;
	return heard > members / 2;
}

/* m is freed. */
static bool
is_good_answer(struct line_msg *m, int64_t contact_ns)
{
	size_t len;
	struct json_object *info = json_tokener_parse(line_data(m, &len));
	bool is_good = shows_majority(info, contact_ns);

	json_object_put(info);
	line_free(m);
	return is_good;
}

/* NATS_OK means that the server has read the question. */
static natsStatus
send_question(struct probe *probe)
{
	const struct probe_plan *plan = probe->plan;
	char subject[JET_SUBJECT_MAX];
	natsStatus s = NATS_OK;

	if (probe->answers == NULL) {
		snprintf(probe->inbox, sizeof(probe->inbox),
		    "_INBOX.%" PRIx64 ".s", random64());
		s = nats.natsConnection_SubscribeSync(&probe->answers,
		    probe->nc, probe->inbox);
	}
	snprintf(subject, sizeof(subject), "%s.STREAM.INFO.%s", plan->api,
	    plan->stream);
	if (s == NATS_OK)
		s = nats.natsConnection_PublishRequestString(probe->nc, subject,
		    probe->inbox, "{}");
	if (s == NATS_OK)
		s = nats.natsConnection_FlushTimeout(probe->nc,
		    2 * plan->wait_ns / NUM_NS_PER_MS);
	return s;
}

/* Answers that have piled up must not let a later run pass. */
static void
discard_answers(struct probe *probe)
{
	natsMsg *m;

	while (nats.natsSubscription_NextMsg(&m, probe->answers, 0) == NATS_OK)
		nats.natsMsg_Destroy(m);
}

enum probe_result
probe_run(struct probe *probe, int64_t contact_ns)
{
	struct mono end;

	if (nats.natsConnection_IsReconnecting(probe->nc))
		return PROBE_FAILED;
	if (send_question(probe) != NATS_OK)
		return PROBE_UNKNOWN;
	end = mono_after(probe->plan->wait_ns);
	while (!mono_passed(end)) {
		natsStatus s;
		natsMsg *m;

		if (probe->plan->quit)
			return PROBE_UNKNOWN;
		s = nats.natsSubscription_NextMsg(&m, probe->answers, SLICE_MS);
		if (s == NATS_TIMEOUT)
			continue;
		if (s != NATS_OK)
			break;
		if (is_good_answer((struct line_msg *)m, contact_ns)) {
			discard_answers(probe);
			return PROBE_PASSED;
		}
	}
	return PROBE_FAILED;
}

void
probe_server_id(const struct probe *probe, char id[PROBE_ID_MAX])
{
	id[0] = '\0';
	(void)nats.natsConnection_GetConnectedServerId(probe->nc, id,
	    PROBE_ID_MAX);
}

void
probe_release(struct probe *probe)
{
	nats.natsSubscription_Destroy(probe->answers);
	probe->answers = NULL;
}
