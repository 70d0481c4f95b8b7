/*
 * owned_files: remember the files that partsim created, so that it never
 * removes another file with the same name.
 */

#include <sys/stat.h>

#include <unistd.h>

#include "model.h"

void
owned_file_record(struct owned_file *file, const char *path)
{
	struct stat st;

	file->created = lstat(path, &st) == 0;
	file->dev = file->created ? st.st_dev : 0;
	file->ino = file->created ? st.st_ino : 0;
}

bool
owned_file_is_at(const struct owned_file *file, const char *path)
{
	struct stat st;

	return file->created && lstat(path, &st) == 0 &&
	    st.st_dev == file->dev && st.st_ino == file->ino;
}

void
owned_file_remove(const struct owned_file *file, const char *path)
{
	if (owned_file_is_at(file, path) && unlink(path) == -1)
		(void)rmdir(path);
}
