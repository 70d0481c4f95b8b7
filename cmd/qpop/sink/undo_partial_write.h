/*
 * undo_partial_write: which bytes at the end of a regular file at standard
 * output are ours.
 *
 * A write that fails leaves half a record, to which the next run would append.
 * That half may be removed only if no other process has written since it began.
 *
 * Threads: A process has one standard output, so the state is static.
 */
#ifndef CMD_QPOP_SINK_UNDO_PARTIAL_WRITE_H
#define CMD_QPOP_SINK_UNDO_PARTIAL_WRITE_H

#include <sys/types.h>

#include <stdint.h>

/* Write to the file as write(2) does, and note where the bytes have gone. */
ssize_t	write_stdout_undoably(const void *data, size_t len);

/*
 * Remove the last len bytes of our writes, and seek back to the new end.
 * Returns -1, with the file unchanged, if they are not its last bytes or if it
 * cannot be truncated.
 */
int	partial_write_undo(uint64_t len);

#endif /* CMD_QPOP_SINK_UNDO_PARTIAL_WRITE_H */
