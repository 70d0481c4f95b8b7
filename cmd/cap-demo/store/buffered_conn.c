/* buffered_conn: buffer the frames of a non-blocking connection. */

#include "buffered_conn.h"

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/exits.h"

#define READ_MAX	65536
#define IN_MAX		(REGWIRE_FRAME_MAX + 2 * READ_MAX)

int
conn_read_input(struct conn *conn)
{
	ssize_t read_len;

	/* Callers decode between reads, so at most one frame is left over. */
	if (conn->in.len > IN_MAX)
		return -1;
	if (buf_reserve(&conn->in, READ_MAX) == -1)
		err(EX_OSERR, NULL);
	read_len = read(conn->fd, conn->in.data + conn->in.len, READ_MAX);
	if (read_len > 0) {
		conn->in.len += (size_t)read_len;
		return 0;
	}
	return read_len == -1 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
}

int
conn_flush(struct conn *conn)
{
	ssize_t sent_len;
	size_t done = 0;
	int rc = 0;

	while (done < conn->out.len) {
		sent_len = send(conn->fd, conn->out.data + done,
		    conn->out.len - done, MSG_NOSIGNAL);
		if (sent_len == -1 && errno == EINTR)
			continue;
		if (sent_len == -1) {
			rc = errno == EAGAIN ? 0 : -1;
			break;
		}
		done += (size_t)sent_len;
	}
	buf_drop(&conn->out, done);
	return rc;
}

int
conn_peek_message(struct conn *conn, struct regwire_msg *msg, size_t *used)
{
	return regwire_decode(conn->in.data, conn->in.len, msg, used);
}

void
conn_drop_input(struct conn *conn, size_t used)
{
	buf_drop(&conn->in, used);
}

void
conn_queue_message(struct conn *conn, const struct regwire_msg *msg)
{
	if (conn->fd != -1 && regwire_encode(&conn->out, msg) == -1)
		err(EX_OSERR, "cannot buffer a message");
}

void
conn_close(struct conn *conn)
{
	if (conn->fd != -1)
		(void)close(conn->fd);
	conn->fd = -1;
	buf_release(&conn->in);
	buf_release(&conn->out);
}

char *
make_replica_path(const char *dir, unsigned int node, const char *rest)
{
	char *path;

	if (asprintf(&path, "%s/n%u/%s", dir, node, rest) == -1)
		err(EX_OSERR, NULL);
	return path;
}
