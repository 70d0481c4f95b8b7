/* samples: what has been seen of the nodes, and what follows from it. */
#ifndef CMD_RAFTCTL_MONITOR_SAMPLES_H
#define CMD_RAFTCTL_MONITOR_SAMPLES_H

#include "cmd/raftctl/client/cluster_view.h"
#include "cmd/raftctl/client/node_observer.h"

#define TIMELINE_CELLS	240
#define TIMELINE_CELL_MS	500

struct timeline {
	struct sample now;
	pid_t observer;
	enum node_role cells[TIMELINE_CELLS];	/* the newest comes first */
	int64_t contact_lost_ns;	/* out of touch with the leader since; or 0 */
	struct {
		uint64_t commit, last;
		struct mono quiet_until;
		struct drop dropped;
		bool knows_drops;	/* any other drop is news */
	} reported;			/* the last report of the log, by event.c */
};

struct samples {
	struct timeline timelines[VIEW_NODES_MAX];	/* sorted by the node's number */
	size_t cnt;
	struct mono next_cell;
	struct sample authority;	/* has the best list of members */
};

struct quorum {
	unsigned int voters, majority;
	unsigned int answering;		/* of the voters */
	unsigned int led;		/* the leader and its followers */
	uint64_t leader;		/* of the highest term, or 0 */
};

const char	*sample_get_role_name(const struct sample *sample);
bool	sample_has_answer(const struct sample *sample);

/* These two return NULL if there is no such lane, or no room for one. */
struct timeline	*samples_find_timeline(struct samples *samples, uint64_t id);
struct timeline	*samples_add_timeline(struct samples *samples, uint64_t id);
void	samples_remove_timeline(struct samples *samples,
    struct timeline *timeline);

void	samples_update_node(struct samples *samples, struct timeline *timeline,
	    const struct sample *sample);
/* Begin the cells whose time has come. */
void	samples_advance_time(struct samples *samples);

/*
 * Does the node answer us, but has for a second either not followed the leader,
 * or not been heard by it?
 */
bool	timeline_is_cut_off(const struct timeline *timeline);
bool	samples_cover_all_nodes(const struct samples *samples);
bool	samples_is_member(const struct samples *samples, uint64_t id);
bool	samples_is_voter(const struct samples *samples, uint64_t id);
struct quorum	samples_count_quorum(const struct samples *samples);

#endif /* CMD_RAFTCTL_MONITOR_SAMPLES_H */
