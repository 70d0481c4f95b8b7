/*
 * message_decode: validate and decode the Raft messages of a peer.  This
 * replaces libraft's reader, which trusts every length and count.  Anything
 * that libraft 0.22 would not have written is refused.
 *
 * Source:  what libraft 0.22 sends; raft-wire(5), "Messages".
 * Errors:  A malformed message gives -1, and leaves nothing to free.
 */
#ifndef CMD_RAFTNODE_PEER_MESSAGE_DECODE_H
#define CMD_RAFTNODE_PEER_MESSAGE_DECODE_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

#define MESSAGE_PREAMBLE	16U
#define MESSAGE_HEADER_MAX	65536U
#define MESSAGE_PAYLOAD_MAX	(UINT64_C(256) << 20)
/* A single entry may be larger, because release 0.1 could log such entries. */
#define MESSAGE_ENTRY_MAX	(UINT64_C(1280) << 20)

/* Set *len to the length of the header that follows the preamble. */
int	message_decode_preamble(const unsigned char p[MESSAGE_PREAMBLE],
	    size_t *len);

/*
 * Decode a header from the node with the id from.  *payload_len bytes follow;
 * if that is 0, the message is complete.
 */
int	message_decode_header(const unsigned char p[MESSAGE_PREAMBLE],
	    const unsigned char *header, size_t len, uint64_t from,
	    struct raft_message *message, size_t *payload_len);

/* Attach a payload from raft_malloc().  On success the message owns it. */
int	message_attach_payload(struct raft_message *message,
	    unsigned char *payload);

/* Free a decoded header whose payload was never attached. */
void	message_free_header(struct raft_message *message);

#endif /* CMD_RAFTNODE_PEER_MESSAGE_DECODE_H */
