/* request: one operation for a client, and the client that gets it. */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_REQUEST_H
#define CMD_LINCHECK_RUN_WORKLOAD_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORKLOAD_KEY_MAX	32
#define WORKLOAD_ARGUMENT_MAX	320

struct request {
	const char *function;
	/* The key and the argument are "-" if the request has none. */
	char key[WORKLOAD_KEY_MAX];
	char argument[WORKLOAD_ARGUMENT_MAX];
	uint64_t item;			/* The last value written, or 0. */
	uint64_t key_index;	/* The key's number; a transaction has none. */
	size_t reads_cnt;	/* The number of results in the answer. */
	/*
	 * The request changes the store, so its success shows that the store
	 * works.
	 */
	bool is_write;
	bool is_transaction;		/* Semicolons separate its results. */
	/* The request removes the item that it reads. */
	bool consumes;
	bool is_final;
	/*
	 * The request only tests whether a node serves reads, and is not
	 * recorded.
	 */
	bool is_probe;
	uint64_t note;			/* Private data of the workload. */
};

/* The workload's state for one client.  It begins zeroed. */
struct client_state {
	unsigned short random[3];	/* The state of erand48(3). */
	size_t node;			/* The index of its node in -n. */
	/* The client leaves writing to others. */
	bool prefers_reads;
	/* After a restart, the client keeps its process name in the history. */
	bool keeps_name;
	/*
	 * The function that the client must call next, or NULL.  It is called
	 * even after the load has ended, and the client's exit counts as a call
	 * with an unknown outcome.
	 */
	const char *owed_function;
};

#endif /* CMD_LINCHECK_RUN_WORKLOAD_REQUEST_H */
