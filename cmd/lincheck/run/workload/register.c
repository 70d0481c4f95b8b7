/* register: write and read a few keys, to find stale reads. */

#include "inside.h"

/* One in this many operations of a writer is a write. */
#define WRITE_ODDS	2
/*
 * After a fault, only one in this many is a write, until the key has been read.
 */
#define UNREAD_ODDS	16

struct registers {
	/* The key has not been read since the last fault. */
	bool is_unread[ACTIVE_KEYS];
};

static bool
choose_operation(struct workload *workload, struct client_state *client,
    struct request *request)
{
	const struct registers *registers = workload->state;
	uint64_t key = draw_random_below(client, ACTIVE_KEYS);
	bool is_unread = registers->is_unread[key];
	unsigned int odds = is_unread ? UNREAD_ODDS : WRITE_ODDS;
	bool reads = client->prefers_reads ||
	    draw_random_below(client, odds) != 1;

	if (reads && !workload->only_writes) {
		build_read(workload, "read", key, request);
	} else {
		workload->last_item++;
		build_write(workload, "write", key, workload->last_item,
		    request);
	}
	return true;
}

static void
mark_key_if_read(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	struct registers *registers = workload->state;

	(void)client;
	(void)result;
	if (!request->is_write && !request->is_probe)
		registers->is_unread[request->key_index] = false;
}

/* Read first after a fault, because a new write would hide a lost one. */
static void
mark_keys_unread(struct workload *workload)
{
	struct registers *registers = workload->state;

	for (size_t key = 0; key < ACTIVE_KEYS; key++)
		registers->is_unread[key] = true;
}

const struct workload_type register_workload = {
	.name = "register",
	.requests = "write key N; read key -",
	.model = "register",
	.level = "linearizable",
	.no_write_reason = "no write succeeded",
	.choose = choose_operation,
	.choose_final = build_final_read,
	.choose_probe = build_probe_read,
	.allows_regular = true,
	.has_separate_keys = true,
	.has_readers = true,
	.is_judged_after_faults = true,
	.state_size = sizeof(struct registers),
	.observe = mark_key_if_read,
	.observe_fault = mark_keys_unread,
};
