/*
 * fault: the faults of a directed link, and the evidence that they have
 * affected traffic.  wire/ and packet/ apply them to the traffic.
 */
#ifndef CMD_PARTSIM_MODEL_FAULT_H
#define CMD_PARTSIM_MODEL_FAULT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/netctl/netctl.h"

struct fault_hits;
struct link;
struct net;

struct fault {
	bool on;
	enum netctl_mode mode;
	enum netctl_dist dist;
	double p;
	/* The net's seed when the fault was set. */
	uint64_t seed;
	/* The limit on hits (0 for none), and the hits so far. */
	uint64_t count, used;
	int64_t time_ns, time2_ns;
	uint64_t number;
	/* How many resets or half-closes were requested. */
	uint64_t events;
	/* How often it has affected traffic since it was set. */
	uint64_t effects;
	/* The number of the verb that ended it. */
	uint64_t ended;
	int64_t first_ns;		/* The time of its first effect. */
};

extern const char *const fault_names[FAULT_KINDS];
/* Return the kind that users see: an isolation is shown as a cut. */
enum fault_kind fault_shown_as(enum fault_kind kind);
/* Return the kind for "assert bit", which counts all faults of chaos as one. */
enum fault_kind fault_counted_as(enum fault_kind kind);

/* Record that the current verb has changed a fault, for the status. */
void	fault_note_change(struct net *net);
/*
 * Start counting the effects of a new fault from zero.  A flap calls this only
 * once, although it sets its fault many times.
 */
void	fault_reset_effects(struct net *net, struct link *link,
	    enum fault_kind kind);
/*
 * Record a new fault that has selected no link.  Faults that ended earlier then
 * no longer satisfy "assert bit" on any link.
 */
void	fault_expire_old_effects(struct net *net);
/* Is the fault already active with the same settings as in the command? */
bool	fault_is_same_as(const struct net *net, const struct fault *fault,
	    const struct netctl *command);
/* Set a fault, or lift these kinds, and apply the change to the traffic. */
void	fault_set(struct net *net, struct link *link, enum fault_kind kind,
	    const struct netctl *command, struct fault_hits *hits);
void	fault_lift(struct net *net, struct link *link, unsigned int kinds,
	    struct fault_hits *hits);
/*
 * The traffic calls these two to change the model.  fault_remove() returns the
 * kinds that the link had.
 */
void	fault_store(struct net *net, struct link *link, enum fault_kind kind,
	    const struct netctl *command);
unsigned int fault_remove(struct net *net, struct link *link,
	    unsigned int kinds);

/* Count that the fault has affected traffic, which "assert bit" checks. */
void	fault_count_effect(struct net *net, struct link *link,
	    enum fault_kind kind);
/*
 * Count the effects of a fault that has no link, such as a power cut.  If they
 * stay at 0, "assert bit" fails.
 */
void	fault_count_node_effects(struct net *net, enum fault_kind kind,
	    uint64_t effects);
/* Recompute the net's count of effects, leaving out faults that have ended. */
void	fault_recount_effects(struct net *net, enum fault_kind kind);
/* Record a reset or half-close, which lasts only as long as its verb. */
void	fault_record_one_shot(struct net *net, struct link *link,
	    enum fault_kind kind);
/*
 * Return how often the faults of a link have affected traffic.  Faults that had
 * ended by the verb with the number newest are left out.
 */
uint64_t fault_sum_effects(const struct link *link, uint64_t newest);

#endif /* CMD_PARTSIM_MODEL_FAULT_H */
