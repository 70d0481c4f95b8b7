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
	/* The directory from -C or PARTSIM_NET. */
	const char *net;
	const char *suitable_net;	/* The options of "up" to suggest. */
	const char *nodes;		/* The argument of -n, or NULL. */
	const char *file;		/* The scenario of -f, or NULL. */
	const char *output;		/* The file of -o, or NULL. */
	const char *trace, *log, *pcap;
	/* The directories of --private, followed by NULL. */
	const char *private[HOST_PRIVATE_MAX + 1];
	uint64_t seed, buffer;
	bool has_seed, hosts, json, quiet, strict, verbose;
	int ready_fd;
};

/*
 * Open a stream on fd that never blocks, or return NULL with errno.  The stream
 * takes over fd, unless it is standard error.  fclose(3) fails if any output
 * was lost.
 */
FILE	*output_open(int fd);
/* Write the pending output of all such streams; return true if some remains. */
bool	outputs_write_pending(void);

/*
 * For -h, list all verbs with the common ones first, and print the closing
 * text.
 */
const struct opt_verb *help_list_verbs(void);
void	help_print_footer(void);
/* Print the help for a verb; return false if there is no such verb. */
bool	help_print_verb(const char *verb);

/*
 * Suggest a verb if the first word is unknown, or means something else in other
 * tools.  The words are still sent to the net.
 */
void	help_suggest_verb(char *const words[], bool quiet);

/* If a verb's operands are wrong, print its usage unless the reason has it. */
void	help_show_usage_if_bad(const char *line, const char *reason);

/*
 * Return options for "up" that suit a command on a node, or a line for the net.
 * The text is valid until the next call.
 */
const char *suggest_net_for_node(const char *node);
const char *suggest_net_for_line(const char *line);

/* Print the summary for a terminal; status has the lines of "status json". */
void	status_print_screen(const char *status);

/* Return the path for a temporary net, whose directory is removed at exit. */
const char *partsim_make_temporary_net(void);

/*
 * Wait for the net to come up.  Return 0 if it has the node, or an exit status.
 */
int	partsim_check_node_exists(const struct options *options,
	    const char *node);

/*
 * Move into the host of a node, or exit with a message.  True means that only
 * the children of this process will be processes of the host.
 */
bool	partsim_enter_host(const struct options *options, const char *node);

/* These run the subcommands, and return the exit status. */
int	partsim_up(const struct options *options);
int	partsim_run(const struct options *options, char *argv[]);
int	partsim_exec(const struct options *options, const char *node,
	    char *argv[]);
int	partsim_start(const struct options *options, const char *node,
	    char *argv[]);
_Noreturn void partsim_disk(const struct options *options, const char *node,
	    char *path);
int	partsim_send(const struct options *options, int argc, char *argv[]);

#endif /* CMD_PARTSIM_PARTSIM_H */
