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

#define COMMIT_RECORD_TEXT_MAX	(16 << 20)

/*
 * A range of messages.  After a power cut a seq can be used again, but not with
 * the same epoch.
 */
struct committed_range {
	uint64_t epoch;
	uint64_t first, last;
};

/* A zeroed struct has no messages. */
struct commit_record {
	char queue_id[QUEUE_ID_MAX];
	char group[QUEUE_NAME_MAX + 1];
	bool closed;		/* The last qpop has exited cleanly. */
	uint64_t length;
	uint32_t content_crc;	/* It covers the first length bytes. */
	uint64_t modified_ns;	/* The file's time, if closed. */

	/*
	 * These messages are in the file, and may not be acknowledged yet.
	 * The ranges are sorted by epoch and number, and do not overlap.
	 */
	struct committed_range *ranges;
	size_t ranges_cnt, ranges_cap;
};

void	commit_record_release(struct commit_record *record);

bool	commit_record_has_message(const struct commit_record *record,
	    uint32_t epoch, uint64_t seq);
int	commit_record_add(struct commit_record *record, uint32_t epoch,
	    uint64_t seq);

/* The buffer must be empty.  EFBIG: the text exceeds COMMIT_RECORD_TEXT_MAX. */
int	commit_record_encode(const struct commit_record *record,
	    struct buf *text);

/*
 * Fill a zeroed record, which must be released even after a failure.
 * EBADMSG: the text is damaged.  EPROTONOSUPPORT: its version is newer.
 */
int	commit_record_decode(struct commit_record *record, const void *text,
	    size_t len);

#endif /* CMD_QPOP_SINK_INTO_COMMIT_RECORD_H */
