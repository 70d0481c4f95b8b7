/*
 * frame: find where the messages in a stream of bytes end.
 *
 * Source:  RESP2 and RESP3 (https://redis.io/docs/reference/protocol-spec/).
 * Errors:  EBADMSG: the stream does not have this framing; the caller passes
 *          the rest on as it is.  Nothing is allocated.
 */
#ifndef CMD_PARTSIM_WIRE_FRAME_H
#define CMD_PARTSIM_WIRE_FRAME_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/netctl/netctl.h"

/* The most bytes in one message. */
#define FRAME_LEN_MAX	1048576U
/* The deepest nesting of RESP aggregates. */
#define FRAME_DEPTH_MAX	32U

/* The progress of the search for the end of a message.  It starts zeroed. */
struct frame_scan {
	size_t at;
	/* The number of open RESP aggregates. */
	size_t depth;
	/* The items that each open aggregate still needs. */
	int64_t left[FRAME_DEPTH_MAX];
};

/*
 * Return the length of the first message in data, and reset the scan.  Return 0
 * if the message is incomplete; call again once more bytes are appended.  On
 * error, return -1 with EBADMSG or EMSGSIZE.
 */
ssize_t	frame_find_end(enum netctl_frame kind, struct frame_scan *scan,
	    const unsigned char *data, size_t len);

/*
 * Flip one bit of a complete message without damaging its framing.  The random
 * number pick selects the bit.  Return 0, or -1 with ENOMSG if the message has
 * no content to change.
 */
int	frame_corrupt(enum netctl_frame kind, unsigned char *data,
	    size_t len, uint64_t pick);

#endif /* CMD_PARTSIM_WIRE_FRAME_H */
