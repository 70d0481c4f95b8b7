/*
 * password: what clients over TCP must know, as the first line of a file.  The
 * line may end with CR LF.
 *
 * Errors:  0, or -1 with errno; EBADMSG: the line is empty, too long, or has a
 *          NUL byte.
 */
#ifndef LIB_RAFT_PASSWORD_H
#define LIB_RAFT_PASSWORD_H

#define PASSWORD_MAX	512		/* with its NUL */

int	password_read(const char *path, char password[PASSWORD_MAX]);
const char	*password_strerror(int errnum);	/* its errno, in words */

#endif /* LIB_RAFT_PASSWORD_H */
