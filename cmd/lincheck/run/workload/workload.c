/*
 * workload: call the chosen workload, and keep the counts that all of them
 * need.
 */

#include "workload.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/base/random.h"

struct workload *
workload_open(const struct workload_plan *plan)
{
	const struct workload_type *type = plan->type;
	struct workload *workload = need_memory(calloc(1, sizeof(*workload)));

	/* Without a reason, a store that refuses all writes would pass. */
	assert(type->no_write_reason != NULL);
	assert(type->choose != NULL && type->choose_final != NULL);
	workload->plan = *plan;
	workload->run_id = random64() & 0xffffff;
	if (type->state_size > 0)
		workload->state = need_memory(calloc(1, type->state_size));
	coverage_add_key(&workload->coverage, 0);
	/* Without separate keys, every node is expected to serve the data. */
	if (!type->has_separate_keys)
		workload->coverage.keys[0].served = UINT64_MAX;
	return workload;
}

void
workload_close(struct workload *workload)
{
	if (workload->plan.type->release_state != NULL)
		workload->plan.type->release_state(workload);
	free(workload->state);
	free(workload);
}

/* A workload whose items may appear late reads all keys in every round. */
static bool
rereads_each_round(const struct workload *workload)
{
	return workload->plan.type->has_settled != NULL;
}

static size_t
get_coverage_key(const struct workload *workload, const struct request *request)
{
	return workload->plan.type->has_separate_keys ? request->key_index : 0;
}

/* --- choosing operations ------------------------------------------------- */

bool
workload_choose_op(struct workload *workload, struct client_state *client,
    struct request *request)
{
	if (!workload->plan.type->choose(workload, client, request))
		return false;
	if (request->is_write)
		writable_record_attempt(&workload->writable,
		    get_coverage_key(workload, request), client->node);
	else if (!request->consumes)
		workload->has_read_under_load = true;
	return true;
}

bool
workload_can_probe(const struct workload *workload)
{
	return workload->plan.type->choose_probe != NULL;
}

void
workload_choose_probe(struct workload *workload,
    const struct client_state *client, struct request *request)
{
	workload->plan.type->choose_probe(workload, client, request);
	request->is_probe = true;
}

void
workload_switch_to_writes_only(struct workload *workload)
{
	workload->only_writes = true;
}

void
workload_observe_fault(struct workload *workload)
{
	workload->only_writes = false;
	if (workload->plan.type->observe_fault != NULL)
		workload->plan.type->observe_fault(workload);
}

/* --- answers ------------------------------------------------------------- */

static void
observe_final(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	const struct workload_type *type = workload->plan.type;
	bool is_complete = true;

	if (type->observe_final != NULL)
		is_complete = type->observe_final(workload, client, request,
		    result);
	else if (!rereads_each_round(workload))
		workload->progress++;
	if (is_complete)
		coverage_mark_read(&workload->coverage,
		    get_coverage_key(workload, request), client->node);
	/*
	 * The last read of each process counts as final.  Only a later read
	 * under the same name can replace this one.
	 */
	if (rereads_each_round(workload) && !request->consumes)
		client->keeps_name = true;
}

void
workload_observe_success(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	const struct workload_type *type = workload->plan.type;
	/* Newlines separate the lists of a transaction. */
	bool has_value = result[strspn(result, " \n")] != '\0';
	size_t key = get_coverage_key(workload, request);

	if (request->is_write) {
		workload->writes_done++;
		writable_record_success(&workload->writable, key);
	}
	if (has_value || request->is_write)
		workload->involved_nodes |= NODE_BIT(client->node);
	workload->probe_key[client->node] = key;
	coverage_mark_served(&workload->coverage, key, client->node,
	    request->is_write);
	if (request->is_final)
		observe_final(workload, client, request, result);
	else if (type->observe != NULL)
		type->observe(workload, client, request, result);
}

void
workload_observe_failure(struct workload *workload,
    const struct client_state *client, const struct request *request)
{
	const struct workload_type *type = workload->plan.type;
	size_t key = get_coverage_key(workload, request);

	if (!request->is_final) {
		if (type->observe_failure != NULL)
			type->observe_failure(workload, client, request);
	} else if (type->accepts_refusal != NULL &&
	    type->accepts_refusal(client)) {
		coverage_mark_read(&workload->coverage, key, client->node);
	} else {
		coverage_mark_refused(&workload->coverage, key, client->node);
	}
}

const char *
workload_missing_evidence(const struct workload *workload)
{
	const struct workload_type *type = workload->plan.type;

	if (workload->writes_done == 0)
		return type->no_write_reason;
	if (type->find_missing_evidence == NULL)
		return NULL;
	return type->find_missing_evidence(workload);
}

const char *
workload_warning(const struct workload *workload)
{
	if (workload->plan.type->find_warning == NULL)
		return NULL;
	return workload->plan.type->find_warning(workload);
}

uint64_t
workload_nodes_with_data(const struct workload *workload)
{
	return workload->involved_nodes;
}

struct writable_keys *
workload_writable_keys(struct workload *workload)
{
	return &workload->writable;
}

/* --- final reads --------------------------------------------------------- */

bool
workload_needs_end_of_load_mark(const struct workload *workload)
{
	return rereads_each_round(workload) &&
	    (workload->plan.has_readers || workload->has_read_under_load);
}

void
workload_begin_round(struct workload *workload)
{
	coverage_begin_round(&workload->coverage, rereads_each_round(workload));
	if (workload->plan.type->begin_round != NULL)
		workload->plan.type->begin_round(workload);
}

bool
workload_has_final_read_left(const struct workload *workload,
    const struct client_state *client)
{
	return coverage_next_unread_key(&workload->coverage, client->node) <
	    workload->coverage.keys_cnt;
}

void
workload_choose_final_read(struct workload *workload,
    const struct client_state *client, struct request *request)
{
	workload->plan.type->choose_final(workload, client, request);
	request->is_final = true;
}

const struct coverage *
workload_coverage(const struct workload *workload)
{
	return &workload->coverage;
}

bool
workload_has_settled(const struct workload *workload)
{
	return !rereads_each_round(workload) ||
	    workload->plan.type->has_settled(workload);
}

uint64_t
workload_final_read_progress(const struct workload *workload)
{
	return workload->progress;
}
