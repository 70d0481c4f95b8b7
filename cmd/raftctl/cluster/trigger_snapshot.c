/* trigger_snapshot: the verb that makes each node write a snapshot. */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "verbs.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SNAPSHOT_NS	(60 * NUM_NS_PER_S)

/*
 * Ask a node for a snapshot, and wait until it is written or the time is over.
 * Older releases answer before they have written it.
 */
static redisReply *
request_snapshot(struct client *client, const struct options *opt, uint64_t id,
    const char **why)
{
	int64_t timeout_ns = opt->overtime_ns > 0 ? SNAPSHOT_NS :
	    opt->wait_ns > 0 ? opt->wait_ns : CLIENT_TRY_NS;
	redisReply *reply =
	    client_query_node(client, id, timeout_ns, "SNAPSHOT WAIT", why);

	if (reply == NULL || !reply_is_error(reply, "ERR") ||
	    strstr(reply->str, "wrong number") == NULL)
		return reply;
	freeReplyObject(reply);
	if (!opt->quiet)
		warnx("n%" PRIu64 " runs an older release, which does not say "
		    "when its snapshot is on disk", id);
	return client_query_node(client, id, timeout_ns, "SNAPSHOT", why);
}

static int
snapshot_node(struct client *client, const struct options *opt, uint64_t id)
{
	const char *why;
	redisReply *reply;
	int rc = EX_OK;

	client_clear_errors(client);
	reply = request_snapshot(client, opt, id, &why);
	if (strncmp(client_get_error(client), "BUSY ", 5) == 0)
		why = client_get_error(client);
	if (reply == NULL || reply->type != REDIS_REPLY_STATUS) {
		warnx("n%" PRIu64 ": %s", id,
		    reply != NULL && reply->type == REDIS_REPLY_ERROR ?
		    reply->str : why);
		rc = EX_UNAVAILABLE;
	}
	freeReplyObject(reply);
	return rc;
}

int
ctl_snapshot(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	const uint64_t *ids;
	size_t cnt;
	int rc = EX_OK;

	ctl_require_operand_count(argc, argv, 0, 0);
	if (opt->id != 0)
		return snapshot_node(client, opt, opt->id);
	if ((cnt = client_list_nodes(client, &ids)) == 0)
		errx(EX_UNAVAILABLE, "%s", client_describe_failure(client));
	for (size_t i = 0; i < cnt; i++)
		rc |= snapshot_node(client, opt, ids[i]);
	client_disconnect(client);
	return rc;
}
