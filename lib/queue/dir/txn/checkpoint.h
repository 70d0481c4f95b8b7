/*
 * checkpoint: the state entries of the index, written out; the file's format.
 *
 * Layout:  file state/A (A: the journal position it stands for, 16 hex digits):
 *          blocks of u32 length, u32 zero, u64 hash chained from block to
 *          block, bytes; one of length 0 ends it.  The bytes: magic, version,
 *          id, position, root, entries (u16 key length, u32 value length, key,
 *          value).
 */
#ifndef LIB_QUEUE_DIR_TXN_CHECKPOINT_H
#define LIB_QUEUE_DIR_TXN_CHECKPOINT_H

#include "lib/queue/dir/index/index.h"

#define CHECKPOINT_MAGIC	"dqcheck1"	/* without its NUL */
#define BLOCK		(64U << 10)
#define BLOCK_HEAD	16U
#define HEAD_SIZE	(8U + 8U + 16U + 8U + 8U * ROOT_WORDS)

#endif /* LIB_QUEUE_DIR_TXN_CHECKPOINT_H */
