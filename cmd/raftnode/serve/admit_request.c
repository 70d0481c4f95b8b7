/*
 * admit_request: decide which requests the leader accepts into its next round.
 */

#include "serve.h"

/* The first release that understands each level. */
static const char *const releases[] = { "0.1.0", "0.1.0", "0.2.0" };

_Static_assert(sizeof(releases) / sizeof(releases[0]) == FSM_LEVEL + 1,
    "each level needs its release");

/* Returns NULL, or an error that is valid until the next call. */
static const char *
require_feature_level(struct node *node, const struct request *request)
{
	static char text[160];
	struct fsm_info info;
	unsigned int level;

	fsm_get_info(node->fsm, &info);
	if (info.level == FSM_LEVEL)
		return NULL;
	level = fsm_level_needed(request->command, request->argv,
	    request->argc);
	if (level <= info.level)
		return NULL;
	if (!consensus_is_serving(node->consensus))
		return CONSENSUS_TOO_NEW;
	(void)snprintf(text, sizeof(text), ADMIT_TOO_OLD("%u", "%s"), level,
	    releases[level]);
	return text;
}

static const char *
why_write_is_refused(struct node *node, const struct request *request)
{
	const char *error = require_feature_level(node, request);

	if (error != NULL)
		return error;
	if (node->disk.full &&
	    fsm_may_grow(node->fsm, request->command, request->argv) &&
	    !fsm_is_request_done(node->fsm, request->client,
	    request->client_len, request->seq))
		return poll_is_seeking_successor(node) ?
		    "BUSY the leader's disk is full; looking for another" :
		    "NOSPACE the leader's disk is full";
	return NULL;
}

/*
 * Only writes that add data are delayed, never deletes or lease renewals.  A
 * script is checked later, when it has become a transaction.
 */
bool
admit_must_wait_for_disks(struct node *node, const struct request *request)
{
	return request_writes(request) &&
	    consensus_are_disks_slow(node->consensus) &&
	    fsm_may_grow(node->fsm, request->command, request->argv);
}

void
admit_request(struct node *node, const struct request *request)
{
	bool write = request_writes(request);
	const char *error = write ? why_write_is_refused(node, request) : NULL;

	if (error != NULL)
		slot_reply_error(request->slot, error);
	else
		round_add_request(node, request, write);
}
