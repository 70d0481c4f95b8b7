/*
 * stream: a connection, whether it is a Unix socket, plain TCP or TLS.  It can be written
 * to at once; the bytes wait until the other side has been found and has proved itself.
 *
 * Errors:  refusals are logged here.  Lack of memory ends the process.
 * Threads: that of libuv's default loop.
 */
#ifndef CMD_RAFTNODE_NET_STREAM_H
#define CMD_RAFTNODE_NET_STREAM_H

#include <stdbool.h>
#include <stddef.h>

enum stream_role {
	STREAM_CLIENT,		/* accepted at an address for clients */
	STREAM_GUEST,		/* accepted at an address for nodes */
	STREAM_CALL,		/* made by this node */
};

/* Each of these may close the stream, and none is called after that. */
struct stream_owner {
	void (*read)(void *arg, const unsigned char *data, size_t len);
	/* Must close it, unless half: the other side says no more, but may listen. */
	void (*ended)(void *arg, bool half);
	void (*drained)(void *arg);	/* nothing is unsent any more; may be NULL */
};

struct stream;

/* Takes fd.  A stranger is limited in bytes and time until stream_trust(). */
struct stream	*stream_open(int fd, enum stream_role role, bool tcp, bool stranger);
/* To the peer port at tcp:HOST:PORT.  NULL: it has failed at once. */
struct stream	*stream_dial(const char *address);
/* Must follow either of them, and may be called again. */
void	stream_own(struct stream *s, const struct stream_owner *owner, void *arg);
void	stream_trust(struct stream *s);
/* Give a client at the port for nodes the TCP timeouts of a client. */
void	stream_expect_client(struct stream *s);
void	stream_close(struct stream *s);		/* unsent bytes are lost */
void	stream_refuse(struct stream *s, const char *why);	/* log it; ended() */

/* Never calls the owner.  False: the stream is broken, and ended() will follow. */
bool	stream_write(struct stream *s, const void *data, size_t len);
size_t	stream_unsent(const struct stream *s);
/* The same, and the bytes that the kernel has not delivered yet. */
size_t	stream_undelivered(const struct stream *s);
void	stream_pause(struct stream *s, bool paused);	/* reading */
void	stream_read_now(struct stream *s);	/* a Unix socket, ahead of the loop */
/* Give the new owner what the last one has read too much. */
void	stream_deliver(struct stream *s, const unsigned char *data, size_t len);

bool	stream_connected(const struct stream *s);	/* or no byte has left */
bool	stream_outdated(const struct stream *s);	/* a call would use another key */
/* Has the other side closed or half-closed, even behind unread bytes? */
bool	stream_input_ended(const struct stream *s);
/* Over TCP, a caller that has gone looks like one that only says no more. */
bool	stream_abandoned(const struct stream *s);

/*
 * End the oldest stream that has not authenticated; false: there is none.
 * If why is NULL, nothing is logged.
 */
bool	stream_evict(enum stream_role role, const char *why);

/* End the streams whose key or authority is no longer accepted. */
void	stream_end_withdrawn(void);
void	stream_sweep(void);		/* once a second */

#endif /* CMD_RAFTNODE_NET_STREAM_H */
