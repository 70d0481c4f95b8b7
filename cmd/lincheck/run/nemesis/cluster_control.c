/*
 * cluster_control: send the verbs of faults to partsim, and restart crashed
 * servers.
 */

#include "cluster_control.h"

#include <err.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"

/* The servers are checked for crashes at this interval. */
#define CHECK_NS	NUM_NS_PER_S

void
cluster_connect(struct cluster *cluster, const struct drive_plan *load)
{
	const char *net = net_directory_from_env();

	if (net == NULL)
		errx(EX_USAGE, "--nemesis needs a net: start the experiment "
		    "with partsim run, or set PARTSIM_NET");
	if (netctl_connect(&cluster->net, net) == -1 ||
	    net_read_status(&cluster->net, &cluster->status) == -1)
		err(EX_UNAVAILABLE, "--nemesis: cannot reach the net %s", net);
	for (size_t i = 0; i < load->nodes_cnt; i++) {
		const char *word = load->nodes[i];

		cluster->nodes[i] = net_find_node(&cluster->status, word);
		if (cluster->nodes[i] == NULL)
			errx(EX_NOINPUT, "-n %s: the net has no such node; see "
			    "partsim status", word);
		for (size_t j = 0; j < i; j++)
			if (cluster->nodes[j] == cluster->nodes[i])
				errx(EX_USAGE, "-n %s: with --nemesis, name "
				    "each node once", word);
		cluster->all |= NODE_BIT(i);
	}
	cluster->nodes_cnt = load->nodes_cnt;
}

struct cluster_names
cluster_format_names(const struct cluster *cluster, uint64_t nodes)
{
	struct cluster_names names = { "" };

	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		if (!(nodes & NODE_BIT(i)))
			continue;
		if (names.text[0] != '\0')
			(void)strlcat(names.text, ",", sizeof(names.text));
		(void)strlcat(names.text, cluster->nodes[i]->name,
		    sizeof(names.text));
	}
	return names;
}

void
cluster_forbid_pass(struct cluster *cluster, const char *format, ...)
{
	char text[CLUSTER_DOUBT_MAX];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	experiment_warn(cluster->experiment, "%s", text);
	if (cluster->doubt[0] == '\0')
		(void)strlcpy(cluster->doubt, text, sizeof(cluster->doubt));
}

bool
cluster_is_halted(const struct cluster *cluster)
{
	return cluster->is_halted || drive_is_aborted(cluster->drive);
}

/* --- talking to the net -------------------------------------------------- */

/* The load goes on, because a power cut must meet writes that are under way. */
static int
await_reply(struct cluster *cluster, struct netctl_reply *reply,
    struct mono deadline)
{
	struct mono wait_until = mono_now();

	while (netctl_receive(&cluster->net, reply, wait_until) == -1) {
		if (errno != ETIMEDOUT && errno != EINTR)
			return -1;
		if (mono_passed(deadline))
			return -1;
		if (!drive_step(cluster->drive, cluster->net.fd))
			wait_until = deadline;
	}
	return 0;
}

/* Send a line to partsim, and await the reply.  Return false if none comes. */
static bool
query_partsim(struct cluster *cluster, const char *line,
    struct netctl_reply *reply)
{
	struct mono deadline = mono_after(NET_REPLY_NS);

	if (cluster->net.fd == -1)
		return false;
	if (netctl_send(&cluster->net, line, deadline) == 0 &&
	    await_reply(cluster, reply, deadline) == 0)
		return true;
	cluster_forbid_pass(cluster, "the net does not answer: %s",
	    strerror(errno));
	cluster->is_halted = true;
	netctl_close(&cluster->net);
	return false;
}

static void
send_fault_command(struct cluster *cluster, enum netctl_verb verb,
    uint64_t nodes)
{
	char line[NETCTL_LINE_MAX];
	struct netctl_reply reply;

	if (nodes == 0)
		return;
	(void)snprintf(line, sizeof(line), "%s %s%s", netctl_verb_name(verb),
	    cluster_format_names(cluster, nodes).text,
	    verb == NETCTL_HEAL ? " all" : "");
	if (!query_partsim(cluster, line, &reply) || reply.status == 0)
		return;
	cluster_forbid_pass(cluster, "\"%s\" failed: %s", line, reply.text);
	cluster->is_halted = true;
}

static bool
did_isolation_block_traffic(struct cluster *cluster, uint64_t isolated)
{
	char line[NETCTL_LINE_MAX];
	struct netctl_reply reply;

	(void)snprintf(line, sizeof(line), "assert bit %s all",
	    cluster_format_names(cluster, isolated).text);
	return query_partsim(cluster, line, &reply) && reply.status == 0;
}

/* With hosts, "assert bit" holds even if a Unix socket bypasses the cut. */
static bool
has_isolation_leaked(struct cluster *cluster, uint64_t isolated)
{
	char line[NETCTL_LINE_MAX];
	struct netctl_reply reply;
	uint64_t others = cluster->all & ~isolated;

	if (others == 0)
		return false;
	(void)snprintf(line, sizeof(line), "assert blocked %s %s",
	    cluster_format_names(cluster, isolated).text,
	    cluster_format_names(cluster, others).text);
	/* The assertion also fails if the user's script has healed a link. */
	return query_partsim(cluster, line, &reply) && reply.status != 0 &&
	    strstr(reply.text, "bypassed the cut") != NULL;
}

/* --- faults -------------------------------------------------------------- */

void
cluster_record_server_exit(struct server_exit *last,
    const struct net_node *node)
{
	if (!node->has_crashed && node->exit_status == -1)
		return;
	/*
	 * A daemon's launcher exits at each restart; that must not hide a
	 * crash.
	 */
	if (!node->has_crashed && last->has_happened)
		return;
	*last = (struct server_exit){
		.has_happened = true,
		.left_processes = !node->has_crashed,
		.status = node->exit_status,
	};
}

void
cluster_poll_and_restart_crashed(struct cluster *cluster)
{
	uint64_t stopped = cluster->paused | cluster->down;
	struct netctl_reply reply;

	if (!query_partsim(cluster, NET_STATUS_VERB, &reply))
		return;
	net_parse_status(&cluster->status, reply.body);
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const char *name = cluster->nodes[i]->name;

		if (stopped & NODE_BIT(i))
			continue;
		cluster_record_server_exit(&cluster->exits[i],
		    cluster->nodes[i]);
		if (!cluster->nodes[i]->has_crashed)
			continue;
		experiment_warn_of(cluster->experiment, name, "%s was "
		    "restarted because its server had exited", name);
		cluster->crashed |= NODE_BIT(i);
		send_fault_command(cluster, NETCTL_RESTART, NODE_BIT(i));
	}
	cluster->next_check = mono_after(CHECK_NS);
}

bool
cluster_step_load(struct cluster *cluster, struct mono deadline)
{
	if (cluster_is_halted(cluster) || mono_passed(deadline))
		return false;
	if (mono_passed(cluster->next_check))
		cluster_poll_and_restart_crashed(cluster);
	else
		(void)drive_step(cluster->drive, -1);
	return true;
}

/* Append "a or b" for a power cut that has "emptied a, b; rolled back c". */
static void
list_emptied_files(const char *undone, struct buf *list)
{
	static const char prefix[] = "emptied ";

	if (strncmp(undone, prefix, strlen(prefix)) != 0)
		return;
	undone += strlen(prefix);
	for (;;) {
		size_t len = strcspn(undone, ",;");

		need(op_print_text(undone, len, false, NET_UNDONE_MAX, list));
		if (undone[len] != ',')
			return;
		need(buf_put_str(list, " or"));
		undone += len + 1;
	}
}

static void
record_power_cut_damage(struct cluster *cluster, uint64_t nodes)
{
	struct buf *undone = &cluster->undone;
	struct buf *emptied = &cluster->first_emptied;

	cluster_poll_and_restart_crashed(cluster);
	if (cluster_is_halted(cluster))
		return;
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const struct net_node *node = cluster->nodes[i];

		if (!(nodes & NODE_BIT(i)) || node->undone[0] == '\0')
			continue;
		need(buf_printf(undone, "%sthe power cut of %s ",
		    undone->len > 0 ? "\n" : "", node->name));
		need(op_print_text(node->undone, strlen(node->undone), false,
		    sizeof(node->undone) - 2, undone));
		if (!(cluster->ever_cut & NODE_BIT(i)) && emptied->len == 0)
			list_emptied_files(node->undone, emptied);
	}
	cluster->ever_cut |= nodes;
}

void
cluster_begin_fault(struct cluster *cluster, enum netctl_verb verb,
    uint64_t nodes)
{
	if (cluster_is_halted(cluster))
		return;
	memset(cluster->exits, 0, sizeof(cluster->exits));
	/* Even a verb that fails may have affected some of its nodes. */
	if (verb == NETCTL_ISOLATE)
		cluster->isolated |= nodes;
	else if (verb == NETCTL_PAUSE)
		cluster->paused |= nodes;
	else
		cluster->down |= nodes;
	/*
	 * Send only writes now, so that the power cut can catch one that was
	 * acknowledged before its sync.
	 */
	if (verb == NETCTL_POWERCUT)
		workload_switch_to_writes_only(cluster->drive->workload);
	send_fault_command(cluster, verb, nodes);
	workload_observe_fault(cluster->drive->workload);
	if (verb == NETCTL_POWERCUT)
		record_power_cut_damage(cluster, nodes);
}

void
cluster_repair(struct cluster *cluster, uint64_t nodes)
{
	uint64_t isolated = cluster->isolated & nodes;

	if (isolated != 0 && did_isolation_block_traffic(cluster, isolated))
		cluster->isolation_touched_traffic = true;
	if (isolated != 0 && has_isolation_leaked(cluster, isolated))
		cluster->bypassed |= isolated;
	send_fault_command(cluster, NETCTL_HEAL, isolated);
	send_fault_command(cluster, NETCTL_RESUME, cluster->paused & nodes);
	send_fault_command(cluster, NETCTL_RESTART, cluster->down & nodes);
	cluster->isolated &= ~nodes;
	cluster->paused &= ~nodes;
	cluster->down &= ~nodes;
	workload_observe_fault(cluster->drive->workload);
}
