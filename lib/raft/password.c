/* password: read and validate the first line of a password file. */

#include "password.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int
password_read(const char *path, char password[PASSWORD_MAX])
{
	FILE *file = fopen(path, "re");
	size_t len = 0;
	int ch, errnum = 0;

	if (file == NULL)
		return -1;
	/* Read unbuffered, so that the rest of a pipe is left for others. */
	(void)setvbuf(file, NULL, _IONBF, 0);
	while ((ch = getc(file)) > 0 && ch != '\n' && len < PASSWORD_MAX - 1)
		password[len++] = (char)ch;
	if (len > 0 && password[len - 1] == '\r')
		len--;
	if (ferror(file))
		errnum = errno;
	else if (len == 0 || len > PASSWORD_MAX - 2 ||
	    (ch != '\n' && ch != EOF))
		errnum = EBADMSG;
	(void)fclose(file);
	errno = errnum;
	if (errnum != 0)
		return -1;
	password[len] = '\0';
	return 0;
}

const char *
password_strerror(int errnum)
{
	return errnum == EBADMSG ? "the first line is empty, too long, "
	    "or has a NUL byte" : strerror(errnum);
}
