/*
 * claim_size_limits: how messages are best taken and written for each kind of
 * sink.
 */

#include "inside.h"

#define KIB		(1U << 10)
#define MIB		(1U << 20)
#define CLAIM_MESSAGES	65536U
/* A format may repeat a payload, so even one claim needs a bound. */
#define WRITE_BYTES	(8 * MIB)

const struct sink_limits limits_of_kinds[] = {
	[SINK_PLAIN] = {
		.claim_messages = CLAIM_MESSAGES,
		.first_claim_bytes = 64 * KIB,
		.write_bytes = WRITE_BYTES,
		.pending_commands = UINT32_MAX,
		.may_give_way = true,
	},
	/*
	 * sink_count_wanted_messages() keeps the claims of a slow reader small.
	 */
	[SINK_UNBUFFERED] = {
		.claim_messages = CLAIM_MESSAGES,
		.first_claim_bytes = MIB,
		.claim_bytes = MIB,
		.keyed_claim_bytes = MIB,
		.write_bytes = WRITE_BYTES,
		.pending_commands = UINT32_MAX,
		.may_give_way = true,
		.needs_next_output = true,
	},
	/* Each claim costs a sync. */
	[SINK_FILE] = {
		.claim_messages = CLAIM_MESSAGES,
		.first_claim_bytes = 4 * MIB,
		.claim_bytes = 4 * MIB,
		.keyed_claim_bytes = 4 * MIB,
		.write_bytes = WRITE_BYTES,
		.pending_commands = UINT32_MAX,
		.may_give_way = true,
	},
	/* Each claim costs three syncs.  The disk works while qpop formats. */
	[SINK_INTO] = {
		.claim_messages = 4 * CLAIM_MESSAGES,
		.first_claim_bytes = 6 * MIB,
		.claim_bytes = 6 * MIB,
		.keyed_claim_bytes = 6 * MIB,
		.write_bytes = 256 * KIB,
		.pending_commands = UINT32_MAX,
	},
	/*
	 * qpush reads far ahead, parses while qpop formats, and pays for each
	 * claim with a sync.
	 */
	[SINK_QPUSH] = {
		.claim_messages = CLAIM_MESSAGES,
		.first_claim_bytes = 64 * KIB,
		.claim_bytes = MIB,
		.keyed_claim_bytes = 4 * MIB,
		.write_bytes = 128 * KIB,
		.pending_commands = SINK_PENDING_COMMANDS_MAX,
		.may_give_way = true,
	},
};
