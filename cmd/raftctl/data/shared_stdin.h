/* shared_stdin: the program that has started raftctl. */
#ifndef CMD_RAFTCTL_DATA_SHARED_STDIN_H
#define CMD_RAFTCTL_DATA_SHARED_STDIN_H

#include <stdbool.h>

/*
 * Does it seem to read our standard input too, as a loop of the shell does?
 * Wrappers such as timeout(1) do not count.  Ask before reading any input.
 */
bool	is_stdin_shared_with_caller(void);

#endif /* CMD_RAFTCTL_DATA_SHARED_STDIN_H */
