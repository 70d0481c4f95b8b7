/*
 * record: run a command, and append one line about it to a history.
 *
 * Times come from the monotonic clock: the start is taken before the command
 * can begin, the end after it is gone.  That clock begins again when the
 * machine restarts.  So the file remembers its boot in an extended attribute,
 * and after another boot it is refused.  On a file system without attributes,
 * only a last line later than the clock gives a restart away.
 *
 * Each line is one write under a lock, so the lines of several clients never
 * mix, and a short write can be undone.  If a crash left an incomplete last
 * line, a newline comes first, so that only that line is broken.  A signal, a
 * timeout and every status that is not listed leave the outcome unknown: the
 * operation is recorded as indeterminate.
 */

#include "record.h"

#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lincheck/common/out_of_memory.h"
#include "cmd/lincheck/history/hist.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/proc/job.h"

/* Longer output of the command makes the operation indeterminate. */
#define RESULT_MAX	(16U << 20)
#define STATUS_CNT	256
/* SIGKILL follows SIGTERM after this time. */
#define KILL_NS		(2 * NUM_NS_PER_S)
/* The last line of the history is sought in a tail between these sizes. */
#define TAIL_MIN	4096
#define TAIL_MAX	(64U << 20)
#define BOOT_ID		"/proc/sys/kernel/random/boot_id"
#define BOOT_ATTR	"user.lincheck.boot"

struct record {
	const char *history, *process;
	int64_t wait_ns;
	bool fails[STATUS_CNT], nils[STATUS_CNT];
	bool keep_empty;
	int fd;				/* The descriptor of the history. */
	/* The history was not yet deleted when the command started. */
	bool was_linked;
	char **command;
	struct buf result;
	struct job *job;
	int out;		/* The pipe from the command's stdout. */
	int signals_fd;
	/* The first signal received; its number is 0 if there was none. */
	struct job_signal caught;
	int64_t start_ns, end_ns;
	/* A timeout, a signal or too much output has ended the wait. */
	bool is_abandoned;
	int out_errno;	/* The error of a write to our own stdout, or 0. */
	int status;			/* The command's status from wait(2). */
};

enum { FAIL_STATUS = 256, KEEP_EMPTY, NIL_STATUS };

static const struct opt options[] = {
	{ 'o', "output", "history", "append to this history" },
	{ 'p', "process", "process", "name the client (parent process id)" },
	{ 'W', "wait", "limit", "stop a command that runs longer" },
	{ FAIL_STATUS, "fail-status", "list", "record these exit statuses as "
	    "definitely not done" },
	{ KEEP_EMPTY, "keep-empty", NULL, "record empty output as an empty "
	    "value, not as nil" },
	{ NIL_STATUS, "nil-status", "list", "record these exit statuses as "
	    "nothing there (nil)" },
	{ 0, NULL, NULL, NULL }
};

static const char *const synopses[] = {
	"record [-p process] [-W limit] [--fail-status list] [--keep-empty] "
	    "[--nil-status list] -o history function key argument command "
	    "[arg ...]",
	NULL
};

static const struct opt_set set = {
	.options = options,
	.synopses = synopses,
	.about = "Run a command and append one line about it to a history.",
	.verb = "record",
	.examples = {
		"lincheck record -o history.tsv write k 1 raftctl put k 1",
		"lincheck record -o history.tsv --nil-status 1 "
		    "read k - raftctl get k",
	},
	.page = "lincheck-record(1)",
};

/* Parse optarg, a list such as "1,69,75", and set the flag of each status. */
static void
parse_status_list(bool *statuses)
{
	char *copy = strdup(optarg), *rest = copy, *word;
	uint64_t n;

	if (copy == NULL)
		err(EX_OSERR, NULL);
	while ((word = strsep(&rest, ",")) != NULL) {
		if (num_u64(word, 1, STATUS_CNT - 1, &n) == -1)
			opt_refuse("expected exit statuses from 1 to 255, "
			    "separated by commas");
		statuses[n] = true;
	}
	free(copy);
}

static void
parse_options(struct record *record, int argc, char *argv[])
{
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		switch (id) {
		case 'o':
			record->history = opt_output_path();
			break;
		case 'p':
			record->process = optarg;
			break;
		case 'W':
			record->wait_ns = opt_duration(0);
			break;
		case FAIL_STATUS:
			parse_status_list(record->fails);
			break;
		case KEEP_EMPTY:
			record->keep_empty = true;
			break;
		case NIL_STATUS:
			parse_status_list(record->nils);
			break;
		}
	}
	for (int i = 0; i < STATUS_CNT; i++)
		if (record->fails[i] && record->nils[i])
			errx(EX_USAGE, "status %d is both in --fail-status and "
			    "in --nil-status", i);
	if (record->history == NULL)
		opt_usage_because(&set, "name the history with -o file");
	opt_check_operands(&set, argv + optind, 4, -1);
}

/* --- the command --------------------------------------------------------- */

/* Returns 0, or the errno for which the command definitely did not run. */
static int
start_command(struct record *record)
{
	const struct job_signal_options signals = { .all_fatal = true };
	struct child_fd output = { .its = STDOUT_FILENO };
	struct job_plan plan = {
		.command = { .argv = record->command, .fds = &output,
		    .fds_cnt = 1, .foreground = child_we_own_terminal() },
		.scope = JOB_ADOPTED_TREE,
		.grace_ns = KILL_NS,
	};
	int ends[2], status;

	(void)signal(SIGPIPE, SIG_IGN);
	record->signals_fd = job_signals_open(&signals);
	if (record->signals_fd == -1 || pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "%s", record->command[0]);
	output.ours = ends[1];
	record->out = ends[0];
	record->start_ns = mono_now().ns;
	status = job_start(&record->job, &plan);
	if (status == EX_OSERR)
		err(EX_OSERR, "%s", record->command[0]);
	if (status != EX_OK) {
		record->end_ns = mono_now().ns;
		return errno;
	}
	(void)close(ends[1]);
	return 0;
}

/*
 * Read some of the command's output, save it, and copy it to stdout.  Return
 * false at the end of the output or on a read error.
 */
static bool
capture_and_forward_output(struct record *record)
{
	char data[65536];
	ssize_t n = read(record->out, data, sizeof(data)), done = 0, written;

	if (n == -1)
		return errno == EINTR || errno == EAGAIN;
	if (n == 0)
		return false;
	if (record->result.len + (size_t)n > RESULT_MAX ||
	    buf_put(&record->result, data, (size_t)n) == -1)
		record->is_abandoned = true;
	for (; done < n && record->out_errno == 0; done += written) {
		written = write(STDOUT_FILENO, data + done, (size_t)(n - done));
		if (written == -1 && errno != EINTR)
			/* Report the error later, and let the command go on. */
			record->out_errno = errno;
		if (written == -1)
			written = 0;
	}
	return true;
}

static void
read_signals(struct record *record)
{
	struct job_signal received;

	while (job_signals_next(&received))
		if (record->caught.number == 0)
			record->caught = received;
	if (job_was_stopped_for_tty(record->job))
		warnx("%s: " CHILD_NO_TERMINAL, record->command[0]);
}

/* Wait until the command exits, -W runs out, or a signal asks us to end. */
static void
wait_for_command(struct record *record)
{
	struct mono deadline = mono_after(record->wait_ns);
	struct pollfd fds[2] = { { .fd = record->signals_fd, .events = POLLIN },
	    { .fd = record->out, .events = POLLIN } };

	while (!record->is_abandoned && !mono_passed(deadline)) {
		if (poll(fds, 2, mono_left_ms(deadline)) == -1)
			continue;
		read_signals(record);
		if (record->caught.number != 0)
			break;
		if (job_step(record->job) == JOB_ENDED) {
			record->end_ns = mono_now().ns;
			record->status = job_wait_status(record->job);
			/* Other processes may keep the pipe open for ever. */
			while (!record->is_abandoned && fds[1].fd != -1 &&
			    poll(fds + 1, 1, 0) == 1 &&
			    capture_and_forward_output(record))
				;
			return;
		}
		if (fds[1].revents != 0 && !capture_and_forward_output(record))
			fds[1].fd = -1;
	}
	record->is_abandoned = true;
}

/* End all processes of a command whose outcome we no longer wait for. */
static void
stop_command(struct record *record)
{
	struct pollfd signals = { .fd = record->signals_fd, .events = POLLIN };

	job_stop(record->job,
	    record->caught.number != 0 ? &record->caught : NULL);
	while (job_step(record->job) != JOB_ENDED) {
		(void)poll(&signals, 1,
		    mono_left_ms(job_deadline(record->job)));
		read_signals(record);
	}
}

/* --- the clock ------------------------------------------------------------ */

static void
lock_history(const struct record *record)
{
	while (flock(record->fd, LOCK_EX) == -1)
		if (errno != EINTR)
			err(exit_status(errno), "%s", record->history);
}

/*
 * Return the end time of the last operation in the text, or its start time if
 * it has no end.  Return 0 if the text has no operation.
 */
static int64_t
find_last_time(const char *text, size_t len)
{
	const char *line, *tab;
	int64_t ns, ret;

	for (; len > 0; len = (size_t)(line - text)) {
		len -= text[len - 1] == '\n';
		line = memrchr(text, '\n', len);
		line = line == NULL ? text : line + 1;
		len -= (size_t)(line - text);
		tab = memchr(line, '\t', len);
		if (tab == NULL ||
		    hist_parse_time(line, (size_t)(tab - line), &ns) == -1)
			continue;
		len -= (size_t)(++tab - line);
		line = memchr(tab, '\t', len);
		if (line == NULL ||
		    hist_parse_time(tab, (size_t)(line - tab), &ret) == -1)
			return ns;
		return ret;
	}
	return 0;
}

/* Refuse a history that ends in the future, since it is from another clock. */
static void
refuse_history_from_future(const struct record *record, off_t size)
{
	int64_t last = 0;
	size_t want = TAIL_MIN;
	char *text = NULL;

	for (; last == 0 && want <= TAIL_MAX; want *= 16) {
		size_t len = size < (off_t)want ? (size_t)size : want;
		const char *from;
		ssize_t n;

		free(text);
		text = malloc(len + 1);
		if (text == NULL)
			err(EX_OSERR, NULL);
		n = pread(record->fd, text, len, size - (off_t)len);
		if (n == -1)
			err(exit_status(errno), "%s", record->history);
		/* The tail may begin in the middle of a line. */
		from = len == (size_t)size ? text : memchr(text, '\n',
		    (size_t)n);
		if (from != NULL)
			last = find_last_time(from, (size_t)(text + n - from));
		if (len == (size_t)size)
			break;
	}
	free(text);
	if (last > mono_now().ns)
		errx(EX_DATAERR, "%s: its last line is later than this "
		    "machine's clock, which begins again at each restart; "
		    "record to a new file", record->history);
}

/* Refuse a history from another boot, and mark the file with this boot's id. */
static void
check_and_store_boot_id(struct record *record)
{
	char current_boot[64] = "", recorded_boot[64] = "";
	struct stat st;
	ssize_t n, len = -1;
	int fd;

	lock_history(record);
	if (fstat(record->fd, &st) == -1)
		err(exit_status(errno), "%s", record->history);
	record->was_linked = st.st_nlink > 0;
	fd = open(BOOT_ID, O_RDONLY | O_CLOEXEC);
	if (fd != -1) {
		len = read(fd, current_boot, sizeof(current_boot) - 1);
		(void)close(fd);
	}
	if (S_ISREG(st.st_mode) && st.st_size > 0) {
		n = fgetxattr(record->fd, BOOT_ATTR, recorded_boot,
		    sizeof(recorded_boot) - 1);
		if (n > 0 && len > 0 &&
		    strcmp(current_boot, recorded_boot) != 0)
			errx(EX_DATAERR, "%s: recorded before a restart, or on "
			    "another machine; the clocks differ, record to a "
			    "new file", record->history);
		refuse_history_from_future(record, st.st_size);
	}
	if (S_ISREG(st.st_mode) && len > 0)
		(void)fsetxattr(record->fd, BOOT_ATTR, current_boot,
		    (size_t)len, 0);
	(void)flock(record->fd, LOCK_UN);
}

/* --- the line ------------------------------------------------------------ */

/* Append a value from the command line, where "-" is nil and "\-" is a dash. */
static void
put_value(struct buf *line, const char *text, size_t len)
{
	bool dash = len == 2 && memcmp(text, "\\-", 2) == 0;

	if (len == 1 && *text == '-')
		need(buf_put_byte(line, '-'));
	else
		need(hist_escape_tsv(line, text + dash, len - dash));
}

/*
 * Append a field and its tab.  The two values of a cas are escaped separately.
 */
static void
put_field(struct buf *line, const char *text, bool cas)
{
	const char *sep = NULL;

	for (const char *by = "\n\t "; cas && sep == NULL && *by != '\0'; by++)
		sep = strchr(text, *by);
	if (sep != NULL) {
		put_value(line, text, (size_t)(sep - text));
		need(hist_escape_tsv(line, sep, 1));
		text = sep + 1;
	}
	put_value(line, text, strlen(text));
	need(buf_put_byte(line, '\t'));
}

static void
put_time(struct buf *line, int64_t ns)
{
	need(buf_printf(line, "%" PRId64 ".%09" PRId64, ns / NUM_NS_PER_S,
	    ns % NUM_NS_PER_S));
}

static bool
exit_status_means_nil(const struct record *record)
{
	return WIFEXITED(record->status) &&
	    record->nils[WEXITSTATUS(record->status)];
}

static void
put_result(struct record *record, struct buf *line)
{
	size_t len = exit_status_means_nil(record) ? 0 : record->result.len;

	if (len > 0 && record->result.data[len - 1] == '\n')
		len--;
	if (len == 0 && (!record->keep_empty || exit_status_means_nil(record)))
		need(buf_put_str(line, "-"));
	else
		need(hist_escape_tsv(line, record->result.data == NULL ? "" :
		    (const char *)record->result.data, len));
	need(buf_put_byte(line, '\t'));
}

static enum op_class
classify_outcome(const struct record *record)
{
	if (record->is_abandoned || !WIFEXITED(record->status))
		return OP_INFO;
	if (WEXITSTATUS(record->status) == 0 || exit_status_means_nil(record))
		return OP_OK;
	return record->fails[WEXITSTATUS(record->status)] ? OP_FAIL : OP_INFO;
}

static void
format_line(struct record *record, char *const *operand, enum op_class class,
    struct buf *line)
{
	put_time(line, record->start_ns);
	need(buf_put_byte(line, '\t'));
	if (class == OP_INFO)
		need(buf_put_str(line, "-"));
	else
		put_time(line, record->end_ns);
	need(buf_put_byte(line, '\t'));
	/* A process "-" is a name and not nil, so that it can hold a lock. */
	need(hist_escape_tsv(line, record->process, strlen(record->process)));
	need(buf_put_byte(line, '\t'));
	for (int i = 0; i < 3; i++)
		put_field(line, operand[i], i == 2 &&
		    strcmp(operand[0], "cas") == 0);
	if (class == OP_OK)
		put_result(record, line);
	else
		need(buf_put_str(line, "-\t"));
	need(buf_put_str(line, op_outcome_name(class)));
	need(buf_put_byte(line, '\n'));
}

/* Does the file end within a line? */
static bool
ends_in_partial_line(const struct record *record, const struct stat *st)
{
	char last;

	return S_ISREG(st->st_mode) && st->st_size > 0 &&
	    pread(record->fd, &last, 1, st->st_size - 1) == 1 && last != '\n';
}

/*
 * Append the whole line or nothing.  Return EX_OK, or EX_IOERR after a warning.
 */
static int
append_line(struct record *record, struct buf *line)
{
	struct stat st;
	ssize_t n;
	int saved;

	lock_history(record);
	if (fstat(record->fd, &st) == -1)
		goto fail;
	if (record->was_linked && st.st_nlink == 0) {
		warnx("%s was removed or replaced meanwhile: the operation is "
		    "not recorded", record->history);
		return EX_IOERR;
	}
	if (ends_in_partial_line(record, &st)) {
		need(buf_put_byte(line, 0));
		memmove(line->data + 1, line->data, line->len - 1);
		line->data[0] = '\n';
	}
	do
		n = write(record->fd, line->data, line->len);
	while (n == -1 && errno == EINTR);
	if (n == (ssize_t)line->len)
		return EX_OK;
	saved = n == -1 ? errno : ENOSPC;
	if (n > 0 && S_ISREG(st.st_mode))
		(void)!ftruncate(record->fd, st.st_size);
	errno = saved;
fail:
	warn("%s: the operation is not recorded", record->history);
	return EX_IOERR;
}

/*
 * Return the default process name, which is the parent's pid.  Under partsim it
 * gets a prefix, because hosts reuse pids, and a parent outside a host is 0.
 */
static const char *
format_default_process_name(void)
{
	static char name[96];
	const char *caller = getenv("PARTSIM_CALLER");

	(void)snprintf(name, sizeof(name), "%.64s%s%jd", caller != NULL ?
	    caller : "", caller != NULL ? "." : "", (intmax_t)getppid());
	return name;
}

int
record_main(int argc, char *argv[])
{
	struct record record = { .wait_ns = -1 };
	struct buf line = { 0 };
	enum op_class class;
	int errnum, rc;

	parse_options(&record, argc, argv);
	argv += optind;
	record.command = argv + 3;
	if (strcmp(record.command[0], "--") == 0)
		record.command++;
	if (record.command[0] == NULL)
		opt_usage_because(&set, "a command is missing after --");
	if (record.process == NULL)
		record.process = format_default_process_name();
	record.fd =
	    open(record.history, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (record.fd == -1)
		err(exit_status_for_create(errno), "%s", record.history);
	check_and_store_boot_id(&record);
	errnum = start_command(&record);
	if (errnum == 0)
		wait_for_command(&record);
	class = errnum != 0 ? OP_FAIL : classify_outcome(&record);
	format_line(&record, argv, class, &line);
	rc = append_line(&record, &line);
	if (record.is_abandoned)
		stop_command(&record);
	job_close(record.job);
	buf_release(&line);
	buf_release(&record.result);
	if (rc != EX_OK)
		return rc;
	if (record.caught.number != 0)
		exit_by_signal(record.caught.number);
	if (errnum != 0)
		errc(child_exec_error_status(errnum), errnum, "%s",
		    record.command[0]);
	if (record.is_abandoned)
		return EX_UNKNOWN;
	/* A reader that closes the pipe early, as head(1) does, is no error. */
	if (record.out_errno != 0 && record.out_errno != EPIPE)
		errc(EX_IOERR, record.out_errno, "stdout");
	return child_shell_status(record.status);
}
