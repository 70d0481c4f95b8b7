/* id_bulk_load: read ids from the log, sort them, and index them in steps. */

#include "id_bulk_load.h"

#include <sys/param.h>

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "id_rows.h"
#include "dedup_ids.h"
#include "recent_ids.h"
#include "lib/base/array.h"

struct loaded_id {
	struct id_digest digest;
	uint64_t seq, end, stored_ns;
};

struct load_rank {
	uint32_t prefix;	/* The first bytes of the id's digest. */
	uint32_t index;		/* The id's index in load->ids. */
};

int
id_load_begin(struct txn *tx, struct id_load *load)
{
	if (!ids_should_bulk_load(tx))
		return 0;
	load->reopen_cnt = tx->reopen_cnt;
	load->from_pos = tx->root->ids_pos;
	load->first_number = tx->root->ids_next;
	load->room = ids_max_unindexed(tx);
	return 1;
}

static int
compare_digest_prefixes(const void *left, const void *right)
{
	const struct load_rank *x = left, *y = right;

	return (x->prefix > y->prefix) - (x->prefix < y->prefix);
}

static int
sort_ids(struct id_load *load)
{
	if (load->cnt == 0)
		return 0;
	if ((load->ranks = calloc(load->cnt, sizeof(*load->ranks))) == NULL)
		return -1;
	for (uint32_t i = 0; i < load->cnt; i++) {
		uint32_t prefix;

		memcpy(&prefix, load->ids[i].digest.bytes, sizeof(prefix));
		load->ranks[i] = (struct load_rank){ be32toh(prefix), i };
	}
	qsort(load->ranks, load->cnt, sizeof(*load->ranks),
	    compare_digest_prefixes);
	return 0;
}

int
id_load_read_log(struct disk *disk, struct id_load *load)
{
	struct id_walk walk = { .at.pos = load->from_pos };
	uint64_t end = wal_durable(&disk->log).pos;
	struct queue_message message;
	size_t size;
	int got;

	load->end_pos = load->from_pos;
	while ((got = id_walk_next(disk, &walk, end, &message, &size)) == 1 &&
	    !walk.met_hole && load->cnt < load->room) {
		if (array_room(&load->ids, load->cnt, &load->cap,
		    sizeof(*load->ids)) == -1)
			return -1;
		load->ids[load->cnt++] = (struct loaded_id){
		    .digest = id_compute_digest(message.id, message.id_len),
		    .seq = message.seq, .end = walk.at.batch_end,
		    .stored_ns = (uint64_t)message.stored_ns };
		walk.at.pos += size;
		load->end_pos = walk.at.pos;
	}
	if (got == -1)
		return -1;
	if (!walk.met_hole)
		load->end_pos = walk.at.pos;
	return sort_ids(load);
}

/*
 * Store one id, unless the table has it for a later message.  That happens if
 * the id was pushed twice, or if another load has read further.  The earlier
 * push then appears only in T_ID_ORDER.
 */
static int
index_loaded_id(struct txn *tx, const struct id_load *load, size_t index)
{
	const struct loaded_id *id = &load->ids[index];
	struct id_row row;
	int got = id_row_get(tx, &id->digest, &row);

	if (got == -1)
		return -1;
	if (got == 1 && row.seq > id->seq)
		return 0;
	row = (struct id_row){ .seq = id->seq, .end = id->end,
	    .number = load->first_number + index, .stored_ns = id->stored_ns };
	return id_row_put(tx, &id->digest, &row);
}

static int
store_id_order_and_position(struct txn *tx, const struct id_load *load)
{
	for (size_t i = 0; i < load->cnt; i++)
		if (id_order_append(tx, &load->ids[i].digest) == -1)
			return -1;
	tx->root->ids_pos = load->end_pos;
	return 0;
}

int
id_load_index_next_chunk(struct txn *tx, const struct id_load *load)
{
	size_t cnt = MIN(load->cnt - load->entered_cnt, tx->load_step);

	/* Give up if the index was replaced, or others have entered ids. */
	if (tx->reopen_cnt != load->reopen_cnt ||
	    tx->root->ids_pos != load->from_pos ||
	    tx->root->ids_next != load->first_number)
		return 0;
	if (cnt == 0)
		return store_id_order_and_position(tx, load);
	for (size_t i = load->entered_cnt; i < load->entered_cnt + cnt; i++)
		if (index_loaded_id(tx, load, load->ranks[i].index) == -1)
			return -1;
	return (int)cnt;
}

void
id_load_release(struct id_load *load)
{
	free(load->ids);
	free(load->ranks);
}
