/*
 * client_slot: the place of one client in a run.  A seat carries out one
 * operation at a time, records its outcome, and replaces a client that gave no
 * clear answer.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_CLIENT_SLOT_H
#define CMD_LINCHECK_RUN_DRIVE_CLIENT_SLOT_H

#include "client.h"
#include "cmd/lincheck/run/workload/workload.h"
#include "recorder.h"
#include "tally.h"

#define SEAT_NODE_MAX	255		/* bytes in the name of a node */

enum seat_state {
	SEAT_IDLE,			/* It can take an operation. */
	SEAT_WAITING,			/* The client owes an answer. */
	SEAT_LEAVING,			/* The client has got end of file. */
	SEAT_STOPPING,			/* Its processes are being ended. */
};

struct seat {
	/* The caller sets these, and zeroes the rest. */
	const char *node;
	unsigned int number;
	struct client client;
	struct client_state client_state;
	struct workload *workload;
	struct recorder *recorder;
	struct tally *tally;
	int64_t timeout_ns, probe_timeout_ns;

	/* The caller may read these. */
	enum seat_state state;
	enum op_class last_outcome;
	struct mono last_answer;
	struct mono restart_at;		/* No new client starts earlier. */

	char name[SEAT_NODE_MAX + 24];	/* The process of the history. */
	unsigned int starts_cnt;
	int64_t restart_delay_ns;
	struct request request;
	bool unrecorded;		/* The request is not yet recorded. */
	bool starting;			/* The client has read no request. */
	struct mono sent, deadline, start_deadline;
	struct mono starting_since;	/* No client has read a request. */
	bool start_has_failed;		/* The last one never read its own. */
};

/*
 * Give an idle seat an operation, and start its client if there is none.
 * Returns EX_OK, or what job_start() returned.
 */
int	seat_send(struct seat *seat, const struct request *request);

/* Call seat_step() when this descriptor is readable, or at this time. */
int	seat_poll_fd(const struct seat *seat);
struct mono seat_deadline(const struct seat *seat);
void	seat_step(struct seat *seat, bool readable, struct mono now);

/* Has the client owed its answer for this long? */
bool	seat_is_hanging(const struct seat *seat, int64_t patience_ns);

/*
 * Have its clients been starting for seconds, without reading a request?  This
 * is no evidence against them: a client may wait for its server first.
 */
bool	seat_is_slow_to_start(const struct seat *seat);

/* Add the operation that may be under way to a copy of the history. */
void	seat_copy_open(const struct seat *seat, FILE *copy);

/*
 * Begin to end the client; an open operation becomes indeterminate.  An idle
 * client has leave_ns to exit by itself.
 */
void	seat_dismiss(struct seat *seat, int64_t leave_ns);

#endif /* CMD_LINCHECK_RUN_DRIVE_CLIENT_SLOT_H */
