/*
 * multiuser_file: create files that more than one user may open.
 *
 * Source:  open(2), chown(2), acl(5), unix(7).
 * Making:  a new file gets a random name and is open to its maker alone.  Its
 *          owner, group and mode are set on the open descriptor.  Only then
 *          does it get the name under which others look for it.  So no process
 *          finds a file that it cannot open yet, and a killed process leaves
 *          nothing but a name that begins with FSDUR_TMP_PREFIX.
 * Owner:   the user who makes the file.  When root makes it in the directory
 *          of another user, it belongs to that user.
 * Group:   gid; (gid_t)-1 stands for the group of the directory.
 * Mode:    exactly these bits, whatever the umask.  Entries that the file
 *          inherits from a default ACL are removed: they would let others in
 *          and keep the group out.
 * Others:  a file that exists is never changed, whoever owns it.
 * Errors:  0 or a descriptor, or -1 with errno.  EPERM: the owner or the group
 *          cannot be set, and the mode treats them differently from others.
 * Threads: safe.
 *
 * Which one to use:
 *          a whole file at once    share_write_atomically()
 *          one to be filled first  share_create_temp_file() or
 *                                  share_recreate_file(), then
 *                                  fsdur_rename() or share_rename_noreplace()
 *          one that stays in use   share_open_or_create()
 *          a directory             share_open_or_create_dir()
 *          a FIFO                  share_create_fifo()
 *          a socket                bind(2), share_set_socket_access(),
 *                                  then listen(2)
 */
#ifndef LIB_OS_MULTIUSER_FILE_H
#define LIB_OS_MULTIUSER_FILE_H

#include <sys/types.h>

/* The size of a temporary name, with its NUL. */
#define SHARE_TMP_SIZE	24

/*
 * Make a file for reading and writing under a random name, which is stored in
 * tmp.  Sync it, then name it with fsdur_rename() or share_rename_noreplace();
 * or unlink it.
 */
int	share_create_temp_file(int dirfd, mode_t mode, gid_t gid,
	    char tmp[SHARE_TMP_SIZE]);

/*
 * Make or replace a whole file, durably.  A reader sees the old bytes or the
 * new.  After -1 no temporary file is left, except by a kill.
 */
int	share_write_atomically(int dirfd, const char *name, const void *data,
	    size_t len, mode_t mode, gid_t gid);

/*
 * Like share_create_temp_file(), but with a fixed temporary name, which only
 * one process at a time may use.  A file that a killed process left under that
 * name is removed.
 */
int	share_recreate_file(int dirfd, const char *name, mode_t mode,
	    gid_t gid);

/*
 * Rename the file or directory tmp to name, without syncing the directory.  If
 * name exists, fail with EEXIST and keep tmp.  EOPNOTSUPP means that the file
 * system cannot rename a file in this way.
 */
int	share_rename_noreplace(int dirfd, const char *tmp, const char *name);

/*
 * Open a file for reading and writing; make an empty one if there is none.
 * Processes that do it at the same time get the same file.
 */
int	share_open_or_create(int dirfd, const char *name, mode_t mode,
	    gid_t gid);

/*
 * Open a directory; make it if there is none.  mode is that of the directory:
 * 0700, 0750 and so on.
 */
int	share_open_or_create_dir(int dirfd, const char *name, mode_t mode,
	    gid_t gid);

/*
 * Make a directory under a random name, as share_create_temp_file() makes a
 * file.
 */
int	share_create_temp_dir(int dirfd, mode_t mode, gid_t gid,
	    char tmp[SHARE_TMP_SIZE]);

/*
 * Create a FIFO and open its reading end, without blocking.  Fail with EEXIST
 * if the name is taken.  The caller must choose a random name, so that no
 * process opens the FIFO before it is ready.
 */
int	share_create_fifo(int dirfd, const char *name, mode_t mode, gid_t gid);

/*
 * Set owner, group and mode of a socket that this process has just bound to
 * path, before it listens: until then nobody can connect.
 */
int	share_set_socket_access(const char *path, mode_t mode, gid_t gid);

/*
 * Set the owner, group and mode of a file that this process has just created in
 * dirfd.  fd may be an O_PATH descriptor.
 */
int	share_set_owner_and_mode(int fd, int dirfd, mode_t mode, gid_t gid);

#endif /* LIB_OS_MULTIUSER_FILE_H */
