/*
 * commit_record: the record beside the file of --into, as a structure and as
 * text.
 *
 * Layout:  qpop-into(5).
 * Errors:  0, or -1 with errno; never prints.
 */
#ifndef CMD_QPOP_SINK_INTO_COMMIT_RECORD_H
#define CMD_QPOP_SINK_INTO_COMMIT_RECORD_H

#include "lib/base/buf.h"
#include "lib/queue/queue.h"

#define LEDGER_TEXT_MAX	(16 << 20)

/* After a power cut a number can be used again, but not with the same epoch. */
struct ledger_range {
	uint64_t epoch;
	uint64_t first, last;
};

/* A zeroed struct has no messages. */
struct ledger {
	char queue_id[QUEUE_ID_MAX];
	char group[QUEUE_NAME_MAX + 1];
	bool closed;		/* The last qpop has ended in order. */
	uint64_t length;
	uint32_t content_crc;	/* It covers the first length bytes. */
	uint64_t modified_ns;	/* The file's time, if closed. */

	/*
	 * These messages are in the file, and may not be acknowledged yet.
	 * The ranges are sorted by epoch and number, and do not overlap.
	 */
	struct ledger_range *ranges;
	size_t ranges_cnt, ranges_cap;
};

void	ledger_release(struct ledger *ledger);

bool	ledger_has(const struct ledger *ledger, uint32_t epoch, uint64_t seq);
int	ledger_add(struct ledger *ledger, uint32_t epoch, uint64_t seq);

/* The buffer must be empty.  EFBIG: the text exceeds LEDGER_TEXT_MAX. */
int	ledger_encode(const struct ledger *ledger, struct buf *text);

/*
 * Fill a zeroed ledger, which must be released even after a failure.
 * EBADMSG: the text is damaged.  EPROTONOSUPPORT: its version is newer.
 */
int	ledger_decode(struct ledger *ledger, const void *text, size_t len);

#endif /* CMD_QPOP_SINK_INTO_COMMIT_RECORD_H */
