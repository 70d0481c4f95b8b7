/*
 * stream: a connection, whether it is a Unix socket, plain TCP or TLS.  It can
 * be written to at once; the bytes wait until the other side is connected and
 * authenticated.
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
	/*
	 * This must close the stream, unless the other side has only
	 * half-closed.
	 */
	void (*ended)(void *arg, bool half_closed);
	/* All output has been written.  This callback may be NULL. */
	void (*drained)(void *arg);
};

struct stream;

/*
 * Take over fd.  With needs_auth, input and time are limited until
 * stream_mark_authenticated() is called.
 */
struct stream	*stream_open(int fd, enum stream_role role, bool tcp,
	    bool needs_auth);

/* Connect to a node at tcp:HOST:PORT.  Return NULL on an immediate failure. */
struct stream	*stream_dial(const char *address);

/* Set or replace the callbacks.  Every new stream needs this call. */
void	stream_set_callbacks(struct stream *stream,
	    const struct stream_owner *owner, void *arg);
void	stream_mark_authenticated(struct stream *stream);

/* Give a client at the port for nodes the TCP timeouts of a client. */
void	stream_use_client_timeouts(struct stream *stream);
void	stream_close(struct stream *stream);	/* unsent bytes are lost */

/* Log the reason, and make the owner close the stream. */
void	stream_log_and_end(struct stream *stream, const char *why);

/*
 * Queue data, without calling the owner.  Return false if the stream is broken;
 * ended() is then called later.
 */
bool	stream_write(struct stream *stream, const void *data, size_t len);
size_t	stream_count_unsent(const struct stream *stream);

/* Count the unsent bytes, including those in the kernel's send queue. */
size_t	stream_count_undelivered(const struct stream *stream);

/* Stop or resume reading. */
void	stream_pause(struct stream *stream, bool paused);

/* Read from a Unix socket now, without waiting for the event loop. */
void	stream_read_now(struct stream *stream);

/* Pass bytes that the previous owner did not consume to the new owner. */
void	stream_deliver(struct stream *stream, const unsigned char *data,
	    size_t len);

/* While this is false, none of the owner's data has been sent. */
bool	stream_is_connected(const struct stream *stream);

/* Would a new connection use a different key? */
bool	stream_has_old_key(const struct stream *stream);

/* Has the other side closed or half-closed, even behind unread bytes? */
bool	stream_input_ended(const struct stream *stream);

/* Has the other side closed?  Over TCP, a half-close looks the same. */
bool	stream_has_remote_closed(const struct stream *stream);

/*
 * End the oldest unauthenticated stream of this role, preferring one that has
 * named no key.  Return false if there is none.  If why is NULL, nothing is
 * logged.
 */
bool	stream_evict_unauthenticated(enum stream_role role, const char *why);

/* End the streams whose key or authority is no longer accepted. */
void	stream_end_all_revoked(void);

/* Call this once a second. */
void	stream_check_auth_timeouts(void);

#endif /* CMD_RAFTNODE_NET_STREAM_H */
