/*
 * owned_files: files of which we know that we made them, so that nothing else
 * is removed in their place.
 */

#include <sys/stat.h>

#include <unistd.h>

#include "model.h"

void
owned_file_record(struct owned_file *m, const char *path)
{
	struct stat st;

	m->created = lstat(path, &st) == 0;
	m->dev = m->created ? st.st_dev : 0;
	m->ino = m->created ? st.st_ino : 0;
}

bool
owned_file_is_at(const struct owned_file *m, const char *path)
{
	struct stat st;

	return m->created && lstat(path, &st) == 0 && st.st_dev == m->dev &&
	    st.st_ino == m->ino;
}

void
owned_file_remove(const struct owned_file *m, const char *path)
{
	if (owned_file_is_at(m, path) && unlink(path) == -1)
		(void)rmdir(path);
}
