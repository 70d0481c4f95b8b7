/*
 * script_runner_process: start and stop the Lua process, and exchange messages
 * with it.  script/script.h describes the protocol.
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
runner_stop(struct runner *runner)
{
	const char *error =
	    "ERR the process for scripts has failed; nothing was written";
	int status = 0, code;

	if (runner->poll == NULL)
		return;
	uv_close((uv_handle_t *)runner->poll, (uv_close_cb)free);
	runner->poll = NULL;
	(void)close(runner->fd);
	(void)kill(runner->pid, SIGKILL);
	while (waitpid(runner->pid, &status, 0) == -1 && errno == EINTR)
		;
	buf_release(&runner->in);
	buf_release(&runner->out);
	runner->sent = 0;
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
	runner->ended(runner, error);
}

static void
read_runner_messages(uv_poll_t *h, int status, int events)
{
	static struct resp_request message;
	struct runner *runner = h->data;
	struct resp_arg rest;
	ssize_t n;

	(void)events;		/* runner_flush() does the writing. */
	do { /* After an error libuv stops polling, so read everything now. */
		node_check_alloc(buf_reserve(&runner->in, CHUNK));
		n = recv(runner->fd, runner->in.data + runner->in.len, CHUNK,
		    MSG_DONTWAIT);
		if (n == -1 && errno == EAGAIN && status == 0)
			return;
		runner->in.len += n > 0 ? (size_t)n : 0;
		for (rest = (struct resp_arg){ runner->in.data,
		    runner->in.len }; resp_take_request(&rest, &message);)
			runner->on_message(runner, message.argv, message.argc);
		buf_drop(&runner->in, runner->in.len - rest.len);
	} while (status != 0 && n > 0);
	if (n <= 0 || runner->in.len > 2 * FSM_TXN_BYTES)
		runner_stop(runner);
}

void
runner_flush(struct runner *runner)
{
	ssize_t n;
	bool blocked;

	if (runner->out.len == 0)
		return;
	n = send(runner->fd, runner->out.data + runner->sent,
	    runner->out.len - runner->sent, MSG_DONTWAIT);
	runner->sent += n > 0 ? (size_t)n : 0;
	blocked = runner->sent < runner->out.len;
	if (!blocked) {
		buf_release(&runner->out);
		runner->sent = 0;
	}
	if (blocked != runner->blocked)
		(void)uv_poll_start(runner->poll,
		    UV_READABLE | (blocked ? UV_WRITABLE : 0),
		    read_runner_messages);
	runner->blocked = blocked;
}

/*
 * /proc/self/exe is this program even after an upgrade has replaced its file.
 */
static int
spawn_script_process(pid_t *pid, int fd)
{
	char name[] = SCRIPT_PROCESS, *argv[] = { name, NULL },
	    *env[] = { NULL, NULL };
	posix_spawn_file_actions_t actions;
	int rc;

	for (char **e = environ; *e != NULL; e++)
		if (strncmp(*e, "LD_LIBRARY_PATH=", 16) == 0)
			env[0] = *e;
	node_check_alloc(posix_spawn_file_actions_init(&actions));
	node_check_alloc(
	    posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO));
	rc = posix_spawn(pid, "/proc/self/exe", &actions, NULL, argv, env);
	(void)posix_spawn_file_actions_destroy(&actions);
	return rc;
}

int
runner_start(struct runner *runner)
{
	int fds[2], rc;

	if (runner->poll != NULL)
		return 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == -1)
		return -1;
	rc = spawn_script_process(&runner->pid, fds[1]);
	(void)close(fds[1]);
	if (rc != 0) {
		(void)close(fds[0]);
		errno = rc;
		return -1;
	}
	runner->fd = fds[0];
	runner->blocked = false;
	runner->poll = node_alloc(sizeof(*runner->poll));
	node_check_alloc(
	    uv_poll_init(runner->node->loop, runner->poll, runner->fd));
	runner->poll->data = runner;
	node_check_alloc(
	    uv_poll_start(runner->poll, UV_READABLE, read_runner_messages));
	return 0;
}
