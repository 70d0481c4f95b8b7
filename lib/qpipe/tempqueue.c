/* tempqueue: create a pipeline's temporary queue, and remove or keep it. */

#include "tempqueue.h"

#include <sys/statvfs.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/os/durable_file.h"
#include "lib/queue/admin.h"

#define BOUND_MAX	(UINT64_C(1) << 30)

/* A file system that reports no free space may just not count its blocks. */
uint64_t
tempqueue_choose_size_limit(void)
{
	struct statvfs fs;
	uint64_t half;

	if (statvfs(fsdur_get_temp_dir(), &fs) == -1)
		return BOUND_MAX;
	half = (uint64_t)fs.f_bavail * fs.f_frsize / 2;
	if (half == 0 || half > BOUND_MAX)
		return BOUND_MAX;
	return half;
}

int
tempqueue_create(char path[PATH_MAX], bool will_sync)
{
	char bound[40];
	struct queue_create how = { .mode = 0600, .gid = (gid_t)-1,
	    .attributes = (const char *const[]){ bound, NULL },
	    .temporary = will_sync };
	int saved;

	if (realpath(fsdur_get_temp_dir(), path) == NULL)
		return -1;
	if (strlcat(path, "/qpipe.XXXXXX", PATH_MAX) >= PATH_MAX) {
		errno = ENAMETOOLONG;
		return -1;
	}
	if (mkdtemp(path) == NULL)
		return -1;
	(void)snprintf(bound, sizeof(bound), "max-bytes=%" PRIu64,
	    tempqueue_choose_size_limit());
	if (queue_create(path, &how) == 0)
		return 0;
	saved = errno;
	if (queue_remove(path) == -1)
		(void)rmdir(path);
	errno = saved;
	return -1;
}

void
tempqueue_shell_quote_words(char text[RESUME_TEXT_MAX],
    const char *const *words, size_t count)
{
	text[0] = '\0';
	for (size_t i = 0; i < count; i++) {
		(void)strlcat(text, " ", RESUME_TEXT_MAX);
		(void)strlcat(text, quote_word(words[i]), RESUME_TEXT_MAX);
	}
	if (strlen(text) == RESUME_TEXT_MAX - 1)
		(void)strlcpy(text, " ...", RESUME_TEXT_MAX);
}

/* The count includes messages that a killed qpush has left unsynced. */
static int
count_messages(const char *path, struct queue_stats *stats)
{
	struct queue *queue;
	int rc, saved;

	if (queue_open(&queue, path, QUEUE_USE, NULL, NULL) == -1)
		return -1;
	rc = queue_commit_all(queue);
	if (rc == 0)
		rc = queue_stats(queue, stats);
	saved = errno;
	if (rc == 0)
		free(stats->groups);
	queue_close(queue);
	errno = saved;
	return rc;
}

static void
report_kept_queue(const char *path, const struct queue_stats *stats,
    const struct resume_words *resume, bool is_whole)
{
	char name[RESUME_TEXT_MAX], size[24];

	tempqueue_shell_quote_words(name, &path, 1);
	warnx("%s is kept: %" PRIu64 " waiting, %" PRIu64 " dead, %s bytes",
	    path, stats->depth, stats->dead,
	    num_format_size(stats->disk_bytes, size, sizeof(size)));
	if (stats->dead > 0) {
		warnx("to list dead letters: qctl dead ls%s", name);
		warnx("to put them back: qctl dead requeue -a%s", name);
	}
	warnx("to resume: qpop --kept=%s%s%s%s", is_whole ? "whole" : "partial",
	    resume->options, name, resume->command);
	if (resume->is_redirected)
		warnx("add >>file or the rest of the pipeline to that line");
	warnx("to remove: qctl rm%s", name);
}

void
tempqueue_remove_or_report(const char *path, const struct resume_words *resume,
    bool is_whole)
{
	struct queue_stats stats;
	int rc = count_messages(path, &stats);

	if (rc == 0 && stats.depth + stats.dead + stats.damaged > 0)
		report_kept_queue(path, &stats, resume, is_whole);
	else if (rc == 0)
		rc = queue_remove(path);
	if (rc == -1 && errno != ENOENT)
		warnx("%s is kept: %s", path, queue_strerror(errno));
}
