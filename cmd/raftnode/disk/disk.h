/*
 * disk: manage a node's directory, and provide storage to consensus/.
 *
 * Layout:  raft-wire(5).
 * Errors:  A failure that the node cannot survive ends the process.  Others
 *          give -1 or NULL with errno.
 * Threads: one struct disk in a process, on the thread of its loop.
 */
#ifndef CMD_RAFTNODE_DISK_DISK_H
#define CMD_RAFTNODE_DISK_DISK_H

#include <uv.h>

#include "cmd/raftnode/consensus/consensus.h"

/* This replaces errno when libraft fails without giving a reason. */
#define DISK_IN_LIBRAFT		(-1)
#define DISK_NO_SNAPSHOTS \
	"this file system has no O_TMPFILE, so the log " \
	"grows without end; put the node's directory on a volume"

struct raft_uv_transport;

struct disk {
	/* Set by the caller. */
	const char *dir;	/* The cluster's directory. */
	uint64_t id, reserve;
	bool verbose;
	/* disk_print_log_end_and_exit() follows; no node starts. */
	bool inspects;
	uv_loop_t *loop;
	/*
	 * Report that an attempt to write a snapshot has failed or, if attempt
	 * is false, that none could succeed now.
	 */
	void (*snapshot_failed)(int errnum, bool attempt);

	/* The rest is read-only outside disk/. */
	struct consensus *consensus;
	struct cluster cluster;
	uint64_t added_term;
	char log_dir[512];
	/* Unless this is "", libraft reads it instead of log_dir. */
	char preview_dir[528];
	/*
	 * The log directory stays locked, because two processes would corrupt
	 * the log.
	 */
	int log_fd;
	int last_fd;
	bool loaded;		/* libraft has read the log, and runs */
	bool full;		/* Writes that add data are refused. */
	bool no_room;		/* the log cannot grow */
	bool no_snapshots;	/* The file system cannot store snapshots. */
};

/* Lock the directory, check whose it is, and fill host. */
void	disk_open(struct disk *disk, struct raft_uv_transport *transport,
	    struct consensus_disk *host);

/* Clean up after a crash.  Call this before consensus loads the log. */
void	disk_clean_up_before_load(struct disk *disk, struct consensus *c);

/* Print the end of the log for --last, and exit. */
_Noreturn void	disk_print_log_end_and_exit(struct disk *disk);

/* Call this after consensus_start(). */
void	disk_mark_loaded(struct disk *disk);

void	disk_run_periodic(struct disk *disk);

/* Call this before consensus_stop(). */
void	disk_stop_snapshot_writer(void);

/* Call this once consensus has stopped. */
void	disk_close(void);

/* Any thread may call the following functions on state files. */
int	snapshot_file_open(const struct disk *disk, uint64_t index);

/* Create an unnamed file, and return its descriptor. */
int	snapshot_file_create_temp(const struct disk *disk);

int	snapshot_file_publish(const struct disk *disk, int fd, uint64_t index);
struct fsm	*snapshot_file_load(int fd, const struct state_record *record);

#endif /* CMD_RAFTNODE_DISK_DISK_H */
