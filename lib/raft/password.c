/* password: see password.h. */

#include "password.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int
password_read(const char *path, char password[PASSWORD_MAX])
{
	FILE *f = fopen(path, "re");
	int saved;
	size_t len;

	if (f == NULL)
		return -1;
	(void)setvbuf(f, NULL, _IONBF, 0);	/* the rest of a pipe is not ours */
	errno = EBADMSG;		/* an empty file sets none */
	len = fgets(password, PASSWORD_MAX, f) == NULL ? 0 :
	    strcspn(password, "\n");
	saved = errno;
	(void)fclose(f);
	errno = saved;
	if (len == 0)
		return -1;
	if (password[len] == '\0' && len == PASSWORD_MAX - 1) {
		errno = EBADMSG;
		return -1;
	}
	password[len] = '\0';
	return 0;
}

const char *
password_error(int errnum)
{
	return errnum == EBADMSG ? "the first line is empty, or too long for a "
	    "password" : strerror(errnum);
}
