/*
 * socket_diag: list, find and abort the sockets of a network namespace.
 *
 * Source:  sock_diag(7); proc(5) for /proc/net/tcp.
 * Errors:  0, or -1 with errno.  A kernel may lack sock_diag for any family;
 *          the error is then ENOENT, as for a socket that does not exist.
 * Threads: Any thread may call these functions.
 */
#ifndef PARTSIM_MODEL_SOCKET_DIAG_H
#define PARTSIM_MODEL_SOCKET_DIAG_H

#include <linux/inet_diag.h>
#include <stdint.h>

#define DIAG_ALL_STATES	UINT32_MAX

enum diag_step {
	DIAG_FAIL = -1,		/* The visitor has set errno. */
	DIAG_STOP,
	DIAG_CONTINUE,
};

#define DIAG_PATH_LEN	109	/* The longest sun_path, and a NUL. */

/* The accepted end of a connection has the file and path of its listener. */
struct diag_unix {
	uint32_t inode;
	uint32_t peer_inode;		/* It is 0 if the peer is closed. */
	uint64_t file_id;		/* Its file's device and inode, or 0. */
	char path[DIAG_PATH_LEN];	/* The path as given to bind(2). */
};

typedef enum diag_step diag_tcp_visitor(void *arg,
	    const struct inet_diag_msg *socket);
typedef void diag_unix_visitor(void *arg, const struct diag_unix *socket);

/* Visit the sockets of AF_INET or AF_INET6; states has a bit for each state. */
int	diag_each_tcp(uint8_t family, uint32_t states, diag_tcp_visitor *visit,
	    void *arg);

/*
 * Visit the sockets in /proc/net/tcp or tcp6.  This is slower, but needs no
 * sock_diag.  Only the family, addresses, ports, state and inode are set.
 */
int	diag_each_in_proc(uint8_t family, diag_tcp_visitor *visit, void *arg);

/* Visit the Unix sockets that are connected. */
int	diag_each_unix(diag_unix_visitor *visit, void *arg);

/*
 * Return a descriptor for queries about this network namespace, or -1.  With
 * it, a process in another namespace can call diag_each_unix_in().
 */
int	diag_open(void);
int	diag_each_unix_in(int diag_fd, uint32_t states,
	    diag_unix_visitor *visit, void *arg);

/* Look a socket up by its family, addresses and ports, and fill in the rest. */
int	diag_find_tcp(struct inet_diag_msg *socket);

/*
 * Abort a socket that diag_each_tcp() has listed.  ENOENT and ESTALE mean that
 * it no longer exists.
 */
int	diag_destroy_tcp(const struct inet_diag_msg *socket);

#endif /* PARTSIM_MODEL_SOCKET_DIAG_H */
