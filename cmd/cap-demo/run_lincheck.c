/*
 * run_lincheck: run lincheck(1) on the recorded histories, and read its
 * verdicts.
 */

#include "run_lincheck.h"

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cap-demo/base/json_field.h"
#include "cmd/cap-demo/base/signals.h"
#include "cmd/cap-demo/record/write_history.h"
#include "lib/base/exits.h"
#include "lib/proc/child.h"

#define READ_LEN	4096U
/* A counterexample lists at most this many operations, the last ones. */
#define CITED_MAX	100U

/* --- reading the verdict -------------------------------------------------- */

static double
get_relative_seconds(const struct json_value *op, const char *name,
    uint64_t origin_ns)
{
	return ((double)member_to_number(op, name) - (double)origin_ns) / 1e9;
}

static void
print_read_or_write(FILE *out, const struct json_value *op)
{
	char key[32], value[32] = "nil";

	member_copy_text(op, "key", key, sizeof(key));
	if (member_equals(op, "f", "write")) {
		member_copy_text(op, "argument", value, sizeof(value));
		fprintf(out, "write %s %s", key, value);
		return;
	}
	if (member_is_set(op, "result"))
		member_copy_text(op, "result", value, sizeof(value));
	fprintf(out, "read %s -> %s", key, value);
}

static void
print_cited_operation(FILE *out, const struct json_value *op,
    uint64_t origin_ns)
{
	struct json_cursor lines = member_iterate_array(op, "lines");
	struct json_value line;

	if (json_next(&lines, NULL, &line))
		fprintf(out, "  line %.*s: ", (int)line.len, line.text);
	print_read_or_write(out, op);
	fprintf(out, " [%.6f, ", get_relative_seconds(op, "start", origin_ns));
	if (member_is_set(op, "end")) {
		fprintf(out, "%.6f]",
		    get_relative_seconds(op, "end", origin_ns));
		if (!member_is_true(op, "needed"))
			fputs(" (may be left out)", out);
	} else {
		fputs("?] indeterminate", out);
	}
	if (member_is_true(op, "culprit"))
		fputs(" <- no order from here on", out);
	putc('\n', out);
}

static void
print_counterexample(FILE *out, const struct json_value *result)
{
	struct json_cursor window = member_iterate_array(result, "window");
	struct json_cursor counter = window;
	struct json_value op;
	uint64_t origin_ns;

	for (size_t i = 0; json_next(&counter, NULL, &op); i++)
		if (i >= CITED_MAX)
			(void)json_next(&window, NULL, &op);
	if (!json_next(&window, NULL, &op))
		return;
	origin_ns = member_to_number(&op, "start");
	do {
		print_cited_operation(out, &op, origin_ns);
	} while (json_next(&window, NULL, &op));
}

static void
print_explanation(FILE *out, const struct json_value *result)
{
	struct json_cursor words = member_iterate_array(result, "words");
	struct json_value line;
	struct buf scratch = { 0 };

	while (json_next(&words, NULL, &line)) {
		const char *text = json_to_text(&line, &scratch);

		if (text == NULL)
			err(EX_OSERR, NULL);
		fprintf(out, "  %s\n", text);
	}
	buf_release(&scratch);
}

static void
store_violation_text(struct check_result *check,
    const struct json_value *result)
{
	char key[32], anomaly[96];
	size_t len;
	FILE *out = open_memstream(&check->explanation, &len);

	if (out == NULL)
		err(EX_OSERR, NULL);
	member_copy_text(result, "key", key, sizeof(key));
	member_copy_text(result, "anomaly", anomaly, sizeof(anomaly));
	(void)snprintf(check->anomaly, sizeof(check->anomaly), "key %s: %s",
	    key, anomaly);
	fprintf(out, "%s\n", check->anomaly);
	print_explanation(out, result);
	/* lincheck's explanation cites operations only for a known anomaly. */
	check->unnamed = strcmp(anomaly, "no known anomaly") == 0;
	if (check->unnamed)
		print_counterexample(out, result);
	if (fclose(out) == EOF)
		err(EX_OSERR, NULL);
}

static void
parse_verdict(struct check_result *check, const struct buf *output)
{
	struct json_value result;
	const char *text = (const char *)output->data, *why;

	if (json_parse(text, output->len, &result, &why) == -1)
		errx(EX_SOFTWARE, "lincheck's result cannot be read: %s", why);
	member_copy_text(&result, "verdict", check->verdict,
	    sizeof(check->verdict));
	if (check->status == CHECK_FAILED)
		store_violation_text(check, &result);
}

/* --- running lincheck ----------------------------------------------------- */

static void
read_to_end(int fd, struct buf *output)
{
	ssize_t len;

	do {
		signals_exit_if_caught();
		if (buf_reserve(output, READ_LEN) == -1)
			err(EX_OSERR, NULL);
		len = read(fd, output->data + output->len, READ_LEN);
		if (len > 0)
			output->len += (size_t)len;
	} while (len > 0 || (len == -1 && errno == EINTR));
}

/* Run lincheck on a history, collect its output, and return its exit status. */
static int
run_lincheck(int history_fd, struct buf *output)
{
	char *path = child_find_sibling_program("lincheck"), option[] = "-J";
	char *argv[] = { path, option, NULL };
	struct child_fd streams[2] = { { history_fd, STDIN_FILENO } };
	struct child_plan plan = { .argv = argv, .fds = streams, .fds_cnt = 2,
	    .on_death = SIGTERM };
	int ends[2], status;
	pid_t pid;

	if (path == NULL)
		err(EX_SOFTWARE, "cannot find lincheck");
	if (pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot create a pipe");
	streams[1] = (struct child_fd){ ends[1], STDOUT_FILENO };
	pid = child_start(&plan);
	if (pid <= 0)
		err(EX_SOFTWARE, "%s", path);
	free(path);
	(void)close(ends[1]);
	read_to_end(ends[0], output);
	(void)close(ends[0]);
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		;
	return child_shell_status(status);
}

/*
 * Check one history.  lincheck reads a copy in memory, so the verdict does not
 * depend on the file of --history.
 */
static void
check_history(const struct recording *recording, enum history which,
    struct check_result *check)
{
	int fd = memfd_create("history", MFD_CLOEXEC);
	FILE *out = fd == -1 ? NULL : fdopen(fd, "w");
	struct buf output = { 0 };

	if (out == NULL)
		err(EX_OSERR, "cannot write the history for lincheck");
	check->ops = history_print(recording, out, which);
	if (fflush(out) == EOF || ferror(out) || lseek(fd, 0, SEEK_SET) == -1)
		err(EX_OSERR, "cannot write the history for lincheck");
	check->status = run_lincheck(fd, &output);
	/* An earlier fclose could move the file offset that lincheck shares. */
	(void)fclose(out);
	if (check->status > CHECK_UNDECIDED)
		errx(EX_SOFTWARE, "lincheck failed with status %d",
		    check->status);
	parse_verdict(check, &output);
	buf_release(&output);
}

void
lincheck_check_histories(const struct recording *recording,
    struct results *results)
{
	for (int level = 0; level < LEVELS; level++)
		results->checks[level].status = CHECK_NOT_RUN;
	results->weak_writer_check.status = CHECK_NOT_RUN;
	if (recording->options->level != LEVEL_EVENTUAL)
		check_history(recording, HISTORY_STRONG,
		    &results->checks[REGWIRE_STRONG]);
	if (recording->options->level != LEVEL_STRONG)
		check_history(recording, HISTORY_EVENTUAL,
		    &results->checks[REGWIRE_EVENTUAL]);
	if (recording->options->weak_writer)
		check_history(recording, HISTORY_WEAK_WRITER,
		    &results->weak_writer_check);
}
