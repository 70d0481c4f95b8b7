/*
 * unsynced_names: keep the list of unsynced changes of names, and undo it at a
 * cut.
 */

#include "unsynced_names.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "undo_name_change.h"
#include "lib/base/array.h"
#include "lib/base/clock.h"
#include "lib/base/num.h"

#define SETTLE_NS	(5 * NUM_NS_PER_S)
#define SETTLE_REST_US	20
#define FDS_PER_CALL	3	/* A call can hold 2 directories and a file. */

struct names {
	struct undo *undo;
	struct inodes inodes;
	struct change *changes;		/* The oldest is first. */
	size_t changes_cnt, changes_cap;
	/* The pending call's change; it is zeroed if there will be none. */
	struct change pending;
	/* The pending call; its thread is 0 if there is none. */
	struct caller_call waited_for;
	bool were_changed;
	uint64_t cuts;
	struct names_report report;
};

struct names *
names_open(struct undo *undo)
{
	struct names *names = calloc(1, sizeof(*names));

	if (names == NULL)
		return NULL;
	names->undo = undo;
	inodes_init(&names->inodes, undo);
	return names;
}

/* --- keeping changes ----------------------------------------------------- */

static void
forget_pending_call(struct names *names)
{
	change_release(&names->pending);
	names->waited_for.thread = 0;
}

static bool
has_pending_change(const struct names *names)
{
	return names->pending.place.directory != NULL;
}

static void
forget_changes(struct names *names)
{
	for (size_t i = 0; i < names->changes_cnt; i++) {
		struct change *change = &names->changes[i];

		if (change->has_marked_data)
			undo_spare_to_rename(names->undo, change->after->device,
			    change->after->number);
		change_release(change);
	}
	names->changes_cnt = 0;
	change_release(&names->pending);
	inodes_clear(&names->inodes);
}

/* Let all changes survive.  Report gap as the reason, with place if given. */
static void
let_changes_survive(struct names *names, enum names_gap gap,
    const struct place *place)
{
	names->report.gap = gap;
	names->report.errnum = errno;
	names->report.gap_name[0] = '\0';
	if (place != NULL)
		place_format_path(place, names->undo, names->report.gap_name,
		    sizeof(names->report.gap_name));
	forget_changes(names);
}

/* A sync must not overtake a pending change, or that would go unrecorded. */
static void
commit_changes(struct names *names, enum names_gap gap)
{
	assert(!has_pending_change(names));
	let_changes_survive(names, gap, NULL);
}

/*
 * Let all names and writes survive after a call whose effect is unknown.  It
 * may have renamed a file over another, which keeps the file's data.
 */
static void
keep_all_after_unknown_call(struct names *names)
{
	undo_note_missed_call(names->undo, errno);
	let_changes_survive(names, NAMES_UNSEEN, NULL);
	forget_pending_call(names);
}

static void
limit_deleted_bytes(struct names *names)
{
	if (names->inodes.deleted_bytes > NAMES_BYTES_MAX)
		let_changes_survive(names, NAMES_TOO_LARGE, NULL);
}

void
names_await_change(struct names *names)
{
	if (names != NULL && has_pending_change(names))
		names_await_pending(names);
}

bool
names_are_unsynced(const struct names *names)
{
	if (names == NULL)
		return false;
	assert(!has_pending_change(names));
	return names->changes_cnt > 0;
}

void
names_sync(struct names *names)
{
	if (names == NULL)
		return;
	names_await_change(names);
	commit_changes(names, NAMES_NO_GAP);
}

void
names_sync_file(struct names *names, const struct stat *st)
{
	const struct inode *inode;

	if (names == NULL)
		return;
	names_await_change(names);
	inode = inodes_find(&names->inodes, st);
	if (S_ISDIR(st->st_mode) || (inode != NULL && inode->is_new))
		commit_changes(names, NAMES_NO_GAP);
	else if (names_are_unsynced(names) || names->report.gap != NAMES_NO_GAP)
		commit_changes(names, NAMES_SPARED);
	else
		forget_changes(names);
}

void
names_keep_without_sync(struct names *names)
{
	if (names == NULL)
		return;
	names_await_change(names);
	/* Do not overwrite an earlier gap, which is more informative. */
	if (names_are_unsynced(names) && names->report.gap == NAMES_NO_GAP)
		commit_changes(names, NAMES_SPARED);
	else
		forget_changes(names);
}

void
names_note_missed_call(struct names *names)
{
	if (names != NULL)
		let_changes_survive(names, NAMES_UNSEEN, NULL);
}

void
names_close(struct names *names)
{
	if (names == NULL)
		return;
	let_changes_survive(names, NAMES_NO_GAP, NULL);
	undo_set_keep_predicate(names->undo, NULL, NULL);
	free(names->changes);
	free(names);
}

/* --- the effect of a call ------------------------------------------------ */

static bool
replaces_file(const struct change *change)
{
	return change->action == NAMES_RENAME && change->before != NULL;
}

/* Add the pending change to the list.  "now" describes its new file, if any. */
static void
record_pending_change(struct names *names, const struct stat *now)
{
	struct change *change = &names->pending;

	assert(has_pending_change(names));
	assert(names->changes_cnt < NAMES_CHANGES_MAX);
	names->were_changed = true;
	names->report.changes++;
	names->waited_for.thread = 0;
	if (change->action == NAMES_CROSS) {
		let_changes_survive(names, NAMES_CROSSED, &change->place);
		return;
	}
	if (change->action == NAMES_CREATE || change->action == NAMES_LINK)
		change->after = inodes_find_or_add(&names->inodes, now);
	if ((change->after == NULL && change->action != NAMES_DELETE) ||
	    array_room(&names->changes, names->changes_cnt,
	    &names->changes_cap, sizeof(*change)) == -1) {
		keep_all_after_unknown_call(names);
		return;
	}
	/* A file that has data already is an older one, from O_TMPFILE. */
	if (change->action == NAMES_CREATE)
		change->after->is_new = now->st_size == 0;
	if (replaces_file(change))
		change->has_marked_data = undo_mark_rename(names->undo,
		    change->after->device, change->after->number);
	if (change->before != NULL && change->before->fd != -1)
		inodes_count_deleted_bytes(&names->inodes, change->before);
	names->changes[names->changes_cnt++] = *change;
	*change = (struct change){ 0 };
	limit_deleted_bytes(names);
}

/*
 * Record the pending change if it has become visible.  If it has not and the
 * call is over, the call has failed.
 */
static void
record_pending_if_done(struct names *names, bool is_over)
{
	const struct inode *before = names->pending.before;
	struct stat now = { 0 };
	int found = 0;

	if (has_pending_change(names))
		found = place_stat(&names->pending.place, &now);
	if (found == -1)
		keep_all_after_unknown_call(names);
	else if (before != NULL ?
	    !found || !inode_matches_stat(before, &now) : found)
		record_pending_change(names, &now);
	else if (is_over)
		forget_pending_call(names);
}

void
names_poll_pending_call(struct names *names, pid_t thread)
{
	if (names != NULL && names->waited_for.thread != 0)
		record_pending_if_done(names,
		    thread == names->waited_for.thread);
}

/*
 * A call that finds nothing to do need only be past the lookup of its paths.
 * Any other may take effect however long it has run: ext4 starts to write all
 * of a file's data before it renames the file over another.
 */
static bool
is_pending_call_over(const struct names *names, uint64_t *first_ticks)
{
	if (caller_has_returned(&names->waited_for))
		return true;
	return !has_pending_change(names) &&
	    caller_has_used_much_cpu(names->waited_for.thread, first_ticks);
}

void
names_await_pending(struct names *names)
{
	uint64_t first_ticks = CALLER_NO_TICKS;
	struct mono deadline;

	if (names == NULL || names->waited_for.thread == 0)
		return;
	deadline = mono_after(SETTLE_NS);
	/* The thread has usually been woken on this processor. */
	(void)sched_yield();
	record_pending_if_done(names, false);
	while (names->waited_for.thread != 0) {
		if (is_pending_call_over(names, &first_ticks)) {
			record_pending_if_done(names, true);
		} else if (mono_passed(deadline)) {
			errno = ETIMEDOUT;
			keep_all_after_unknown_call(names);
		} else {
			(void)usleep(SETTLE_REST_US);
			record_pending_if_done(names, false);
		}
	}
}

/* --- new calls ----------------------------------------------------------- */

/* Would the call itself fail with this error? */
static bool
is_bad_path_error(int errnum)
{
	return errnum == ENOENT || errnum == ENOTDIR || errnum == ELOOP ||
	    errnum == ENAMETOOLONG;
}

/* Set the directory of the place, if the path leads to one on the disk. */
static int
find_directory(struct names *names, const char *path, struct place *place)
{
	char link[INODE_LINK_LEN], located[PATH_MAX];
	struct inode opened = { 0 }, *known = NULL;
	struct stat st;

	if (stat(path, &st) == 0)
		known = inodes_find(&names->inodes, &st);
	if (known != NULL && known->is_on_disk) {
		place->directory = known;
		return 0;
	}
	opened.fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (opened.fd == -1) {
		place->lacks_directory = is_bad_path_error(errno);
		return place->lacks_directory ? 0 : -1;
	}
	inode_format_fd_path(&opened, link);
	if (undo_relative_path(names->undo, link, located) == NULL) {
		close(opened.fd);
		return 0;
	}
	place->directory = inodes_hold_open(&names->inodes, opened.fd);
	if (place->directory == NULL)
		return -1;
	place->directory->is_on_disk = true;
	return 0;
}

/*
 * Split a path from caller_read_path(), which always has a slash, into its
 * directory and its last component.
 */
static int
resolve_dir_entry(struct names *names, const char *path, struct place *place)
{
	char parent[PATH_MAX];
	size_t len = strlcpy(parent, path, sizeof(parent));
	char *name;

	while (len > 0 && parent[len - 1] == '/')
		parent[--len] = '\0';
	name = strrchr(parent, '/');
	if (name == NULL)
		return 0;
	*name++ = '\0';
	if (find_directory(names, parent, place) == -1)
		return -1;
	if (place->directory == NULL)
		return 0;
	place->name = strdup(name);
	return place->name != NULL ? 0 : -1;
}

/*
 * Find the source of a rename.  Most renames stay in one directory, which saves
 * a second slow lookup through /proc.
 */
static int
resolve_rename_source(struct names *names, const struct names_call *call,
    struct change *change)
{
	const char *name = strrchr(call->old_path, '/') + 1;
	size_t parent_len = (size_t)(name - call->old_path);

	if (change->place.directory == NULL || name[0] == '\0' ||
	    strncmp(call->path, call->old_path, parent_len) != 0 ||
	    strcmp(call->path + parent_len, change->place.name) != 0)
		return resolve_dir_entry(names, call->old_path,
		    &change->old_place);
	change->old_place.directory = change->place.directory;
	change->old_place.name = strdup(name);
	return change->old_place.name != NULL ? 0 : -1;
}

/* Set *inode to what a place holds, or to NULL. */
static int
find_inode(struct names *names, const struct place *place, struct inode **inode)
{
	struct stat st;
	int found = place_stat(place, &st);

	if (found != 1)
		return found;
	*inode = inodes_find_or_add(&names->inodes, &st);
	return *inode != NULL ? 0 : -1;
}

/*
 * Like find_inode(), but keep the file open, because the call will delete it.
 */
static int
hold_inode(struct names *names, const struct place *place, struct inode **inode)
{
	int fd = openat(place->directory->fd, place->name,
	    O_PATH | O_NOFOLLOW | O_CLOEXEC);

	if (fd == -1 && (errno == ENOENT || errno == ENAMETOOLONG))
		return 0;
	*inode = inodes_hold_open(&names->inodes, fd);
	return *inode != NULL ? 0 : -1;
}

/* Like prepare_change(), for a call with two paths. */
static int
prepare_rename(struct names *names, const struct names_call *call,
    struct change *change)
{
	struct place *place = &change->place, *old = &change->old_place;

	if (resolve_rename_source(names, call, change) == -1)
		return -1;
	if (place->directory == NULL && old->directory == NULL)
		return 0;
	if (place->directory == NULL || old->directory == NULL) {
		change->action = NAMES_CROSS;
		if (place->directory == NULL) {
			*place = *old;
			*old = (struct place){ 0 };
		}
		return find_inode(names, place, &change->before) == -1 ? -1 : 1;
	}
	if (find_inode(names, old, &change->after) == -1 ||
	    hold_inode(names, place, &change->before) == -1)
		return -1;
	return change->after != NULL && change->after != change->before;
}

/* Return 1 if the call may change the disk, 0 if it cannot, or -1. */
static int
prepare_change(struct names *names, const struct names_call *call,
    struct change *change)
{
	struct stat st;
	int found;

	change->action = call->action;
	if (resolve_dir_entry(names, call->path, &change->place) == -1)
		return -1;
	if (call->old_path != NULL)
		return prepare_rename(names, call, change);
	if (change->place.directory == NULL)
		return 0;
	if (call->action == NAMES_DELETE) {
		if (hold_inode(names, &change->place, &change->before) == -1)
			return -1;
		return change->before != NULL;
	}
	found = place_stat(&change->place, &st);
	return found == -1 ? -1 : !found;
}

static bool
may_be_on_disk(const struct place *place)
{
	return place->directory != NULL || place->lacks_directory;
}

static bool
is_list_full(const struct names *names)
{
	return names->changes_cnt == NAMES_CHANGES_MAX ||
	    names->inodes.fds_cnt + FDS_PER_CALL > names->inodes.fds_max;
}

void
names_begin_change(struct names *names, const struct names_call *call)
{
	int prepared;

	assert(names->waited_for.thread == 0);
	assert(!has_pending_change(names));
	if (is_list_full(names))
		let_changes_survive(names, NAMES_TOO_MANY, NULL);
	prepared = prepare_change(names, call, &names->pending);
	if (prepared == -1) {
		keep_all_after_unknown_call(names);
		return;
	}
	if (may_be_on_disk(&names->pending.place) ||
	    may_be_on_disk(&names->pending.old_place))
		names->waited_for = call->made;
	if (prepared == 0)
		change_release(&names->pending);
}

void
names_count_deleted_write(struct names *names, const struct stat *st)
{
	struct inode *inode;

	if (names == NULL || st->st_nlink > 0)
		return;
	inode = inodes_find(&names->inodes, st);
	if (inode == NULL || inode->fd == -1)
		return;
	inodes_count_deleted_bytes(&names->inodes, inode);
	if (names->inodes.deleted_bytes > NAMES_BYTES_MAX)
		names_await_pending(names);
	limit_deleted_bytes(names);
}

bool
names_were_changed(const struct names *names)
{
	return names != NULL && names->were_changed;
}

/* --- the power cut ------------------------------------------------------- */

void
names_undo(struct names *names, struct names_report *report)
{
	enum names_gap gap = NAMES_NO_GAP;
	struct change *newest = NULL;

	if (names == NULL)
		return;
	/* undo_apply() comes second, or it would miss the restored files. */
	assert(names->cuts == undo_count_power_cuts(names->undo));
	names->cuts++;
	if (names->waited_for.thread != 0)
		record_pending_if_done(names, true);
	assert(!has_pending_change(names));
	for (size_t i = 0; i < names->changes_cnt; i++)
		change_find_replaced_file(&names->changes[i], names->undo);
	while (names->changes_cnt > 0) {
		newest = &names->changes[names->changes_cnt - 1];
		gap = change_undo(newest, &names->inodes, &names->report);
		if (gap != NAMES_NO_GAP)
			break;
		change_release(newest);
		names->changes_cnt--;
	}
	/* A change that stays also keeps all older ones. */
	if (gap != NAMES_NO_GAP)
		let_changes_survive(names, gap, &newest->place);
	assert(names->changes_cnt == 0);
	*report = names->report;
	names->report = (struct names_report){ 0 };
	inodes_clear(&names->inodes);
}
