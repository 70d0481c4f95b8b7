/*
 * probe_commands: run the user's get and put commands as the load of probe.
 *
 * Each operation is a process.  Its exit status is the outcome, and the first
 * line of its output is the value.  A put that fails may have happened, unless
 * its status is one of --fail-status; a get that fails returned nothing.
 */

#include <sys/param.h>
#include <sys/wait.h>

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "load.h"
#include "cmd/cap-demo/base/signals.h"
#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/job.h"

#define RUNNING_MAX	64
#define ARGS_MAX	64
#define READ_LEN	4096
#define OUTPUT_MAX	65536
#define DYING_NS	(5 * NUM_NS_PER_S)

/* load_access_all_keys() asks every node for every key at once. */
_Static_assert(PROBE_NODES_MAX * LEVELS * PROBE_KEYS <= RUNNING_MAX, "nodes");

/* A running command, which carries out one operation. */
struct command {
	size_t op_index;
	struct job *job;		/* NULL before and after it runs. */
	int out_fd;
	/* The output has ended, and poll(2) would report that for ever. */
	bool out_ended;
	struct buf output;
	struct mono deadline;
};

/* The line that successful puts printed before the partition. */
struct ack {
	uint64_t hash;
	bool seen, varies;
};

static struct ack acks[LEVELS][PROBE_NODES_MAX + 1];
static struct command commands[RUNNING_MAX];
static size_t commands_cnt;
static uint32_t next_process;
/* This descriptor from job_signals_open() reports that a child has ended. */
static int children_fd = -1;

/* The operations of these jobs are over, but some processes may still live. */
static struct job **killed;
static size_t killed_cnt, killed_cap;

/* --- templates ------------------------------------------------------------ */

/*
 * Split text in place into words at white space, honouring quotes as a shell
 * does.  No other character is special.  Return the number of words.
 */
static size_t
split_words(char *text, char *args[ARGS_MAX])
{
	size_t cnt = 0;
	char *in = text, *out = text, quote = '\0';

	for (;;) {
		while (isspace((unsigned char)*in))
			in++;
		if (*in == '\0')
			break;
		if (cnt == ARGS_MAX - 1)
			errx(EX_USAGE, "a command has more than %d words",
			    ARGS_MAX - 1);
		args[cnt++] = out;
		for (; *in != '\0' && (quote != '\0' ||
		    !isspace((unsigned char)*in)); in++) {
			if (*in == quote)
				quote = '\0';
			else if (quote == '\0' && (*in == '\'' || *in == '"'))
				quote = *in;
			else
				*out++ = *in;
		}
		if (quote != '\0')
			errx(EX_USAGE, "a command lacks a closing quote");
		if (*in != '\0')
			in++;
		*out++ = '\0';
	}
	args[cnt] = NULL;
	return cnt;
}

/* Return the text for a placeholder such as {key}, or NULL if it is unknown. */
static const char *
look_up_placeholder(const struct run *run, const struct op *op,
    const char *name, size_t len, const char *value)
{
	static const char *const names[] = { "node", "addr", "key", "value",
	    "level" };
	const char *const texts[] = { run->options->nodes[op->node - 1].name,
	    run->options->nodes[op->node - 1].addr,
	    run->recording.keys[op->key].stored, value,
	    level_names[op->level] };

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (strlen(names[i]) == len && memcmp(names[i], name, len) == 0)
			return texts[i];
	return NULL;
}

/* Return the word with its placeholders expanded.  The caller frees it. */
static char *
expand_placeholders(const struct run *run, const struct op *op,
    const char *word, const char *value)
{
	struct buf out = { 0 };
	const char *end, *text;

	for (; *word != '\0'; word++) {
		text = NULL;
		if (*word == '{' && (end = strchr(word, '}')) != NULL)
			text = look_up_placeholder(run, op, word + 1,
			    (size_t)(end - word - 1), value);
		if (text == NULL ?
		    buf_put_byte(&out, (unsigned char)*word) == -1 :
		    buf_put_str(&out, text) == -1)
			err(EX_OSERR, NULL);
		if (text != NULL)
			word = end;
	}
	if (buf_put_byte(&out, '\0') == -1)
		err(EX_OSERR, NULL);
	return (char *)out.data;
}

/* --- ending commands ------------------------------------------------------ */

static const struct job_signal no_grace = { .number = SIGKILL };

/* Kill a job without waiting for its processes, which would stall the load. */
static void
kill_job(struct job *job)
{
	job_stop(job, &no_grace);
	if (array_room(&killed, killed_cnt, &killed_cap, sizeof(void *)) == -1)
		err(EX_OSERR, NULL);
	killed[killed_cnt++] = job;
}

/* Free the killed jobs that have ended.  Return when to call this again. */
static struct mono
free_ended_killed_jobs(void)
{
	struct mono next = MONO_NEVER;

	for (size_t i = killed_cnt; i-- > 0;) {
		if (job_step(killed[i]) == JOB_ENDED) {
			job_close(killed[i]);
			killed[i] = killed[--killed_cnt];
		} else {
			next.ns = MIN(next.ns, job_deadline(killed[i]).ns);
		}
	}
	return next;
}

static void
reap_and_record_signals(void)
{
	struct job_signal received;

	while (job_signals_next(&received))
		signal_caught = received.number;
}

/*
 * Wait for a killed job, but only until the deadline: we may be unable to kill
 * a process of another user, as under sudo(8).
 */
static void
await_and_close_job(struct job *job, struct mono deadline)
{
	struct pollfd children = { .fd = children_fd, .events = POLLIN };

	while (job_step(job) != JOB_ENDED && !mono_passed(deadline)) {
		(void)poll(&children, 1, mono_left_ms(job_deadline(job)));
		reap_and_record_signals();
	}
	job_close(job);
}

void
commands_kill_all(void)
{
	struct mono deadline = mono_after(DYING_NS);

	if (children_fd == -1)
		return;
	for (size_t i = 0; i < commands_cnt; i++)
		if (commands[i].job != NULL)
			job_stop(commands[i].job, &no_grace);
	for (size_t i = 0; i < commands_cnt; i++)
		if (commands[i].job != NULL)
			await_and_close_job(commands[i].job, deadline);
	for (size_t i = 0; i < killed_cnt; i++)
		await_and_close_job(killed[i], deadline);
	free(killed);
	job_signals_close();
	children_fd = -1;
}

/* --- one operation -------------------------------------------------------- */

static const char *
choose_command_template(const struct options *options, const struct op *op)
{
	if (op->level == REGWIRE_STRONG)
		return op->is_put ? options->put : options->get;
	if (op->is_put)
		return options->eventual_put != NULL ?
		    options->eventual_put : options->put;
	return options->eventual_get;
}

/* Build the NULL-terminated arguments of the operation's command. */
static void
make_args(const struct run *run, const struct op *op, char *args[ARGS_MAX])
{
	char *text = strdup(choose_command_template(run->options, op)),
	    value[24];
	size_t cnt;

	if (text == NULL)
		err(EX_OSERR, NULL);
	(void)snprintf(value, sizeof(value), "v%u", op->value);
	cnt = split_words(text, args);
	for (size_t i = 0; i < cnt; i++)
		args[i] = expand_placeholders(run, op, args[i], value);
	free(text);
}

static void
start_command(struct run *run, struct op *op)
{
	struct command *command = &commands[commands_cnt++];
	struct child_fd fds[3];
	char *args[ARGS_MAX];
	struct job_plan plan = {
		.command = { .argv = args,
		    .fds = fds,
		    .fds_cnt = run->options->verbose ? 2 : 3,
		    .on_death = SIGKILL },
		.scope = JOB_MARKED_TREE,
	};
	int status, ends[2], null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);

	memset(command, 0, sizeof(*command));
	op->process = next_process++;
	if (op->is_put)
		op->value = (uint32_t)(op - run->recording.ops) + 1;
	make_args(run, op, args);
	if (null_fd == -1 || pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot start a command");
	fds[0] = (struct child_fd){ null_fd, STDIN_FILENO };
	fds[1] = (struct child_fd){ ends[1], STDOUT_FILENO };
	fds[2] = (struct child_fd){ null_fd, STDERR_FILENO };
	op->start = load_now_ns(run);
	status = job_start(&command->job, &plan);
	if (status != EX_OK)
		err(status, "%s", args[0]);
	if (fcntl(ends[0], F_SETFL, O_NONBLOCK) == -1)
		err(EX_OSERR, "%s", args[0]);
	for (size_t i = 0; args[i] != NULL; i++)
		free(args[i]);
	(void)close(null_fd);
	(void)close(ends[1]);
	command->op_index = (size_t)(op - run->recording.ops);
	command->out_fd = ends[0];
	command->deadline = mono_after(run->options->timeout_ns);
	run->open_cnt++;
}

static void
read_output(struct command *command)
{
	ssize_t got;

	do {
		if (buf_reserve(&command->output, READ_LEN) == -1)
			err(EX_OSERR, NULL);
		got = read(command->out_fd,
		    command->output.data + command->output.len, READ_LEN);
		if (got > 0 && command->output.len < OUTPUT_MAX)
			command->output.len += (size_t)got;
	} while (got > 0);
	command->out_ended = got == 0;
}

static const char *
get_first_line(struct command *command)
{
	char *text;

	if (buf_put_byte(&command->output, '\0') == -1)
		err(EX_OSERR, NULL);
	text = (char *)command->output.data;
	text[strcspn(text, "\r\n")] = '\0';
	return text;
}

/*
 * Parse the first line that a get printed, and return the value, 0 for none, or
 * FOREIGN_VALUE.  Store a hash of the line in the stamp, so that even foreign
 * values can be compared between nodes.
 */
static uint32_t
parse_get_output(const struct run *run, struct command *command,
    struct stamp *stamp)
{
	bool is_empty = command->output.len == 0;
	const char *text = get_first_line(command);

	stamp->hlc = hash64(text, strlen(text), 0);
	if (is_empty || (text[0] == '\0' && !run->options->keep_empty))
		return 0;
	return load_parse_write_id(run, command->output.data);
}

static void
count_unexpected_output(struct unexpected_output *unexpected, const char *text)
{
	if (unexpected->cnt++ > 0)
		return;
	(void)strlcpy(unexpected->text, text, sizeof(unexpected->text));
	for (char *p = unexpected->text; *p != '\0'; p++)
		if ((unsigned char)*p < ' ' || (unsigned char)*p > '~')
			*p = '?';
}

/*
 * Does the text consist of pieces of our values, like "v36v43"?  An error
 * message would have other letters.
 */
static bool
is_torn_value(const char *text)
{
	for (const char *p = text; *p != '\0'; p++)
		if (*p != 'v' && (!isascii(*p) || isalpha((unsigned char)*p)))
			return false;
	return strchr(text, 'v') != NULL;
}

/*
 * Handle a get that printed none of our values.  Keys are new in each run, so
 * the text is either a damaged value, or an error message of a command that
 * exits with 0 anyway.  The latter counts as a refusal.
 */
static void
classify_unexpected_value(struct run *run, struct op *op, const char *text)
{
	op->torn = is_torn_value(text);
	if (!op->torn)
		op->outcome = ABD_REFUSED;
	count_unexpected_output(&run->recording.unexpected_gets[op->level],
	    text);
}

/*
 * Some client programs print an error and still exit with 0.  So if a node's
 * puts always printed the same line before the partition, treat a put that
 * prints another line as having an unknown outcome.
 */
static void
detect_unusual_put_output(struct run *run, struct op *op, const char *text)
{
	struct ack *usual = &acks[op->level][op->node];
	uint64_t hash = hash64(text, strlen(text), 0);
	bool differs = usual->seen && hash != usual->hash;

	if (!run->net.is_cut && run->recording.healed_ns == -1) {
		usual->varies |= differs;
		usual->seen = true;
		usual->hash = hash;
	} else if (differs && !usual->varies) {
		op->outcome = ABD_UNKNOWN;
		count_unexpected_output(
		    &run->recording.unexpected_puts[op->level], text);
	}
}

static bool
is_definite_failure_status(const struct options *options, int status)
{
	for (size_t i = 0; i < options->fail_statuses_cnt; i++)
		if (options->fail_statuses[i] == status)
			return true;
	return false;
}

static void
record_command_outcome(struct run *run, struct command *command, bool timed_out)
{
	struct op *op = &run->recording.ops[command->op_index];
	int rc = -1;

	load_mark_op_done(run, op);
	if (timed_out) {
		kill_job(command->job);
		op->reason = REGWIRE_TIMEOUT;
	} else {
		int status = job_wait_status(command->job);

		if (WIFEXITED(status))
			rc = WEXITSTATUS(status);
		job_close(command->job);
	}
	command->job = NULL;
	if (rc == EX_NOTFOUND || rc == EX_CANNOTRUN)
		errx(rc, "%s: the command, or a program that it runs, %s",
		    choose_command_template(run->options, op),
		    rc == EX_NOTFOUND ? "was not found" : "cannot be executed");
	read_output(command);
	if (rc == 0)
		op->outcome = ABD_OK;
	else
		op->outcome = op->is_put &&
		    !is_definite_failure_status(run->options, rc) ?
		    ABD_UNKNOWN : ABD_REFUSED;
	if (rc == 0 && op->is_put)
		detect_unusual_put_output(run, op, get_first_line(command));
	if (rc == 0 && !op->is_put) {
		op->value = parse_get_output(run, command, &op->stamp);
		op->siblings = 1;
		if (op->value == FOREIGN_VALUE &&
		    command->output.data[0] != '\0')
			classify_unexpected_value(run, op,
			    (const char *)command->output.data);
		else if (op->phase == FINAL && op->value != 0 &&
		    op_is_valid_read(&run->recording, op))
			run->recording.ops[op->value - 1].is_final = true;
	}
	(void)close(command->out_fd);
	buf_release(&command->output);
	run->open_cnt--;
	*command = commands[--commands_cnt];
}

/* Wait for the commands until the deadline at most, and record their ends. */
static void
await_commands(struct run *run, int64_t until_ns)
{
	struct pollfd watches[RUNNING_MAX + 1];
	struct mono next = free_ended_killed_jobs();
	int64_t left_ns = until_ns - load_now_ns(run);
	size_t cnt = commands_cnt;

	next = mono_earlier(next, mono_after(MAX(0, left_ns)));
	for (size_t i = 0; i < cnt; i++) {
		watches[i] = (struct pollfd){ .events = POLLIN,
		    .fd = commands[i].out_ended ? -1 : commands[i].out_fd };
		next.ns = MIN(next.ns, commands[i].deadline.ns);
	}
	watches[cnt] = (struct pollfd){ .fd = children_fd, .events = POLLIN };
	if (poll(watches, cnt + 1, mono_left_ms(next)) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
	reap_and_record_signals();
	signals_exit_if_caught();
	for (size_t i = cnt; i-- > 0;) {
		if (watches[i].revents != 0)
			read_output(&commands[i]);
		if (job_step(commands[i].job) == JOB_ENDED)
			record_command_outcome(run, &commands[i], false);
	}
	/*
	 * A kill has to search /proc, so kill only one command in each call,
	 * and handle answers in between.
	 */
	for (size_t i = 0; i < commands_cnt; i++) {
		if (mono_passed(commands[i].deadline)) {
			record_command_outcome(run, &commands[i], true);
			break;
		}
	}
}

static void
choose_probe_operation(struct run *run, struct op *op)
{
	op->key = (uint8_t)draw_below(&run->random, run->recording.keys_cnt);
	op->node = (uint8_t)(1 +
	    draw_below(&run->random, run->recording.facts.nodes_cnt));
	op->level = (uint8_t)run->recording.keys[op->key].level;
	op->is_put = draw_below(&run->random, 2) == 0;
	/*
	 * A write that arrives after healing makes the nodes equal even if the
	 * store repairs nothing.  So stop writing the first key of each level
	 * when three quarters of the partition have passed, which gives its
	 * last writes time to end before healing.
	 */
	if (op->is_put && op->key % PROBE_KEYS == 0 &&
	    op->due > run->recording.heal_ns -
	    (run->recording.heal_ns - run->recording.cut_ns) / 4)
		op->key++;
}

void
commands_init_driver(struct run *run)
{
	static const struct driver driver = { RUNNING_MAX,
	    choose_probe_operation, start_command, await_commands };

	load_start_clock(run, &driver);
	children_fd = job_signals_open(NULL);
	if (children_fd == -1)
		err(EX_OSERR, "cannot set up signal handling");
	signals_unblock();
	/*
	 * Without this handler, the children of the commands would
	 * outlive us.
	 */
	if (atexit(commands_kill_all) != 0)
		errx(EX_OSERR, "cannot register the exit handler");
}
