/* options: what the command line asked for; see cap-demo(1). */
#ifndef CMD_CAP_DEMO_BASE_OPTIONS_H
#define CMD_CAP_DEMO_BASE_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/cap-demo/store/dvv.h"

#define PROBE_NODES_MAX	DVV_NODES_MAX
#define STATUS_LIST_MAX	32
#define DELAYS_MAX	16

enum level_choice { LEVEL_MIX, LEVEL_STRONG, LEVEL_EVENTUAL };

struct options {
	const char *job;
	const char *dir;		/* -C, or NULL */
	unsigned int id, replicas;	/* -i, -n */
	const char *shape;		/* -p */
	double rate;			/* -r, operations a second */
	int64_t wait_ns;		/* -W; -1 not given */
	enum level_choice level;	/* -c */
	uint64_t seed;
	bool json, quiet, verbose;
	bool details;			/* A terminal gets all tables too. */
	const char *history, *report;
	bool prints_history;		/* "--history -"; history is NULL */
	int64_t delay_ns;		/* on all links, one way */
	int64_t timeout_ns;		/* of one operation */
	bool has_timeout;

	bool links, siblings, no_write_back, amnesia, weak_writer;
	int64_t skew_ms, max_skew_ms;
	unsigned int skew_node;
	bool has_max_skew;
	int ready_fd;

	int64_t delays_ns[DELAYS_MAX];
	size_t delays_cnt;

	struct { const char *name, *addr; } nodes[PROBE_NODES_MAX];
	size_t nodes_cnt;
	const char *get, *put, *eventual_get, *eventual_put;
	unsigned char refused[STATUS_LIST_MAX];
	size_t refused_cnt;
	bool keep_empty;
};

#endif /* CMD_CAP_DEMO_BASE_OPTIONS_H */
