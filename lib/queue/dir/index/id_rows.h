/* id_rows: the entries of T_ID and T_ID_ORDER. */
#ifndef LIB_QUEUE_DIR_INDEX_ID_ROWS_H
#define LIB_QUEUE_DIR_INDEX_ID_ROWS_H

#include "txn.h"

struct id_digest {				/* The SHA-256 of an id. */
	unsigned char bytes[32];
};

struct id_row {				/* The latest message with that id. */
	uint64_t seq;
	uint64_t end;			/* Its batch ends here in the log. */
	uint64_t number;		/* Pushes with ids are numbered. */
	uint64_t stored_ns;
};

struct id_digest id_compute_digest(const void *id, size_t len);

/* Returns 1, 0 if the id is unknown, or -1. */
int	id_row_get(struct txn *tx, const struct id_digest *sum,
	    struct id_row *row);
int	id_row_put(struct txn *tx, const struct id_digest *sum,
	    const struct id_row *row);
int	id_row_del(struct txn *tx, const struct id_digest *sum);
/* Delete the rows with this number or a higher one.  This reads all rows. */
int	id_rows_del_from(struct txn *tx, uint64_t number);

/* Give the number root->ids_next to a push of this id. */
int	id_order_append(struct txn *tx, const struct id_digest *sum);
void	id_order_make_key(struct ikey *k, uint64_t number);

#endif /* LIB_QUEUE_DIR_INDEX_ID_ROWS_H */
