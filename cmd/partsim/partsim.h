/*
 * partsim: what the parts of the program share.  Each folder uses only those
 * on later lines:
 *
 * net/              the life of a net, and the sources of its lines
 * verb/proxy/, verb/hosts/   the two kinds of net; see model/traffic.h
 * verb/             what each verb does
 * wire/, packet/    traffic: the streams of the proxy, the packets of hosts
 * record/, host/    log, trace and capture; namespaces
 * model/, disk/     nodes, links and faults; what a power cut undoes
 * loop/             events and timers
 *
 * The grammar of lines is in lib/netctl/.
 */
#ifndef CMD_PARTSIM_PARTSIM_H
#define CMD_PARTSIM_PARTSIM_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "cmd/partsim/host/host.h"
#include "lib/cli/opt.h"

struct options {
	const char *net;		/* -C or PARTSIM_NET */
	const char *suitable_net;	/* The options of "up" to suggest. */
	const char *nodes;		/* -n */
	const char *file;		/* -f */
	const char *output;		/* -o */
	const char *trace, *log, *pcap;
	const char *private[HOST_PRIVATE_MAX + 1];	/* ends with NULL */
	uint64_t seed, buffer;
	bool has_seed, hosts, json, quiet, strict, verbose;
	int ready_fd;
};

/*
 * A stream to fd, which becomes its own (but for standard error), that never
 * waits for a reader; NULL with errno.  fclose(3) fails if something is
 * missing.
 */
FILE	*output_open(int fd);
/* try again; is there more to write? */
bool	outputs_write_pending(void);

/* For -h: all verbs, the common ones first, and the text after the options. */
const struct opt_verb *help_list_verbs(void);
void	help_print_more(void);
/* false: there is no such verb */
bool	help_print_verb(const char *verb);

/*
 * If the words do not begin with a verb, or with one that means something else
 * in other tools, say which verb to use.  They are still sent to the net.
 */
void	help_suggest_verb(char *const words[], bool quiet);

/* If a verb's operands are wrong, print its usage unless the reason has it. */
void	help_show_usage(const char *line, const char *reason);

/*
 * Return options for "up" that suit a command on a node, or a line for the net.
 * The text is valid until the next call.
 */
const char *suggest_net_for_node(const char *node);
const char *suggest_net_for_line(const char *line);

/* Print the summary for a terminal; status has the lines of "status json". */
void	status_print_screen(const char *status);

/* A directory for this run alone, which is removed at its end. */
const char *partsim_make_temporary_net(void);

/* Wait for the net as a verb does: 0 if it has the node, else an exit status. */
int	partsim_check_node(const struct options *o, const char *node);

/*
 * Move into the host of a node, or exit with a message.  True means that only
 * the children of this process will be processes of the host.
 */
bool	partsim_enter(const struct options *o, const char *node);

/* The jobs; each returns the exit status. */
int	partsim_up(const struct options *o);
int	partsim_run(const struct options *o, char *argv[]);
int	partsim_exec(const struct options *o, const char *node, char *argv[]);
int	partsim_start(const struct options *o, const char *node, char *argv[]);
_Noreturn void partsim_disk(const struct options *o, const char *node,
	    char *path);
int	partsim_send(const struct options *o, int argc, char *argv[]);

#endif /* CMD_PARTSIM_PARTSIM_H */
