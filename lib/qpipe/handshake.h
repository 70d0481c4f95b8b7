/*
 * handshake: how qpush and qpop find each other in "qpush | qpop".
 *
 * Source:  dsqueue-handshake(5).
 * Layout:  Both programs know the inode of the pipe between them, and meet at
 *          an abstract socket that is named after it.  Nothing is written to
 *          the pipe itself.  They exchange three packets:
 *
 *            qpop    struct resume_words   "I will take your messages."
 *            qpush   struct handshake_packet   the path of the queue
 *            qpush   struct handshake_packet   its exit status
 *
 *          Every packet consists of bytes alone.  Another layout needs another
 *          version in the name of the socket.
 * Ending:  The program that ends last calls tempqueue_remove_or_report().  qpop
 *          shuts the socket down before it reads for the last time, so either
 *          qpop gets the exit status and is last, or qpush fails to send it and
 *          is last.
 * Errors:  Those of pipe_socket.h.  ESRCH: the other program did not come;
 *          EPIPE: it has ended.
 */
#ifndef LIB_QPIPE_HANDSHAKE_H
#define LIB_QPIPE_HANDSHAKE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

#include "tempqueue.h"

/* This advice ends the error message when qpush and qpop miss each other. */
#define HANDSHAKE_USAGE_HINT \
	"; name a queue on both sides of a pipe, or on neither:\n" \
	"    producer | qpush jobs | qpop -a jobs [command]\n" \
	"    producer | qpush | qpop [- command]\n" \
	"Across network namespaces, use the first form with qpop -f, and " \
	"run qctl close after the last push."

/* This text ends the error message when the pipe is a socket (EPROTOTYPE). */
#define HANDSHAKE_SOCKET_HINT \
	"is a socket, as ksh93 and Node make them, and qpush and qpop meet " \
	"only at a pipe; type: bash -c '... | qpush | qpop ...'"

struct handshake_packet {
	unsigned char status;	/* The exit status of qpush, once it ends. */
	char path[PATH_MAX];	/* The queue's path, or "" when qpush ends. */
};

/*
 * Wait a few seconds for the qpop that reads standard output, and receive its
 * first packet.  Returns the socket.
 */
int	handshake_await_qpop(struct resume_words *resume);

/*
 * Connect to the qpush that writes to standard input, and return the socket.
 * Keep trying while that qpush may be starting; with is_patient, try for a few
 * seconds in any case.
 */
int	handshake_connect_to_qpush(bool is_patient);

/* These two fail with EPIPE if the other program has ended. */
int	handshake_send(int fd, const void *packet, size_t len);
int	handshake_receive(int fd, void *packet, size_t len);

#endif /* LIB_QPIPE_HANDSHAKE_H */
