/*
 * disk: a node's directory, as the disk of its struct consensus.
 *
 * Layout:  raft-wire(5).
 * Errors:  what the node cannot do without ends the process; otherwise -1 or NULL
 *          with errno.
 * Threads: one struct disk in a process, on the thread of its loop.
 */
#ifndef CMD_RAFTNODE_DISK_DISK_H
#define CMD_RAFTNODE_DISK_DISK_H

#include <uv.h>

#include "cmd/raftnode/consensus/consensus.h"

#define DISK_IN_LIBRAFT		(-1)	/* as an errno: libraft does not say why */
#define DISK_NO_SNAPSHOTS	"this file system has no O_TMPFILE, so the log " \
	"grows without end; put the node's directory on a volume"

struct raft_uv_transport;

struct disk {
	/* Set by the caller. */
	const char *dir;	/* of the cluster */
	uint64_t id, reserve;
	bool verbose;
	bool inspects;		/* disk_inspect() follows; no node starts */
	uv_loop_t *loop;
	/* An attempt to write a snapshot has failed, or none could succeed now. */
	void (*snapshot_failed)(int errnum, bool attempt);

	/* Others only read these. */
	struct consensus *consensus;
	struct cluster cluster;
	uint64_t added_term;
	char log_dir[512];
	char preview_dir[528];	/* libraft reads this instead, unless "" */
	int log_fd;		/* locked for life: two processes would ruin the log */
	int last_fd;
	bool loaded;		/* libraft has read the log, and runs */
	bool full;		/* nothing that adds data is taken */
	bool no_room;		/* the log cannot grow */
	bool no_snapshots;	/* nor be cut, where its directory is */
};

/* Lock the directory, check whose it is, and fill host. */
void	disk_open(struct disk *d, struct raft_uv_transport *transport,
	    struct consensus_disk *host);
/* Clear what a crash has left, before c reads the log. */
void	disk_prepare(struct disk *d, struct consensus *c);
_Noreturn void	disk_inspect(struct disk *d);	/* --last */
void	disk_started(struct disk *d);		/* after consensus_start() */
void	disk_sweep(struct disk *d);
void	disk_stop(void);			/* before consensus_stop() */
void	disk_close(void);			/* once that has ended */

/* Files of the state; any thread may call these. */
int	state_open(const struct disk *d, uint64_t index);
int	state_new(const struct disk *d);	/* has no name yet */
int	state_publish(const struct disk *d, int fd, uint64_t index);
struct fsm	*state_read(int fd, const struct state_record *r);

#endif /* CMD_RAFTNODE_DISK_DISK_H */
