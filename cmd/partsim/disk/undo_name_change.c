/*
 * undo_name_change: undo one creation, link, deletion or rename, and report it.
 */

#include "undo_name_change.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BACK_TO		" back to "
/* The room for both paths in the text "NEW back to OLD" of a rename. */
#define BOTH_PATHS_LEN	(UNDO_NAME_LEN - sizeof(BACK_TO))

int
place_stat(const struct place *place, struct stat *st)
{
	if (fstatat(place->directory->fd, place->name, st,
	    AT_SYMLINK_NOFOLLOW) == 0)
		return 1;
	return errno == ENOENT || errno == ENAMETOOLONG ? 0 : -1;
}

/* Return the path of the place's directory within the disk, or NULL. */
static const char *
find_directory_path(const struct place *place, const struct undo *undo,
    char path[PATH_MAX])
{
	char link[INODE_LINK_LEN];

	inode_format_fd_path(place->directory, link);
	return undo_relative_path(undo, link, path);
}

void
place_format_path(const struct place *place, const struct undo *undo,
    char *text, size_t text_len)
{
	char path[PATH_MAX], whole[PATH_MAX + NAME_MAX + 1] = "";
	const char *directory = find_directory_path(place, undo, path);

	if (directory != NULL && directory[0] != '\0') {
		(void)strlcat(whole, directory, sizeof(whole));
		(void)strlcat(whole, "/", sizeof(whole));
	}
	(void)strlcat(whole, place->name, sizeof(whole));
	undo_abbreviate_path(text, whole, text_len);
}

/*
 * Is the place on the disk, with this inode in it?  NULL asks if it is vacant.
 */
static bool
place_has_inode(const struct place *place, const struct inode *inode,
    const struct undo *undo, struct stat *st)
{
	char path[PATH_MAX];

	if (find_directory_path(place, undo, path) == NULL)
		return false;
	if (inode == NULL)
		return place_stat(place, st) == 0;
	return place_stat(place, st) == 1 && inode_matches_stat(inode, st);
}

/* Are the names still as the change left them?  Set *st to its new file. */
static bool
is_as_change_left_it(const struct change *change, const struct undo *undo,
    struct stat *st)
{
	struct stat old;

	if (!place_has_inode(&change->place, change->after, undo, st))
		return false;
	switch (change->action) {
	case NAMES_LINK:
		/* Removing the file's last name would destroy it. */
		return st->st_nlink > 1;
	case NAMES_RENAME:
		return place_has_inode(&change->old_place, NULL, undo, &old);
	case NAMES_EXCHANGE:
		return place_has_inode(&change->old_place, change->before, undo,
		    &old);
	default:
		return true;
	}
}

/* Did old have synced content, and does its place now hold unsynced data? */
static bool
is_replaced_by_unsynced(const struct inode *old, const struct place *place,
    const struct undo *undo)
{
	struct stat now;

	if (old == NULL || !old->had_content ||
	    undo_is_unsynced(undo, old->device, old->number))
		return false;
	return place_stat(place, &now) == 1 &&
	    undo_is_unsynced(undo, now.st_dev, now.st_ino);
}

void
change_find_replaced_file(struct change *change, const struct undo *undo)
{
	if (is_replaced_by_unsynced(change->before, &change->place, undo))
		change->replaced = &change->place;
	else if (change->old_place.name != NULL &&
	    is_replaced_by_unsynced(change->after, &change->old_place, undo))
		change->replaced = &change->old_place;
}

static int
move_file(const struct place *from, const struct place *to, unsigned int flags)
{
	return renameat2(from->directory->fd, from->name, to->directory->fd,
	    to->name, flags);
}

static int
restore_deleted(const struct change *change, struct inodes *inodes)
{
	return inodes_restore(inodes, change->before,
	    change->place.directory->fd, change->place.name);
}

static int
undo_rename(const struct change *change, struct inodes *inodes)
{
	int errnum;

	if (move_file(&change->place, &change->old_place, 0) == -1)
		return -1;
	if (change->before == NULL || restore_deleted(change, inodes) == 0)
		return 0;
	/* A rename is atomic, so redo it rather than leave it half undone. */
	errnum = errno;
	(void)move_file(&change->old_place, &change->place, 0);
	errno = errnum;
	return -1;
}

/* Each path gets half of the room, and all that the other does not need. */
static void
describe_rename(const struct change *change, const struct undo *undo,
    char text[UNDO_NAME_LEN])
{
	char old_name[UNDO_NAME_LEN];

	place_format_path(&change->old_place, undo, old_name,
	    BOTH_PATHS_LEN / 2 + 1);
	place_format_path(&change->place, undo, text,
	    BOTH_PATHS_LEN - strlen(old_name) + 1);
	place_format_path(&change->old_place, undo, old_name,
	    BOTH_PATHS_LEN - strlen(text) + 1);
	(void)strlcat(text, BACK_TO, UNDO_NAME_LEN);
	(void)strlcat(text, old_name, UNDO_NAME_LEN);
}

static void
report_undone_change(struct undo_changed *list, const struct change *change,
    const struct undo *undo)
{
	char *text;

	list->files++;
	if (list->files > UNDO_NAMES_MAX)
		return;
	text = list->names[list->files - 1];
	if (change->old_place.name != NULL)
		describe_rename(change, undo, text);
	else
		place_format_path(&change->place, undo, text, UNDO_NAME_LEN);
}

static void
report_replacement(struct undo_changed *list, const struct place *place,
    const struct undo *undo)
{
	if (list->files < UNDO_NAMES_MAX)
		place_format_path(place, undo, list->names[list->files],
		    UNDO_NAME_LEN);
	list->files++;
}

enum names_gap
change_undo(const struct change *change, struct inodes *inodes,
    struct names_report *report)
{
	const struct place *place = &change->place;
	struct undo_changed *list = &report->renamed;
	struct stat st = { 0 };
	int rc;

	assert(change->action != NAMES_CROSS);
	if (!is_as_change_left_it(change, inodes->undo, &st))
		return NAMES_DISTURBED;
	switch (change->action) {
	case NAMES_RENAME:
		rc = undo_rename(change, inodes);
		break;
	case NAMES_EXCHANGE:
		rc = move_file(place, &change->old_place, RENAME_EXCHANGE);
		break;
	case NAMES_DELETE:
		list = &report->restored;
		rc = restore_deleted(change, inodes);
		break;
	default:
		list = &report->removed;
		rc = unlinkat(place->directory->fd, place->name,
		    S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0);
	}
	if (rc == -1)
		return errno == ENOTEMPTY ? NAMES_DISTURBED : NAMES_FAILED;
	report_undone_change(list, change, inodes->undo);
	if (change->replaced != NULL)
		report_replacement(&report->replaced, change->replaced,
		    inodes->undo);
	return NAMES_NO_GAP;
}

void
change_release(struct change *change)
{
	free(change->place.name);
	free(change->old_place.name);
	*change = (struct change){ 0 };
}
