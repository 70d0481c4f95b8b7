/* load: send operations to a store as they fall due, and record them. */
#ifndef CMD_CAP_DEMO_LOAD_LOAD_H
#define CMD_CAP_DEMO_LOAD_LOAD_H

#include <stdio.h>

#include "cmd/cap-demo/net/net.h"
#include "cmd/cap-demo/record/recording.h"
#include "lib/base/clock.h"

struct run;

/* A driver carries out operations, on our replicas or on the user's store. */
struct driver {
	/* The limit on concurrent operations. */
	size_t open_max;
	/* Choose the key, node and kind of a new operation. */
	void (*choose)(struct run *run, struct op *op);
	/* Start the operation.  It counts in run->open_cnt until it is done. */
	void (*begin)(struct run *run, struct op *op);
	/* Wait for answers until the deadline at most, and record them. */
	void (*await_answers)(struct run *run, int64_t until_ns);
};

struct clients {
	/* This is private to client_operation.c. */
	struct session *sessions;
	size_t sessions_cap;
	/* The next unused process number for lincheck's history. */
	uint32_t next_process;
	size_t first_open;		/* All earlier operations are done. */
	int64_t next_expiry_ns, next_digests_ns;
};

struct digests {
	int64_t asked_at;
	/* Bit n is set once replica n replied. */
	uint32_t answered;
	struct regwire_info infos[DVV_NODES_MAX + 1];
	/* The bytes that replicas had sent to reconcile before healing. */
	uint64_t synced_before;
	/* We no longer measure how long the replicas take to converge. */
	bool watch_ended;
	/* Clients began to write again before the replicas had converged. */
	bool writes_resumed;
};

struct run {
	const struct options *options;
	const struct driver *driver;
	struct net net;
	uint64_t random;
	struct mono start;		/* The time when the load began. */
	int64_t next_due, next_progress;
	enum phase phase;		/* The current phase; never FINAL. */
	/* The number of operations in flight. */
	size_t open_cnt;
	struct recording recording;
	/* The last two members are used only with our own replicas. */
	struct clients clients;
	struct digests digests;
};

/* --- load.c: the schedule ------------------------------------------------- */

void	load_init(struct run *run, const struct options *options);
/* Return a pseudo-random number below the bound, and advance *random. */
uint64_t	draw_below(uint64_t *random, uint64_t bound);
void	load_add_key(struct run *run, const char *name, enum key_class class,
	    enum regwire_level level);
/*
 * Parse a register's value, such as "v17", and return its number.  Return
 * FOREIGN_VALUE if the text does not name an operation of this run.
 */
uint32_t	load_parse_write_id(const struct run *run,
	    const unsigned char *text);
/* Return the nanoseconds since the load began. */
int64_t	load_now_ns(const struct run *run);
void	load_start_clock(struct run *run, const struct driver *driver);
/* Return the time when we last continued after a stop, such as ^Z, or 0. */
int64_t	load_last_sigcont_ns(const struct run *run);
/* Mark the operation as done at the current time. */
void	load_mark_op_done(const struct run *run, struct op *op);
/* Start operations as they fall due, and return at until_ns. */
void	load_run_until(struct run *run, int64_t until_ns, enum phase phase);
/*
 * Start, or count as skipped, the operations that are still due at the end of a
 * load.  After ^Z there can be many.
 */
void	load_start_overdue(struct run *run, int64_t until_ns, enum phase phase);
/* Wait at most limit_ns for the open operations.  Any that remain stay open. */
void	load_drain(struct run *run, int64_t limit_ns);
/*
 * Read or write every key at every node, and wait for the answers.  Return the
 * index of the first of these operations.
 */
size_t	load_access_all_keys(struct run *run, enum phase phase, bool is_put,
	    int64_t limit_ns);

/* --- operations on our own replicas; see inside.h ------------------------- */

void	clients_define_keys(struct run *run);
/*
 * Wait until all replicas reach each other.  Before that, they may refuse
 * strong operations.
 */
void	clients_wait_replicas_linked(struct run *run);
/*
 * Call this after a change of the delay, with the longer of the old and the new
 * round trip.  A longer delay leaves a gap between the answers to pings, which
 * a replica can take for a partition.  With a shorter one, new messages wait
 * behind the old ones.  Both effects are over when this function returns.
 */
void	clients_wait_two_round_trips(struct run *run, int64_t round_trip_ns);
/* Prepare the load on our replicas, and start the run's clock. */
void	clients_begin(struct run *run);
/*
 * Record how many bytes the replicas have sent to reconcile before healing.
 * The load continues meanwhile.
 */
void	clients_record_sync_bytes(struct run *run, enum phase phase);
/*
 * Poll the replicas until their digests are equal, for about 10 s at most.
 * Exit if something other than the experiment has kept the replicas apart.
 */
void	clients_wait_converged(struct run *run);
void	clients_end(struct run *run);

/* --- probe_commands.c: operations on the user's store --------------------- */

/* Prepare to run the user's commands, and start the run's clock. */
void	commands_init_driver(struct run *run);
/* End all commands.  Until then, we must start no other child. */
void	commands_kill_all(void);

/* --- live_availability_chart.c -------------------------------------------- */

void	timeline_draw(const struct run *run, int64_t now);

#endif /* CMD_CAP_DEMO_LOAD_LOAD_H */
