/*
 * client_slot: the place of one client in a run.  A slot carries out one
 * operation at a time, records its outcome, and replaces a client that gave no
 * clear answer.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_CLIENT_SLOT_H
#define CMD_LINCHECK_RUN_DRIVE_CLIENT_SLOT_H

#include "client_process.h"
#include "node_tally.h"
#include "recorder.h"
#include "cmd/lincheck/run/workload/workload.h"

#define SLOT_NODE_MAX	255	/* The longest name of a node, in bytes. */

enum slot_state {
	SLOT_IDLE,			/* The slot can take an operation. */
	SLOT_WAITING,			/* The client owes an answer. */
	SLOT_LEAVING,		/* The client's input has been closed. */
	SLOT_STOPPING,			/* The client is being killed. */
};

struct client_slot {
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
	enum slot_state state;
	enum op_class last_outcome;
	struct mono last_answer;
	struct mono restart_at;		/* No new client starts earlier. */

	/* The client's process name in the history. */
	char name[SLOT_NODE_MAX + 24];
	unsigned int starts_cnt;
	int64_t restart_delay_ns;
	struct request request;
	bool unrecorded;		/* The request is not yet recorded. */
	bool starting;			/* The client has read no request. */
	struct mono sent, deadline, start_deadline;
	/*
	 * The time at which the slot began to wait for a client to read its
	 * first request.
	 */
	struct mono starting_since;
	/* The last client never read its first request. */
	bool start_has_failed;
};

/*
 * Give an idle slot an operation, and start its client if there is none.
 * Returns EX_OK, or what job_start() returned.
 */
int	slot_send(struct client_slot *slot, const struct request *request);

/* Call slot_step() when this descriptor is readable, or at this time. */
int	slot_poll_fd(const struct client_slot *slot);
struct mono slot_deadline(const struct client_slot *slot);
void	slot_step(struct client_slot *slot, bool readable, struct mono now);

/* Has the client owed its answer for this long? */
bool	slot_is_hanging(const struct client_slot *slot, int64_t patience_ns);

/*
 * Has the slot waited for seconds for a client to read its first request?  The
 * client need not be at fault, because it may be waiting for its server.
 */
bool	slot_is_slow_to_start(const struct client_slot *slot);

/* Add the operation that may be under way to a copy of the history. */
void	slot_copy_pending_op(const struct client_slot *slot, FILE *copy);

/*
 * Begin to end the client; an open operation becomes indeterminate.  An idle
 * client has leave_ns to exit by itself.
 */
void	slot_begin_shutdown(struct client_slot *slot, int64_t leave_ns);

#endif /* CMD_LINCHECK_RUN_DRIVE_CLIENT_SLOT_H */
