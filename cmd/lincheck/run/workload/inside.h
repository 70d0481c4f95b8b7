/*
 * inside: the state and the helpers that every workload can use.
 *
 * Write every value only once, so that the fast judges apply.  The keys are new
 * in each run, so that the data of an earlier run does no harm.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_INSIDE_H
#define CMD_LINCHECK_RUN_WORKLOAD_INSIDE_H

#include "workload.h"
#include "workload_table.h"

/* With few keys, concurrent operations often use the same one. */
#define ACTIVE_KEYS	3

struct workload {
	struct workload_plan plan;
	void *state;			/* See state_size in workload_type.h. */
	/* The newest value; a workload increments it to get a unique one. */
	uint64_t last_item;
	uint64_t progress;	/* See observe_final() in workload_type.h. */

	/* A workload must not change the following members. */
	uint64_t keys_cnt;		/* The number of keys used so far. */
	uint64_t writes_done;
	bool only_writes;		/* A power cut is about to happen. */
	struct writable_keys writable;

	/* The rest belongs to workload.c and build_request.c. */
	unsigned int run_id;		/* The random part of the keys. */
	struct coverage coverage;
	uint64_t involved_nodes;
	/* The key for each node's next probe, preferably one that it serves. */
	size_t probe_key[NODE_SET_MAX];
	bool has_read_under_load;
};

/*
 * Return a random number below limit, from the client's seeded sequence.  A
 * workload must use no other source of randomness.
 */
unsigned int draw_random_below(struct client_state *client, unsigned int limit);

/* Name a key, and have the final reads cover it.  Keys count from 0. */
void	track_and_name_key(struct workload *workload, uint64_t key,
	    char name[WORKLOAD_KEY_MAX]);

/* Fill a request with "function key -", or with "function key item". */
void	build_read(struct workload *workload, const char *function,
	    uint64_t key, struct request *request);
void	build_write(struct workload *workload, const char *function,
	    uint64_t key, uint64_t item, struct request *request);

/* These implement choose_final() and choose_probe() with "read key -". */
void	build_final_read(struct workload *workload,
	    const struct client_state *client, struct request *request);
void	build_probe_read(struct workload *workload,
	    const struct client_state *client, struct request *request);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_INSIDE_H */
