/*
 * peer: connections between nodes, as the network of a struct consensus.  Each
 * begins in rpc_call.c or peer_accept().
 *
 * Layout:  raft-wire(5).
 * Threads: one struct peers in a process, on the thread of its loop.
 */
#ifndef CMD_RAFTNODE_PEER_PEER_H
#define CMD_RAFTNODE_PEER_PEER_H

#include <uv.h>

#include "cmd/raftnode/consensus/consensus.h"
#include "cmd/raftnode/disk/disk.h"
#include "cmd/raftnode/net/stream.h"
#include "cmd/raftnode/state/resp.h"
#include "lib/raft/hello.h"

/* The settings and callbacks of peer/, which the caller fills in. */
struct peers {
	uv_loop_t *loop;
	const struct disk *disk;
	struct consensus *consensus;
	bool links;
	int64_t heartbeat_ms;
	/* This takes over an incoming connection that will speak RESP. */
	void (*guest)(void *arg, struct stream *stream, enum hello_kind kind);
	void *arg;
};

struct raft_uv_transport	*peer_init_transport(struct peers *peers);

/* Fill host->net; host->disk has been opened with that transport. */
void	peer_init_callbacks(struct peers *peers, struct consensus_host *host);
void	peer_accept(struct peers *peers, int listener, bool tcp);
void	peer_run_periodic(struct peers *peers);
void	peer_stop(struct peers *peers);

/*
 * Append the answer to another node's question.  Return false if the question
 * is unknown or malformed.
 */
bool	peer_answer_question(struct peers *peers, const struct resp_arg *argv,
	    size_t argc, struct buf *out);

/* A call is an outgoing RESP connection to a node, which answers in order. */
struct call {
	struct peers *peers;
	uint64_t to;
	struct stream *stream;	/* NULL while the call is closed. */
	bool urgent;		/* a client waits: use a standby connection */
	int64_t received_ns;
	struct buf in;
	void (*answer)(struct call *call, const unsigned char *data,
	    size_t len);
	/*
	 * The connection has failed; call_close() does not cause this callback.
	 */
	void (*ended)(struct call *call, const char *why);
};

/*
 * Connect a closed call whose callbacks are set.  Return false if the node
 * cannot be reached.
 */
bool	call_open(struct call *call, struct peers *peers, uint64_t to);

/* Close the call, if it is open. */
void	call_close(struct call *call);

/* Queue a copy of the questions.  If sending fails, ended is called later. */
void	call_send(struct call *call, const struct buf *questions);
void	call_send_query(struct call *call, const char *word, uint64_t first,
	    uint64_t second);

/* Return the integer in an answer, or ANSWER_UNKNOWN for any other answer. */
int64_t	call_parse_number(const unsigned char *data, size_t len);

#endif /* CMD_RAFTNODE_PEER_PEER_H */
