/*
 * password: read the password for TCP clients from the first line of a file.
 * The line may end with CR LF.
 *
 * Errors:  password_read() returns 0, or -1 with errno.  EBADMSG means that the
 *          line is empty, too long, or has a NUL byte.
 */
#ifndef LIB_RAFT_PASSWORD_H
#define LIB_RAFT_PASSWORD_H

/* The size of the buffer.  The longest password is two bytes shorter. */
#define PASSWORD_MAX	512

int	password_read(const char *path, char password[PASSWORD_MAX]);

/* Return the message for an errno of password_read(). */
const char	*password_strerror(int errnum);

#endif /* LIB_RAFT_PASSWORD_H */
