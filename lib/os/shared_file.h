/*
 * shared_file: how every file is made that more than one user may open.
 *
 * Source:  open(2), chown(2), acl(5), unix(7).
 * Making:  a new file gets a random name and is open to its maker alone.  Its
 *          owner, group and mode are set on the open descriptor.  Only then
 *          does it get the name under which others look for it.  So nobody
 *          finds a file that he cannot open yet, and a maker that is killed
 *          leaves nothing but a name that begins with FSDUR_TMP_PREFIX.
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
 *          a whole file at once    share_write()
 *          one to be filled first  share_create() or share_new(), then
 *                                  fsdur_rename() or share_name()
 *          one that stays in use   share_open()
 *          a directory             share_dir()
 *          a FIFO                  share_fifo()
 *          a socket                bind(2), share_socket(), then listen(2)
 */
#ifndef LIB_OS_SHARED_FILE_H
#define LIB_OS_SHARED_FILE_H

#include <sys/types.h>

#define SHARE_TMP_SIZE	24		/* a random name and its NUL */

/*
 * Make a file for reading and writing under a random name, which is stored in
 * tmp.  Sync it, then name it with fsdur_rename() or share_name(); or unlink it.
 */
int	share_create(int dirfd, mode_t mode, gid_t gid,
	    char tmp[SHARE_TMP_SIZE]);

/*
 * Make or replace a whole file, durably.  A reader sees the old bytes or the
 * new.  After -1 no temporary file is left, except by a kill.
 */
int	share_write(int dirfd, const char *name, const void *data, size_t len,
	    mode_t mode, gid_t gid);

/*
 * share_create() under a name that one process at a time uses, and nobody looks
 * for: what a killed process left there is removed.
 */
int	share_new(int dirfd, const char *name, mode_t mode, gid_t gid);

/*
 * Give what is called tmp the name `name`, unless that exists: EEXIST, and tmp
 * is still there.  Works for files and directories.  The directory is not
 * synced.  EOPNOTSUPP: the file system cannot do this for a file.
 */
int	share_name(int dirfd, const char *tmp, const char *name);

/*
 * Open a file for reading and writing; make an empty one if there is none.
 * Processes that do it at the same time get the same file.
 */
int	share_open(int dirfd, const char *name, mode_t mode, gid_t gid);

/*
 * Open a directory; make it if there is none.  mode is that of the directory:
 * 0700, 0750 and so on.
 */
int	share_dir(int dirfd, const char *name, mode_t mode, gid_t gid);

/* Make a directory under a random name, as share_create() makes a file. */
int	share_create_dir(int dirfd, mode_t mode, gid_t gid,
	    char tmp[SHARE_TMP_SIZE]);

/*
 * Make a FIFO and open its reading end, without blocking.  EEXIST: the name is
 * taken.  Names are for the caller to choose, and random: nobody looks for it
 * before he is told of it.
 */
int	share_fifo(int dirfd, const char *name, mode_t mode, gid_t gid);

/*
 * Set owner, group and mode of a socket that this process has just bound to
 * path, before it listens: until then nobody can connect.
 */
int	share_socket(const char *path, mode_t mode, gid_t gid);

/*
 * The step that all of these share: set owner, group and mode of something
 * that this process has just made in dirfd.  fd may be an O_PATH descriptor.
 */
int	share_set(int fd, int dirfd, mode_t mode, gid_t gid);

#endif /* LIB_OS_SHARED_FILE_H */
