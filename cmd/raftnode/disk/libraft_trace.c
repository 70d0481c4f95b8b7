/*
 * libraft_trace: what libraft tells about itself, as events.  Elections, votes and
 * step-downs with their reasons are told always, the rest with -v.  libraft
 * tries for ever to make a file; here that ends the node, unless it is for lack
 * of space, which may come back.  libraft does not say why it failed, so the disk
 * is asked.  A failed write of entries always ends the node, because libraft
 * crashes when it tries again.
 *
 * When libraft cannot close a segment or take entries back, it tells nobody else
 * and writes on.  The next start would read those entries in the wrong place.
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

static const char *const told[] = {
	"start election", "start pre-election", "convert to ", "step down",
	"grant vote", "vote granted", "vote not granted", "reject",
	"transfer leadership", "leader removed",
};

/* Not news: they come with every heartbeat of a peer that is behind. */
static const char *const dull[] = {
	"missing previous entry", "stale rejected", "-> ignore",
};

static bool
any(const char *text, const char *const *list, size_t cnt)
{
	size_t i;

	for (i = 0; i < cnt; i++)
		if (strstr(text, list[i]) != NULL)
			return true;
	return false;
}

static bool
begins(const char *text, const char *words)
{
	return strncmp(text, words, strlen(words)) == 0;
}

/*
 * libraft leaves a new segment behind if it cannot sync the directory, and then
 * fails for ever because the file exists.
 */
static bool
left_behind(const struct disk *d, const char *text)
{
	char path[sizeof(d->log_dir) + 32];
	const char *name = strstr(text, "open-");

	return name != NULL && snprintf(path, sizeof(path), "%s/%s", d->log_dir,
	    name) < (int)sizeof(path) && access(path, F_OK) == 0;
}

static void
disk(struct disk *d, const char *text)
{
	char quoted[256];
	int errnum;

	(void)log_quote(text, quoted, sizeof(quoted));
	if (left_behind(d, text)) {
		errnum = EIO;
	} else if ((errnum = room_try(d)) == 0) {
		log_info("disk_retry message=%s", quoted);
		/* There is room again, or only for one of a snapshot's files. */
		if (begins(text, "retry snapshot w"))
			d->snapshot_failed(DISK_IN_LIBRAFT, true);
		return;
	}
	if (errnum == ENOSPC || errnum == EDQUOT) {
		if (!d->full)
			log_warn("disk_full message=%s", quoted);
		d->full = d->no_room = true;
		d->snapshot_failed(errnum, false);	/* it waits for the log, too */
		return;
	}
	log_error("disk_error message=%s error=\"%s\"", quoted,
	    strerror(errnum));
	node_die(EX_IOERR, "the disk failed");
}

/*
 * Ending at once, even in one of libraft's threads, leaves what a crash would.
 * Not every failure to take entries back has a message, but success has one.
 */
static void
watch_segments(const char *text)
{
	static atomic_bool taken_back;
	char quoted[256];

	if (begins(text, "uv truncate work cb ok"))
		atomic_store(&taken_back, true);
	if (begins(text, "retry failed write"))
		log_error("disk_error op=append message=%s",
		    log_quote(text, quoted, sizeof(quoted)));
	else if (begins(text, "truncate segment "))
		log_error("disk_error op=close_segment message=%s",
		    log_quote(text, quoted, sizeof(quoted)));
	else if (begins(text, "uv truncate after work") &&
	    !atomic_exchange(&taken_back, false))
		log_error("disk_error op=truncate");
	else
		return;
	node_die(EX_IOERR, "the disk failed or is full");
}

/*
 * libraft takes a snapshot that it cannot read for a damaged one, and tries the one
 * before.  If the entries between them are gone, it reports the log as damaged, or
 * gives the later entries their numbers for good.
 */
static void
watch_snapshots(const struct disk *d, const char *text)
{
	static const char *const calls[] = { "open snapshot-", "read snapshot-",
	    "stat snapshot-", "is_empty snapshot-" };
	const char *needed = clear_needed_snapshot();
	char quoted[256];

	if (d->loaded || needed == NULL || strstr(text, needed) == NULL ||
	    !any(text, calls, sizeof(calls) / sizeof(calls[0])) ||
	    strstr(text, "short read") != NULL)
		return;
	log_error("disk_error op=load message=%s",
	    log_quote(text, quoted, sizeof(quoted)));
	node_die(EX_IOERR, "a snapshot cannot be read");
}

/* libraft says this just before it cuts data off an open segment. */
static void
watch_truncation(const struct disk *d, const char *text)
{
	char segment[32];

	if (d->loaded || strstr(text, " has non-zero trail") == NULL)
		return;
	if (sscanf(text, "%31s", segment) == 1)
		damaged_save_copy(d, segment);
}

void
trace_emit(struct raft_tracer *t, int type, const void *info)
{
	const struct raft_tracer_info *i = info;
	struct disk *d = t->impl;
	const char *text;
	char quoted[256];

	if (type != RAFT_TRACER_DIAGNOSTIC || i->version < 1)
		return;
	text = i->diagnostic.message;
	while (*text == ' ' || *text == '>')
		text++;
	if (!d->verbose && begins(text, "connection available"))	/* each message */
		return;
	watch_segments(text);
	watch_snapshots(d, text);
	watch_truncation(d, text);
	if (begins(text, "retry creating segment") ||
	    begins(text, "retry snapshot w")) {
		disk(d, text);
		return;
	}
	if (any(text, told, sizeof(told) / sizeof(told[0])) &&
	    !any(text, dull, sizeof(dull) / sizeof(dull[0])))
		log_info("raft text=%s", log_quote(text, quoted,
		    sizeof(quoted)));
	else if (d->verbose)
		log_debug("raft text=%s", log_quote(text, quoted,
		    sizeof(quoted)));
}
