/*
 * host_callbacks: the callbacks through which consensus reaches the disk, the
 * network and the clients, and the functions that report their results.  disk/,
 * peer/ and serve/ each fill in one struct, whose arg is passed to its
 * callbacks.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_HOST_CALLBACKS_H
#define CMD_RAFTNODE_CONSENSUS_HOST_CALLBACKS_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/clock.h"
#include "lib/raft/cluster_file.h"

/* The size of one log segment, in bytes. */
#define CONSENSUS_SEGMENT	(4U << 20)

struct consensus;
struct fsm;
struct raft_io;
struct raft_message;
struct raft_tracer;

/* --- the disk ------------------------------------------------------------ */

/* libraft's snapshot holds only this record, which refers to a state file. */
struct state_record {
	uint64_t index;		/* The file is named state-INDEX. */
	uint64_t applied;	/* The last entry that the file includes. */
	uint64_t len, check;
};

/* Small files beside the log; raft-wire(5). */
enum consensus_note { NOTE_LAST, NOTE_JOINING, NOTES };

struct consensus_disk {
	void *arg;
	const char *name;	/* The log's name in error messages. */
	const struct cluster *cluster;	/* This node's cluster file. */
	uint64_t added_term;	/* The term in which this node was added. */
	/*
	 * libraft's storage, timer and sender; consensus wraps its methods in
	 * place.
	 */
	struct raft_io *io;
	struct raft_tracer *tracer;	/* The tracer may be NULL. */
	bool trace_all;		/* Trace routine replication too. */

	/* Return the number of bytes read, or -1 if the note does not exist. */
	ssize_t (*note_read)(void *arg, enum consensus_note note, void *data,
	    size_t len);
	/* Return 0, or -1 with errno.  A length of 0 removes the note. */
	int (*note_write)(void *arg, enum consensus_note note, const void *data,
	    size_t len, bool sync);
	/* Record in the cluster file that this node has started. */
	void (*started)(void *arg);
	/* Mark a recovered log as belonging to the new cluster. */
	void (*adopted)(void *arg);
	/* Is there disk space for another log segment? */
	bool (*has_room)(void *arg);
	void (*failed)(void *arg);	/* end the node; does not return */

	/*
	 * Start saving the current state.  If the result is true,
	 * consensus_on_state_saved() must follow.
	 */
	bool (*save)(void *arg, struct fsm *fsm, uint64_t index,
	    uint64_t applied);
	/*
	 * libraft has stored the record, so older state files can be deleted.
	 */
	void (*recorded)(void *arg, const struct state_record *record);
	/* Load a state file, or exit the process if that fails. */
	struct fsm *(*load)(void *arg, const struct state_record *record);
	void (*discard)(void *arg, struct fsm *fsm);
};

/* Report the result of disk.save.  The record is NULL if saving has failed. */
void	consensus_on_state_saved(struct consensus *c,
	    const struct state_record *record);

/* --- the other nodes ----------------------------------------------------- */

/*
 * A question to another node has two numbers, and its answer has one; see
 * raft-wire(5).
 */
enum consensus_topic { ASK_CONFIRM, ASK_LEVEL, ASK_DIGEST, ASK_TOPICS };

struct consensus_question {
	enum consensus_topic topic;
	uint64_t first, second;
};

#define ANSWER_LOST	INT64_MIN		/* the connection has ended */
#define ANSWER_UNKNOWN	(INT64_MIN + 1)	/* an older node lacks the topic */

struct consensus_net {
	void *arg;
	/*
	 * Send a question, or return false.  Its answer goes to
	 * consensus_on_answer().
	 */
	bool (*ask)(void *arg, uint64_t to,
	    const struct consensus_question *question);
	/* Cancel all open questions of this topic. */
	void (*hang_up)(void *arg, enum consensus_topic topic);
	/*
	 * Download a state file, then call consensus_on_state_fetched(),
	 * possibly at once.
	 */
	void (*fetch)(void *arg, uint64_t from,
	    const struct state_record *record);
};

/* Process a message from another node, and take over its memory. */
void	consensus_receive(struct consensus *c, struct raft_message *message);

/*
 * Process the header of an AppendEntries whose entries are still arriving.  The
 * message stays the caller's.
 */
void	consensus_receive_header(struct consensus *c,
	    const struct raft_message *message);

/* Report that our connection to the node with this id has ended. */
void	consensus_on_disconnect(struct consensus *c, uint64_t id);

int64_t	consensus_answer_question(struct consensus *c,
	    const struct consensus_question *question);
void	consensus_on_answer(struct consensus *c, uint64_t from,
	    enum consensus_topic topic, int64_t answer);

/* Take over the state that net.fetch has loaded; NULL means that it failed. */
void	consensus_on_state_fetched(struct consensus *c, struct fsm *fsm);

/* --- the clients --------------------------------------------------------- */

struct consensus_user {
	void *arg;
	/* Apply a committed entry to consensus_get_fsm(). */
	void (*apply)(void *arg, const void *entry, size_t len);
	/* A snapshot has replaced the state machine. */
	void (*restored)(void *arg);
	/* A snapshot up to this index is on the disk. */
	void (*snapshot)(void *arg, uint64_t applied);
	void (*serves)(void *arg);
	/* This node is not the leader now, whether or not it was before. */
	void (*deposed)(void *arg);
	/*
	 * The outcome of the submitted entry is unknown; it may still be
	 * applied.
	 */
	void (*lost)(void *arg);
	void (*confirmed)(void *arg);
	void (*overdue)(void *arg);
	/* Would a leadership transfer interrupt pending requests now? */
	bool (*busy)(void *arg);
	/*
	 * Report the result of consensus_request_change().  error is NULL on
	 * success, or begins with a word of raft-commands(7), "Errors".
	 */
	void (*changed)(void *arg, void *ticket, const char *error);
	void (*stopped)(void *arg);
};

struct consensus_host {
	int64_t election_ms, heartbeat_ms;
	unsigned int snapshot_entries;
	unsigned int seed;	/* The seed of the election timeouts. */
	/* A bit for each enum workaround to disable; only tests set any. */
	uint64_t without;
	struct mono (*now)(void);
	struct consensus_disk disk;
	struct consensus_net net;
	struct consensus_user user;
};

#endif /* CMD_RAFTNODE_CONSENSUS_HOST_CALLBACKS_H */
