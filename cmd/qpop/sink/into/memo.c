/* memo: see memo.h. */

#include "memo.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/crc.h"
#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "lib/qcli/say.h"
#include "lib/queue/admin.h"
#include "lib/share.h"

#define TEXT_MAX	256U
#define HEAD_FORMAT	"qpop-memo 1\nqueue %s\n"
#define NO_COMMAND	0U

static uint64_t
hash_command(const struct into_origin *origin)
{
	uint64_t hash = (unsigned char)origin->passing;

	if (origin->command == NULL)
		return NO_COMMAND;
	for (char *const *word = origin->command; *word != NULL; word++)
		hash = hash64(*word, strlen(*word) + 1, hash);
	return hash;
}

/* --- the file ------------------------------------------------------------ */

/* Consume the line "name number". */
static bool
parse_line(char **rest, const char *name, uint64_t *number)
{
	char *line = strsep(rest, "\n");

	return *rest != NULL && strcmp(strsep(&line, " "), name) == 0 &&
	    line != NULL && num_u64(line, 0, UINT64_MAX, number) == 0;
}

bool
memo_parse(char *text, const char *queue_id, struct memo *memo)
{
	char head[TEXT_MAX], *rest;

	(void)snprintf(head, sizeof(head), HEAD_FORMAT, queue_id);
	if (strncmp(text, head, strlen(head)) != 0)
		return false;
	rest = text + strlen(head);
	return parse_line(&rest, "command", &memo->command) &&
	    parse_line(&rest, "done", &memo->done_before) &&
	    parse_line(&rest, "missing", &memo->missing);
}

/* Returns 1, 0 if there is no memo about this queue, or -1 with errno. */
static int
read_memo(const struct target *target, const char *name, const char *queue_id,
    struct memo *memo)
{
	int fd = openat(target->directory_fd, name,
	    O_RDONLY | O_NONBLOCK | FSDUR_INSIDE);
	char text[TEXT_MAX];
	ssize_t len;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	len = fsdur_pread_all(fd, text, sizeof(text) - 1, 0);
	(void)close(fd);
	if (len == -1)
		return -1;
	text[len] = '\0';
	return memo_parse(text, queue_id, memo);
}

/* Returns 0, or -1 with errno.  A memo that says nothing is removed. */
static int
write_memo(const struct target *target, const char *name, const char *queue_id,
    const struct memo *memo)
{
	const char *draft = basename(target->draft_path);
	char text[TEXT_MAX];
	int fd, rc = -1;

	if (memo->command == NO_COMMAND && memo->missing == 0) {
		rc = unlinkat(target->directory_fd, name, 0);
		return rc == -1 && errno != ENOENT ? -1 : 0;
	}
	(void)snprintf(text, sizeof(text), HEAD_FORMAT "command %" PRIu64
	    "\ndone %" PRIu64 "\nmissing %" PRIu64 "\n", queue_id,
	    memo->command, memo->done_before, memo->missing);
	fd = share_new(target->directory_fd, draft, target->mode, target->gid);
	if (fd == -1)
		return -1;
	if (fsdur_pwrite_all(fd, text, strlen(text), 0) != -1 &&
	    fsdur_sync(fd) == 0)
		rc = fsdur_rename(target->directory_fd, draft, name);
	(void)close(fd);
	return rc;
}

/* --- the comparison ------------------------------------------------------ */

/* A crash can leave jobs in the file that the queue does not count as done. */
static uint64_t
count_results(const struct ledger *ledger, const struct memo *memo,
    uint64_t done)
{
	uint64_t cnt = 0;

	if (done > memo->done_before)
		return done - memo->done_before;
	for (size_t i = 0; i < ledger->ranges_cnt; i++)
		cnt += ledger->ranges[i].last - ledger->ranges[i].first + 1;
	return cnt;
}

/*
 * The file has no record yet.  A memo that has stayed behind is the trace of a
 * rotation, after which only the first run reports the earlier jobs.
 */
static void
begin_memo(struct memo *memo, struct memo_news *news, bool is_empty,
    bool was_rotated)
{
	if (is_empty)
		news->missing = memo->done_before;
	else
		news->unrecorded = memo->done_before;
	memo->missing = was_rotated ? 0 : news->missing;
}

static int
update_memo_at(const char *path, const struct target *target,
    const struct ledger *ledger, const struct into_origin *origin)
{
	struct memo_news news = { .path = target->path };
	uint64_t command = hash_command(origin);
	struct queue_group_stats group = { .done = 0 };
	struct memo memo;
	bool is_outdated;
	int found;

	found = read_memo(target, basename(path), ledger->queue_id, &memo);
	if (found == -1)
		return target_report(path);
	if (found == 0)
		memo = (struct memo){ .command = NO_COMMAND };
	is_outdated = target->is_adopted || memo.command != command;
	if (is_outdated &&
	    queue_stats_of_group(origin->queue, origin->group, &group) == -1)
		return queue_warn(origin->path, NULL);
	if (target->is_adopted) {
		memo.done_before = group.done;
		begin_memo(&memo, &news, ledger->length == 0, found == 1);
	} else if (found == 1) {
		news.missing = memo.missing;
		if (memo.command != command)
			news.by_other_command = count_results(ledger, &memo,
			    group.done);
	}
	origin->report_news(origin->arg, &news);
	memo.command = command;
	if (is_outdated &&
	    write_memo(target, basename(path), ledger->queue_id, &memo) == -1)
		return target_report(path);
	return EX_OK;
}

int
memo_update(const struct target *target, const struct ledger *ledger,
    const struct into_origin *origin)
{
	char *path;
	int status;

	if (asprintf(&path, "%s.qpop-memo", target->path) == -1)
		err(EX_OSERR, NULL);
	status = update_memo_at(path, target, ledger, origin);
	free(path);
	return status;
}
