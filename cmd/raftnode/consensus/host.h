/*
 * host: what a struct consensus is given, and how the results come back.  raftnode fills
 * the three parts in disk/, peer/ and serve/.  Each function gets the arg of its part.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_HOST_H
#define CMD_RAFTNODE_CONSENSUS_HOST_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/clock.h"
#include "lib/raft/cluster_file.h"

#define CONSENSUS_SEGMENT	(4U << 20)	/* libraft's log grows by so much */

struct consensus;
struct fsm;
struct raft_io;
struct raft_message;
struct raft_tracer;

/* --- the disk ------------------------------------------------------------ */

/* Stands for a file of the state in libraft's snapshots. */
struct state_record {
	uint64_t index;		/* in the file's name */
	uint64_t applied;	/* the last entry that is in it */
	uint64_t len, check;
};

/* Small files beside the log; raft-wire(5). */
enum consensus_note { NOTE_LAST, NOTE_JOINING, NOTES };

struct consensus_disk {
	void *arg;
	const char *name;		/* of the log, for messages */
	const struct cluster *cluster;	/* who this node is */
	uint64_t added_term;		/* see cluster_term_read() */
	struct raft_io *io;		/* also ticks and sends; wrapped in place */
	struct raft_tracer *tracer;	/* or NULL */
	bool trace_all;			/* the routine of each entry, too */

	/* The length that was read; -1: there is no such note. */
	ssize_t (*note_read)(void *arg, enum consensus_note note, void *data,
	    size_t len);
	/* 0, or -1 with errno.  A length of 0 removes the note. */
	int (*note_write)(void *arg, enum consensus_note note, const void *data,
	    size_t len, bool sync);
	void (*started)(void *arg);	/* store that as the state of cluster */
	void (*adopted)(void *arg);	/* a recovered log is this cluster's now */
	bool (*has_room)(void *arg);	/* for another segment */
	void (*failed)(void *arg);	/* end the node; does not return */

	/* Begin to store f as it is now; consensus_saved() follows if true. */
	bool (*save)(void *arg, struct fsm *f, uint64_t index, uint64_t applied);
	/* libraft has stored the record: older files can go. */
	void (*recorded)(void *arg, const struct state_record *r);
	struct fsm *(*load)(void *arg, const struct state_record *r);	/* or end */
	void (*discard)(void *arg, struct fsm *f);
};

void	consensus_saved(struct consensus *c, const struct state_record *r); /* or NULL */

/* --- the other nodes ----------------------------------------------------- */

/* Questions of two numbers, with one as the answer; raft-wire(5). */
enum consensus_topic { ASK_CONFIRM, ASK_LEVEL, ASK_DIGEST, ASK_TOPICS };

struct consensus_question {
	enum consensus_topic topic;
	uint64_t first, second;
};

#define ANSWER_LOST	INT64_MIN		/* the connection has ended */
#define ANSWER_UNKNOWN	(INT64_MIN + 1)		/* an older node lacks the topic */

struct consensus_net {
	void *arg;
	/* False: not sent.  Otherwise consensus_answered() may follow. */
	bool (*ask)(void *arg, uint64_t to, const struct consensus_question *q);
	/* No earlier question of this topic is answered any more. */
	void (*hang_up)(void *arg, enum consensus_topic topic);
	/* Copy a state to this disk; consensus_fetched() follows, perhaps at once. */
	void (*fetch)(void *arg, uint64_t from, const struct state_record *r);
};

void	consensus_receive(struct consensus *c, struct raft_message *m);	/* takes it */
/* The header of entries that are still arriving; m stays the caller's. */
void	consensus_receive_header(struct consensus *c, const struct raft_message *m);
void	consensus_hung_up(struct consensus *c, uint64_t id);	/* that node has */
int64_t	consensus_answer(struct consensus *c, const struct consensus_question *q);
void	consensus_answered(struct consensus *c, uint64_t from,
	    enum consensus_topic topic, int64_t answer);
void	consensus_fetched(struct consensus *c, struct fsm *f);	/* takes it; or NULL */

/* --- the clients --------------------------------------------------------- */

struct consensus_user {
	void *arg;
	/* Apply a committed entry to consensus_state(). */
	void (*apply)(void *arg, const void *entry, size_t len);
	void (*restored)(void *arg);	/* consensus_state() is another one */
	void (*snapshot)(void *arg, uint64_t applied);	/* one is on the disk */
	void (*serves)(void *arg);
	void (*deposed)(void *arg);	/* also if it has not led */
	void (*lost)(void *arg);	/* the submitted entry may still be applied */
	void (*confirmed)(void *arg);
	void (*overdue)(void *arg);
	bool (*busy)(void *arg);	/* would a transfer break off requests? */
	/* error is NULL, or begins with a word of raft-commands(7), "Errors". */
	void (*changed)(void *arg, void *ticket, const char *error);
	void (*stopped)(void *arg);
};

struct consensus_host {
	int64_t election_ms, heartbeat_ms;
	unsigned int snapshot_entries;
	unsigned int seed;		/* of election timeouts */
	uint64_t without;		/* bits of enum workaround; only tests set any */
	struct mono (*now)(void);
	struct consensus_disk disk;
	struct consensus_net net;
	struct consensus_user user;
};

#endif /* CMD_RAFTNODE_CONSENSUS_HOST_H */
