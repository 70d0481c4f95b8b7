/*
 * detect_shared_stdin: detect that raftctl would consume the input of a shell
 * loop.
 */
#ifndef CMD_RAFTCTL_DATA_DETECT_SHARED_STDIN_H
#define CMD_RAFTCTL_DATA_DETECT_SHARED_STDIN_H

#include <stdbool.h>

/*
 * Does the calling program seem to read our standard input too, as "while read"
 * does?  Wrappers such as timeout(1) do not count.  Call this before reading.
 */
bool	is_stdin_shared_with_caller(void);

#endif /* CMD_RAFTCTL_DATA_DETECT_SHARED_STDIN_H */
