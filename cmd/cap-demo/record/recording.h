/*
 * recording: every operation of an experiment, and what the net did meanwhile.
 * It is plain data, without descriptors or processes, so a test can make one.
 *
 * Time:    nanoseconds of CLOCK_MONOTONIC since the load began; one process,
 *          one clock.  due is when an operation should have begun, start when
 *          it was sent, end when its answer was there.
 */
#ifndef CMD_CAP_DEMO_RECORD_RECORDING_H
#define CMD_CAP_DEMO_RECORD_RECORDING_H

#include "partition_facts.h"
#include "cmd/cap-demo/base/options.h"
#include "cmd/cap-demo/store/abd.h"
#include "cmd/cap-demo/store/regwire.h"

/* MOVED: under the second partition of --amnesia. */
enum phase { BEFORE, DURING, MOVED, AFTER, FINAL, PHASES };

/* What a key is for; register keys come first. */
enum class { STRONG_KEYS, EVENTUAL_KEYS, MIXED_KEYS, REGISTERS,
    SET_KEYS = REGISTERS, COUNTER_KEYS, CLASSES };

#define LEVELS		2		/* enum regwire_level */
#define KEYS_MAX	16
#define PROBE_KEYS	2		/* of each level */
#define NEVER		INT64_MAX
#define NO_VALUE	UINT32_MAX	/* a read that found something else */

struct key {
	char name[40];			/* as we call it */
	char stored[40];		/* as the store does, new in each run */
	enum class class;
	enum regwire_level level;	/* of sets and counters */
};

struct rec {
	int64_t due, start, end;	/* end is NEVER while open */
	int64_t first_read;		/* by an eventual read, or NEVER */
	struct stamp stamp;		/* of what was written or read */
	/* Eventual: how many writes of each replica it includes; see dvv.h. */
	uint32_t context[DVV_NODES_MAX + 1];
	uint32_t value;			/* 0 nil, else of record value - 1 */
	uint32_t session, process;
	uint8_t key, node, phase, level, outcome, rounds, reason, siblings;
	bool put, done, modify;		/* modify: of a read-modify-write */
	bool roaming;			/* its client goes to any replica */
	bool late;			/* its answer waited for healing */
	bool suspended;			/* its time includes a stop of ours */
	bool torn;			/* a read of pieces of values */
	/* Of an acknowledged write: */
	bool replaced;			/* somebody saw it and wrote over it */
	bool current;			/* read at the end */
	bool read;			/* ever */
};

/* Commands that exited with 0, but printed something unexpected. */
struct strange {
	size_t cnt;
	char text[61];			/* of the first one */
};

struct recording {
	const struct options *o;
	struct facts net;
	int64_t load_ns;		/* probe: when its first attempts ended */
	int64_t cut_ns, heal_ns, end_ns;	/* the phases */
	int64_t moved_ns;			/* if erased */
	int64_t healed_ns, converged_ns;	/* -1: did not */
	struct key keys[KEYS_MAX];
	size_t keys_cnt;
	struct rec *recs;
	size_t recs_cnt, recs_cap;
	size_t skipped;			/* could not begin in time */
	struct strange strange_gets[LEVELS], strange_puts[LEVELS];
	uint32_t sessions_cnt;
	bool erased;			/* --amnesia found a replica for it */
	uint64_t sync_bytes;		/* from healing until equal */
	uint64_t declined;
	bool equal_digests;		/* at the very end */
	bool differ[LEVELS];		/* probe: whose keys were not equal */
	/* Final contents of sets and counters, per key. */
	char *final[KEYS_MAX];
};

extern const char *const phase_names[], *const side_names[],
    *const level_names[], *const class_names[];

/* A new record, not yet begun; moves the others. */
struct rec	*recording_add(struct recording *r, int64_t due,
    enum phase phase);
void	recording_release(struct recording *r);

/* Is the store not ours? */
static inline bool
is_probe(const struct recording *r)
{
	return r->o->nodes_cnt > 0;
}

/* When the phase DURING ended. */
static inline int64_t
during_end(const struct recording *r)
{
	return r->erased ? r->moved_ns : r->heal_ns;
}

static inline bool
rec_answered(const struct rec *c)
{
	return c->done && c->outcome == ABD_OK;
}

/* Does it count as available?  After judge_late(). */
static inline bool
rec_in_time(const struct rec *c)
{
	return rec_answered(c) && !c->late;
}

static inline bool
rec_is_register(const struct recording *r, const struct rec *c)
{
	return r->keys[c->key].class < REGISTERS;
}

/* Did a read of a register return one of the values of this run? */
static inline bool
rec_found(const struct recording *r, const struct rec *c)
{
	return !c->put && rec_answered(c) && rec_is_register(r, c) &&
	    c->value != 0 && c->value != NO_VALUE;
}

/* And was it never written to this key? */
static inline bool
rec_mixed_up(const struct recording *r, const struct rec *c)
{
	return rec_found(r, c) && (!r->recs[c->value - 1].put ||
	    r->recs[c->value - 1].key != c->key);
}

/* Only a read that found no value, or one of its key, is fresh or stale. */
static inline bool
rec_is_read(const struct recording *r, const struct rec *c)
{
	return !c->put && rec_answered(c) && rec_is_register(r, c) &&
	    c->value != NO_VALUE && !rec_mixed_up(r, c);
}

#endif /* CMD_CAP_DEMO_RECORD_RECORDING_H */
