/*
 * node_processes: the processes of a node in a proxy net.  They are those that
 * the user has registered, and the descendants of the supervisors of "partsim
 * start".
 */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/child.h"
#include "lib/proc/proc.h"

#define DYING_NS	(2 * NUM_NS_PER_S)	/* The wait after a SIGKILL. */
#define DYING_POLL_MS	2
#define GENERATIONS_MAX	64

/* Return how many descendants of a supervisor got the signal, or -1. */
static int
signal_descendants(const struct process *supervisor, int sig)
{
	struct process process;
	pid_t *pids;
	ssize_t cnt = child_list_descendants(supervisor->pid, &pids);
	int sent = 0;

	if (cnt == -1)
		return -1;
	for (ssize_t i = 0; i < cnt; i++) {
		if (process_open(pids[i], &process) == -1)
			continue;
		if (process_signal(&process, sig) == 0)
			sent++;
		process_close(&process);
	}
	free(pids);
	return sent;
}

/*
 * Signal a registered process, or the descendants of a supervisor.  Return the
 * number of processes, or -1 on error.
 */
static int
signal_processes(const struct process *entry, int sig)
{
	int sent;

	if (!process_is_alive(entry))
		return 0;
	if (!entry->is_supervisor)
		return process_signal(entry, sig) == 0 ? 1 : -1;
	sent = signal_descendants(entry, sig);
	/* A process may have forked between the search and the signal. */
	if (sig == SIGSTOP)
		(void)signal_descendants(entry, sig);
	return sent;
}

/*
 * The search for one node's servers can take longer than the death of another
 * node.  A registered process needs no search, and its parent would see a stop.
 */
void
proxy_stop_before_kill(const struct node *node)
{
	for (size_t i = 0; i < node->proxy->procs_cnt; i++) {
		const struct process *entry = &node->proxy->procs[i];

		if (entry->is_supervisor && process_is_alive(entry))
			(void)signal_descendants(entry, SIGSTOP);
	}
}

/* The next server needs the ports and locks of these processes. */
void
proxy_kill_and_wait(const struct node *node)
{
	for (size_t i = 0; i < node->proxy->procs_cnt; i++) {
		const struct process *entry = &node->proxy->procs[i];
		struct mono deadline = mono_after(DYING_NS);

		while (entry->is_supervisor &&
		    signal_processes(entry, SIGKILL) > 0 &&
		    !mono_passed(deadline))
			(void)poll(NULL, 0, DYING_POLL_MS);
	}
}

static bool
is_living(pid_t pid)
{
	struct process process;

	if (process_open(pid, &process) == -1)
		return errno != ESRCH;
	process_close(&process);
	return true;
}

/* The descendants that the kernel lists; some of them may have ended. */
struct descendants {
	size_t listed, living;
};

/*
 * Follow the kernel's lists of children, and so look at no other process.
 * Return -1 if a list cannot be read, or the tree is too deep.
 */
static int
count_descendants(pid_t pid, int generations, struct descendants *found)
{
	struct proc_list children;
	int rc = 0;

	if (generations == 0)
		return -1;
	if (proc_list_children(pid, &children) == -1)
		rc = -1;
	for (size_t i = 0; rc == 0 && i < children.cnt; i++) {
		pid_t child = children.pids[i];

		found->listed++;
		if (is_living(child))
			found->living++;
		rc = count_descendants(child, generations - 1, found);
	}
	free(children.pids);
	return rc;
}

size_t
proxy_count_living(const struct process *entry)
{
	struct descendants found = { 0 };
	int cnt;

	if (!process_is_alive(entry))
		return 0;
	if (!entry->is_supervisor)
		return 1;
	/*
	 * A process that ends can hide others from the lists (proc(5)).  So if
	 * only dead ones were found, search all of /proc, as a signal does.
	 */
	if (count_descendants(entry->pid, GENERATIONS_MAX, &found) == 0 &&
	    (found.living > 0 || found.listed == 0))
		return found.living;
	cnt = signal_processes(entry, 0);
	/* A failed search must not be mistaken for the exit of a server. */
	return cnt == -1 ? 1 : (size_t)cnt;
}

size_t
proxy_count_processes(const struct net *net, const struct node *node)
{
	size_t living = 0;

	(void)net;
	for (size_t i = 0; i < node->proxy->procs_cnt; i++)
		living += proxy_count_living(&node->proxy->procs[i]);
	return living;
}

bool
proxy_is_paused(const struct net *net, const struct node *node)
{
	const struct process *entries = node->proxy->procs;

	(void)net;
	for (size_t i = 0; i < node->proxy->procs_cnt; i++)
		if (entries[i].paused && process_is_alive(&entries[i]))
			return true;
	return false;
}

void
proxy_reapply_pause(struct net *net, const struct node *node)
{
	(void)net;
	for (size_t i = 0; i < node->proxy->procs_cnt; i++)
		if (node->proxy->procs[i].paused)
			(void)signal_processes(&node->proxy->procs[i], SIGSTOP);
}

int
proxy_signal_node(struct net *net, struct node *node, int sig,
    struct answer *answer)
{
	int total = 0;

	for (size_t i = 0; i < node->proxy->procs_cnt; i++) {
		struct process *entry = &node->proxy->procs[i];
		int sent = signal_processes(entry, sig);

		if (sent != -1) {
			if (sent > 0 && (sig != SIGCONT || entry->paused))
				fault_note_change(net);
			entry->paused = sent > 0 && sig == SIGSTOP;
			total += sent;
		} else if (errno != ESRCH) {
			answer_fail(answer, errno == EPERM ? EX_NOPERM :
			    EX_OSERR, "process %d of %s: %s", (int)entry->pid,
			    node->name, strerror(errno));
		}
	}
	return total;
}

void
proxy_fail_no_process(const struct node *node, struct answer *answer)
{
	if (node == NULL)
		answer_fail(answer, EX_UNAVAILABLE,
		    "no process is registered; register one with: partsim node "
		    "NODE pid PID");
	else if (node->servers_cnt > 0)
		answer_fail(answer, EX_UNAVAILABLE, "no process runs on %s",
		    node->name);
	else if (node->proxy->procs_cnt == 0)
		answer_fail(answer, EX_UNAVAILABLE,
		    "no process of %s is registered " "(node %s pid P)",
		    node->name, node->name);
	else
		answer_fail(answer, EX_UNAVAILABLE, "no process of %s is left "
		    "(node %s pid P)", node->name, node->name);
}

static bool
is_living_supervisor(const struct process *entry)
{
	return entry->is_supervisor && process_is_alive(entry);
}

static void
filter_processes(struct proxy_node *node,
    bool (*is_kept)(const struct process *))
{
	size_t kept = 0;

	for (size_t i = 0; i < node->procs_cnt; i++) {
		if (is_kept(&node->procs[i]))
			node->procs[kept++] = node->procs[i];
		else
			process_close(&node->procs[i]);
	}
	node->procs_cnt = kept;
}

void
proxy_replace_pids(struct proxy_node *node, const struct process *processes,
    size_t cnt)
{
	filter_processes(node, is_living_supervisor);
	for (size_t i = 0; i < cnt; i++)
		node->procs[node->procs_cnt++] = processes[i];
}

void
proxy_add_supervisor(struct node *node, pid_t pid, struct answer *answer)
{
	struct proxy_node *proxy = node->proxy;
	struct process supervisor;
	size_t supervisors_cnt = 0;

	filter_processes(proxy, process_is_alive);
	for (size_t i = 0; i < proxy->procs_cnt; i++)
		if (proxy->procs[i].is_supervisor)
			supervisors_cnt++;
	if (supervisors_cnt == PROXY_SUPERVISORS_MAX) {
		answer_fail(answer, EX_CANTCREAT,
		    "%s has %u servers already, which " "is the limit",
		    node->name, PROXY_SUPERVISORS_MAX);
	} else if (process_open(pid, &supervisor) == -1) {
		answer_fail(answer, EX_OSERR, "%s: the net cannot watch the "
		    "server's processes: %s", node->name, strerror(errno));
	} else {
		supervisor.is_supervisor = true;
		proxy->procs[proxy->procs_cnt++] = supervisor;
	}
}
