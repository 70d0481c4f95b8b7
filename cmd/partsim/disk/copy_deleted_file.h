/*
 * copy_deleted_file: recreate a deleted file with its type, content, holes,
 * owner, mode, times and extended attributes.  The copy of a directory is
 * empty.
 */
#ifndef CMD_PARTSIM_DISK_COPY_DELETED_FILE_H
#define CMD_PARTSIM_DISK_COPY_DELETED_FILE_H

/*
 * original may have O_PATH.  The name must be free.  Return a descriptor of the
 * copy with O_PATH, or -1 with errno; then no copy remains.
 */
int	copy_file(int original, int directory, const char *name);

#endif /* CMD_PARTSIM_DISK_COPY_DELETED_FILE_H */
