/*
 * id_bulk_load: enter many lagging ids into a large table, in the order of their keys.
 *
 * In the order of the log, nearly each id changes another page.  Then either
 * each commit writes most of the table, or one commit keeps it all in memory.
 * Sorted, the ids change each page once, and a few pages in each transaction.
 *
 * Only the last transaction writes T_ID_ORDER and the root.  Until then the ids
 * still count as lagging, so no process of any release relies on their entries,
 * and one that enters them itself writes the same entries again.  A load takes
 * only durable ids, because ids_truncate() could not find the entries of lost ones.
 *
 * A load that is not completed leaves entries with numbers from root->ids_next
 * on.  If their messages are damaged later, nobody writes them again.  So a
 * load ends before a hole in the log, and dedup_ids.c deletes such entries as it
 * passes one.
 */
#ifndef LIB_QUEUE_DIR_INDEX_ID_BULK_LOAD_H
#define LIB_QUEUE_DIR_INDEX_ID_BULK_LOAD_H

#include "txn.h"

struct id_load {				/* All zero when it is new. */
	/* The table to which the ids are added: */
	uint64_t reopen_cnt, from_pos, first_number;
	uint64_t room;			/* It gets at most this many ids. */

	uint64_t end_pos;
	struct loaded_id *ids;		/* In the order of the log. */
	struct load_rank *ranks;	/* In the order of the keys. */
	size_t cnt, cap;
	size_t entered_cnt;		/* The caller adds what is committed. */
};

/* Returns 1 if ids_should_load(), else 0. */
int	id_load_begin(struct txn *tx, struct id_load *load);
/* With no lock held: read the ids from the log, and sort them. */
int	id_load_read_log(struct disk *disk, struct id_load *load);
/*
 * Enter the next ids, and return their number.  Returns 0 when the load is
 * complete, or if another process has changed the table meanwhile.
 */
int	load_step(struct txn *tx, const struct id_load *load);
void	id_load_release(struct id_load *load);

#endif /* LIB_QUEUE_DIR_INDEX_ID_BULK_LOAD_H */
