/*
 * node_state_samples: keep each node's latest state and its recent roles, for
 * status -f.
 */
#ifndef CMD_RAFTCTL_MONITOR_NODE_STATE_SAMPLES_H
#define CMD_RAFTCTL_MONITOR_NODE_STATE_SAMPLES_H

#include "cmd/raftctl/client/cluster_view.h"
#include "cmd/raftctl/client/node_observer.h"

#define TIMELINE_CELLS		240
#define TIMELINE_CELL_MS	500

/* A timeline has one node's latest sample, and its roles in the recent past. */
struct timeline {
	struct sample now;
	pid_t observer;
	/*
	 * Each cell holds the role during one interval.  The newest comes
	 * first.
	 */
	enum node_role cells[TIMELINE_CELLS];
	/*
	 * When the node lost contact with the leader, or 0 if it has contact.
	 */
	int64_t contact_lost_ns;
	/*
	 * report_events.c records here what it has last reported about the
	 * node's log.
	 */
	struct {
		uint64_t commit, last;
		struct mono quiet_until;
		struct drop dropped;
		/* dropped is valid, so a different value is a new event. */
		bool knows_drops;
	} reported;
};

struct samples {
	/* The timelines are sorted by node id. */
	struct timeline timelines[VIEW_NODES_MAX];
	size_t cnt;
	struct mono next_cell;
	/* This sample has the most reliable list of members. */
	struct sample authority;
};

struct quorum {
	unsigned int voters, majority;
	unsigned int answering;	/* The voters that answer us. */
	/* The leader and the voters that follow it. */
	unsigned int led;
	/* The leader of the highest term, or 0. */
	uint64_t leader;
};

const char	*sample_get_role_name(const struct sample *sample);
bool	sample_has_answer(const struct sample *sample);

/*
 * Find or add a node's timeline.  Finding returns NULL if the node has none,
 * and adding if there is no room.
 */
struct timeline	*samples_find_timeline(struct samples *samples, uint64_t id);
struct timeline	*samples_add_timeline(struct samples *samples, uint64_t id);
void	samples_remove_timeline(struct samples *samples,
    struct timeline *timeline);

void	samples_update_node(struct samples *samples, struct timeline *timeline,
	    const struct sample *sample);

/* Add a cell to each timeline for every interval that has begun. */
void	samples_advance_time(struct samples *samples);

/*
 * Does the node answer us, although for a second it has not followed the
 * leader, or the leader has not heard from it?
 */
bool	is_cut_off_from_leader(const struct timeline *timeline);

/* Has every node been sampled at least once? */
bool	samples_cover_all_nodes(const struct samples *samples);

bool	samples_is_member(const struct samples *samples, uint64_t id);
bool	samples_is_voter(const struct samples *samples, uint64_t id);
struct quorum	samples_count_quorum(const struct samples *samples);

#endif /* CMD_RAFTCTL_MONITOR_NODE_STATE_SAMPLES_H */
