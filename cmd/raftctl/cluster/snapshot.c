/* snapshot: the verb that makes each node write a snapshot. */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "verbs.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SNAPSHOT_NS	(60 * NUM_NS_PER_S)

/* Until it is written, or -W is over; released nodes answer before that. */
static redisReply *
ask_snapshot(struct client *c, const struct options *opt, uint64_t id,
    const char **why)
{
	int64_t limit = opt->sure_ns > 0 ? SNAPSHOT_NS : opt->wait_ns > 0 ?
	    opt->wait_ns : CLIENT_TRY_NS;
	redisReply *r = client_node(c, id, limit, "SNAPSHOT WAIT", why);

	if (r == NULL || !reply_is(r, "ERR") ||
	    strstr(r->str, "wrong number") == NULL)
		return r;
	freeReplyObject(r);
	if (!opt->quiet)
		warnx("n%" PRIu64 " runs an older release, which does not say "
		    "when its snapshot is on disk", id);
	return client_node(c, id, limit, "SNAPSHOT", why);
}

static int
one_snapshot(struct client *c, const struct options *opt, uint64_t id)
{
	const char *why;
	redisReply *r;
	int rc = EX_OK;

	client_begin(c);
	r = ask_snapshot(c, opt, id, &why);
	if (strncmp(client_error(c), "BUSY ", 5) == 0)
		why = client_error(c);
	if (r == NULL || r->type != REDIS_REPLY_STATUS) {
		warnx("n%" PRIu64 ": %s", id, r != NULL &&
		    r->type == REDIS_REPLY_ERROR ? r->str : why);
		rc = EX_UNAVAILABLE;
	}
	freeReplyObject(r);
	return rc;
}

int
ctl_snapshot(struct client *c, const struct options *opt, int argc,
    char *argv[])
{
	const uint64_t *ids;
	size_t cnt;
	int rc = EX_OK;

	ctl_check_operands(argc, argv, 0, 0);
	if (opt->id != 0)
		return one_snapshot(c, opt, opt->id);
	if ((cnt = client_all_nodes(c, &ids)) == 0)
		errx(EX_UNAVAILABLE, "%s", client_reason(c));
	for (size_t i = 0; i < cnt; i++)
		rc |= one_snapshot(c, opt, ids[i]);
	client_drop(c);
	return rc;
}
