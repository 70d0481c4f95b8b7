/*
 * id_rows: read and write the index entries that record the ids of messages.
 *
 * T_ID maps an id to its latest message.  T_ID_ORDER lists the ids in the order
 * of their pushes, so that the oldest can be expired.
 */
#ifndef LIB_QUEUE_DIR_INDEX_ID_ROWS_H
#define LIB_QUEUE_DIR_INDEX_ID_ROWS_H

#include "txn.h"

/* The index stores an id as its SHA-256 digest. */
struct id_digest {
	unsigned char bytes[32];
};

/* A row of T_ID describes the latest message that was pushed with an id. */
struct id_row {
	uint64_t seq;
	/* The message's batch ends at this log position. */
	uint64_t end;
	uint64_t number;		/* The push's key in T_ID_ORDER. */
	uint64_t stored_ns;
};

struct id_digest id_compute_digest(const void *id, size_t len);

/* Look up an id.  Return 1 if it is known, 0 if not, and -1 on error. */
int	id_row_get(struct txn *tx, const struct id_digest *digest,
	    struct id_row *row);
int	id_row_put(struct txn *tx, const struct id_digest *digest,
	    const struct id_row *row);
int	id_row_del(struct txn *tx, const struct id_digest *digest);
/* Delete the rows with this number or a higher one.  This reads all rows. */
int	id_rows_del_from(struct txn *tx, uint64_t number);

/* Append the id to T_ID_ORDER, under the next unused number. */
int	id_order_append(struct txn *tx, const struct id_digest *digest);
void	id_order_make_key(struct ikey *key, uint64_t number);

#endif /* LIB_QUEUE_DIR_INDEX_ID_ROWS_H */
