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
	char key[WORKLOAD_KEY_MAX];		/* "-" if it has none */
	char argument[WORKLOAD_ARGUMENT_MAX];	/* likewise */
	uint64_t item;			/* The last value it writes, or 0. */
	uint64_t key_index;		/* unless it is a transaction */
	size_t reads_cnt;		/* How many results the answer has. */
	bool is_write;			/* Its success shows a working store. */
	bool is_transaction;		/* Semicolons separate its results. */
	bool consumes;			/* It removes what it reads. */
	bool is_final;
	bool is_probe;			/* It is no part of the history. */
	uint64_t note;			/* The workload may use it freely. */
};

/* What the workload knows of one client.  It begins zeroed. */
struct client_state {
	unsigned short random[3];	/* The state of erand48(3). */
	size_t node;			/* Its place in -n. */
	bool prefers_reads;		/* It leaves writing to others. */
	bool keeps_name;		/* Its restarts are the same process. */
	/*
	 * The function that the client must call next, or NULL.  It is called
	 * even after the load has ended, and the client's exit counts as a call
	 * with an unknown outcome.
	 */
	const char *owed;
};

#endif /* CMD_LINCHECK_RUN_WORKLOAD_REQUEST_H */
