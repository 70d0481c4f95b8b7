/* options: the parsed command line of cap-demo(1). */
#ifndef CMD_CAP_DEMO_BASE_OPTIONS_H
#define CMD_CAP_DEMO_BASE_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/cap-demo/store/dotted_version_vector.h"

#define PROBE_NODES_MAX	DVV_NODES_MAX
#define STATUS_LIST_MAX	32
#define DELAYS_MAX	16

enum level_choice { LEVEL_MIX, LEVEL_STRONG, LEVEL_EVENTUAL };

struct options {
	const char *verb;
	const char *dir;		/* The directory of -C, or NULL. */
	unsigned int id, replicas;	/* The options -i and -n. */
	const char *shape;		/* The shape of the partition (-p). */
	double rate;			/* Operations a second (-r). */
	int64_t wait_ns;		/* The duration of -W, or -1. */
	enum level_choice level;	/* The consistency level (-c). */
	uint64_t seed;
	bool json, quiet, verbose;
	bool details;			/* Print all tables at a terminal. */
	const char *history, *report;
	/* This is set by "--history -", which leaves history NULL. */
	bool prints_history;
	int64_t delay_ns;		/* The one-way delay on all links. */
	int64_t timeout_ns;		/* The timeout of one operation. */
	bool has_timeout;

	bool links, siblings, no_write_back, amnesia, weak_writer;
	int64_t skew_ms, max_skew_ms;
	unsigned int skew_node;
	bool has_max_skew;
	int ready_fd;

	int64_t delays_ns[DELAYS_MAX];
	size_t delays_cnt;

	/* The remaining options describe the user's store to the verb probe. */
	struct { const char *name, *addr; } nodes[PROBE_NODES_MAX];
	size_t nodes_cnt;
	const char *get, *put, *eventual_get, *eventual_put;
	unsigned char fail_statuses[STATUS_LIST_MAX];
	size_t fail_statuses_cnt;
	bool keep_empty;
};

#endif /* CMD_CAP_DEMO_BASE_OPTIONS_H */
