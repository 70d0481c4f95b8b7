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

#include "cmd/lincheck/common/need.h"
#include "cmd/lincheck/history/hist.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/proc/job.h"

#define RESULT_MAX	(16U << 20)	/* bytes of output that are recorded */
#define STATUS_CNT	256
#define KILL_NS		(2 * NUM_NS_PER_S)	/* between TERM and KILL */
#define TAIL_MIN	4096	/* bytes in which a last line is sought */
#define TAIL_MAX	(64U << 20)
#define BOOT_ID		"/proc/sys/kernel/random/boot_id"
#define BOOT_ATTR	"user.lincheck.boot"

struct record {
	const char *history, *process;
	int64_t wait_ns;
	bool fails[STATUS_CNT], nils[STATUS_CNT];
	bool keep_empty;
	int fd;				/* of the history */
	bool named;			/* it had a name when we began */
	char **command;
	struct buf result;
	struct job *job;
	int out;			/* The pipe from its stdout. */
	int signals_fd;
	struct job_signal caught;	/* Its number is 0 if none has come. */
	int64_t start_ns, end_ns;
	bool cut;			/* no longer waited for, or too long */
	int out_errno;		/* our own output could not be written */
	int status;			/* of wait(2) */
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

/* "1,69,75" */
static void
set_statuses(bool *statuses)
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
parse(struct record *r, int argc, char *argv[])
{
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		switch (id) {
		case 'o':
			r->history = opt_output_path();
			break;
		case 'p':
			r->process = optarg;
			break;
		case 'W':
			r->wait_ns = opt_duration(0);
			break;
		case FAIL_STATUS:
			set_statuses(r->fails);
			break;
		case KEEP_EMPTY:
			r->keep_empty = true;
			break;
		case NIL_STATUS:
			set_statuses(r->nils);
			break;
		}
	}
	for (int i = 0; i < STATUS_CNT; i++)
		if (r->fails[i] && r->nils[i])
			errx(EX_USAGE, "status %d is both in --fail-status and "
			    "in --nil-status", i);
	if (r->history == NULL)
		opt_usage_because(&set, "name the history with -o file");
	opt_check_operands(&set, argv + optind, 4, -1);
}

/* --- the command --------------------------------------------------------- */

/* Returns 0, or the errno for which the command definitely did not run. */
static int
start_command(struct record *r)
{
	const struct job_signal_options signals = { .all_fatal = true };
	struct child_fd output = { .its = STDOUT_FILENO };
	struct job_plan plan = {
		.command = { .argv = r->command, .fds = &output, .fds_cnt = 1,
		    .foreground = child_foreground() },
		.scope = JOB_ADOPTED_TREE,
		.grace_ns = KILL_NS,
	};
	int ends[2], status;

	(void)signal(SIGPIPE, SIG_IGN);
	r->signals_fd = job_signals_open(&signals);
	if (r->signals_fd == -1 || pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "%s", r->command[0]);
	output.ours = ends[1];
	r->out = ends[0];
	r->start_ns = mono_now().ns;
	status = job_start(&r->job, &plan);
	if (status == EX_OSERR)
		err(EX_OSERR, "%s", r->command[0]);
	if (status != EX_OK) {
		r->end_ns = mono_now().ns;
		return errno;
	}
	(void)close(ends[1]);
	return 0;
}

/* What the command wrote, passed on to our own output as it comes. */
static bool
take(struct record *r)
{
	char data[65536];
	ssize_t n = read(r->out, data, sizeof(data)), done = 0, w;

	if (n == -1)
		return errno == EINTR || errno == EAGAIN;
	if (n == 0)
		return false;
	if (r->result.len + (size_t)n > RESULT_MAX ||
	    buf_put(&r->result, data, (size_t)n) == -1)
		r->cut = true;
	for (; done < n && r->out_errno == 0; done += w) {
		w = write(STDOUT_FILENO, data + done, (size_t)(n - done));
		if (w == -1 && errno != EINTR)
			r->out_errno = errno;	/* the command goes on */
		if (w == -1)
			w = 0;
	}
	return true;
}

static void
read_signals(struct record *r)
{
	struct job_signal received;

	while (job_signals_next(&received))
		if (r->caught.number == 0)
			r->caught = received;
	if (job_wants_terminal(r->job))
		warnx("%s: " CHILD_NO_TERMINAL, r->command[0]);
}

/* Wait until the command exits, -W runs out, or a signal asks us to end. */
static void
wait_for_command(struct record *r)
{
	struct mono deadline = mono_after(r->wait_ns);
	struct pollfd fds[2] = { { .fd = r->signals_fd, .events = POLLIN },
	    { .fd = r->out, .events = POLLIN } };

	while (!r->cut && !mono_passed(deadline)) {
		if (poll(fds, 2, mono_left_ms(deadline)) == -1)
			continue;
		read_signals(r);
		if (r->caught.number != 0)
			break;
		if (job_step(r->job) == JOB_ENDED) {
			r->end_ns = mono_now().ns;
			r->status = job_wait_status(r->job);
			/* Other processes may keep the pipe open for ever. */
			while (!r->cut && fds[1].fd != -1 &&
			    poll(fds + 1, 1, 0) == 1 && take(r))
				;
			return;
		}
		if (fds[1].revents != 0 && !take(r))
			fds[1].fd = -1;
	}
	r->cut = true;
}

/* End all processes of a command whose outcome we no longer wait for. */
static void
stop_command(struct record *r)
{
	struct pollfd signals = { .fd = r->signals_fd, .events = POLLIN };

	job_stop(r->job, r->caught.number != 0 ? &r->caught : NULL);
	while (job_step(r->job) != JOB_ENDED) {
		(void)poll(&signals, 1, mono_left_ms(job_deadline(r->job)));
		read_signals(r);
	}
}

/* --- the clock ------------------------------------------------------------ */

static void
lock(const struct record *r)
{
	while (flock(r->fd, LOCK_EX) == -1)
		if (errno != EINTR)
			err(exit_status(errno), "%s", r->history);
}

/* The later time of the last line that has one; 0: there is none. */
static int64_t
last_time(const char *text, size_t len)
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

/* Is the end of the file later than now?  Then its clock was another. */
static void
check_clock(const struct record *r, off_t size)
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
		n = pread(r->fd, text, len, size - (off_t)len);
		if (n == -1)
			err(exit_status(errno), "%s", r->history);
		/* What it begins with may be the rest of a line. */
		from = len == (size_t)size ? text : memchr(text, '\n',
		    (size_t)n);
		if (from != NULL)
			last = last_time(from, (size_t)(text + n - from));
		if (len == (size_t)size)
			break;
	}
	free(text);
	if (last > mono_now().ns)
		errx(EX_DATAERR, "%s: its last line is later than this "
		    "machine's clock, which begins again at each restart; "
		    "record to a new file", r->history);
}

/* Before anything is done: can this be one history with what is there? */
static void
check_history(struct record *r)
{
	char now[64] = "", then[64] = "";
	struct stat st;
	ssize_t n, len = -1;
	int fd;

	lock(r);
	if (fstat(r->fd, &st) == -1)
		err(exit_status(errno), "%s", r->history);
	r->named = st.st_nlink > 0;
	fd = open(BOOT_ID, O_RDONLY | O_CLOEXEC);
	if (fd != -1) {
		len = read(fd, now, sizeof(now) - 1);
		(void)close(fd);
	}
	if (S_ISREG(st.st_mode) && st.st_size > 0) {
		n = fgetxattr(r->fd, BOOT_ATTR, then, sizeof(then) - 1);
		if (n > 0 && len > 0 && strcmp(now, then) != 0)
			errx(EX_DATAERR, "%s: recorded before a restart, or on "
			    "another machine; the clocks differ, record to a "
			    "new file", r->history);
		check_clock(r, st.st_size);
	}
	if (S_ISREG(st.st_mode) && len > 0)
		(void)fsetxattr(r->fd, BOOT_ATTR, now, (size_t)len, 0);
	(void)flock(r->fd, LOCK_UN);
}

/* --- the line ------------------------------------------------------------ */

/* From the command line: "-" alone is nil, "\-" a dash. */
static void
put_value(struct buf *line, const char *text, size_t len)
{
	bool dash = len == 2 && memcmp(text, "\\-", 2) == 0;

	if (len == 1 && *text == '-')
		need(buf_put_byte(line, '-'));
	else
		need(hist_escape(line, text + dash, len - dash));
}

/* A cas has two values. */
static void
put_field(struct buf *line, const char *text, bool cas)
{
	const char *sep = NULL;

	for (const char *by = "\n\t "; cas && sep == NULL && *by != '\0'; by++)
		sep = strchr(text, *by);
	if (sep != NULL) {
		put_value(line, text, (size_t)(sep - text));
		need(hist_escape(line, sep, 1));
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
is_nil(const struct record *r)
{
	return WIFEXITED(r->status) && r->nils[WEXITSTATUS(r->status)];
}

static void
put_result(struct record *r, struct buf *line)
{
	size_t len = is_nil(r) ? 0 : r->result.len;

	if (len > 0 && r->result.data[len - 1] == '\n')
		len--;
	if (len == 0 && (!r->keep_empty || is_nil(r)))
		need(buf_put_str(line, "-"));
	else
		need(hist_escape(line, r->result.data == NULL ? "" :
		    (const char *)r->result.data, len));
	need(buf_put_byte(line, '\t'));
}

static enum op_class
class_of(const struct record *r)
{
	if (r->cut || !WIFEXITED(r->status))
		return OP_INFO;
	if (WEXITSTATUS(r->status) == 0 || is_nil(r))
		return OP_OK;
	return r->fails[WEXITSTATUS(r->status)] ? OP_FAIL : OP_INFO;
}

static void
make_line(struct record *r, char *const *operand, enum op_class class,
    struct buf *line)
{
	put_time(line, r->start_ns);
	need(buf_put_byte(line, '\t'));
	if (class == OP_INFO)
		need(buf_put_str(line, "-"));
	else
		put_time(line, r->end_ns);
	need(buf_put_byte(line, '\t'));
	/* "-" is a name here: who has none holds no lock. */
	need(hist_escape(line, r->process, strlen(r->process)));
	need(buf_put_byte(line, '\t'));
	for (int i = 0; i < 3; i++)
		put_field(line, operand[i], i == 2 &&
		    strcmp(operand[0], "cas") == 0);
	if (class == OP_OK)
		put_result(r, line);
	else
		need(buf_put_str(line, "-\t"));
	need(buf_put_str(line, op_class_name(class)));
	need(buf_put_byte(line, '\n'));
}

/* Does the file end within a line? */
static bool
torn(const struct record *r, const struct stat *st)
{
	char last;

	return S_ISREG(st->st_mode) && st->st_size > 0 &&
	    pread(r->fd, &last, 1, st->st_size - 1) == 1 && last != '\n';
}

/* All of it or nothing; the status that tells which. */
static int
append(struct record *r, struct buf *line)
{
	struct stat st;
	ssize_t n;
	int saved;

	lock(r);
	if (fstat(r->fd, &st) == -1)
		goto fail;
	if (r->named && st.st_nlink == 0) {
		warnx("%s was removed or replaced meanwhile: the operation is "
		    "not recorded", r->history);
		return EX_IOERR;
	}
	if (torn(r, &st)) {
		need(buf_put_byte(line, 0));
		memmove(line->data + 1, line->data, line->len - 1);
		line->data[0] = '\n';
	}
	do
		n = write(r->fd, line->data, line->len);
	while (n == -1 && errno == EINTR);
	if (n == (ssize_t)line->len)
		return EX_OK;
	saved = n == -1 ? errno : ENOSPC;
	if (n > 0 && S_ISREG(st.st_mode))
		(void)!ftruncate(r->fd, st.st_size);
	errno = saved;
fail:
	warn("%s: the operation is not recorded", r->history);
	return EX_IOERR;
}

/* Hosts of partsim repeat process numbers, and a parent outside is number 0. */
static const char *
parent_name(void)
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
	struct record r = { .wait_ns = -1 };
	struct buf line = { 0 };
	enum op_class class;
	int errnum, rc;

	parse(&r, argc, argv);
	argv += optind;
	r.command = argv + 3;
	if (strcmp(r.command[0], "--") == 0)
		r.command++;
	if (r.command[0] == NULL)
		opt_usage_because(&set, "a command is missing after --");
	if (r.process == NULL)
		r.process = parent_name();
	r.fd = open(r.history, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (r.fd == -1)
		err(exit_status_made(errno), "%s", r.history);
	check_history(&r);
	errnum = start_command(&r);
	if (errnum == 0)
		wait_for_command(&r);
	class = errnum != 0 ? OP_FAIL : class_of(&r);
	make_line(&r, argv, class, &line);
	rc = append(&r, &line);
	if (r.cut)
		stop_command(&r);
	job_close(r.job);
	buf_release(&line);
	buf_release(&r.result);
	if (rc != EX_OK)
		return rc;
	if (r.caught.number != 0)
		exit_by_signal(r.caught.number);
	if (errnum != 0)
		errc(child_status_of(errnum), errnum, "%s", r.command[0]);
	if (r.cut)
		return EX_UNKNOWN;
	/* Who asked for less is served. */
	if (r.out_errno != 0 && r.out_errno != EPIPE)
		errc(EX_IOERR, r.out_errno, "stdout");
	return child_shell_status(r.status);
}
