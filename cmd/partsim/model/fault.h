/*
 * fault: what is wrong with a directed link, and the evidence that it has
 * touched traffic.  The effect on the traffic itself is not decided here.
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
	uint64_t seed;			/* that p was drawn with */
	uint64_t count, used;		/* count 0: no limit */
	int64_t time_ns, time2_ns;
	uint64_t number;
	uint64_t events;		/* reset, half-close: so many */
	uint64_t effects;		/* since it was set */
	uint64_t ended;			/* by the verb of this number */
	int64_t first_ns;		/* of the first */
};

extern const char *const fault_names[FAULT_KINDS];
/* The kind as users see it: an isolation is shown and counted as a cut. */
enum fault_kind fault_shown_as(enum fault_kind k);
/* The same for "assert bit", to which all faults of chaos are one. */
enum fault_kind fault_counted_as(enum fault_kind k);

/* The verb at work has begun, changed or ended a fault, or caused an event. */
void	fault_note_change(struct net *n);
/*
 * A new fault: what it touches from now on is its evidence.  One that flaps is
 * set again and again, and begins once.
 */
void	fault_begin(struct net *n, struct link *l, enum fault_kind k);
/* A new fault that has picked no link is the newest one of them all. */
void	fault_begin_without_links(struct net *n);
/* Is it in force just as c says?  Then c sets no new fault. */
bool	fault_matches(const struct net *n, const struct fault *f,
	    const struct netctl *c);
/* Set a fault, or lift these kinds, and let the traffic feel the change. */
void	fault_set(struct net *n, struct link *l, enum fault_kind k,
	    const struct netctl *c, struct fault_hits *hits);
void	fault_lift(struct net *n, struct link *l, unsigned int kinds,
	    struct fault_hits *hits);
/*
 * The traffic calls these two to change the model.  fault_remove() returns the
 * kinds that the link had.
 */
void	fault_store(struct net *n, struct link *l, enum fault_kind k,
	    const struct netctl *c);
unsigned int fault_remove(struct net *n, struct link *l,
	    unsigned int kinds);

/* The fault has done something: that is what "assert bit" asks for. */
void	fault_count_effect(struct net *n, struct link *l, enum fault_kind k);
/* Add evidence, or with 0 the need for it, for a fault that has no link. */
void	fault_hit_node(struct net *n, enum fault_kind k, uint64_t effects);
/* What faults that have ended touched is no evidence of a new one. */
void	fault_recount(struct net *n, enum fault_kind k);
/* A reset or half-close begins, and has ended when the verb has. */
void	fault_record_event(struct net *n, struct link *l, enum fault_kind k);
/*
 * How often the faults of a link bit, without those that ended before the
 * newest fault was set, by the verb of this number.
 */
uint64_t fault_sum_effects(const struct link *l, uint64_t newest);

#endif /* CMD_PARTSIM_MODEL_FAULT_H */
