/*
 * recording: every operation of an experiment, and the state of the net.  It is
 * plain data, without descriptors or processes, so a test can make one.
 *
 * Time:    Times are nanoseconds since the load began, on the CLOCK_MONOTONIC
 *          of one process.  An operation is scheduled for the time due, sent at
 *          start, and answered at end.
 */
#ifndef CMD_CAP_DEMO_RECORD_RECORDING_H
#define CMD_CAP_DEMO_RECORD_RECORDING_H

#include "partition_facts.h"
#include "cmd/cap-demo/base/options.h"
#include "cmd/cap-demo/store/abd_quorum.h"
#include "cmd/cap-demo/store/register_wire_format.h"

/*
 * The phases are relative to the partition.  MOVED is the second partition of
 * --amnesia, and FINAL has the reads of every key after the load.
 */
enum phase { BEFORE, DURING, MOVED, AFTER, FINAL, PHASES };

/* The use of a key.  Classes below REGISTERS are plain read/write registers. */
enum key_class { STRONG_KEYS, EVENTUAL_KEYS, MIXED_KEYS, REGISTERS,
    SET_KEYS = REGISTERS, COUNTER_KEYS, CLASSES };

#define LEVELS		2		/* strong and eventual */
#define KEYS_MAX	16
#define PROBE_KEYS	2		/* probe's keys for each level */
#define NEVER		INT64_MAX
/* The value of a read that returned text which this run never wrote. */
#define FOREIGN_VALUE	UINT32_MAX

struct key {
	char name[40];			/* The key's name in our output. */
	/* The key's name in the store, which is different in each run. */
	char stored[40];
	enum key_class class;
	/* The level of its operations; on a mixed key, the load varies it. */
	enum regwire_level level;
};

/* One read or write, from its scheduling to its outcome. */
struct op {
	int64_t due, start, end;	/* end is NEVER until it is done. */
	/*
	 * The time when an eventual read first returned this write, or
	 * NEVER.
	 */
	int64_t first_read;
	/*
	 * The stamp of the version written or read.  For a get of probe, hlc
	 * holds a hash of the command's first line of output.
	 */
	struct stamp stamp;
	/*
	 * For an eventual operation, the number of writes of each replica that
	 * it has seen; see dotted_version_vector.h.
	 */
	uint32_t context[DVV_NODES_MAX + 1];
	/*
	 * The value written or read, which is the index of its write plus 1.  A
	 * read can also give 0 for an empty key, or FOREIGN_VALUE.
	 */
	uint32_t value;
	uint32_t session, process;
	uint8_t key, node, phase, level, outcome, rounds, reason, siblings;
	/* modify is set in both halves of a read-modify-write. */
	bool is_put, done, modify;
	bool roaming;			/* Its client may use any replica. */
	bool late;			/* The partition held up its answer. */
	/* cap-demo was stopped, as by ^Z, between due and end. */
	bool suspended;
	/* The read returned pieces of values. */
	bool torn;
	/* The remaining flags describe a write. */
	bool replaced;			/* A later write saw and replaced it. */
	bool is_final;			/* A final read returned it. */
	bool was_read;			/* Some read returned it. */
};

/* Commands that exited with 0, but printed something unexpected. */
struct unexpected_output {
	size_t cnt;
	char text[61];			/* The first such output. */
};

struct recording {
	const struct options *options;
	struct facts facts;
	/* The time when probe ended its warm-up and began the real load. */
	int64_t load_ns;
	/* The ends of the phases BEFORE, DURING (or MOVED) and AFTER. */
	int64_t cut_ns, heal_ns, end_ns;
	/* The start of MOVED, if erased is set. */
	int64_t moved_ns;
	/*
	 * The time of healing, and how long the replicas then took to become
	 * equal.  Each is -1 if it did not happen or was not measured.
	 */
	int64_t healed_ns, converged_ns;
	struct key keys[KEYS_MAX];
	size_t keys_cnt;
	struct op *ops;
	size_t ops_cnt, ops_cap;
	/* The number of operations that could not be started in time. */
	size_t skipped;
	struct unexpected_output unexpected_gets[LEVELS];
	struct unexpected_output unexpected_puts[LEVELS];
	uint32_t sessions_cnt;
	bool erased;			/* --amnesia has erased a replica. */
	/* The bytes that replicas sent to reconcile after healing. */
	uint64_t sync_bytes;
	/* The entries that replicas refused because of --max-skew. */
	uint64_t declined;
	/* The nodes agreed at the last check. */
	bool nodes_agree;
	/* For probe, the nodes disagreed on a key of this level at the end. */
	bool nodes_differ[LEVELS];
	/* Final contents of sets and counters, per key. */
	char *final_values[KEYS_MAX];
};

extern const char *const phase_names[], *const side_names[],
    *const level_names[], *const class_names[];

/*
 * Append an operation that has not begun yet.  This invalidates pointers to the
 * other operations.
 */
struct op	*recording_add_op(struct recording *recording, int64_t due,
    enum phase phase);
void	recording_release(struct recording *recording);

/* Was the experiment run on the user's store, rather than on our replicas? */
static inline bool
is_probe(const struct recording *recording)
{
	return recording->options->nodes_cnt > 0;
}

/* Return the time when the phase DURING ended. */
static inline int64_t
partition_end_ns(const struct recording *recording)
{
	return recording->erased ? recording->moved_ns : recording->heal_ns;
}

static inline bool
op_succeeded(const struct op *op)
{
	return op->done && op->outcome == ABD_OK;
}

/*
 * Does the operation count as available?  Call
 * judge_mark_late_answers() first.
 */
static inline bool
op_succeeded_in_time(const struct op *op)
{
	return op_succeeded(op) && !op->late;
}

static inline bool
op_is_on_register(const struct recording *recording, const struct op *op)
{
	return recording->keys[op->key].class < REGISTERS;
}

/* Did a read of a register return one of the values of this run? */
static inline bool
op_read_known_value(const struct recording *recording, const struct op *op)
{
	return !op->is_put && op_succeeded(op) &&
	    op_is_on_register(recording, op) && op->value != 0 &&
	    op->value != FOREIGN_VALUE;
}

/* Did a read return a value of this run that was never written to its key? */
static inline bool
op_read_value_of_other_key(const struct recording *recording,
    const struct op *op)
{
	return op_read_known_value(recording, op) &&
	    (!recording->ops[op->value - 1].is_put ||
	    recording->ops[op->value - 1].key != op->key);
}

/*
 * Can this operation be judged fresh or stale?  It must be a successful read
 * that found the register empty, or with a value written to that key.
 */
static inline bool
op_is_valid_read(const struct recording *recording, const struct op *op)
{
	return !op->is_put && op_succeeded(op) &&
	    op_is_on_register(recording, op) && op->value != FOREIGN_VALUE &&
	    !op_read_value_of_other_key(recording, op);
}

#endif /* CMD_CAP_DEMO_RECORD_RECORDING_H */
