/*
 * lock: acquire and release one lock, to find two holders.  A lock cannot be
 * read, so its final read is one more attempt to acquire it.
 */

#include "inside.h"

#define NEVER_RELEASED	"the lock was never acquired and released"

/* request.note has this value if another client held the lock at the time. */
#define MEETS_HOLDER	1

struct lock_use {
	/*
	 * A client has acquired the lock, and has not yet been asked to release
	 * it.
	 */
	bool is_held;
	bool was_released, was_contended;
};

static bool
holds_lock(const struct client_state *client)
{
	return client->owed_function != NULL;
}

static void
choose_acquire_or_release(struct workload *workload,
    const struct client_state *client, struct request *request)
{
	struct lock_use *lock = workload->state;

	*request = (struct request){ .argument = "-", .is_write = true };
	track_and_name_key(workload, 0, request->key);
	if (holds_lock(client)) {
		request->function = client->owed_function;
		lock->is_held = false;
	} else {
		request->function = "acquire";
		request->note = lock->is_held ? MEETS_HOLDER : 0;
	}
}

static bool
choose_operation(struct workload *workload, struct client_state *client,
    struct request *request)
{
	choose_acquire_or_release(workload, client, request);
	return true;
}

static void
update_lock_holder(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	struct lock_use *lock = workload->state;

	(void)result;
	if (holds_lock(client)) {
		lock->was_released = true;
		client->owed_function = NULL;
	} else {
		lock->is_held = true;
		client->owed_function = "release";
	}
	/* A client may wait for the lock, and then it is never refused. */
	if (request->note == MEETS_HOLDER)
		lock->was_contended = true;
}

static bool
observe_final_step(struct workload *workload, struct client_state *client,
    const struct request *request, const char *result)
{
	update_lock_holder(workload, client, request, result);
	workload->progress++;
	return !holds_lock(client);
}

/*
 * A refused acquire is a proper answer, since it means that the lock is held.
 */
static bool
was_acquiring(const struct client_state *client)
{
	return !holds_lock(client);
}

static void
record_contention(struct workload *workload, const struct client_state *client,
    const struct request *request)
{
	struct lock_use *lock = workload->state;

	(void)request;
	if (was_acquiring(client))
		lock->was_contended = true;
}

static const char *
find_missing_evidence(const struct workload *workload)
{
	const struct lock_use *lock = workload->state;

	if (!lock->was_released)
		return NEVER_RELEASED;
	if (!lock->was_contended)
		return "no client asked for the lock while it was held";
	return NULL;
}

const struct workload_type lock_workload = {
	.name = "lock",
	.requests = "acquire key -; release key -",
	.model = "lock",
	.level = "linearizable",
	.no_write_reason = NEVER_RELEASED,
	.choose = choose_operation,
	.choose_final = choose_acquire_or_release,
	.needs_two_clients = true,
	.state_size = sizeof(struct lock_use),
	.observe = update_lock_holder,
	.observe_failure = record_contention,
	.observe_final = observe_final_step,
	.accepts_refusal = was_acquiring,
	.find_missing_evidence = find_missing_evidence,
};
