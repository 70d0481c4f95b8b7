/*
 * workload: choose the operations of a run, and know when its final reads have
 * found everything.  A workload gives no verdict; the history is judged later.
 *
 * Layout:  workload_table.h lists the workloads, and each has a file that fills
 *          in a workload_type.h.  workload.c does what is the same for all of
 *          them: final_read_coverage.c knows which nodes serve which keys, and
 *          writable_keys.c which keys take writes.
 * Memory:  a few bits for each item, however long the run is.
 * Errors:  the program ends if memory runs out.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_H
#define CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_H

#include "final_read_coverage.h"
#include "workload_type.h"
#include "writable_keys.h"

struct workload_plan {
	const struct workload_type *type;
	size_t keys_cnt;		/* The argument of --keys, or 1. */
	bool has_readers;		/* The level needs reads under load. */
};

struct workload *workload_open(const struct workload_plan *plan);
void	workload_close(struct workload *workload);

/* Choose the client's next operation.  Return false if it has none just now. */
bool	workload_choose_op(struct workload *workload,
	    struct client_state *client, struct request *request);

/* Does the workload have a read that changes nothing, to probe nodes with? */
bool	workload_can_probe(const struct workload *workload);
void	workload_choose_probe(struct workload *workload,
	    const struct client_state *client, struct request *request);

/* Let all clients write, until workload_observe_fault(). */
void	workload_switch_to_writes_only(struct workload *workload);

/* Take note that a fault has begun or ended. */
void	workload_observe_fault(struct workload *workload);

/* Take note of an operation that succeeded, with its result. */
void	workload_observe_success(struct workload *workload,
	    struct client_state *client,
	    const struct request *request, const char *result);

/* Take note of an operation that definitely failed. */
void	workload_observe_failure(struct workload *workload,
	    const struct client_state *client, const struct request *request);

/* Return why the answers so far cannot show a violation, or NULL. */
const char *workload_missing_evidence(const struct workload *workload);

/* Return the workload's own warning about the answers, or NULL. */
const char *workload_warning(const struct workload *workload);

/* Return the nodes that took a write, or returned a value to a read. */
uint64_t workload_nodes_with_data(const struct workload *workload);

/*
 * Return which keys take writes.  Without has_separate_keys, all count as one.
 */
struct writable_keys *workload_writable_keys(struct workload *workload);

/* Might the judge take a read of the load for a final one? */
bool	workload_needs_end_of_load_mark(const struct workload *workload);

/* Final reads are made in rounds, by one client of each node. */
void	workload_begin_round(struct workload *workload);
bool	workload_has_final_read_left(const struct workload *workload,
	    const struct client_state *client);
void	workload_choose_final_read(struct workload *workload,
	    const struct client_state *client, struct request *request);

/*
 * Return which nodes were read.  Without has_separate_keys, all keys count as
 * one.
 */
const struct coverage *workload_coverage(const struct workload *workload);
void	workload_name_key(const struct workload *workload, uint64_t key,
	    char name[WORKLOAD_KEY_MAX]);

/* After a complete round: do the nodes agree, and is no item missing? */
bool	workload_has_settled(const struct workload *workload);

/* This number grows when a final read covers a new key or finds a new item. */
uint64_t workload_final_read_progress(const struct workload *workload);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_H */
