/*
 * sim_serve: raftnode's serve/ in a simulated process.  Both have a struct
 * node, so no file includes both serve.h and sim.h; they meet here.
 */
#ifndef TESTS_RAFT_SIM_SERVE_H
#define TESTS_RAFT_SIM_SERVE_H

#include "cmd/raftnode/consensus/consensus.h"
#include "cmd/raftnode/net/stream.h"
#include "cmd/raftnode/state/resp.h"

struct server;

struct server_hooks {
	/* The node is about to apply an entry, or to answer a linear read. */
	void (*applies)(const void *entry, size_t len);
	void (*reads)(const struct resp_arg *argv);
	/* server_run_scripts() has work to do. */
	void (*scripts_wait)(void);
};

/* Fills host->user.  all has the number of this node, and every address. */
struct server	*server_open(const struct cluster *all,
		    const struct server_hooks *hooks,
		    struct consensus_host *host);
void	server_start(struct server *server, struct consensus *consensus);
/* True: the node has set its timer for a turn in CONSENSUS_HOLD_MS. */
bool	server_turn(struct server *server);
void	server_accept(struct server *server, struct stream *stream, bool peer);
/* If the node serves, it makes a write for which nobody waits. */
void	server_propose(struct server *server, const struct resp_arg *argv,
	    size_t argc);

/*
 * There is no Lua, and the text of a script is ignored.  "EVAL text 1 key n"
 * acts as INCRBY, and "EVAL text 0 n" returns n.
 */
void	server_run_scripts(struct server *server);

#endif /* TESTS_RAFT_SIM_SERVE_H */
