/* undo_name_change: one change of a name on the disk, and its reversal. */
#ifndef CMD_PARTSIM_DISK_UNDO_NAME_CHANGE_H
#define CMD_PARTSIM_DISK_UNDO_NAME_CHANGE_H

#include "held_inodes.h"
#include "unsynced_names.h"

/* A place is one entry of a directory, whether or not a file has that name. */
struct place {
	/* The open directory, or NULL if it is outside the disk. */
	struct inode *directory;
	char *name;			/* One component, from malloc(3). */
	bool lacks_directory;		/* The directory does not exist yet. */
};

struct change {
	enum names_action action;
	struct place place;
	/* The file at the place before and after the change, or NULL. */
	struct inode *before, *after;
	struct place old_place;		/* The source of a rename. */
	bool has_marked_data;	/* undo_mark_rename() has noted its rename. */
	const struct place *replaced;	/* See change_find_replaced_file(). */
};

/* Stat the file at a place.  Return 1, 0 if there is none, or -1 with errno. */
int	place_stat(const struct place *place, struct stat *st);
/* Format a place's path within the disk, or only its name if it is outside. */
void	place_format_path(const struct place *place, const struct undo *undo,
	    char *text, size_t text_len);

/*
 * If the change has taken a synced file from a place that now holds unsynced
 * data, note that place for the report.  A cut that kept the names would leave
 * neither the old content there nor the new.  Call this before any change is
 * undone, and do not move the struct afterwards.
 */
void	change_find_replaced_file(struct change *change,
	    const struct undo *undo);

/*
 * Take the change back, and add it to the report.  If a gap is returned, the
 * change is still in force; NAMES_FAILED comes with errno.
 */
enum names_gap change_undo(const struct change *change, struct inodes *inodes,
	    struct names_report *report);
void	change_release(struct change *change);

#endif /* CMD_PARTSIM_DISK_UNDO_NAME_CHANGE_H */
