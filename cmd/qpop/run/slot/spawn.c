/*
 * spawn: build a command's arguments, environment and input, and start it.
 *
 * A command's stdin is a file in memory.  Unlike a pipe, it cannot block or
 * break when qpop is slow, suspended or dead.
 */

#include "spawn.h"

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/qpop/command/argv_template.h"
#include "cmd/qpop/hints/unread_input.h"
#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/io/memory_file.h"
#include "cmd/qpop/run/delivery/nested_qpush_listener.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/qcli/diagnostics.h"
#include "lib/qpipe/parent_qpop_socket.h"

#define ANSWER_FILENO	3
#define WRITE_BYTES	60000U	/* Such a buffer stays in the cache. */
#define GRACE_NS	(5 * NUM_NS_PER_S)
/* execve(2) accepts no more than this, however large the stack may be. */
#define ARGUMENTS_MAX	(6U << 20)
/* This is left for our variables, and for what a script adds to "$@". */
#define ARGUMENTS_SPARE	16384U

/* Commands get these variables from us, never from an outer qpop. */
static const char *const own_variables[] = { "Q_QUEUE", "Q_GROUP", "Q_SLOT",
    "Q_COUNT", "Q_ID", "Q_SEQ", "Q_KEY", "Q_ATTEMPT", "Q_TIMESTAMP",
    "Q_ANSWER", PARENT_VARIABLE, SNOOZE_VARIABLE };
#define OWN_VARIABLES_CNT (sizeof(own_variables) / sizeof(*own_variables))

struct spawner {
	const struct options *options;
	char *path;		/* The command's file. */
	char **argv;		/* The command as typed, or the template's. */
	struct template *template;	/* It is NULL without -x and -e. */
	size_t argv_room;	/* The arguments may have this many bytes. */
	char **envp;
	size_t inherited_cnt;	/* How many variables of envp we inherited. */
	struct buf variables;	/* Our own, each as "NAME=value" and a NUL. */
	char ticket[SNOOZE_ASSIGNMENT_MAX];
	bool expects_newline;	/* A warning of "while read" is still due. */
};

static bool
is_variable_set_by_qpop(const char *assignment)
{
	size_t len = strcspn(assignment, "=");

	for (size_t i = 0; i < OWN_VARIABLES_CNT; i++)
		if (strlen(own_variables[i]) == len &&
		    strncmp(own_variables[i], assignment, len) == 0)
			return true;
	return false;
}

static size_t
count_words(char *const *words)
{
	size_t cnt = 0;

	while (words[cnt] != NULL)
		cnt++;
	return cnt;
}

/* Count the bytes of the words as execve(2) does. */
static size_t
measure_words(char *const *words)
{
	size_t len = 0;

	for (; *words != NULL; words++)
		len += strlen(*words) + 1 + sizeof(char *);
	return len;
}

static size_t
measure_argv_room(const struct spawner *spawner)
{
	size_t limit = MIN((size_t)sysconf(_SC_ARG_MAX), ARGUMENTS_MAX);
	size_t used = measure_words(spawner->envp) + strlen(spawner->path) +
	    ARGUMENTS_SPARE;

	return limit - MIN(limit, used);
}

int
spawner_open(struct spawner **spawnerp, const struct options *options)
{
	size_t environ_cnt = count_words(environ);
	char *path = child_find_in_path(options->command[0]);
	struct spawner *spawner;

	if (path == NULL) {
		int status = child_exec_error_status(errno);

		warn("%s", options->command[0]);
		return status;
	}
	spawner = calloc(1, sizeof(*spawner));
	if (spawner == NULL)
		err(EX_OSERR, NULL);
	spawner->options = options;
	spawner->path = path;
	spawner->argv = options->command;
	spawner->envp = calloc(environ_cnt + OWN_VARIABLES_CNT + 1,
	    sizeof(char *));
	if (spawner->envp == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < environ_cnt; i++)
		if (!is_variable_set_by_qpop(environ[i]))
			spawner->envp[spawner->inherited_cnt++] = environ[i];
	if (options->argument)
		spawner->template = template_open(options->command,
		    options->expand);
	spawner->argv_room = measure_argv_room(spawner);
	spawner->expects_newline = usage_warn_of_command(options, path);
	unread_input_init(options);
	*spawnerp = spawner;
	return EX_OK;
}

void
spawner_close(struct spawner *spawner)
{
	free(spawner->path);
	free(spawner->envp);
	template_close(spawner->template);
	buf_release(&spawner->variables);
	free(spawner);
}

void
spawn_limit_batch_to_arg_max(const struct spawner *spawner,
    struct demand *demand)
{
	if (spawner->template != NULL && demand->messages > 1)
		template_limit_batch(spawner->template, spawner->argv_room,
		    &demand->messages, &demand->bytes);
}

/* --- the environment ------------------------------------------------------ */

/* A variable cannot hold a NUL, so the value ends at the first one. */
static void
export_bytes(struct spawner *spawner, const char *name, const char *value,
    size_t len)
{
	struct buf *variables = &spawner->variables;

	if (buf_printf(variables, "%s=%.*s", name, (int)len, value) == -1 ||
	    buf_put_byte(variables, '\0') == -1)
		err(EX_OSERR, NULL);
}

static void
export_text(struct spawner *spawner, const char *name, const char *value)
{
	export_bytes(spawner, name, value, strlen(value));
}

static void
export_number(struct spawner *spawner, const char *name, uint64_t value)
{
	char text[24];

	export_bytes(spawner, name, text, num_format_u64(value, text));
}

static void
begin_environment(struct spawner *spawner, const char *queue_path,
    unsigned int slot_number)
{
	const char *our_name = push_listener_open();

	spawner->variables.len = 0;
	if (our_name != NULL)
		export_text(spawner, PARENT_VARIABLE, our_name);
	export_text(spawner, "Q_QUEUE", queue_path);
	export_text(spawner, "Q_GROUP", spawner->options->group_name);
	export_number(spawner, "Q_SLOT", slot_number);
}

static void
export_message_metadata(struct spawner *spawner,
    const struct delivery *delivery)
{
	const struct queue_message *message = &delivery->message;
	char id[QUEUE_ID_MAX], timestamp[48];

	if (message->id != NULL) {
		export_bytes(spawner, "Q_ID", message->id, message->id_len);
	} else {
		queue_default_id(delivery->source->consumer->queue, message,
		    id);
		export_text(spawner, "Q_ID", id);
	}
	export_number(spawner, "Q_SEQ", message->seq);
	export_number(spawner, "Q_ATTEMPT", message->attempt);
	if (message->key != NULL)
		export_bytes(spawner, "Q_KEY", message->key, message->key_len);
	(void)snprintf(timestamp, sizeof(timestamp), "%" PRId64 ".%09" PRId64,
	    message->ts_ns / NUM_NS_PER_S, message->ts_ns % NUM_NS_PER_S);
	export_text(spawner, "Q_TIMESTAMP", timestamp);
}

/* Point envp at the variables, now that their buffer no longer moves. */
static void
finish_environment(struct spawner *spawner, const struct snooze_ticket *ticket)
{
	char *variable = (char *)spawner->variables.data;
	const char *end = variable + spawner->variables.len;
	size_t cnt = spawner->inherited_cnt;

	for (; variable < end; variable += strlen(variable) + 1)
		spawner->envp[cnt++] = variable;
	spawner->envp[cnt] = NULL;
	snooze_format_ticket(spawner->ticket, ticket,
	    spawner->envp + spawner->inherited_cnt);
	spawner->envp[cnt++] = spawner->ticket;
	spawner->envp[cnt] = NULL;
}

/* --- the input ------------------------------------------------------------ */

static int
write_single_message(struct spawner *spawner, int fd,
    const struct queue_message *message)
{
	const char *text = message->payload;
	size_t len = message->payload_len;

	if (len > 0 && fsdur_pwrite_all(fd, text, len, 0) == -1)
		return -1;
	if (len > 0 && text[len - 1] == '\n')
		return 0;
	if (spawner->options->lines)
		return fsdur_pwrite_all(fd, "\n", 1, (off_t)len) == -1 ? -1 : 0;
	if (spawner->expects_newline)
		warnx("\"while read\" skips a message, because it ends without "
		    "a newline; add --lines, or use qpop -x and \"$1\"");
	spawner->expects_newline = false;
	return 0;
}

static int
write_records(int fd, const struct deliveries *messages)
{
	const struct delivery *delivery;
	struct buf records = { 0 };
	off_t offset = 0;
	int rc = 0;

	TAILQ_FOREACH(delivery, messages, link) {
		bool is_last = TAILQ_NEXT(delivery, link) == NULL;

		rc = source_format_record(delivery, &records);
		if (rc == 0 && (records.len >= WRITE_BYTES || is_last)) {
			if (fsdur_pwrite_all(fd, records.data, records.len,
			    offset) == -1)
				rc = -1;
			offset += (off_t)records.len;
			records.len = 0;
		}
		if (rc == -1)
			break;
	}
	buf_release(&records);
	return rc;
}

/* Returns a descriptor for the command's stdin, or -1. */
static int
open_command_stdin(struct spawner *spawner, const struct deliveries *messages)
{
	const struct queue_message *first = &TAILQ_FIRST(messages)->message;
	const struct options *options = spawner->options;
	int fd;

	/* After "qpush |", our own standard input is not the terminal. */
	if (options->expand && spawn_shares_terminal(options) &&
	    child_we_own_terminal())
		return open("/dev/tty", O_RDWR | O_CLOEXEC);
	if (options->argument)
		return open("/dev/null", O_RDONLY | O_CLOEXEC);
	fd = memory_file_make("message");
	if (fd == -1)
		return -1;
	if (options->batch > 1 || options->json) {
		if (write_records(fd, messages) == -1)
			close_if_open(&fd);
	} else if (write_single_message(spawner, fd, first) == -1) {
		close_if_open(&fd);
	}
	return fd;
}

/* --- the arguments -------------------------------------------------------- */

/* {#} counts from 1, as a server does; a directory numbers from 0. */
static uint64_t
find_job_number(const struct delivery *first)
{
	if (queue_needs_sync(first->source->consumer->queue))
		return first->message.seq + 1;
	return first->message.seq;
}

/* Returns NULL, or the problem of the first message that is unfit. */
static const char *
add_arguments(struct template *template, const struct delivery *delivery)
{
	struct payload_cursor payload = { 0 };
	const char *problem = NULL;

	while (problem == NULL && delivery_next_payload(delivery, &payload))
		problem = template_add_message(template, payload.data,
		    payload.len);
	return problem;
}

/* Returns false if an unfit message is in a bundle, and cannot be refused. */
static bool
fill_template(struct template *template, struct deliveries *messages,
    unsigned int slot_number, size_t *passed_cnt)
{
	struct delivery *delivery = TAILQ_FIRST(messages);

	*passed_cnt = 0;
	template_begin_job(template, find_job_number(delivery), slot_number);
	TAILQ_FOREACH(delivery, messages, link) {
		const char *problem = add_arguments(template, delivery);

		if (problem == NULL)
			*passed_cnt += delivery->messages_cnt;
		else if (delivery->messages_cnt == 1)
			delivery_mark_refused(delivery, problem);
		else
			return false;
	}
	return true;
}

/* Set argv, and refuse the unfit messages.  Returns how many are passed. */
static size_t
make_arguments(struct spawner *spawner, struct deliveries *messages,
    unsigned int slot_number)
{
	struct template *template = spawner->template;
	size_t passed_cnt;

	while (!fill_template(template, messages, slot_number, &passed_cnt))
		deliveries_unbundle(messages);
	spawner->argv = template_build_argv(template);
	return passed_cnt;
}

/* --- the process ---------------------------------------------------------- */

bool
spawn_shares_terminal(const struct options *options)
{
	return options->argument && options->jobs == 1;
}

int
spawn_report_errno(const struct spawner *spawner)
{
	warn("%s: cannot start", spawner->options->command[0]);
	return EX_OSERR;
}

/* Fill fds with the descriptors that the command gets; returns their number. */
static size_t
list_child_descriptors(const struct spawn_plan *plan, bool foreground,
    struct child_fd *fds)
{
	size_t cnt = 0;

	if (!foreground || !isatty(STDIN_FILENO))
		fds[cnt++] = (struct child_fd){ plan->stdin_fd, STDIN_FILENO };
	if (plan->stdout_fd != -1)
		fds[cnt++] = (struct child_fd){ plan->stdout_fd,
		    STDOUT_FILENO };
	fds[cnt++] = (struct child_fd){ plan->stderr_fd, STDERR_FILENO };
	if (plan->answer_fd != -1)
		fds[cnt++] = (struct child_fd){ plan->answer_fd,
		    ANSWER_FILENO };
	for (size_t i = 0; i < plan->held_fds_cnt; i++)
		fds[cnt++] = (struct child_fd){ plan->held_fds[i],
		    plan->held_fds[i] };
	return cnt;
}

/* EX_DATAERR means that the argument of -x is too long. */
static int
start_job(struct spawner *spawner, const struct spawn_plan *plan,
    struct job **jobp)
{
	struct child_fd fds[4 + INPUT_QUEUES_MAX * QUEUE_CLAIM_FDS];
	const struct options *options = spawner->options;
	bool foreground = spawn_shares_terminal(options) &&
	    child_we_own_terminal();
	struct job_plan job_plan = {
		.command = { .argv = spawner->argv, .path = spawner->path,
		    .env = spawner->envp, .fds = fds, .foreground = foreground,
		    .on_death = SIGTERM },
		.scope = JOB_MARKED_TREE,
		.mark_fd = plan->stderr_fd,
		.grace_ns = GRACE_NS,
	};
	int status;

	job_plan.command.fds_cnt = list_child_descriptors(plan, foreground,
	    fds);
	finish_environment(spawner, &plan->ticket);
	status = job_start(jobp, &job_plan);
	if (status == EX_OK)
		return EX_OK;
	if (status == EX_OSERR)
		return spawn_report_errno(spawner);
	if (errno == E2BIG && options->argument &&
	    measure_words(options->command) < spawner->argv_room)
		return EX_DATAERR;
	warn("%s", options->command[0]);
	return status;
}

int
spawn_command(struct spawner *spawner, struct spawn_plan *plan,
    struct deliveries *messages, struct job **jobp)
{
	struct delivery *first = TAILQ_FIRST(messages);
	const char *queue_path = first->source->consumer->options->path;
	size_t passed_cnt;
	bool is_watched;
	int status;

	if (spawner->template == NULL)
		passed_cnt = deliveries_count_messages(messages);
	else
		passed_cnt = make_arguments(spawner, messages,
		    plan->slot_number);
	if (passed_cnt == 0)
		return EX_DATAERR;
	begin_environment(spawner, queue_path, plan->slot_number);
	if (spawner->options->batch == 1)
		export_message_metadata(spawner, first);
	else
		export_number(spawner, "Q_COUNT", passed_cnt);
	plan->stdin_fd = open_command_stdin(spawner, messages);
	if (plan->stdin_fd == -1)
		return queue_report_error(queue_path, NULL);
	is_watched = unread_input_watch(plan->stdin_fd);
	status = start_job(spawner, plan, jobp);
	if (!is_watched)
		close_if_open(&plan->stdin_fd);
	if (status == EX_DATAERR && deliveries_count_messages(messages) > 1)
		return spawn_report_errno(spawner);
	if (status == EX_DATAERR)
		delivery_mark_refused(first, "too long");
	return status;
}

int
spawn_worker(struct spawner *spawner, const struct spawn_plan *plan,
    const char *answer_path, struct job **jobp)
{
	begin_environment(spawner, spawner->options->path, plan->slot_number);
	export_text(spawner, "Q_ANSWER", answer_path);
	return start_job(spawner, plan, jobp);
}
