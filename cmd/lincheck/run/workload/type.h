/*
 * type: all that sets one workload apart from the others.  Each workload is a
 * file that defines one of these, and a row in table.h.
 *
 * The members up to choose_final() are required.  The others may be zero.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_TYPE_H
#define CMD_LINCHECK_RUN_WORKLOAD_TYPE_H

#include "request.h"

struct workload;

struct workload_type {
	const char *name;
	const char *requests;		/* For -h: "add key N; read key -" */
	const char *model, *level;	/* The defaults of -m and -c. */
	const char *no_write_reason;	/* of the verdict: "no add succeeded" */

	/* Choose a client's next operation.  False: it has none just now. */
	bool (*choose)(struct workload *workload, struct client_state *client,
	    struct request *request);
	/* Choose its next final read; ask_for_unread_key() suits plain keys. */
	void (*choose_final)(struct workload *workload,
	    const struct client_state *client, struct request *request);

	/* Choose a read that changes nothing, such as ask_for_probe_key(). */
	void (*choose_probe)(struct workload *workload,
	    const struct client_state *client, struct request *request);

	/*
	 * Every workload can be judged as linearizable and as sequential.  One
	 * that has has_settled() can also be judged as eventual.
	 */
	bool allows_regular, allows_isolation_levels;
	bool has_separate_keys;		/* They may be in different shards. */
	bool takes_keys_option;		/* It uses plan.keys_cnt keys. */
	bool has_readers;		/* Half of the clients prefer reads. */
	bool needs_two_clients;
	/* Also judged during the run: no late answer undoes a violation. */
	bool is_judged_after_faults;

	/* workload->state points to so many bytes, which begin zeroed. */
	size_t state_size;
	void (*release_state)(struct workload *workload);

	/* Take note of an operation of the load that succeeded, or a probe. */
	void (*observe)(struct workload *workload, struct client_state *client,
	    const struct request *request, const char *result);
	/* The same for one that definitely failed. */
	void (*observe_failure)(struct workload *workload,
	    const struct client_state *client, const struct request *request);
	/* A fault has begun or ended. */
	void (*observe_fault)(struct workload *workload);

	/*
	 * Take note of a final read that succeeded.  Returns false if the node
	 * needs more of them for this key, or without separate keys, at all.
	 * Increment workload->progress to give the store more time.
	 */
	bool (*observe_final)(struct workload *workload,
	    struct client_state *client, const struct request *request,
	    const char *result);
	/* Is this client's "fail" to a final read a proper answer? */
	bool (*accepts_refusal)(const struct client_state *client);

	/*
	 * With has_settled(), all nodes are read again in rounds, until it
	 * returns true after a round or --settle is over.  It must return false
	 * while a write that the judge will ask for may still turn up.
	 */
	void (*begin_round)(struct workload *workload);
	bool (*has_settled)(const struct workload *workload);

	/*
	 * These return NULL, or a sentence: why the run proves nothing although
	 * writes succeeded, and what the user should be warned of.
	 */
	const char *(*find_missing_evidence)(const struct workload *workload);
	const char *(*find_warning)(const struct workload *workload);
};

#endif /* CMD_LINCHECK_RUN_WORKLOAD_TYPE_H */
