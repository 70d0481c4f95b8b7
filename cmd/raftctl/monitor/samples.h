/* samples: what has been seen of the nodes, and what follows from it. */
#ifndef CMD_RAFTCTL_MONITOR_SAMPLES_H
#define CMD_RAFTCTL_MONITOR_SAMPLES_H

#include "cmd/raftctl/client/cluster_view.h"
#include "cmd/raftctl/client/node_observer.h"

#define BOARD_CELLS	240
#define BOARD_CELL_MS	500

struct lane {
	struct sample now;
	pid_t observer;
	enum node_role cells[BOARD_CELLS];	/* the newest comes first */
	int64_t apart_ns;	/* out of touch with the leader since; or 0 */
	struct {
		uint64_t commit, last;
		struct mono quiet_until;
		struct drop dropped;
		bool knows_drops;	/* any other drop is news */
	} told;			/* the last report of the log, by event.c */
};

struct board {
	struct lane lanes[SEEN_MAX];	/* sorted by the node's number */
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

const char	*sample_role_name(const struct sample *sample);
bool	sample_answers(const struct sample *sample);

/* These two return NULL if there is no such lane, or no room for one. */
struct lane	*board_find_lane(struct board *board, uint64_t id);
struct lane	*board_add_lane(struct board *board, uint64_t id);
void	board_remove_lane(struct board *board, struct lane *lane);

void	board_update(struct board *board, struct lane *lane,
	    const struct sample *sample);
/* Begin the cells whose time has come. */
void	board_advance(struct board *board);

/*
 * Does the node answer us, but has for a second either not followed the leader,
 * or not been heard by it?
 */
bool	lane_is_cut_off(const struct lane *lane);
bool	board_has_seen_all(const struct board *board);
bool	board_is_member(const struct board *board, uint64_t id);
bool	board_is_voter(const struct board *board, uint64_t id);
struct quorum	board_count_quorum(const struct board *board);

#endif /* CMD_RAFTCTL_MONITOR_SAMPLES_H */
