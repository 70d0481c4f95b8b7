/* list_append: transactions that append to a few lists, and read them. */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

/* After this many writing transactions, a new list replaces the oldest. */
#define TXNS_PER_LIST	16
#define STEPS_MAX	4	/* A transaction has at most this many steps. */

struct final_reads {
	/* The first list that each node has yet to read. */
	uint64_t next_key[NODE_SET_MAX];
};

static void
begin_txn(struct request *request)
{
	*request = (struct request){ .function = "txn", .key = "-",
	    .is_transaction = true };
}

static void
add_step(struct workload *workload, bool appends, uint64_t key,
    struct request *request)
{
	size_t len = strlen(request->argument);
	size_t room = sizeof(request->argument) - len;
	const char *separator = len > 0 ? ";" : "";
	char name[WORKLOAD_KEY_MAX];

	track_and_name_key(workload, key, name);
	if (appends) {
		workload->last_item++;
		request->item = workload->last_item;
		request->is_write = true;
		(void)snprintf(request->argument + len, room,
		    "%sappend %s %" PRIu64, separator, name, request->item);
	} else {
		request->reads_cnt++;
		(void)snprintf(request->argument + len, room, "%sr %s",
		    separator, name);
	}
}

static bool
choose_txn(struct workload *workload, struct client_state *client,
    struct request *request)
{
	uint64_t oldest_key = workload->writes_done / TXNS_PER_LIST;
	unsigned int steps_cnt = 1 + draw_random_below(client, STEPS_MAX);

	begin_txn(request);
	for (unsigned int i = 0; i < steps_cnt; i++) {
		bool appends = draw_random_below(client, 2) == 0;
		uint64_t key = oldest_key +
		    draw_random_below(client, ACTIVE_KEYS);

		add_step(workload, appends, key, request);
	}
	return true;
}

static void
choose_probe(struct workload *workload, const struct client_state *client,
    struct request *request)
{
	(void)client;
	begin_txn(request);
	add_step(workload, false, 0, request);
}

static void
choose_final_txn(struct workload *workload, const struct client_state *client,
    struct request *request)
{
	const struct final_reads *reads = workload->state;
	uint64_t key = reads->next_key[client->node];

	begin_txn(request);
	while (key < workload->keys_cnt && request->reads_cnt < STEPS_MAX) {
		add_step(workload, false, key, request);
		key++;
	}
}

static bool
observe_final_txn(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	struct final_reads *reads = workload->state;

	(void)result;
	reads->next_key[client->node] += request->reads_cnt;
	workload->progress++;
	return reads->next_key[client->node] >= workload->keys_cnt;
}

const struct workload_type lists_workload = {
	.name = "list-append",
	.requests = "txn - append key N;r key",
	.model = "list-append",
	.level = "strict-serializable",
	.no_write_reason = "no append succeeded",
	.choose = choose_txn,
	.choose_final = choose_final_txn,
	.choose_probe = choose_probe,
	.allows_isolation_levels = true,
	.state_size = sizeof(struct final_reads),
	.observe_final = observe_final_txn,
};
