/*
 * workload: choose the operations of a run, and know when its final reads have
 * found everything.  A workload gives no verdict; the history is judged later.
 *
 * Layout:  sets.c has the items of sets, coverage.c knows which nodes serve
 *          which keys, and uptake.c which keys take writes.
 * Memory:  a few bits for each item, however long the run is.
 * Errors:  the program ends if memory runs out.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_H
#define CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_H

#include "coverage.h"
#include "uptake.h"

#define WORKLOAD_KEY_MAX	32
#define WORKLOAD_ARGUMENT_MAX	320

enum workload_kind {
	WORKLOAD_REGISTER,
	WORKLOAD_SET,
	WORKLOAD_LISTS,
	WORKLOAD_QUEUE,
	WORKLOAD_LOCK,
};

struct workload_plan {
	enum workload_kind kind;
	size_t sets_cnt;		/* At least 1; each is a key. */
	bool reads_sets;		/* during the load, too */
};

struct request {
	const char *function;
	char key[WORKLOAD_KEY_MAX];		/* "-" if it has none */
	char argument[WORKLOAD_ARGUMENT_MAX];	/* likewise */
	uint64_t item;			/* The last value it writes, or 0. */
	uint64_t key_index;		/* unless it is a transaction */
	size_t reads_cnt;		/* How many results the answer has. */
	uint64_t reserved_len;		/* See sets_reserve_read(). */
	bool is_final;
	bool is_probe;			/* It is no part of the history. */
	bool meets_holder;		/* It asks for a lock that is held. */
};

/* What the workload remembers of one client.  It begins zeroed. */
struct actor {
	unsigned short random[3];	/* The state of erand48(3). */
	size_t node;			/* Its place in -n. */
	bool prefers_reads;		/* It leaves writing to others. */
	bool holds_lock;
	uint64_t keys_read;		/* How far its final reads have come. */
	bool has_read_set;		/* in a final read */
	uint64_t items_read;		/* from all sets, in this round */
	uint64_t most_items;		/* in any round */
};

struct workload;

struct workload *workload_open(const struct workload_plan *plan);
void	workload_close(struct workload *workload);

/* Choose the client's next operation of the load.  False: it has none now. */
bool	workload_choose(struct workload *workload, struct actor *actor,
	    struct request *request);

/* Has the workload a read that changes nothing?  Then it can make probes. */
bool	workload_can_probe(const struct workload *workload);
void	workload_choose_probe(struct workload *workload,
	    const struct actor *actor, struct request *request);

/* Does the request change the store?  Both steps of a lock do. */
bool	workload_is_write(const struct workload *workload,
	    const struct request *request);

/*
 * Rarely write a register until it has been read again.  A new write would hide
 * that a fault has lost the one before it.
 */
void	workload_prefer_reads(struct workload *workload);

/* Let all clients write, until workload_prefer_reads(). */
void	workload_only_write(struct workload *workload);

/* Take note of an operation that succeeded, with its result. */
void	workload_observe(struct workload *workload, struct actor *actor,
	    const struct request *request, const char *result);

/* Take note of an operation that definitely failed. */
void	workload_observe_failure(struct workload *workload, struct actor *actor,
	    const struct request *request);

/* Return why the answers so far cannot show a violation, or NULL. */
const char *workload_missing_evidence(const struct workload *workload);

/* Return the nodes that took a write, or returned a value to a read. */
uint64_t workload_involved_nodes(const struct workload *workload);

/* Like the coverage, it tells keys apart only for set and register. */
struct uptake *workload_uptake(struct workload *workload);

/* Did the read of one set return the items of another? */
bool	workload_has_mixed_sets(const struct workload *workload);

/*
 * Final reads are made in rounds, by one client of each node.  Call
 * workload_begin_round() for each of these clients before a round.  A lock
 * cannot be read, so its final read is one more attempt to acquire it.
 */
void	workload_begin_round(struct workload *workload, struct actor *actor);
bool	workload_has_final(const struct workload *workload,
	    const struct actor *actor);
void	workload_choose_final(struct workload *workload,
	    const struct actor *actor, struct request *request);

/* The coverage has a single key, unless the workload is set or register. */
const struct coverage *workload_coverage(const struct workload *workload);
void	workload_name_key(const struct workload *workload, uint64_t key,
	    char name[WORKLOAD_KEY_MAX]);

/* After a complete round: do the nodes agree, and is no item missing? */
bool	workload_has_settled(const struct workload *workload);

/* This number grows when a final read covers a new key or finds a new item. */
uint64_t workload_progress(const struct workload *workload);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_H */
