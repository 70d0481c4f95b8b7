/* password: see password.h. */

#include "password.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int
password_read(const char *path, char password[PASSWORD_MAX])
{
	FILE *f = fopen(path, "re");
	size_t len = 0;
	int ch, errnum;

	if (f == NULL)
		return -1;
	(void)setvbuf(f, NULL, _IONBF, 0);	/* the rest of a pipe is not ours */
	while ((ch = getc(f)) > 0 && ch != '\n' && len < PASSWORD_MAX - 1)
		password[len++] = (char)ch;
	if (len > 0 && password[len - 1] == '\r')
		len--;
	errnum = ferror(f) ? errno : len == 0 || len > PASSWORD_MAX - 2 ||
	    (ch != '\n' && ch != EOF) ? EBADMSG : 0;
	(void)fclose(f);
	errno = errnum;
	if (errnum != 0)
		return -1;
	password[len] = '\0';
	return 0;
}

const char *
password_strerror(int errnum)
{
	return errnum == EBADMSG ? "the first line is empty, too long, or has a "
	    "NUL byte" : strerror(errnum);
}
