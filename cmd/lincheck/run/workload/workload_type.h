/*
 * workload_type: the interface of a workload.  Each workload is a file that
 * defines a struct workload_type, and a row in workload_table.h.
 *
 * The members up to choose_final() are required.  The others may be zero.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_TYPE_H
#define CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_TYPE_H

#include "request.h"

struct workload;

struct workload_type {
	const char *name;
	const char *requests;		/* For -h: "add key N; read key -" */
	const char *model, *level;	/* The defaults of -m and -c. */
	/* The verdict's reason if no write succeeds: "no add succeeded". */
	const char *no_write_reason;

	/* Choose a client's next operation, or return false to skip a turn. */
	bool (*choose)(struct workload *workload, struct client_state *client,
	    struct request *request);
	/* Choose a client's next final read; see build_final_read(). */
	void (*choose_final)(struct workload *workload,
	    const struct client_state *client, struct request *request);

	/* Choose a read that changes nothing, such as build_probe_read(). */
	void (*choose_probe)(struct workload *workload,
	    const struct client_state *client, struct request *request);

	/*
	 * Every workload can be judged as linearizable and as sequential.  One
	 * that has has_settled() can also be judged as eventual.
	 */
	bool allows_regular, allows_isolation_levels;
	/* Each request has one key, and keys may be in different shards. */
	bool has_separate_keys;
	/* The workload uses plan.keys_cnt keys, as set by --keys. */
	bool takes_keys_option;
	bool has_readers;		/* Half of the clients prefer reads. */
	bool needs_two_clients;
	/*
	 * The history can be judged after each fault, because no later answer
	 * can undo a violation.
	 */
	bool is_judged_after_faults;

	/* workload->state points to this many bytes, which begin zeroed. */
	size_t state_size;
	void (*release_state)(struct workload *workload);

	/* Take note of an operation of the load that succeeded, or a probe. */
	void (*observe)(struct workload *workload, struct client_state *client,
	    const struct request *request, const char *result);
	/* Take note of a load operation or probe that definitely failed. */
	void (*observe_failure)(struct workload *workload,
	    const struct client_state *client, const struct request *request);
	/* A fault has begun or ended. */
	void (*observe_fault)(struct workload *workload);

	/*
	 * Take note of a final read that succeeded.  Return false if the node
	 * must be read again: for this key if keys are separate, and otherwise
	 * for the whole workload.  Increment workload->progress to give the
	 * store more time.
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
	 * The first returns why the run proves nothing although writes
	 * succeeded, and the second a warning for the user.  Both may return
	 * NULL.
	 */
	const char *(*find_missing_evidence)(const struct workload *workload);
	const char *(*find_warning)(const struct workload *workload);
};

#endif /* CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_TYPE_H */
