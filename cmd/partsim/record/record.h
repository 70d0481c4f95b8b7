/*
 * record: what happened in a net.  The log has verbs and random decisions, the
 * trace has the traffic.  Only this folder changes their fields.
 *
 * Errors:  0, or -1 with errno.  Files stay the caller's.
 */
#ifndef CMD_PARTSIM_RECORD_RECORD_H
#define CMD_PARTSIM_RECORD_RECORD_H

#include <stdio.h>

#include "cmd/partsim/model/model.h"

#define LOG_LINES_MAX	65536U		/* kept for the log verb */
#define LOG_BYTES_MAX	(16U << 20)	/* of text in them */
#define LOG_DECISIONS_MAX	131072U		/* kept for log -d */
#define TRACE_RING_LEN	4096U		/* events kept for the diagram */

struct log_line {
	int64_t t_ns, wall_ns;
	uint64_t seq, seed;
	const char *ev;			/* static */
	bool comment;
	char *text, *result, *by;
};

struct decision {
	unsigned char from, to, kind, side;
	const char *socket;		/* its name, which lasts as long as the net */
	uint64_t ordinal, frame;
};

/* Those before TRACE_VERB count bytes. */
enum trace_kind { TRACE_BYTES, TRACE_HELD, TRACE_DROPPED, TRACE_VERB,
    TRACE_OPEN,
	TRACE_DEFERRED, TRACE_RESET };

struct trace_event {
	int64_t sent_ns, at_ns;
	enum trace_kind kind;
	unsigned char from, to;
	uint64_t ordinal, bytes, times;
	uint64_t verbs;			/* begun by then */
	char text[48];
};

/* Where traffic goes: a link, and the number of a connection on it, or 0. */
struct route {
	const struct link *link;
	uint64_t ordinal;
};

struct log {
	FILE *files[2];			/* or NULL */
	bool json;
	bool gap;			/* no memory for a line of files[0] */
	struct log_line *lines;
	size_t cnt, bytes;
	uint64_t seq, lost;
	struct decision *decisions;
	size_t decisions_cnt, decisions_cap;
	uint64_t decisions_lost;
};

struct trace {
	FILE *file;			/* or NULL */
	bool gap;			/* no memory for a line of it */
	struct trace_event *events;
	uint64_t events_cnt;
	uint32_t *clocks;		/* nodes x nodes, with a file */
	uint64_t traced;
};

/* log.c */
int	log_open(struct net *n, FILE *const files[2], bool json);
/* A line that replays: what was done, how it went, and who asked for it. */
void	log_verb(struct net *n, const char *ev, const char *text,
	    const char *result, const char *by);
/* The same for what another run cannot repeat: a comment. */
void	log_verb_as_comment(struct net *n, const char *ev, const char *text,
	    const char *result, const char *by);
/* The user's words must not break a line of the log or of an answer. */
void	log_blank_controls(char *text);
/* A comment "EVENT NODE # DETAIL".  It calls log_blank_controls(detail). */
void	log_node_event(struct net *n, const char *event,
	    const struct node *node, char *detail);
void	log_note(struct net *n, const char *ev, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	log_decision(struct net *n, const struct decision *d);
int	log_format_line(struct buf *b, const struct log_line *ll, bool json);
void	log_free(struct net *n);

/* pcap.c */
void	pcap_write_header(FILE *to);
void	pcap_write_frame(FILE *to, const void *frame, size_t len);

/* trace.c */
int	trace_open(struct net *n, FILE *file);
void	trace_add_node(struct net *n);
void	trace_add_event(struct net *n, enum trace_kind kind,
	    struct route r, int64_t sent_ns, uint64_t bytes);
void	trace_verb(struct net *n, const char *text);
/* The clock of the sender, to go with the bytes; NULL: none is kept. */
uint32_t *trace_sent(struct net *n, struct route r, uint64_t bytes);
/* likewise; NULL is allowed */
uint32_t *trace_copy_clock(const uint32_t *clock);
void	trace_delivered(struct net *n, struct route r,
	    const uint32_t *clock, uint64_t bytes);
void	trace_free(struct net *n);

#endif /* CMD_PARTSIM_RECORD_RECORD_H */
