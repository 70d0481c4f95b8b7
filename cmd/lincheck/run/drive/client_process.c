/*
 * client_process: start a client's command, send it requests, and read its
 * answers.
 */

#include "client_process.h"

#include <sys/ioctl.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "parse_answer.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define ANSWER_FD	3
/* SIGKILL follows SIGTERM after this time. */
#define GRACE_NS	NUM_NS_PER_S
#define READ_LEN	4096
#define KEEP_MAX	65536		/* A larger buffer is freed. */

static char *
substitute_node_name(const char *word, const char *node)
{
	struct buf out = { 0 };
	const char *mark;

	while ((mark = strstr(word, CLIENT_NODE_MARK)) != NULL) {
		if (buf_put(&out, word, (size_t)(mark - word)) == -1 ||
		    buf_put_str(&out, node) == -1)
			err(EX_OSERR, NULL);
		word = mark + strlen(CLIENT_NODE_MARK);
	}
	if (buf_put(&out, word, strlen(word) + 1) == -1)
		err(EX_OSERR, NULL);
	return (char *)out.data;
}

void
client_init(struct client *client, char *const *command, const char *node)
{
	size_t words_cnt = 0;

	while (command[words_cnt] != NULL)
		words_cnt++;
	*client = (struct client){ .request_fd = -1, .answer_fd = -1 };
	client->argv = calloc(words_cnt + 1, sizeof(*client->argv));
	if (client->argv == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < words_cnt; i++)
		client->argv[i] = substitute_node_name(command[i], node);
}

void
client_release(struct client *client)
{
	for (size_t i = 0; client->argv[i] != NULL; i++)
		free(client->argv[i]);
	free(client->argv);
	buf_release(&client->received);
}

static void
close_pipe_end(int *fd)
{
	int saved = errno;

	if (*fd != -1)
		(void)close(*fd);
	*fd = -1;
	errno = saved;
}

static int
start_job(struct client *client, int input_fd, int answer_fd, int log_fd)
{
	const struct child_fd fds[] = {
		{ input_fd, STDIN_FILENO },
		{ log_fd, STDOUT_FILENO },
		{ log_fd, STDERR_FILENO },
		{ answer_fd, ANSWER_FD },
	};
	const struct job_plan plan = {
		.command = { .argv = client->argv, .fds = fds,
		    .fds_cnt = sizeof(fds) / sizeof(*fds),
		    .on_death = SIGTERM },
		.scope = JOB_MARKED_TREE,
		.grace_ns = GRACE_NS,
	};

	return job_start(&client->job, &plan);
}

int
client_start(struct client *client, int log_fd)
{
	int requests[2] = { -1, -1 }, answers[2] = { -1, -1 };
	int status = EX_OSERR;

	if (pipe2(requests, O_CLOEXEC) == 0 && pipe2(answers, O_CLOEXEC) == 0 &&
	    fcntl(answers[0], F_SETFL, O_NONBLOCK) == 0)
		status = start_job(client, requests[0], answers[1], log_fd);
	close_pipe_end(&requests[0]);
	close_pipe_end(&answers[1]);
	if (status != EX_OK) {
		close_pipe_end(&requests[1]);
		close_pipe_end(&answers[0]);
	}
	client->request_fd = requests[1];
	client->answer_fd = answers[0];
	return status;
}

/* The client has read the previous request, so the pipe has room. */
void
client_send(struct client *client, const struct request *request)
{
	char line[2 * WORKLOAD_KEY_MAX + WORKLOAD_ARGUMENT_MAX];
	int len = snprintf(line, sizeof(line), "%s\t%s\t%s\n",
	    request->function, request->key, request->argument);

	(void)!write(client->request_fd, line, (size_t)len);
}

bool
client_has_read_request(const struct client *client)
{
	int unread_len = 0;

	(void)ioctl(client->request_fd, FIONREAD, &unread_len);
	return unread_len == 0;
}

enum client_event
client_receive(struct client *client)
{
	struct buf *received = &client->received;

	while (received->len <= ANSWER_MAX) {
		unsigned char *end;
		ssize_t len;

		if (buf_reserve(received, READ_LEN) == -1)
			err(EX_OSERR, NULL);
		end = received->data + received->len;
		len = read(client->answer_fd, end,
		    received->cap - received->len);
		if (len == -1 && errno == EAGAIN)
			return CLIENT_SILENT;
		if (len <= 0)
			return CLIENT_GONE;
		received->len += (size_t)len;
		if (memchr(end, '\n', (size_t)len) != NULL)
			break;
	}
	return CLIENT_WROTE;
}

void
client_forget_received(struct client *client)
{
	client->received.len = 0;
	if (client->received.cap > KEEP_MAX)
		buf_release(&client->received);
}

void
client_close_input(struct client *client)
{
	close_pipe_end(&client->request_fd);
}

void
client_stop(struct client *client)
{
	job_stop(client->job, NULL);
	client_close_input(client);
}

bool
client_has_ended(struct client *client)
{
	return job_step(client->job) == JOB_ENDED;
}

void
client_close(struct client *client)
{
	close_pipe_end(&client->answer_fd);
	client_forget_received(client);
	job_close(client->job);
	client->job = NULL;
}
