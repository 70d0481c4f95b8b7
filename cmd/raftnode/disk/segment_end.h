/*
 * segment_end: does the file of an open segment hold all that libraft will
 * read?
 *
 * libraft 0.22.1 drops an unfinished write only if zeros stand for the missing
 * bytes.  If it meets the end of the file instead, it frees its memory twice.
 *
 * Source:  libraft 0.22.1, src/uv_segment.c.
 * Layout:  the number of the format, then batches.  A batch has two checksums,
 *          the number of its entries, a header for each, and their data.
 * Units:   bytes.
 */
#ifndef CMD_RAFTNODE_DISK_SEGMENT_END_H
#define CMD_RAFTNODE_DISK_SEGMENT_END_H

#include <stdbool.h>
#include <stddef.h>

struct segment_end {
	/* The file ends inside an entry, and no crash can have caused that. */
	bool is_truncated;
	/*
	 * The length at which libraft can load the file.  It drops the broken
	 * batch of a truncated file; to any other file it can only add zeros.
	 */
	size_t loadable_len;
};

/* bytes are the whole file, which had allocated_len before its first write. */
struct segment_end	segment_find_end(const unsigned char *bytes, size_t len,
			    size_t allocated_len);

/* Are these bytes of a segment all zeros? */
bool	segment_is_all_zeros(const unsigned char *bytes, size_t len);

#endif /* CMD_RAFTNODE_DISK_SEGMENT_END_H */
