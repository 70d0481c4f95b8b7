/*
 * record: the log of verbs and random decisions, and the trace of the traffic.
 * Only this folder changes their fields.
 *
 * Errors:  0, or -1 with errno.  Files stay the caller's.
 */
#ifndef CMD_PARTSIM_RECORD_RECORD_H
#define CMD_PARTSIM_RECORD_RECORD_H

#include <stdio.h>

#include "cmd/partsim/model/model.h"

#define LOG_LINES_MAX	65536U		/* The lines kept for the verb log. */
#define LOG_BYTES_MAX	(16U << 20)	/* The most bytes in those lines. */
/* The decisions kept for "log -d". */
#define LOG_DECISIONS_MAX	131072U
#define TRACE_RING_LEN	4096U		/* The events kept for the diagram. */

struct log_line {
	int64_t t_ns, wall_ns;
	uint64_t seq, seed;
	const char *ev;			/* The event's type, a static string. */
	bool comment;
	char *text, *result, *by;
};

struct decision {
	unsigned char from, to, kind, side;
	/* The listener's name, which lasts as long as the net. */
	const char *socket;
	uint64_t ordinal, frame;
};

/* The kinds before TRACE_VERB have a count of bytes. */
enum trace_kind { TRACE_BYTES, TRACE_HELD, TRACE_DROPPED, TRACE_VERB,
    TRACE_OPEN,
	TRACE_DEFERRED, TRACE_RESET };

struct trace_event {
	int64_t sent_ns, at_ns;
	enum trace_kind kind;
	unsigned char from, to;
	uint64_t ordinal, bytes, times;
	/* The number of the last verb before the event. */
	uint64_t verbs;
	char text[48];
};

/* The link that traffic takes, and the number of its connection, or 0. */
struct route {
	const struct link *link;
	uint64_t ordinal;
};

struct log {
	FILE *files[2];			/* Each may be NULL. */
	bool json;
	/* files[0] lacks a line, because memory ran out. */
	bool gap;
	struct log_line *lines;
	size_t cnt, bytes;
	uint64_t seq, lost;
	struct decision *decisions;
	size_t decisions_cnt, decisions_cap;
	uint64_t decisions_lost;
};

struct trace {
	FILE *file;			/* It is NULL without -t. */
	/* The file lacks a line, because memory ran out. */
	bool gap;
	struct trace_event *events;
	uint64_t events_cnt;
	/* The vector clock of each node; NULL without a file. */
	uint32_t *clocks;
	uint64_t traced;
};

/* log.c */
int	log_open(struct net *net, FILE *const files[2], bool json);
/* Log a verb that a replay will run, with its result and its cause. */
void	log_verb(struct net *net, const char *ev, const char *text,
	    const char *result, const char *by);
/* Log a verb that a replay cannot repeat, as a comment. */
void	log_verb_as_comment(struct net *net, const char *ev, const char *text,
	    const char *result, const char *by);
/* Replace control characters by spaces, so that text cannot break a line. */
void	log_blank_control_chars(char *text);
/*
 * Log the comment "EVENT NODE # DETAIL".  This blanks the control characters in
 * detail.
 */
void	log_node_event(struct net *net, const char *event,
	    const struct node *node, char *detail);
void	log_note(struct net *net, const char *ev, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	log_fault_decision(struct net *net, const struct decision *decision);
int	log_format_line(struct buf *b, const struct log_line *line, bool json);
void	log_free(struct net *net);

/* pcap.c */
void	pcap_write_header(FILE *to);
void	pcap_write_frame(FILE *to, const void *frame, size_t len);

/* trace.c */
int	trace_open(struct net *net, FILE *file);
void	trace_init_node_clock(struct net *net);
void	trace_add_event(struct net *net, enum trace_kind kind,
	    struct route route, int64_t sent_ns, uint64_t bytes);
void	trace_verb(struct net *net, const char *text);
/*
 * Trace a send.  Return a copy of the sender's vector clock, which travels with
 * the bytes and which the caller frees; or NULL if there is none.
 */
uint32_t *trace_sent(struct net *net, struct route route, uint64_t bytes);
/* Copy a vector clock, which may be NULL.  The caller frees the copy. */
uint32_t *trace_copy_clock(const uint32_t *clock);
void	trace_delivered(struct net *net, struct route route,
	    const uint32_t *clock, uint64_t bytes);
void	trace_free(struct net *net);

#endif /* CMD_PARTSIM_RECORD_RECORD_H */
