/*
 * id_bulk_load: copy many message ids from the log into a large index, in
 * sorted order.
 *
 * In the order of the log, nearly each id changes another page.  Then either
 * each commit writes most of the table, or one commit keeps it all in memory.
 * Sorted, the ids change each page once, and a few pages in each transaction.
 *
 * Only the last transaction writes T_ID_ORDER and the root.  Until then the ids
 * still count as missing from the index, so no process of any release relies on
 * their entries.  A process that enters them itself writes the same entries
 * again.  A load takes only durable ids, because ids_truncate() could not find
 * the entries of lost ones.
 *
 * An interrupted load leaves entries with numbers from root->ids_next on.  If
 * their messages are damaged later, nothing overwrites these entries.  So a
 * load ends before any damage in the log, and dedup_ids.c deletes such entries
 * when it reads past damage.
 */
#ifndef LIB_QUEUE_DIR_INDEX_ID_BULK_LOAD_H
#define LIB_QUEUE_DIR_INDEX_ID_BULK_LOAD_H

#include "txn.h"

/* A new load must be zeroed. */
struct id_load {
	/* The load is abandoned if the index stops matching these values. */
	uint64_t reopen_cnt, from_pos, first_number;
	uint64_t room;			/* At most this many ids are loaded. */

	uint64_t end_pos;
	struct loaded_id *ids;		/* These are in the order of the log. */
	struct load_rank *ranks;	/* These are sorted by digest. */
	size_t cnt, cap;
	/* The caller adds the result of each step that it has committed. */
	size_t entered_cnt;
};

/* Begin a bulk load and return 1, or return 0 if none is worthwhile. */
int	id_load_begin(struct txn *tx, struct id_load *load);
/* Read the ids from the log, and sort them.  The caller holds no lock. */
int	id_load_read_log(struct disk *disk, struct id_load *load);
/*
 * Enter the next ids in the index, and return how many, or -1 on error.  Return
 * 0 if the load is complete, or if another process has changed the table.
 */
int	id_load_index_next_chunk(struct txn *tx, const struct id_load *load);
void	id_load_release(struct id_load *load);

#endif /* LIB_QUEUE_DIR_INDEX_ID_BULK_LOAD_H */
