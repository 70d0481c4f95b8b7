/* probe: see probe.h. */

#include "health_probe.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "wire.h"
#include "lib/base/num.h"
#include "lib/base/random.h"

#define INBOX_WORD	"s"
#define SLICE_MS	10		/* between two looks at plan->quit */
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

static bool
is_good_answer(struct line_msg *m, int64_t contact_ns)
{
	size_t len;
	struct json_object *info = json_tokener_parse(line_data(m, &len));
	bool is_good = shows_majority(info, contact_ns);

	json_object_put(info);
	return is_good;
}

/* NATS_OK means that the server has read the question. */
static natsStatus
send_question(const struct probe *probe, const char *reply)
{
	const struct probe_plan *plan = probe->plan;
	char subject[JET_SUBJECT_MAX];
	natsStatus s;

	snprintf(subject, sizeof(subject), "%s.STREAM.INFO.%s", plan->q->api,
	    plan->q->stream);
	s = nats.natsConnection_PublishRequestString(probe->nc, subject, reply,
	    "{}");
	if (s == NATS_OK)
		s = nats.natsConnection_FlushTimeout(probe->nc,
		    2 * plan->wait_ns / NUM_NS_PER_MS);
	return s;
}

bool
probe_note_answer(struct jet *q, struct line_msg *m)
{
	if (strcmp(jet_inbox_word(q, m), INBOX_WORD) != 0)
		return false;
	if (is_good_answer(m, PROBE_CONTACT_NS))
		q->has_good_answer = true;
	return true;
}

enum probe_result
probe_line(const struct probe *probe)
{
	struct jet *q = probe->plan->q;
	char reply[JET_SUBJECT_MAX];
	struct mono end;

	if (nats.natsConnection_IsReconnecting(probe->nc))
		return PROBE_FAILED;
	snprintf(reply, sizeof(reply), "%s" INBOX_WORD, q->inbox);
	if (send_question(probe, reply) != NATS_OK)
		return PROBE_UNKNOWN;
	end = mono_after(probe->plan->wait_ns);
	while (!atomic_exchange(&q->has_good_answer, false)) {
		if (probe->plan->quit)
			return PROBE_UNKNOWN;
		if (mono_passed(end))
			return PROBE_FAILED;
		(void)poll(NULL, 0, SLICE_MS);
	}
	return PROBE_PASSED;
}

static enum probe_result
await_good_answer(const struct probe_plan *plan, natsSubscription *answers,
    int64_t contact_ns)
{
	struct mono end = mono_after(plan->wait_ns);

	while (!mono_passed(end)) {
		natsStatus s;
		natsMsg *m;
		bool is_good;

		if (plan->quit)
			return PROBE_UNKNOWN;
		s = nats.natsSubscription_NextMsg(&m, answers, SLICE_MS);
		if (s == NATS_TIMEOUT)
			continue;
		if (s != NATS_OK)
			break;
		is_good = is_good_answer((struct line_msg *)m, contact_ns);
		nats.natsMsg_Destroy(m);
		if (is_good)
			return PROBE_PASSED;
	}
	return PROBE_FAILED;
}

enum probe_result
probe_spare(const struct probe *probe, int64_t contact_ns)
{
	enum probe_result result = PROBE_UNKNOWN;
	natsSubscription *answers = NULL;
	char reply[JET_SUBJECT_MAX];
	natsStatus s;

	snprintf(reply, sizeof(reply), "_INBOX.%" PRIx64 "." INBOX_WORD,
	    random64());
	s = nats.natsConnection_SubscribeSync(&answers, probe->nc, reply);
	if (s == NATS_OK && send_question(probe, reply) == NATS_OK)
		result = await_good_answer(probe->plan, answers, contact_ns);
	nats.natsSubscription_Destroy(answers);
	return result;
}

void
probe_server_id(const struct probe *probe, char id[PROBE_ID_MAX])
{
	id[0] = '\0';
	(void)nats.natsConnection_GetConnectedServerId(probe->nc, id,
	    PROBE_ID_MAX);
}
