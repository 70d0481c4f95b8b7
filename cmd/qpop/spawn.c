/*
 * spawn: start a command with its messages.
 *
 * The command's stdin, stderr and descriptor 3 are files in memory.  Unlike pipes,
 * they cannot block or break when qpop is slow, stopped or dead.
 */

#include <sys/mman.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/array.h"
#include "lib/child.h"
#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "lib/qcli/say.h"
#include "run.h"

#ifndef MFD_NOEXEC_SEAL
#define MFD_NOEXEC_SEAL	0x0008U
#endif

#define ENV_MAX		12U		/* variables that a message adds */
#define FATE_FD		3
#define PLACE		"{}"		/* where -x puts the message */
#define ARGUMENT_MAX	131072U		/* one, with its NUL: execve(2) */
#define ARGUMENTS_MAX	(6U << 20)	/* all, whatever the stack's limit */

/* Commands get these from us, not from an outer qpop. */
static const char *const names[] = { "Q_QUEUE", "Q_GROUP", "Q_SLOT",
    "Q_COUNT", "Q_ID", "Q_SEQ", "Q_KEY", "Q_ATTEMPT", "Q_TIMESTAMP" };

/* --- once ---------------------------------------------------------------- */

static bool
is_ours(const char *variable)
{
	size_t len = strcspn(variable, "=");

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (strlen(names[i]) == len &&
		    strncmp(names[i], variable, len) == 0)
			return true;
	return false;
}

static int
cannot(int errnum, const char *name)
{
	warnc(errnum, "%s", name);
	return child_status_of(errnum);
}

int
spawn_init(struct run *r)
{
	size_t argc = 0, n = 0;
	const char *why;

	r->null_fd = -1;
	r->path = child_find(r->o->command[0]);
	if (r->path == NULL)
		return cannot(errno, r->o->command[0]);
	while (r->o->command[argc] != NULL)
		argc++;
	while (environ[n] != NULL)
		n++;
	r->argv = calloc(argc + 2, sizeof(*r->argv));
	r->envp = calloc(n + ENV_MAX + 1, sizeof(*r->envp));
	if (r->argv == NULL || r->envp == NULL ||
	    form_init(&r->form, r->o, r->c->q, &why) == -1)
		err(EX_OSERR, NULL);
	memcpy(r->argv, r->o->command, argc * sizeof(*r->argv));
	for (size_t i = 0; i < n; i++)
		if (!is_ours(environ[i]))
			r->envp[r->env_cnt++] = environ[i];
	r->reads_lines = slips_check(r->o);
	if (r->o->argument && (r->null_fd = open("/dev/null",
	    O_RDONLY | O_CLOEXEC)) == -1)
		err(EX_OSERR, "/dev/null");
	return EX_OK;
}

void
spawn_release(struct run *r)
{
	free(r->path);
	free(r->argv);
	free(r->envp);
	buf_release(&r->env);
	buf_release(&r->arg);
	form_release(&r->form);
	if (r->null_fd != -1)
		(void)close(r->null_fd);
}

/* --- the environment ----------------------------------------------------- */

/* "NAME=", then the value, then a NUL. */
static int
put_var(struct run *r, const char *name, const void *value, size_t len)
{
	return buf_put_str(&r->env, name) == -1 ||
	    buf_put_byte(&r->env, '=') == -1 ||
	    buf_put(&r->env, value, len) == -1 ||
	    buf_put_byte(&r->env, '\0') == -1 ? -1 : 0;
}

static int
put_str(struct run *r, const char *name, const char *value)
{
	return put_var(r, name, value, strlen(value));
}

static int
put_number(struct run *r, const char *name, uint64_t v)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64, v);
	return put_str(r, name, text);
}

static int
env_common(struct run *r, const struct slot *s)
{
	r->env.len = 0;
	return put_str(r, "Q_QUEUE", r->o->path) == -1 ||
	    put_str(r, "Q_GROUP", r->o->group_name) == -1 ||
	    put_number(r, "Q_SLOT", s->no) == -1 ? -1 : 0;
}

static int
env_message(struct run *r, const struct queue_message *m)
{
	char text[QUEUE_ID_MAX > 40 ? QUEUE_ID_MAX : 40];
	int rc;

	r->id_at = r->env.len + strlen("Q_ID=");
	if (m->id != NULL) {
		rc = put_var(r, "Q_ID", m->id, m->id_len);
	} else {
		queue_default_id(r->c->q, m, text);
		rc = put_str(r, "Q_ID", text);
	}
	if (rc == -1 || put_number(r, "Q_SEQ", m->seq) == -1 ||
	    put_number(r, "Q_ATTEMPT", m->attempt) == -1)
		return -1;
	if (m->key != NULL && put_var(r, "Q_KEY", m->key, m->key_len) == -1)
		return -1;
	(void)snprintf(text, sizeof(text), "%" PRId64 ".%09" PRId64,
	    m->ts_ns / NUM_NS_PER_S, m->ts_ns % NUM_NS_PER_S);
	return put_str(r, "Q_TIMESTAMP", text);
}

/* Point envp into r->env, which does not move any more. */
static void
env_finish(struct run *r)
{
	char *p = (char *)r->env.data, *end = p + r->env.len;
	size_t n = r->env_cnt;

	for (; p < end; p += strlen(p) + 1)
		r->envp[n++] = p;
	r->envp[n] = NULL;
}

/* --- the files ----------------------------------------------------------- */

/* Close-on-exec; the command gets a copy that is not. */
static int
memory_file(const char *name)
{
	static unsigned int flags = MFD_CLOEXEC | MFD_NOEXEC_SEAL;
	int fd = memfd_create(name, flags);

	if (fd == -1 && errno == EINVAL && (flags & MFD_NOEXEC_SEAL) != 0) {
		flags = MFD_CLOEXEC;	/* before Linux 6.3 */
		fd = memfd_create(name, flags);
	}
	return fd;
}

/* Several processes of the command may write to it. */
static int
log_file(const char *name)
{
	int fd = memory_file(name);

	if (fd != -1 && fcntl(fd, F_SETFL, O_APPEND) == -1) {
		(void)close(fd);
		fd = -1;
	}
	return fd;
}

static int
note(struct taken **list, size_t *cnt, size_t *cap,
    const struct queue_message *m)
{
	if (array_room(list, *cnt, cap, sizeof(**list)) == -1)
		return -1;
	(*list)[(*cnt)++] = (struct taken){ m->seq, m->attempt };
	return 0;
}

/*
 * Does the message belong to this run?  One that failed before runs alone, so that
 * it does not use up the tries of the others.  With -m there is only one try, and
 * acknowledged messages cannot be put back.
 */
static bool
fits(const struct run *r, const struct slot *s, const struct queue_message *m)
{
	return s->cnt == 0 || r->o->once ||
	    (m->attempt == 1 && s->taken[0].attempt == 1);
}

/* -x: in place of each {}, or as the last argument. */
static int
put_argument(struct run *r, struct slot *s, const struct queue_message *m)
{
	char *const *command = r->o->command;
	bool placed = false;
	size_t i;

	if (memchr(m->payload, '\0', m->payload_len) != NULL)
		s->refused = "holds a NUL";
	else if (m->payload_len >= ARGUMENT_MAX)
		s->refused = "too long";
	if (s->refused != NULL)
		return 0;
	r->arg.len = 0;
	if (buf_put(&r->arg, m->payload, m->payload_len) == -1 ||
	    buf_put_byte(&r->arg, '\0') == -1)
		return -1;
	for (i = 1; command[i] != NULL; i++) {
		bool here = strcmp(command[i], PLACE) == 0;

		r->argv[i] = here ? (char *)r->arg.data : command[i];
		placed = placed || here;
	}
	r->argv[i] = placed ? NULL : (char *)r->arg.data;
	return 0;
}

static void
tell_no_newline(struct run *r, const struct queue_message *m)
{
	const char *end = (const char *)m->payload + m->payload_len;

	if (!r->reads_lines || (m->payload_len > 0 && end[-1] == '\n'))
		return;
	r->reads_lines = false;
	warnx("\"while read\" skips a message, because it ends without a "
	    "newline; use qpop -x, and \"$1\" in the command");
}

static int
put_input(const struct run *r, struct slot *s, const struct queue_message *m)
{
	struct buf *input = &s->worker.input;

	input->len = 0;
	if (form_put(&r->form, input, s->claim, m) == -1)
		return -1;
	if (r->o->frame.kind == FRAME_DELIM &&
	    memchr(input->data, r->o->frame.delim, input->len - 1) != NULL)
		s->refused = "contains the delimiter";
	s->worker.sent = input->len;	/* nothing, until worker_send() */
	return 0;
}

/* As a record, or alone as it is, with its environment. */
static int
write_message(struct run *r, struct slot *s, const struct queue_message *m,
    int in, off_t *at, struct buf *framed)
{
	const void *data = m->payload;
	size_t len = m->payload_len;

	if (r->o->worker)
		return put_input(r, s, m);
	if (r->o->batch == 1 && env_message(r, m) == -1)
		return -1;
	if (r->o->argument)
		return put_argument(r, s, m);
	if (r->o->batch > 1 || r->o->json) {
		framed->len = 0;
		if (form_put(&r->form, framed, s->claim, m) == -1)
			return -1;
		data = framed->data;
		len = framed->len;
	}
	tell_no_newline(r, m);
	if (len > 0 && fsdur_pwrite_all(in, data, len, *at) == -1)
		return -1;
	*at += (off_t)len;
	return 0;
}

/*
 * Write the messages of the claim to the file, and their environment to r->env.
 * Returns their number, or -1.
 */
static int
write_messages(struct run *r, struct slot *s, int in)
{
	struct buf framed = { 0 };
	struct queue_message m;
	off_t at = 0;
	int rc;

	if (env_common(r, s) == -1)
		return -1;
	while ((rc = queue_claim_next(r->c->q, s->claim, &m)) == 1) {
		if (!fits(r, s, &m)) {
			if (note(&s->spare, &s->spare_cnt, &s->spare_cap,
			    &m) == -1)
				break;
		} else if (note(&s->taken, &s->cnt, &s->cap, &m) == -1 ||
		    write_message(r, s, &m, in, &at, &framed) == -1) {
			break;
		}
	}
	buf_release(&framed);
	if (rc != 0 || (r->o->batch > 1 &&
	    put_number(r, "Q_COUNT", s->cnt) == -1))
		return -1;
	env_finish(r);
	return (int)s->cnt;
}

/* --- the command --------------------------------------------------------- */

/* As child_start(). */
static pid_t
start(struct run *r, struct slot *s, int in, int fates)
{
	struct child_fd fds[5 + QUEUE_CLAIM_FDS];
	int held[QUEUE_CLAIM_FDS];
	int out = s->result_out != -1 ? s->result_out : s->out_in;
	struct child_plan plan = { .argv = r->argv, .path = r->path,
	    .env = r->envp, .fds = fds, .on_death = SIGTERM };

	s->foreground = r->o->argument && r->o->jobs == 1 &&
	    child_foreground();
	plan.foreground = s->foreground;
	/* In the foreground, stdin is the terminal. */
	if (!s->foreground || !isatty(STDIN_FILENO))
		fds[plan.fds_cnt++] = (struct child_fd){ in, STDIN_FILENO };
	if (out != -1)
		fds[plan.fds_cnt++] = (struct child_fd){ out, STDOUT_FILENO };
	fds[plan.fds_cnt++] = (struct child_fd){ s->err_fd, STDERR_FILENO };
	/* Once more, as the mark of s->tree: scripts redirect their stderr. */
	fds[plan.fds_cnt++] = (struct child_fd){ s->err_fd, s->err_fd };
	if (fates != -1)
		fds[plan.fds_cnt++] = (struct child_fd){ fates, FATE_FD };
	/* These keep its messages in flight. */
	for (size_t i = queue_claim_fds(s->claim, held); i-- > 0;)
		fds[plan.fds_cnt++] = (struct child_fd){ held[i], held[i] };
	return child_start(&plan);
}

/* Would the system have taken the command with a short message? */
static bool
message_too_long(const struct run *r)
{
	long max = sysconf(_SC_ARG_MAX);
	size_t len = strlen(r->path) + ARGUMENT_MAX / 8;

	for (size_t i = 0; r->o->command[i] != NULL; i++)
		len += strlen(r->o->command[i]) + 1 + sizeof(char *);
	for (size_t i = 0; r->envp[i] != NULL; i++)
		len += strlen(r->envp[i]) + 1 + sizeof(char *);
	return r->o->argument && len < ARGUMENTS_MAX && (long)len < max;
}

static int
not_started(const struct run *r, struct slot *s, int errnum)
{
	if (errnum != E2BIG || !message_too_long(r))
		return cannot(errnum, r->o->command[0]);
	s->refused = "too long";
	return EX_DATAERR;
}

/* Give the command its outputs and start it; returns as spawn(). */
static int
launch(struct run *r, struct slot *s, int in, int fates)
{
	pid_t pid = -1;

	s->err_from = s->err_at = s->err_kept = 0;
	if (r->o->results == NULL)
		s->err_fd = log_file("stderr");
	else if (results_begin(r, s, (char *)r->env.data + r->id_at) == -1)
		return EX_IOERR;
	if (s->err_fd != -1 && relay_slot(r, s) != -1)
		pid = start(r, s, in, fates);
	if (pid == 0)
		return not_started(r, s, errno);
	if (pid == -1) {
		warn("%s: cannot start", r->o->command[0]);
		return EX_OSERR;
	}
	s->pid = pid;
	s->tree = (struct child_tree){ .command = pid, .group = pid,
	    .mark = s->err_fd };
	return EX_OK;
}

int
spawn(struct run *r, struct slot *s)
{
	const struct options *o = r->o;
	int in = -1, n, rc = EX_OK;

	s->cnt = s->spare_cnt = 0;
	s->refused = NULL;
	if ((!o->argument && !o->worker &&
	    (in = memory_file("message")) == -1) ||
	    (o->batch > 1 && (s->fate_fd = log_file("fates")) == -1) ||
	    (n = write_messages(r, s, in)) == -1)
		rc = queue_warn(o->path, NULL);
	else if (s->refused != NULL)
		rc = EX_DATAERR;
	else if (n == 0)
		rc = EX_NO;
	else if (!o->worker)
		rc = launch(r, s, o->argument ? r->null_fd : in, s->fate_fd);
	spawn_close(&in);
	return rc;
}

int
spawn_worker(struct run *r, struct slot *s, int in, int answers)
{
	if (env_common(r, s) == -1)
		err(EX_OSERR, NULL);
	env_finish(r);
	return launch(r, s, in, answers);
}

void
spawn_close(int *fd)
{
	if (*fd != -1)
		(void)close(*fd);
	*fd = -1;
}

void
spawn_done(struct slot *s)
{
	spawn_close(&s->err_fd);
	spawn_close(&s->fate_fd);
	spawn_close(&s->result_dir);
	spawn_close(&s->result_out);
	spawn_close(&s->worker.in_fd);
	child_tree_release(&s->tree);
	s->ending = false;
}
