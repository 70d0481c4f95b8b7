/*
 * drive: the event loop of a run, which sends operations through clients.
 *
 * A run is a series of phases.  In a phase, each idle seat is given its next
 * operation, until no seat has any left.
 *
 * Layout:  drive.c decides when each seat acts, workload/ what it asks.
 *          client_slot.c follows one operation, by way of client.c and
 *          answer.c, and gives its outcome to recorder.c and tally.c.  final_reads.c
 *          repeats the final reads.
 * Errors:  are printed, and end the run after all clients have been ended.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_DRIVE_H
#define CMD_LINCHECK_RUN_DRIVE_DRIVE_H

#include "client_slot.h"
#include "lib/base/num.h"

#define DRIVE_NODES_MAX		NODE_SET_MAX
#define DRIVE_CLIENTS_MAX	256
#define DRIVE_SPARES_MAX	128
#define DRIVE_SEATS_MAX		(DRIVE_CLIENTS_MAX + DRIVE_SPARES_MAX)
#define DRIVE_AWAITED_MAX	200
#define DRIVE_PATIENCE_NS	NUM_NS_PER_S

struct drive_plan {
	struct workload_plan workload;
	char *const *command;
	const char *nodes[DRIVE_NODES_MAX];
	size_t nodes_cnt;
	size_t clients_cnt;		/* at least one for each node */
	bool has_spares;		/* They stand in for hanging clients. */
	uint64_t rate;			/* operations a second; 0: no limit */
	uint64_t seed;
	int64_t load_ns, timeout_ns, settle_ns;
	int ready_fd;			/* or -1 */
	bool quiet, is_verbose;
};

struct drive_result {
	int status;			/* EX_OK, or that of an error */
	int signal;			/* It interrupted the run, unless 0. */
};

enum drive_phase { PHASE_LOAD, PHASE_FINAL, PHASE_DISMISS, PHASE_CLOSE };

/* When a seat acts next in this phase. */
struct turn {
	struct mono due;
	int64_t gap_ns;			/* The last pause that was drawn. */
	bool has_acted, is_last, finished;
};

struct drive {
	const struct drive_plan *plan;
	struct workload *workload;
	struct tally tally;
	/* Seat i serves the node i % nodes_cnt.  The spares come last. */
	struct seat seats[DRIVE_SEATS_MAX];
	size_t seats_cnt;

	/* The caller may change these between two steps. */
	struct mono end;		/* of the load, or of the final reads */
	uint64_t resting;		/* These nodes get no load. */
	uint64_t probed;		/* These get probes until they read. */
	int64_t patience_ns;		/* Then a client counts as hanging. */
	char activity[48];		/* It is shown while there is no end. */

	/* The caller may read these. */
	struct drive_result result;
	struct recorder *recorder;

	/* The rest is private. */
	struct turn turns[DRIVE_SEATS_MAX];
	enum drive_phase phase;
	struct mono next_tick, hint_at;
	char awaited[DRIVE_AWAITED_MAX];
	struct mono long_wait_at;	/* Then it is printed. */
	struct mono next_probe[DRIVE_NODES_MAX];
	uint64_t progress;		/* of the workload, when last asked */
	int signal_fd;
	bool said_ready;
};

/* The new drive is at the beginning of its load, which lasts load_ns. */
struct drive *drive_open(const struct drive_plan *plan,
	    struct recorder *recorder);

/* End the remaining clients in haste, and free the drive. */
struct drive_result drive_close(struct drive *drive);

/* Has an error or a signal ended the run? */
bool	drive_is_aborted(const struct drive *drive);

/*
 * Send the operations that are due, and wait at most 100 ms for an answer, or
 * for input on fd, which may be -1.  Returns false when the phase is over.
 */
bool	drive_step(struct drive *drive, int fd);

/* Step until the load has ended, and its last operations too. */
void	drive_finish_load(struct drive *drive);

/*
 * Name what the run waits for from now on.  With -v, this is printed if the
 * next call takes LONG_WAIT_NS to come.
 */
void	drive_begin_wait(struct drive *drive, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/* Return the nodes whose clients are all slow to start. */
uint64_t drive_find_slow_starters(const struct drive *drive);

/*
 * Return the history so far, with the open operations as indeterminate, in a
 * file that the caller reads and closes.  See recorder_copy_history().
 */
FILE	*drive_copy_history(const struct drive *drive, off_t skipped_len);

/* Let the first seat of each node make its final reads, from start on. */
void	drive_read_round(struct drive *drive, struct mono start);

/*
 * End the clients of all seats after the first kept_cnt.  Once the run is
 * aborted, this is left to drive_close().
 */
void	drive_dismiss(struct drive *drive, size_t kept_cnt);

#endif /* CMD_LINCHECK_RUN_DRIVE_DRIVE_H */
