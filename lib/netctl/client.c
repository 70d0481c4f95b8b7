/* client: send lines to the control socket of a net, and parse its replies. */

#include "client.h"

#include <sys/socket.h>

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/os/sock.h"

#define READ_LEN	65536
#define STATUS_MAX	125	/* Higher statuses have a meaning in shells. */

int
netctl_connect(struct netctl_client *client, const char *net)
{
	char *path;

	*client = (struct netctl_client){ .fd = -1 };
	if (asprintf(&path, "%s/control", net) == -1)
		return -1;
	client->fd = sock_connect(path);
	free(path);
	return client->fd == -1 ? -1 : 0;
}

void
netctl_close(struct netctl_client *client)
{
	if (client->fd != -1)
		(void)close(client->fd);
	buf_release(&client->input);
	*client = (struct netctl_client){ .fd = -1 };
}

static int
wait_until_ready(int fd, short events, struct mono deadline)
{
	struct pollfd watch = { .fd = fd, .events = events };
	int ready = poll(&watch, 1, mono_left_ms(deadline));

	if (ready == 0)
		errno = ETIMEDOUT;
	return ready == 1 ? 0 : -1;
}

static int
send_all(int fd, struct buf *bytes, struct mono deadline)
{
	while (bytes->len > 0) {
		ssize_t sent = send(fd, bytes->data, bytes->len, MSG_NOSIGNAL);

		if (sent != -1) {
			buf_drop(bytes, (size_t)sent);
			continue;
		}
		/* A net that has closed may have said why, in a reply. */
		if (errno == EPIPE || errno == ECONNRESET)
			return 0;
		if (errno != EAGAIN)
			return -1;
		if (wait_until_ready(fd, POLLOUT, deadline) == -1 &&
		    errno != EINTR)
			return -1;
	}
	return 0;
}

int
netctl_send(struct netctl_client *client, const char *line,
    struct mono deadline)
{
	struct buf bytes = { 0 };
	int rc = buf_printf(&bytes, "%s\n", line);

	if (rc == 0)
		rc = send_all(client->fd, &bytes, deadline);
	buf_release(&bytes);
	return rc;
}

static int
read_more(struct netctl_client *client, struct mono deadline)
{
	struct buf *input = &client->input;
	ssize_t len;

	if (wait_until_ready(client->fd, POLLIN, deadline) == -1 ||
	    buf_reserve(input, READ_LEN) == -1)
		return -1;
	len = read(client->fd, input->data + input->len, READ_LEN);
	if (len > 0) {
		input->len += (size_t)len;
		return 0;
	}
	if (len == 0 || errno == ECONNRESET)
		errno = EPIPE;
	return errno == EAGAIN ? 0 : -1;
}

/* Return the line that ends the reply, as a string; NULL if it has not come. */
static char *
take_status_line(struct netctl_client *client)
{
	char *input = (char *)client->input.data;

	while (client->scanned < client->input.len) {
		char *line = input + client->scanned;
		char *end = memchr(line, '\n',
		    client->input.len - client->scanned);

		if (end == NULL)
			break;
		if (line[0] != ' ') {
			*end = '\0';
			client->taken = (size_t)(end + 1 - input);
			client->scanned = 0;
			return line;
		}
		client->scanned = (size_t)(end + 1 - input);
	}
	return NULL;
}

/* Remove the blank that begins each line, which makes room for a NUL. */
static const char *
unindent_body(char *body, const char *end)
{
	bool begins_line = true;
	char *to = body;

	if (body == end)
		return "";
	for (const char *from = body; from < end; from++) {
		if (!begins_line)
			*to++ = *from;
		begins_line = *from == '\n';
	}
	*to = '\0';
	return body;
}

static int
parse_status_line(char *line, struct netctl_reply *reply)
{
	long status = EX_OK;
	char *text;

	reply->warning = "";
	if (strncmp(line, "ok", 2) == 0) {
		char *comment = strstr(line, " # ");

		if (comment != NULL) {
			*comment = '\0';
			reply->warning = comment + strlen(" # ");
		}
		text = line + 2;
	} else if (strncmp(line, "err ", 4) == 0) {
		status = strtol(line + 4, &text, 10);
		if (status < 1 || status > STATUS_MAX)
			status = EX_PROTOCOL;
	} else {
		errno = EPROTO;
		return -1;
	}
	reply->status = (int)status;
	reply->text = text + strspn(text, " ");
	return 0;
}

int
netctl_receive(struct netctl_client *client, struct netctl_reply *reply,
    struct mono deadline)
{
	char *last;

	if (client->taken > 0)
		buf_drop(&client->input, client->taken);
	client->taken = 0;
	while ((last = take_status_line(client)) == NULL)
		if (read_more(client, deadline) == -1)
			return -1;
	reply->body = unindent_body((char *)client->input.data, last);
	return parse_status_line(last, reply);
}

int
netctl_ask(struct netctl_client *client, const char *line,
    struct netctl_reply *reply, struct mono deadline)
{
	if (netctl_send(client, line, deadline) == -1)
		return -1;
	while (netctl_receive(client, reply, deadline) == -1)
		if (errno != EINTR)
			return -1;
	return 0;
}

bool
netctl_find_number(const char *text, const char *name, uint64_t *number)
{
	size_t len = strlen(name);

	while (*text != '\0') {
		if (strncmp(text, name, len) == 0 && text[len] == '=' &&
		    isdigit((unsigned char)text[len + 1])) {
			*number = strtoull(text + len + 1, NULL, 10);
			return true;
		}
		text += strcspn(text, " ");
		text += strspn(text, " ");
	}
	return false;
}
