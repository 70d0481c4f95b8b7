/* qdepth: what its files share; see qdepth(1). */
#ifndef CMD_QDEPTH_QDEPTH_H
#define CMD_QDEPTH_QDEPTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/base/buf.h"
#include "lib/queue/admin.h"

enum form { FORM_NUMBER, FORM_TABLE, FORM_JSON, FORM_PROM };

struct options {
	enum form form;
	bool follow, quiet;
	enum queue_state state;		/* -S; 0: the depth */
	const char *group;		/* -g; NULL: all */
	bool has_max;
	uint64_t max;			/* -x */
	int64_t age_ns;			/* -A; -1: not asked */
};

struct view {				/* a queue that is looked at */
	const char *path;
	struct queue *q;		/* It is open only during a look. */
	uint32_t group;			/* of -g, or 0 */
	uint64_t number;		/* what the plain form prints */
	struct queue_stats st;		/* unless the number is enough */
	bool paused;
	bool old;			/* a message is older than -A allows */
	bool bad;			/* could not be looked at */
	bool partly;			/* and told so */
	bool was_seen;			/* Some look has succeeded. */
};

/* --- view.c ---------------------------------------------------------- */

/*
 * Open the queue, read its figures and close it; returns the exit status.  So
 * each look notices a queue that was removed, or created again.
 */
int	view_look(struct view *v, const struct options *o);
/* Is it above what -x and -A allow? */
bool	view_above(const struct view *v, const struct options *o);

/* Age in nanoseconds of a message pushed then; 0: there is none. */
int64_t	view_age_ns(int64_t ts_ns);

/* Seconds until the queue is empty; -1: never. */
double	view_drain(const struct queue_stats *st);

/* Seconds for which the oldest ready message has waited; 0 none, -1 unknown. */
double	view_ready_age(const struct queue_group_stats *g);

/* Of all groups, or the one asked for. */
uint64_t view_depth(const struct view *v);

/* Is this one of the groups asked for? */
bool	view_wants(const struct view *v, const struct queue_group_stats *g);

/* --- show.c, metrics.c, live.c --------------------------------------- */

/* All views in one of the forms; -1: errno. */
int	show(struct buf *out, const struct options *o, const struct view *v,
	    size_t cnt);

/* The form of Prometheus; not 0 if there was no memory. */
int	metrics_show(struct buf *out, const struct view *v, size_t cnt);

/* Call this before a thread is started, which would swallow SIGCONT. */
void	live_watch_for_stops(void);

/* One more sample of them; the picture replaces the last. */
int	live_draw(struct buf *out, const struct view *v, size_t cnt);
void	live_release(void);

#endif /* CMD_QDEPTH_QDEPTH_H */
