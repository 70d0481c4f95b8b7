/*
 * memory_file: files in memory, for the input, errors and answers of commands.
 *
 * Both functions return a descriptor that is closed on exec, or -1 with errno.
 * The name appears only in /proc.
 */
#ifndef CMD_QPOP_IO_MEMORY_FILE_H
#define CMD_QPOP_IO_MEMORY_FILE_H

int	memory_file_make(const char *name);

/* Make a file that several processes can append to. */
int	memory_file_make_appending(const char *name);

#endif /* CMD_QPOP_IO_MEMORY_FILE_H */
