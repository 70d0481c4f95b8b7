/*
 * inside: the declarations that the files of net/ share.
 *
 * net.c                opens, runs and closes a net
 * drain.c              delivers the bytes in flight before it closes
 * control_socket.c     reads lines from clients
 * scenario.c           reads lines from a file
 * line_source.c        buffers the lines and answers of both
 * run_line.c           runs one line, and formats its answer
 * wait.c               suspends a source for the verb wait
 * resolve_host_name.c  suspends a source to look up a host name
 *
 * "cut n1 n2" reaches control_socket.c as bytes, and run_line.c as a line.  The
 * table in verb/ leads to verb_fault(), which calls fault_set() for each link.
 * The answer returns the same way, and is logged.
 */
#ifndef CMD_PARTSIM_NET_INSIDE_H
#define CMD_PARTSIM_NET_INSIDE_H

#include "net.h"
#include "cmd/partsim/verb/verb.h"

#define CONTROL_CLIENTS_MAX 256U	/* The limit on control connections. */

/* A source of lines: a control connection or a scenario. */
struct source {
	struct net *net;
	/* Run the available lines; return false if the source is finished. */
	bool (*run)(struct source *source);
	struct watch watch;
	int fd;				/* It is -1 for a scenario. */
	struct buf in, out;
	size_t in_off, out_off;
	int64_t base_ns;		/* The time from which "at" counts. */
	bool waiting, at_eof, closing;
	/* The last answer in `out` is that of quit. */
	bool quits;
	uint32_t events;		/* The events that epoll watches for. */
	/* The command that is waiting, or NULL. */
	struct netctl *wait;
	/* The descriptor that delivers a looked-up address, or -1. */
	int lookup_fd;
	struct timer timer, within;
	/* The time of the client's last activity. */
	int64_t used_ns;
	uint64_t line_no;		/* The current line of a scenario. */
	struct source *prev, *next;
};

/* line_source.c */
struct source *source_new(struct net *net, int fd,
	    bool (*run)(struct source *source));
void	source_free(struct net *net, struct source *source);
/* Run the source's lines, and free the source if it is finished. */
void	source_run_lines(struct source *source);
/*
 * Read the next line.  Return 1, 0 if no complete line has arrived, or -1 if
 * the line is too long.
 */
int	source_read_line(struct source *source, char line[NETCTL_LINE_MAX]);
/* Put this line back in place of the one read last.  Return 0, or -1. */
int	source_unread(struct source *source, const char *line);
/* Send the pending answers.  Return false if the client has disconnected. */
bool	source_send_answers(struct source *source);
/* Send the last answers, and free all sources. */
void	source_free_all(struct net *net);

/* wait.c */
int	source_begin_wait(struct source *source, const char *line,
	    struct answer *answer);
/* End each wait whose condition now holds. */
void	sources_check_waits(struct net *net);
/* Send the answer unless it is deferred, and run the source's next lines. */
void	source_end_wait(struct source *source, const struct answer *answer);

/* resolve_host_name.c */
bool	resolve_is_needed(const struct netctl *command);
void	resolve_begin(struct source *source, const char *line,
	    struct answer *answer);

/* run_line.c */
/*
 * Run a line, and append its answer to reply.  Return 1 for "ok", -1 for "err",
 * and 0 if there is no answer, as for a blank line or an unfinished wait.
 */
int	net_run_line(struct net *net, const char *line, struct source *source,
	    struct buf *reply);
/* This is the run_line of struct control. */
int	net_run_background_line(struct net *net, const char *line,
	    const char *by, uint64_t line_no);

/* control_socket.c */
void	control_accept_clients(struct net *net, struct watch *watch,
	    uint32_t events);

#endif /* CMD_PARTSIM_NET_INSIDE_H */
