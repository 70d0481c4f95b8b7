/*
 * result_count_memo: compare the results in the file of --into with the queue's
 * done jobs.
 */

#include "result_count_memo.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/queue/admin.h"

#define TEXT_MAX	512U
#define SCRIPT_PATTERN	"*.@(awk|bash|jq|?(m)js|lua|php|pl|py|rb|sed|sh)"
#define HEAD_FORMAT	"qpop-memo 1\nqueue %s\n"
#define NUMBER_FORMAT	" %020" PRIu64 "\n"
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

/*
 * Hash the program without its arguments.  A script, as in "sh a.sh" or
 * "timeout 5 awk -f a.awk", counts as part of the program.
 */
static uint64_t
hash_program(const struct into_origin *origin)
{
	uint64_t hash = (unsigned char)origin->passing;

	if (origin->command == NULL)
		return NO_COMMAND;
	for (char *const *word = origin->command; *word != NULL; word++)
		if (word == origin->command ||
		    fnmatch(SCRIPT_PATTERN, *word, FNM_EXTMATCH) == 0)
			hash = hash64(*word, strlen(*word), hash);
	return hash;
}

/* --- the file ------------------------------------------------------------- */

/* Consume the line "name number". */
static bool
parse_line(char **rest, const char *name, uint64_t *number)
{
	char *line = strsep(rest, "\n");

	return *rest != NULL && strcmp(strsep(&line, " "), name) == 0 &&
	    line != NULL && num_u64(line, 0, UINT64_MAX, number) == 0;
}

/* 0.5.0 ignores these lines, and cuts them off when they become outdated. */
static void
parse_optional_lines(char *rest, struct memo *memo)
{
	if (parse_line(&rest, "program", &memo->program) &&
	    parse_line(&rest, "tried-program", &memo->tried_program) &&
	    parse_line(&rest, "earlier", &memo->earlier))
		return;
	memo->program = NO_COMMAND;
	memo->tried_program = NO_COMMAND;
	memo->earlier = 0;
}

bool
memo_parse(char *text, const char *queue_id, struct memo *memo)
{
	char head[TEXT_MAX], *rest;

	(void)snprintf(head, sizeof(head), HEAD_FORMAT, queue_id);
	if (strncmp(text, head, strlen(head)) != 0)
		return false;
	rest = text + strlen(head);
	if (!parse_line(&rest, "command", &memo->command) ||
	    !parse_line(&rest, "tried", &memo->tried) ||
	    !parse_line(&rest, "results", &memo->results) ||
	    !parse_line(&rest, "missing", &memo->missing) ||
	    !parse_line(&rest, "unrecorded", &memo->unrecorded) ||
	    !parse_line(&rest, "length", &memo->length) ||
	    !parse_line(&rest, "stamp", &memo->stamp))
		return false;
	parse_optional_lines(rest, memo);
	return true;
}

/* Read the memo.  Returns false if there is none about this queue. */
static bool
read_memo(struct memo *memo, const struct target *target, const char *queue_id)
{
	int fd = openat(target->directory_fd, basename(target->memo_path),
	    O_RDONLY | O_NONBLOCK | FSDUR_INSIDE);
	char text[TEXT_MAX];
	ssize_t len;

	if (fd == -1)
		return false;
	len = fsdur_pread_all(fd, text, sizeof(text) - 1, 0);
	(void)close(fd);
	if (len == -1)
		return false;
	text[len] = '\0';
	return memo_parse(text, queue_id, memo);
}

/*
 * The text fits into one sector and never gets shorter, so it is
 * overwritten in place.  A memo that could cause no warning is removed.
 */
static void
write_memo(const struct memo *memo, const struct target *target,
    const struct into_origin *origin, bool must_sync)
{
	const char *name = basename(target->memo_path);
	char text[TEXT_MAX];
	int fd, len;

	if (memo->command == NO_COMMAND && memo->tried == NO_COMMAND &&
	    !queue_is_resumable(origin->queue)) {
		(void)unlinkat(target->directory_fd, name, 0);
		return;
	}
	fd = share_open_or_create(target->directory_fd, name, target->mode,
	    target->gid);
	if (fd == -1)
		return;
	len = snprintf(text, sizeof(text), HEAD_FORMAT "command" NUMBER_FORMAT
	    "tried" NUMBER_FORMAT "results" NUMBER_FORMAT
	    "missing" NUMBER_FORMAT "unrecorded" NUMBER_FORMAT
	    "length" NUMBER_FORMAT "stamp" NUMBER_FORMAT
	    "program" NUMBER_FORMAT "tried-program" NUMBER_FORMAT
	    "earlier" NUMBER_FORMAT,
	    queue_id(origin->queue), memo->command, memo->tried, memo->results,
	    memo->missing, memo->unrecorded, memo->length, memo->stamp,
	    memo->program, memo->tried_program, memo->earlier);
	if (fsdur_pwrite_all(fd, text, (size_t)len, 0) != -1 && must_sync &&
	    ftruncate(fd, len) == 0)
		(void)fsdur_sync(fd);
	(void)close(fd);
}

/* Each new record has a new stamp, which survives a rename or "cp -p". */
static uint64_t
hash_record_mtime_and_length(const struct target *target, const char *path,
    const struct commit_record *record)
{
	struct stat st = { .st_ino = 0 };

	(void)fstatat(target->directory_fd, basename(path), &st, 0);
	return hash64(&st.st_mtim, sizeof(st.st_mtim), record->length);
}

/* --- the comparison ------------------------------------------------------- */

/* A crash can leave jobs in the file that the queue does not count as done. */
static uint64_t
count_unacknowledged(const struct commit_record *record,
    const struct into_origin *origin)
{
	enum queue_state state;
	uint64_t cnt = 0;

	for (size_t i = 0; i < record->ranges_cnt; i++) {
		uint64_t seq = record->ranges[i].first;

		while (queue_next_unacked(origin->queue, origin->group, &seq,
		    record->ranges[i].last + 1, &state) == 1) {
			cnt++;
			seq++;
		}
	}
	return cnt;
}

static uint64_t
sum_jobs(const struct memo *memo)
{
	return memo->results + memo->missing + memo->unrecorded;
}

/*
 * Have an older file and its record been put back?  After a crash the memo can
 * be ahead too.  But then the record is open, and the queue has not finished
 * the latest jobs that the memo counts.
 */
static bool
was_older_file_restored(const struct memo *memo,
    const struct commit_record *record, uint64_t jobs)
{
	return record->length < memo->length &&
	    (record->closed || jobs >= sum_jobs(memo));
}

/*
 * Is the memo's count that of this record?  A plain copy has lost the record's
 * time, so then only the lengths are compared.
 */
static bool
is_count_current(const struct memo *memo, const struct target *target,
    const struct commit_record *record)
{
	if (target->is_copy)
		return memo->length == record->length;
	return memo->stamp == hash_record_mtime_and_length(target,
	    target->record_path, record);
}

/*
 * Divide the done jobs into results, missing and unrecorded ones.  After a
 * reset of the group, there can be fewer jobs than before.
 */
static void
recount_jobs(struct memo *memo, uint64_t jobs, bool are_results_known)
{
	memo->unrecorded = MIN(memo->unrecorded, jobs);
	jobs -= memo->unrecorded;
	if (are_results_known)
		memo->missing = jobs - MIN(memo->results, jobs);
	else
		memo->missing = MIN(memo->missing, jobs);
	memo->results = jobs - memo->missing;
	memo->earlier = MIN(memo->earlier, memo->missing + memo->unrecorded);
}

/* Cancelled and removed jobs count as done, but no file lacks them. */
static uint64_t
count_earlier_jobs(const struct into_origin *origin, uint64_t jobs)
{
	uint64_t withdrawn;

	if (jobs == 0 || !queue_is_resumable(origin->queue) ||
	    queue_count_freed_ids(origin->queue, &withdrawn) == -1)
		return jobs;
	return jobs - MIN(withdrawn, jobs);
}

/* Compare this run's command with the earlier ones, and note it as tried. */
static void
compare_commands(struct memo *memo, const struct into_origin *origin,
    struct memo_findings *findings)
{
	uint64_t command = hash_command(origin), program = hash_program(origin);

	if (command == memo->command)
		memo->program = program;
	else if (command != memo->tried)
		findings->by_other_command = memo->results;
	findings->has_same_program = program != NO_COMMAND &&
	    (program == memo->program || program == memo->tried_program);
	memo->tried = command;
	memo->tried_program = program;
}

void
memo_load_and_report(struct memo *memo, const struct target *target,
    const struct commit_record *record, const struct into_origin *origin)
{
	struct memo_findings findings = { .path = target->path,
	    .record_path = target->record_path };
	uint64_t command = hash_command(origin), jobs = 0;
	struct queue_group_stats group = { .done = 0 };
	struct memo old;
	bool has_jobs, has_memo, is_adopted, is_new;

	has_jobs = queue_stats_of_group(origin->queue, origin->group,
	    &group) == 0;
	if (has_jobs)
		jobs = group.done + count_unacknowledged(record, origin);
	has_memo = read_memo(memo, target, record->queue_id);
	is_adopted = target->is_adopted ||
	    (has_memo && was_older_file_restored(memo, record, jobs));
	is_new = is_adopted || !has_memo;
	if (is_new)
		*memo = (struct memo){ .command = command, .tried = command };
	old = *memo;
	if (has_jobs) {
		if (is_adopted && record->length > 0)
			memo->unrecorded = jobs;
		/* A file without a memo is new, even if it has a header. */
		if (target->is_adopted && (record->length == 0 || !has_memo))
			memo->earlier = count_earlier_jobs(origin, jobs);
		recount_jobs(memo, jobs, is_adopted ||
		    (has_memo && is_count_current(memo, target, record)));
	}
	compare_commands(memo, origin, &findings);
	findings.jobs = jobs;
	findings.missing = memo->missing;
	findings.unrecorded = memo->unrecorded;
	findings.earlier = memo->earlier;
	origin->report_findings(origin->arg, &findings);
	if (is_new || memo->missing != old.missing || memo->tried != old.tried)
		write_memo(memo, target, origin, true);
}

void
memo_count_result(struct memo *memo, const struct target *target,
    const struct into_origin *origin)
{
	if (memo->command != memo->tried) {
		memo->command = memo->tried;
		memo->program = memo->tried_program;
		write_memo(memo, target, origin, true);
	}
	memo->results++;
}

/* If a power cut loses this write, the old stamp shows it. */
void
memo_save(struct memo *memo, const struct target *target,
    const struct commit_record *record, const struct into_origin *origin)
{
	memo->length = record->length;
	memo->stamp = hash_record_mtime_and_length(target, target->draft_path,
	    record);
	write_memo(memo, target, origin, false);
}
