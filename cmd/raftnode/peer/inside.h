/*
 * inside: the functions that the files of peer/ share.  arg is a struct peers.
 */
#ifndef CMD_RAFTNODE_PEER_INSIDE_H
#define CMD_RAFTNODE_PEER_INSIDE_H

#include "cmd/raftnode/consensus/die.h"
#include "peer.h"

/* Take over the stream, and return a socket whose data goes to it, or -1. */
int	bridge_open(struct stream *far, uint64_t to);

/*
 * Forward the data that was just written, without waiting for the event loop.
 */
void	bridge_forward_now(uint64_t to);

bool	bridge_exists(uint64_t to);

/* Where a connection goes, and what it is for. */
struct route {
	uint64_t to;
	enum hello_kind kind;
	char address[CLUSTER_ADDRESS_MAX];
};

/* Takes a stream whose hello has been written. */
void	standby_add(const struct route *route, struct stream *stream);

/* Mark the connection of this route as wanted; false if there is none. */
bool	standby_mark_wanted(const struct route *route);

/* Hand a ready connection over to the caller, or return NULL. */
struct stream	*standby_take(const struct route *route);

/*
 * Close the connections that were neither added nor kept since the last call.
 */
void	standby_close_unwanted(void);
void	standby_close_all(void);

/* Keep the addresses of members and the connections to voters ready. */
void	call_preconnect_to_voters(const struct peers *peers);

/* Return a socket for libraft's messages, or -1 if the node is unreachable. */
int	call_open_raft_socket(const struct peers *peers, uint64_t to);

/* Copy the address at which that node would be called now. */
void	call_find_address(const struct peers *peers, uint64_t id,
	    char address[CLUSTER_ADDRESS_MAX]);

/* Remember an address that a node has announced; our log may lack it. */
void	call_remember_address(const struct peers *peers, uint64_t id,
	    const char *address);

void	transport_wrap_io(struct raft_io *io);

void	announce_to_silent_members(struct peers *peers);

/* Parse and remember an announcement such as "n4=tcp:HOST:PORT". */
bool	announce_receive_address(const struct peers *peers,
	    const struct resp_arg *member);

void	snapshot_transfer_fetch(void *arg, uint64_t from,
	    const struct state_record *record);

/* Append one slice of a state file as a reply.  Return 0, or -1 with ENOMEM. */
int	snapshot_transfer_serve_slice(struct peers *peers, uint64_t index,
	    uint64_t at, struct buf *out);
void	snapshot_transfer_check_timeouts(void);

bool	peer_query_send(void *arg, uint64_t to,
	    const struct consensus_question *question);
void	peer_query_cancel(void *arg, enum consensus_topic topic);

void	receive_adopt_connection(struct peers *peers, uint64_t id,
	    struct stream *stream);
void	receive_stop(void);

#endif /* CMD_RAFTNODE_PEER_INSIDE_H */
