/*
 * inside: the life of a net, and where its lines come from.
 *
 * net.c      a net is opened and closed, and its state told; drain.c delivers
 *            what is under way first
 * control_socket.c  connections that bring lines; scenario.c a file of them; line_source.c
 *            what the two have in common; wait.c what they wait for
 * run_line.c     one line is obeyed and answered; resolve.c looks up its host name
 *
 * "cut n1 n2" comes to control_socket.c as bytes, to run_line.c as a line, and
 * by the table in verb/ to verb_fault(), which calls fault_set() for each link.
 * The answer goes the same way back, and to the log.
 */
#ifndef CMD_PARTSIM_NET_INSIDE_H
#define CMD_PARTSIM_NET_INSIDE_H

#include "net.h"
#include "cmd/partsim/verb/verb.h"

#define CONTROL_CLIENTS_MAX 256U	/* connections that bring lines */

/* Where lines come from: a connection, or a scenario. */
struct source {
	struct net *net;
	bool (*run)(struct source *s);	/* obey; false: it is done with */
	struct watch watch;
	int fd;				/* -1: a scenario */
	struct buf in, out;
	size_t in_off, out_off;
	int64_t base_ns;		/* what "at" counts from */
	bool waiting, at_eof, closing;
	bool quits;			/* `out` ends with the ok of a quit */
	uint32_t events;		/* what epoll watches for */
	struct netctl *wait;		/* what for */
	int lookup_fd;			/* of the host name in wait, or -1 */
	struct timer timer, within;
	int64_t used_ns;		/* last heard of */
	uint64_t line_no;		/* scenario */
	struct source *prev, *next;
};

/* line_source.c */
struct source *source_new(struct net *n, int fd,
	    bool (*run)(struct source *s));
void	source_free(struct net *n, struct source *s);
void	source_run(struct source *s);		/* and free it if it is done */
/* The next line that has come: 1, 0 none yet, -1 too long. */
int	source_read_line(struct source *s, char line[NETCTL_LINE_MAX]);
/* Put this line back, in place of the one that was read last: 0, or -1. */
int	source_unread(struct source *s, const char *line);
bool	source_flush(struct source *s);		/* false: it has hung up */
void	source_free_all(struct net *n);	/* with their last answers */

/* wait.c */
int	source_wait(struct source *s, const char *line, struct answer *a);
void	sources_check_waits(struct net *n);	/* conditions waited for */
/* Give the answer, unless it is deferred; then the next lines come. */
void	source_end_wait(struct source *s, const struct answer *a);

/* resolve.c */
bool	resolve_is_needed(const struct netctl *c);
void	resolve_begin(struct source *s, const char *line, struct answer *a);

/* run_line.c */
/* 1 answered, 0 nothing to answer (yet, if s waits), -1 answered with err. */
int	net_run_line(struct net *n, const char *line, struct source *s,
	    struct buf *reply);
int	net_run_background_line(struct net *n, const char *line, const char *by,
	    uint64_t line_no);		/* see struct control */

/* control_socket.c */
void	control_accept_clients(struct net *n, struct watch *w, uint32_t events);

#endif /* CMD_PARTSIM_NET_INSIDE_H */
