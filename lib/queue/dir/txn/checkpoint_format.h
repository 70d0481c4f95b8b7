/*
 * checkpoint_format: the format of the files that save the index's state
 * entries.
 *
 * Layout:  A checkpoint is a file in state/, named after its journal position.
 *          It consists of blocks, and ends with an empty one.  A block has a
 *          length (u32), a zero (u32), a hash that is chained from block to
 *          block (u64), and data.  Together, the data hold a header and the
 *          entries.  An entry has the lengths of its key (u16) and value (u32),
 *          and then both of these.
 */
#ifndef LIB_QUEUE_DIR_TXN_CHECKPOINT_FORMAT_H
#define LIB_QUEUE_DIR_TXN_CHECKPOINT_FORMAT_H

#include "lib/queue/dir/index/index.h"

/* The magic string is stored without the NUL. */
#define CHECKPOINT_MAGIC	"dqcheck1"
#define CHECKPOINT_VERSION	1

/* A block is written as soon as it has this many bytes of data. */
#define BLOCK_DATA_SIZE		(64U << 10)
#define BLOCK_ZERO_OFFSET	4
#define BLOCK_HASH_OFFSET	8
#define BLOCK_HEAD_SIZE		16U

#define HEAD_MAGIC_SIZE		8
#define HEAD_VERSION_OFFSET	8
#define HEAD_QUEUE_ID_OFFSET	16
#define HEAD_POSITION_OFFSET	32
#define HEAD_ROOT_OFFSET	40
#define HEAD_SIZE		(HEAD_ROOT_OFFSET + sizeof(struct root))

#define ENTRY_VALUE_LEN_OFFSET	2
#define ENTRY_HEAD_SIZE		6

#endif /* LIB_QUEUE_DIR_TXN_CHECKPOINT_FORMAT_H */
