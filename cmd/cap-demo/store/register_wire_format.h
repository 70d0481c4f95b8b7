/*
 * register_wire_format: the wire format between cap-demo's replicas and their
 * clients.
 *
 * Source:  cap-demo-wire(5) defines the format.
 * Layout:  A frame has a length, CRC-32C, version, type, sender, id and body,
 *          all little-endian.
 * Safety:  Input is not trusted.  A frame is accepted only if it is complete,
 *          and its checksum and all lengths inside it are right.
 * Errors:  Functions return -1 with errno: EBADMSG for a malformed frame,
 *          EPROTONOSUPPORT for another version, EMSGSIZE for a key or value
 *          that is too long, or ENOMEM.
 * Memory:  A decoded message owns its entry, which regwire_release() frees.
 *          Its key and value point into the input bytes.
 */
#ifndef CMD_CAP_DEMO_STORE_REGISTER_WIRE_FORMAT_H
#define CMD_CAP_DEMO_STORE_REGISTER_WIRE_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dotted_version_vector.h"
#include "lib/base/buf.h"

#define REGWIRE_FRAME_MAX	(2U << 20)	/* bytes after the length */
#define REGWIRE_KEY_MAX		255		/* bytes */
#define REGWIRE_BUCKETS		64		/* hashes in a DIGEST message */

enum regwire_type {
	REGWIRE_PING = 1, REGWIRE_PONG,
	REGWIRE_QUERY, REGWIRE_STATE,
	REGWIRE_STORE, REGWIRE_STORED,
	REGWIRE_SYNC, REGWIRE_DIGEST,
	REGWIRE_GET, REGWIRE_PUT, REGWIRE_RESULT,
	REGWIRE_STATUS, REGWIRE_INFO,
	REGWIRE_TYPES
};

enum regwire_level { REGWIRE_STRONG, REGWIRE_EVENTUAL };

enum regwire_reason {
	REGWIRE_NO_REASON,
	REGWIRE_NO_MAJORITY,		/* too few replicas seen lately */
	REGWIRE_TIMEOUT,
	REGWIRE_BUSY,			/* too many operations at once */
	REGWIRE_SKEW,			/* a clock is too far ahead */
	REGWIRE_REASONS
};

struct regwire_info {
	uint64_t digest;		/* A hash of all keys and entries. */
	uint64_t keys;
	/* Versions dropped while reconciling. */
	uint64_t discarded;
	uint64_t sync_bytes;		/* Bytes sent to reconcile replicas. */
	/* The number of entries refused because their clock was far ahead. */
	uint64_t declined;
	/* Bit n is set if replica n is the sender, or answered it recently. */
	uint32_t reachable;
};

struct regwire_msg {
	enum regwire_type type;
	/* The sending replica; 0 is a client. */
	uint16_t from;
	uint64_t id;
	const unsigned char *key, *value;
	size_t key_len, value_len;
	/* The outcome is an enum abd_outcome. */
	uint8_t level, outcome, rounds, reason;
	bool accepted, has_context;
	uint32_t wait_ms;
	uint64_t context[DVV_NODES_MAX + 1];
	struct stamp stamp;
	/* A message that is only encoded may share another owner's entry. */
	struct dvv entry;
	uint64_t digest[REGWIRE_BUCKETS];
	struct regwire_info info;
};

/* Encode the message, and append its frame to out. */
int	regwire_encode(struct buf *out, const struct regwire_msg *msg);

/*
 * Decode the first frame in data.  Return 1 and its length in *used, 0 if more
 * bytes are needed, and -1 on error.
 */
int	regwire_decode(const unsigned char *data, size_t len,
	    struct regwire_msg *msg, size_t *used);
void	regwire_release(struct regwire_msg *msg);

/* Encode one entry, in the form that frames and a replica's log share. */
int	regwire_encode_entry(struct buf *out, const struct dvv *entry);
/* Decode an entry of exactly len bytes into *entry, which must be empty. */
int	regwire_decode_entry(const unsigned char *data, size_t len,
	    struct dvv *entry);

const char *regwire_reason_name(unsigned int reason);

#endif /* CMD_CAP_DEMO_STORE_REGISTER_WIRE_FORMAT_H */
