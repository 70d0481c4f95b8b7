/* build_request: name keys, and fill the requests that workloads share. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "inside.h"

unsigned int
draw_random_below(struct client_state *client, unsigned int limit)
{
	return (unsigned int)(erand48(client->random) * limit);
}

void
workload_name_key(const struct workload *workload, uint64_t key,
    char name[WORKLOAD_KEY_MAX])
{
	(void)snprintf(name, WORKLOAD_KEY_MAX, "k%06x_%" PRIu64,
	    workload->run_id, key);
}

void
track_and_name_key(struct workload *workload, uint64_t key,
    char name[WORKLOAD_KEY_MAX])
{
	if (key >= workload->keys_cnt)
		workload->keys_cnt = key + 1;
	if (workload->plan.type->has_separate_keys)
		coverage_add_key(&workload->coverage, key);
	workload_name_key(workload, key, name);
}

void
build_read(struct workload *workload, const char *function, uint64_t key,
    struct request *request)
{
	*request = (struct request){ .function = function, .argument = "-",
	    .key_index = key, .reads_cnt = 1 };
	track_and_name_key(workload, key, request->key);
}

void
build_write(struct workload *workload, const char *function, uint64_t key,
    uint64_t item, struct request *request)
{
	*request = (struct request){ .function = function, .key_index = key,
	    .item = item, .is_write = true };
	track_and_name_key(workload, key, request->key);
	(void)snprintf(request->argument, sizeof(request->argument),
	    "%" PRIu64, item);
}

void
build_final_read(struct workload *workload, const struct client_state *client,
    struct request *request)
{
	size_t key =
	    coverage_next_unread_key(&workload->coverage, client->node);

	build_read(workload, "read", key, request);
}

/* Unless the probe succeeds, the next one tries another key. */
void
build_probe_read(struct workload *workload, const struct client_state *client,
    struct request *request)
{
	size_t *key = &workload->probe_key[client->node];

	build_read(workload, "read", *key, request);
	*key = (*key + 1) % workload->keys_cnt;
}
