/* qdepth: the types and functions that the files of qdepth(1) share. */
#ifndef CMD_QDEPTH_QDEPTH_H
#define CMD_QDEPTH_QDEPTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/base/buf.h"
#include "lib/queue/admin.h"

enum format { FORMAT_NUMBER, FORMAT_TABLE, FORMAT_JSON, FORMAT_PROMETHEUS };

struct options {
	enum format format;
	bool follow, quiet;
	enum queue_state state;	/* The state of -S, or 0 for the depth. */
	const char *group;		/* The group of -g, or NULL for all. */
	bool has_max;
	uint64_t max;			/* The limit of -x. */
	int64_t age_ns;			/* The limit of -A, or -1 for none. */
};

/* A view holds the latest statistics of one queue that the user has named. */
struct view {
	const char *path;
	/* The queue is open only during view_refresh(). */
	struct queue *queue;
	uint32_t group;			/* The group of -g, or 0 for all. */
	uint64_t number;	/* The count that is printed by default. */
	/* These are read only if the depth alone is not enough. */
	struct queue_stats stats;
	bool paused;
	bool is_too_old;	/* A message is older than -A allows. */
	bool has_failed;	/* The queue could not be read. */
	/* The user was warned that some counts are inexact. */
	bool warned_inexact;
	bool was_seen;			/* The queue was read at least once. */
};

/* --- read_stats.c: reading the statistics -------------------------------- */

/*
 * Open the queue, read its statistics, close it, and return an exit status.
 * Opening it each time detects a queue that was removed or created again.
 */
int	view_refresh(struct view *view, const struct options *options);
/* Does the queue exceed the limit of -x or -A? */
bool	view_exceeds_limits(const struct view *view,
	    const struct options *options);

/* Return the age of a timestamp in nanoseconds, or 0 if the timestamp is 0. */
int64_t	view_age_ns(int64_t ts_ns);

/* Estimate the seconds until the queue is empty.  Return -1 for never. */
double	view_drain_seconds(const struct queue_stats *stats);

/*
 * Return the seconds for which the oldest ready message has waited.  Return 0
 * if no message is ready, and -1 if the time is unknown.
 */
double	view_ready_age(const struct queue_group_stats *group);

/* Return the depth of the group of -g, or else that of the whole queue. */
uint64_t view_depth(const struct view *view);

/* Does -g select this group?  Without -g, all groups are selected. */
bool	view_includes_group(const struct view *view,
	    const struct queue_group_stats *group);

/* --- formatting the output ----------------------------------------------- */

/* Append all views in the chosen format.  Return 0, or -1 with ENOMEM. */
int	format_views(struct buf *out, const struct options *options,
	    const struct view *views, size_t cnt);

/*
 * Append all views as metrics of Prometheus.  Return 0 unless memory runs out.
 */
int	format_prometheus(struct buf *out, const struct view *views,
	    size_t cnt);

/*
 * Block SIGCONT, so that live_draw() can detect a suspension by ^Z.  Call this
 * before any thread is started, which would swallow the signal.
 */
void	live_watch_for_suspension(void);

/*
 * Add a sample of each view, and append a chart that overwrites the last one.
 */
int	live_draw(struct buf *out, const struct view *views, size_t cnt);
void	live_release(void);

#endif /* CMD_QDEPTH_QDEPTH_H */
