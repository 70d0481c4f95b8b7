/* load: send operations to a store as they fall due, and record them. */
#ifndef CMD_CAP_DEMO_LOAD_LOAD_H
#define CMD_CAP_DEMO_LOAD_LOAD_H

#include <stdio.h>

#include "cmd/cap-demo/net/net.h"
#include "cmd/cap-demo/record/recording.h"
#include "lib/base/clock.h"

struct run;

/* How operations are done at a kind of store. */
struct driver {
	size_t open_max;		/* operations at once */
	/* Choose what the operation of a new record asks of whom. */
	void (*choose)(struct run *r, struct rec *c);
	/* Begin it.  In r->open until its record is done. */
	void (*begin)(struct run *r, struct rec *c);
	/* Take answers, and wait for some at most until then. */
	void (*turn)(struct run *r, int64_t until);
};

struct clients {
	struct session *sessions;	/* Only operation.c looks inside. */
	size_t sessions_cap;
	uint32_t processes;		/* The next process of the history. */
	size_t first_open;		/* All earlier records are done. */
	int64_t next_sweep, next_watch;
};

struct digests {
	int64_t asked_at;
	uint32_t answered;		/* A bit for each replica. */
	struct regwire_info infos[DVV_NODES_MAX + 1];
	uint64_t synced_before;		/* Bytes, until the healing. */
	bool watched;			/* The wait for equality is over. */
	bool resumed;			/* Writes began again before that. */
};

struct run {
	const struct options *o;
	const struct driver *driver;
	struct net net;
	uint64_t random;
	struct mono zero;		/* when the load began */
	int64_t next_due, next_progress;
	enum phase phase;		/* of the load; never FINAL */
	size_t open;			/* operations that are not done */
	struct recording seen;
	/* These two serve only our own replicas. */
	struct clients clients;
	struct digests digests;
};

/* --- load.c: the schedule -------------------------------------------- */

void	load_init(struct run *r, const struct options *o);
uint64_t	draw(uint64_t *random, uint64_t below);
void	load_key(struct run *r, const char *name, enum class class,
	    enum regwire_level level);
/* What a register's text names: a record's number plus one, 0, NO_VALUE. */
uint32_t	load_value(const struct run *r, const unsigned char *text);
int64_t	run_now(const struct run *r);
void	load_begin(struct run *r, const struct driver *driver);
/* When we last continued after a stop, such as ^Z, or 0. */
int64_t	load_listening_since(const struct run *r);
void	load_done(const struct run *r, struct rec *c);	/* it ends now */
/* Operations as they fall due, until this time; returns then. */
void	load_until(struct run *r, int64_t until_ns, enum phase phase);
/* When a load ends, after ^Z for example: start or count what is overdue. */
void	load_rest(struct run *r, int64_t until_ns, enum phase phase);
/* Wait for what is open, at most this long; then it stays open. */
void	load_drain(struct run *r, int64_t limit_ns);
/* Read or write every key at every node, and wait; the first record. */
size_t	load_every(struct run *r, enum phase phase, bool put,
	    int64_t limit_ns);

/* --- clients.c, choice.c: operations at our own replicas ------------- */

void	clients_keys(struct run *r);
/* Until all replicas see all: before that, strong operations are refused. */
void	clients_wait_seen(struct run *r);
/*
 * Call this after a change of the delay, with the longer of the old and the new
 * round trip.  A longer delay leaves a gap between the answers to pings, which
 * a replica can take for a partition.  With a shorter one, new messages wait
 * behind the old ones.  Both effects are over when this function returns.
 */
void	clients_wait_settled(struct run *r, int64_t round_trip_ns);
void	clients_begin(struct run *r);	/* time begins */
/* Note what has been sent to reconcile so far; the load goes on meanwhile. */
void	clients_before_heal(struct run *r, enum phase phase);
/* Ask all for their digests until they are equal, or it is hopeless.  Exits if
 * something other than the experiment has kept the replicas apart. */
void	clients_converge(struct run *r);
void	clients_end(struct run *r);

/* --- commands.c: operations at a store that is not ours -------------- */

void	commands_begin(struct run *r);	/* time begins */
/* End all commands.  Until then, we must start no other child. */
void	commands_end(void);

/* --- timeline.c ------------------------------------------------------ */

void	timeline_draw(const struct run *r, int64_t now);

#endif /* CMD_CAP_DEMO_LOAD_LOAD_H */
