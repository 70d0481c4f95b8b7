/*
 * libraft_trace: log libraft's trace messages, and detect disk errors in them.
 * Elections, votes and step-downs are always logged, and the rest with -v.
 *
 * libraft retries for ever to create a file, and gives no reason.  So the disk
 * is probed, and the node exits on any error but a lack of space.  A failed
 * write of entries is always fatal, because libraft crashes when it retries.
 *
 * If libraft cannot close a segment or truncate the log, it only traces that
 * and continues.  The next start would read entries at the wrong indexes, so
 * this is fatal too.
 */

#include <errno.h>
#include <raft.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/service/log.h"

static const char *const notable_phrases[] = {
	"start election", "start pre-election", "convert to ", "step down",
	"grant vote", "vote granted", "vote not granted", "reject",
	"transfer leadership", "leader removed",
};

/* These are not logged: they come with every heartbeat of a lagging peer. */
static const char *const routine_phrases[] = {
	"missing previous entry", "stale rejected", "-> ignore",
};

static bool
contains_any(const char *text, const char *const *list, size_t cnt)
{
	size_t i;

	for (i = 0; i < cnt; i++)
		if (strstr(text, list[i]) != NULL)
			return true;
	return false;
}

static bool
starts_with(const char *text, const char *words)
{
	return strncmp(text, words, strlen(words)) == 0;
}

/*
 * libraft leaves a new segment behind if it cannot sync the directory, and then
 * fails for ever because the file exists.
 */
static bool
is_segment_left_over(const struct disk *disk, const char *text)
{
	char path[sizeof(disk->log_dir) + 32];
	const char *name = strstr(text, "open-");

	return name != NULL &&
	    snprintf(path, sizeof(path), "%s/%s", disk->log_dir, name) <
	    (int)sizeof(path) &&
	    access(path, F_OK) == 0;
}

static void
diagnose_disk_retry(struct disk *disk, const char *text)
{
	char quoted[256];
	int errnum;

	(void)log_quote(text, quoted, sizeof(quoted));
	if (is_segment_left_over(disk, text)) {
		errnum = EIO;
	} else if ((errnum = space_probe_allocation(disk)) == 0) {
		log_info("disk_retry message=%s", quoted);
		/*
		 * There is room again, or only for one of a snapshot's files.
		 */
		if (starts_with(text, "retry snapshot w"))
			disk->snapshot_failed(DISK_IN_LIBRAFT, true);
		return;
	}
	if (errnum == ENOSPC || errnum == EDQUOT) {
		if (!disk->full)
			log_warn("disk_full message=%s", quoted);
		disk->full = disk->no_room = true;
		/* A snapshot cannot be stored either until the log can grow. */
		disk->snapshot_failed(errnum, false);
		return;
	}
	log_error("disk_error message=%s error=\"%s\"", quoted,
	    strerror(errnum));
	node_die(EX_IOERR, "the disk failed");
}

/*
 * Exiting is as safe as a crash, even in one of libraft's threads.  A failed
 * truncation may have no message, so the missing message of success reveals it.
 */
static void
die_on_segment_error(const char *text)
{
	static atomic_bool truncated;
	char quoted[256];

	if (starts_with(text, "uv truncate work cb ok"))
		atomic_store(&truncated, true);
	if (starts_with(text, "retry failed write"))
		log_error("disk_error op=append message=%s",
		    log_quote(text, quoted, sizeof(quoted)));
	else if (starts_with(text, "truncate segment "))
		log_error("disk_error op=close_segment message=%s",
		    log_quote(text, quoted, sizeof(quoted)));
	else if (starts_with(text, "uv truncate after work") &&
	    !atomic_exchange(&truncated, false))
		log_error("disk_error op=truncate");
	else
		return;
	node_die(EX_IOERR, "the disk failed or is full");
}

/*
 * libraft takes a snapshot that it cannot read for a damaged one, and tries the
 * one before.  If the entries between them are gone, it reports the log as
 * damaged, or gives the later entries their numbers for good.
 */
static void
die_on_unreadable_snapshot(const struct disk *disk, const char *text)
{
	static const char *const calls[] = { "open snapshot-", "read snapshot-",
	    "stat snapshot-", "is_empty snapshot-" };
	const char *needed = cleanup_get_needed_snapshot();
	char quoted[256];

	if (disk->loaded || needed == NULL || strstr(text, needed) == NULL ||
	    !contains_any(text, calls, sizeof(calls) / sizeof(calls[0])) ||
	    strstr(text, "short read") != NULL)
		return;
	log_error("disk_error op=load message=%s",
	    log_quote(text, quoted, sizeof(quoted)));
	node_die(EX_IOERR, "a snapshot cannot be read");
}

/* libraft traces this just before it cuts data off an open segment. */
static void
back_up_before_truncation(const struct disk *disk, const char *text)
{
	char segment[32];

	if (disk->loaded || strstr(text, " has non-zero trail") == NULL)
		return;
	if (sscanf(text, "%31s", segment) == 1)
		damaged_save_copy(disk, segment);
}

void
trace_log_and_detect_errors(struct raft_tracer *t, int type, const void *info)
{
	const struct raft_tracer_info *i = info;
	struct disk *disk = t->impl;
	const char *text;
	char quoted[256];

	if (type != RAFT_TRACER_DIAGNOSTIC || i->version < 1)
		return;
	text = i->diagnostic.message;
	while (*text == ' ' || *text == '>')
		text++;
	/* libraft traces this for every message that it sends. */
	if (!disk->verbose && starts_with(text, "connection available"))
		return;
	die_on_segment_error(text);
	die_on_unreadable_snapshot(disk, text);
	back_up_before_truncation(disk, text);
	if (starts_with(text, "retry creating segment") ||
	    starts_with(text, "retry snapshot w")) {
		diagnose_disk_retry(disk, text);
		return;
	}
	if (contains_any(text, notable_phrases,
	    sizeof(notable_phrases) / sizeof(notable_phrases[0])) &&
	    !contains_any(text, routine_phrases,
	    sizeof(routine_phrases) / sizeof(routine_phrases[0])))
		log_info("raft text=%s", log_quote(text, quoted,
		    sizeof(quoted)));
	else if (disk->verbose)
		log_debug("raft text=%s", log_quote(text, quoted,
		    sizeof(quoted)));
}
