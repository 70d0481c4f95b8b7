/*
 * drive: the event loop of a run, which sends operations through clients.
 *
 * A run is a series of phases.  In a phase, each idle client slot is given its
 * next operation, until no slot has any left.
 *
 * Layout:  drive.c schedules the slots, and workload/ chooses the requests.
 *          client_slot.c follows one operation, by way of client_process.c and
 *          parse_answer.c, and gives its outcome to recorder.c and
 *          node_tally.c.  final_reads.c repeats the final reads.
 * Errors:  are printed, and end the run after all clients have been ended.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_DRIVE_H
#define CMD_LINCHECK_RUN_DRIVE_DRIVE_H

#include "client_slot.h"
#include "lib/base/num.h"

#define DRIVE_NODES_MAX		NODE_SET_MAX
#define DRIVE_CLIENTS_MAX	256
#define DRIVE_SPARES_MAX	128
#define DRIVE_SLOTS_MAX		(DRIVE_CLIENTS_MAX + DRIVE_SPARES_MAX)
#define DRIVE_AWAITED_MAX	200
#define DRIVE_PATIENCE_NS	NUM_NS_PER_S

struct drive_plan {
	struct workload_plan workload;
	char *const *command;
	const char *nodes[DRIVE_NODES_MAX];
	size_t nodes_cnt;
	size_t clients_cnt;		/* Each node has at least one client. */
	/* Spare clients keep up the load while others hang. */
	bool has_spares;
	uint64_t rate;		/* Operations a second; 0 is no limit. */
	uint64_t seed;
	int64_t load_ns, timeout_ns, settle_ns;
	int ready_fd;			/* The argument of --ready-fd, or -1. */
	bool quiet, is_verbose;
};

struct drive_result {
	int status;		/* EX_OK, or the exit status of an error. */
	int signal;		/* The signal that interrupted the run, or 0. */
};

enum drive_phase { PHASE_LOAD, PHASE_FINAL, PHASE_DISMISS, PHASE_CLOSE };

/* The schedule of one client slot in the current phase. */
struct turn {
	struct mono due;
	/* The latest random pause between two operations. */
	int64_t gap_ns;
	bool has_acted, is_last, finished;
};

struct drive {
	const struct drive_plan *plan;
	struct workload *workload;
	struct tally tally;
	/* Slot i serves the node i % nodes_cnt.  The spares come last. */
	struct client_slot slots[DRIVE_SLOTS_MAX];
	size_t slots_cnt;

	/* The caller may change these between two steps. */
	struct mono end;		/* The load or final reads end then. */
	uint64_t resting;		/* These nodes get no load. */
	/* These nodes get probe reads until one succeeds. */
	uint64_t probed;
	/* A client that has not answered for this long counts as hanging. */
	int64_t patience_ns;
	/* The progress line shows this text while "end" is MONO_NEVER. */
	char activity[48];

	/* The caller may read these. */
	struct drive_result result;
	struct recorder *recorder;

	/* The rest is private. */
	struct turn turns[DRIVE_SLOTS_MAX];
	enum drive_phase phase;
	struct mono next_tick, hint_at;
	char awaited[DRIVE_AWAITED_MAX];
	struct mono long_wait_at;	/* At this time, -v prints "awaited". */
	struct mono next_probe[DRIVE_NODES_MAX];
	/* The last result of workload_final_read_progress(). */
	uint64_t progress;
	int signal_fd;
	bool said_ready;
};

/* Create the event loop, and begin the load, which lasts plan->load_ns. */
struct drive *drive_open(const struct drive_plan *plan,
	    struct recorder *recorder);

/* End the remaining clients with little grace, and free the drive. */
struct drive_result drive_close(struct drive *drive);

/* Has an error or a signal ended the run? */
bool	drive_is_aborted(const struct drive *drive);

/*
 * Send the operations that are due, and wait at most 100 ms for an answer, or
 * for input on fd, which may be -1.  Returns false when the phase is over.
 */
bool	drive_step(struct drive *drive, int fd);

/* Run the event loop until the load and its last operations have ended. */
void	drive_finish_load(struct drive *drive);

/*
 * Name what the run waits for from now on.  With -v, this is printed if the
 * next call takes LONG_WAIT_NS to come.
 */
void	drive_set_wait_reason(struct drive *drive, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/* Return the nodes whose clients are all slow to start. */
uint64_t drive_find_slow_starters(const struct drive *drive);

/*
 * Return the history so far, with the open operations as indeterminate, in a
 * file that the caller reads and closes.  See recorder_copy_history().
 */
FILE	*drive_copy_history(const struct drive *drive, off_t skipped_len);

/* Let the first slot of each node make its final reads, from start on. */
void	drive_run_final_read_round(struct drive *drive, struct mono start);

/*
 * End the clients of all slots after the first kept_cnt.  Once the run is
 * aborted, this is left to drive_close().
 */
void	drive_end_clients(struct drive *drive, size_t kept_cnt);

#endif /* CMD_LINCHECK_RUN_DRIVE_DRIVE_H */
