/*
 * script_runner: the node's end of the process that runs scripts;
 * script/script.h.
 */

#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/raftnode/script/script.h"
#include "serve.h"

#define CHUNK		65536

void
runner_stop(struct runner *r)
{
	const char *error =
	    "ERR the process for scripts has failed; nothing was written";
	int status = 0, code;

	if (r->poll == NULL)
		return;
	uv_close((uv_handle_t *)r->poll, (uv_close_cb)free);
	r->poll = NULL;
	(void)close(r->fd);
	(void)kill(r->pid, SIGKILL);
	while (waitpid(r->pid, &status, 0) == -1 && errno == EINTR)
		;
	buf_release(&r->in);
	buf_release(&r->out);
	r->sent = 0;
	code = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
	if (code == -SIGPROF)
		error = "ERR the script ran for more than 1 second; nothing "
		    "was written";
	else if (code == SCRIPT_NO_MEMORY)
		error = "TOOBIG a script has at most 64 MiB of memory; nothing "
		    "was written";
	else if (code == SCRIPT_LONG_REPLY)
		error = "TOOBIG a script or its writes may return at most 16 "
		    "MiB; nothing was written";
	else if (code == SCRIPT_UNCONFINED)
		error = "ERR the leader runs no scripts: it cannot confine "
		    "them with seccomp";
	r->ended(r, error);
}

static void
on_ready(uv_poll_t *h, int status, int events)
{
	static struct resp_request q;
	struct runner *r = h->data;
	struct resp_arg rest;
	ssize_t n;

	(void)events;		/* the turn that follows writes */
	do {			/* after an error there is no other call */
		node_must(buf_reserve(&r->in, CHUNK));
		n = recv(r->fd, r->in.data + r->in.len, CHUNK, MSG_DONTWAIT);
		if (n == -1 && errno == EAGAIN && status == 0)
			return;
		r->in.len += n > 0 ? (size_t)n : 0;
		for (rest = (struct resp_arg){ r->in.data,
		    r->in.len }; resp_take_request(&rest, &q);)
			r->said(r, q.argv, q.argc);
		buf_drop(&r->in, r->in.len - rest.len);
	} while (status != 0 && n > 0);
	if (n <= 0 || r->in.len > 2 * FSM_TXN_BYTES)
		runner_stop(r);
}

void
runner_flush(struct runner *r)
{
	ssize_t n;
	bool blocked;

	if (r->out.len == 0)
		return;
	n = send(r->fd, r->out.data + r->sent, r->out.len - r->sent,
	    MSG_DONTWAIT);
	r->sent += n > 0 ? (size_t)n : 0;
	blocked = r->sent < r->out.len;
	if (!blocked) {
		buf_release(&r->out);
		r->sent = 0;
	}
	if (blocked != r->blocked)
		(void)uv_poll_start(r->poll,
		    UV_READABLE | (blocked ? UV_WRITABLE : 0), on_ready);
	r->blocked = blocked;
}

/*
 * /proc/self/exe is this program even after an upgrade has replaced its file.
 */
static int
spawn(pid_t *pid, int fd)
{
	char name[] = SCRIPT_PROCESS, *argv[] = { name, NULL },
	    *env[] = { NULL, NULL };
	posix_spawn_file_actions_t actions;
	int rc;

	for (char **e = environ; *e != NULL; e++)
		if (strncmp(*e, "LD_LIBRARY_PATH=", 16) == 0)
			env[0] = *e;
	node_must(posix_spawn_file_actions_init(&actions));
	node_must(posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO));
	rc = posix_spawn(pid, "/proc/self/exe", &actions, NULL, argv, env);
	(void)posix_spawn_file_actions_destroy(&actions);
	return rc;
}

int
runner_start(struct runner *r)
{
	int fds[2], rc;

	if (r->poll != NULL)
		return 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == -1)
		return -1;
	rc = spawn(&r->pid, fds[1]);
	(void)close(fds[1]);
	if (rc != 0) {
		(void)close(fds[0]);
		errno = rc;
		return -1;
	}
	r->fd = fds[0];
	r->blocked = false;
	r->poll = node_alloc(sizeof(*r->poll));
	node_must(uv_poll_init(r->node->loop, r->poll, r->fd));
	r->poll->data = r;
	node_must(uv_poll_start(r->poll, UV_READABLE, on_ready));
	return 0;
}
