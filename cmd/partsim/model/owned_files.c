/*
 * owned_files: files of which we know that we made them, so that nothing else
 * is removed in their place.
 */

#include <sys/stat.h>

#include <unistd.h>

#include "model.h"

void
made_at(struct made *m, const char *path)
{
	struct stat st;

	m->made = lstat(path, &st) == 0;
	m->dev = m->made ? st.st_dev : 0;
	m->ino = m->made ? st.st_ino : 0;
}

bool
made_stands(const struct made *m, const char *path)
{
	struct stat st;

	return m->made && lstat(path, &st) == 0 && st.st_dev == m->dev &&
	    st.st_ino == m->ino;
}

void
made_remove(const struct made *m, const char *path)
{
	if (made_stands(m, path) && unlink(path) == -1)
		(void)rmdir(path);
}
