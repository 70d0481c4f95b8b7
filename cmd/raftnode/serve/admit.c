/* admit: which requests a leader lets into its next round. */

#include "serve.h"

/* The first release that understands each level. */
static const char *const releases[] = { "0.1.0", "0.1.0", "0.2.0" };

_Static_assert(sizeof(releases) / sizeof(releases[0]) == FSM_LEVEL + 1,
    "each level needs its release");

/* Returns NULL, or an error that is valid until the next call. */
static const char *
check_level(struct node *n, const struct request *q)
{
	static char text[160];
	struct fsm_info info;
	unsigned int level;

	fsm_get_info(n->fsm, &info);
	if (info.level == FSM_LEVEL)
		return NULL;
	level = fsm_level_needed(q->command, q->argv, q->argc);
	if (level <= info.level)
		return NULL;
	if (!consensus_is_serving(n->consensus))
		return CONSENSUS_TOO_NEW;
	(void)snprintf(text, sizeof(text), ADMIT_TOO_OLD("%u", "%s"), level,
	    releases[level]);
	return text;
}

static const char *
refusal(struct node *n, const struct request *q)
{
	const char *error = check_level(n, q);

	if (error != NULL)
		return error;
	if (n->disk.full && fsm_may_grow(n->fsm, q->command, q->argv) &&
	    !fsm_is_request_done(n->fsm, q->client, q->client_len, q->seq))
		return survey_seeking(n) ?
		    "BUSY the leader's disk is full; looking for another" :
		    "NOSPACE the leader's disk is full";
	return NULL;
}

/*
 * Deletes and renewals of leases are small, and must not be late.  A script
 * passes here, and is judged by the transaction that it makes.
 */
bool
admit_later(struct node *n, const struct request *q)
{
	return request_writes(q) && consensus_disks_lag(n->consensus) &&
	    fsm_may_grow(n->fsm, q->command, q->argv);
}

void
admit(struct node *n, const struct request *q)
{
	bool write = request_writes(q);
	const char *error = write ? refusal(n, q) : NULL;

	if (error != NULL)
		slot_error(q->slot, error);
	else
		round_add(n, q, write);
}
