/*
 * save_unstored_input: save input that was confirmed but not stored; see
 * dsqueue-pipe(7).
 *
 * A reader confirms the beginning of a record, and the rows above a table's
 * header, because qpop may send nothing more until it does.  If these bytes
 * are never stored, the reader has the only copy of them.
 *
 * Errors:  Success and failure are both reported on standard error.
 */
#ifndef LIB_CHAIN_SAVE_UNSTORED_INPUT_H
#define LIB_CHAIN_SAVE_UNSTORED_INPUT_H

#include "lib/base/buf.h"

/*
 * After the last read, write the rows above the header and the unfinished
 * record to $TMPDIR/PROGRAM-saved.XXXXXX, unless both are empty.
 */
void	save_unstored_input(const char *program, const struct buf *titles);

#endif /* LIB_CHAIN_SAVE_UNSTORED_INPUT_H */
