/* child_tree: find all processes of a command in /proc, and signal them. */

#include "child.h"

#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proc.h"

struct process {
	pid_t pid, parent, group;
	/* The start time distinguishes processes that reuse a pid. */
	uint64_t start_ticks;
	bool in_tree;
};

/*
 * The children that we had before child_become_subreaper() belong to no
 * command.
 */
static pid_t *prior_children;
static size_t prior_children_cnt;

/*
 * Return 1 for a living process.  Return 0 if it has ended, is a zombie, or is
 * hidden by the mount option hidepid.  Return -1 on error.
 */
static int
read_process(pid_t pid, struct process *process)
{
	struct proc_stat stat;
	int found = proc_stat(pid, &stat);

	if (found == -1 && errno != EPERM)
		return -1;
	if (found != 1 || proc_has_ended(&stat))
		return 0;
	*process = (struct process){ .pid = pid, .parent = stat.parent,
	    .group = stat.group, .start_ticks = stat.start_ticks };
	return 1;
}

static int
compare_pids(const void *a, const void *b)
{
	const struct process *x = a, *y = b;

	return (x->pid > y->pid) - (x->pid < y->pid);
}

/*
 * Return all living processes, sorted by pid, or NULL with errno.  The list is
 * never empty, because it includes this process.
 */
static struct process *
list_processes(size_t *cnt)
{
	struct process *all = NULL;
	struct proc_list list;
	int found = proc_list_all(&list);

	*cnt = 0;
	if (found == 0)
		errno = ENOENT;		/* /proc is not mounted. */
	if (found == 1)
		all = calloc(list.cnt, sizeof(*all));
	for (size_t i = 0; all != NULL && found != -1 && i < list.cnt; i++) {
		found = read_process(list.pids[i], &all[*cnt]);
		if (found == 1)
			(*cnt)++;
	}
	free(list.pids);
	if (all == NULL || found == -1) {
		free(all);
		return NULL;
	}
	qsort(all, *cnt, sizeof(*all), compare_pids);
	return all;
}

static bool
is_prior_child(pid_t pid)
{
	for (size_t i = 0; i < prior_children_cnt; i++)
		if (prior_children[i] == pid)
			return true;
	return false;
}

/*
 * Mark the descendants of root and of the marked processes, and return how many
 * were added.  Parents usually have lower pids, so one or two passes are
 * enough.
 */
static size_t
mark_descendants(struct process *all, size_t cnt, pid_t root)
{
	size_t found = 0, before;

	do {
		before = found;
		for (size_t i = 0; i < cnt; i++) {
			struct process key = { .pid = all[i].parent }, *parent;

			if (all[i].in_tree || is_prior_child(all[i].pid))
				continue;
			parent =
			    bsearch(&key, all, cnt, sizeof(*all), compare_pids);
			all[i].in_tree = all[i].parent == root ||
			    (parent != NULL && parent->in_tree);
			found += all[i].in_tree;
		}
	} while (found != before);
	return found;
}

ssize_t
child_list_descendants(pid_t root, pid_t **pids)
{
	size_t cnt, found, n = 0;
	struct process *all = list_processes(&cnt);

	*pids = NULL;
	if (all == NULL)
		return -1;
	found = mark_descendants(all, cnt, root);
	if ((*pids = calloc(found + 1, sizeof(**pids))) != NULL)
		for (size_t i = 0; i < cnt; i++)
			if (all[i].in_tree)
				(*pids)[n++] = all[i].pid;
	free(all);
	return *pids == NULL ? -1 : (ssize_t)found;
}

static bool
has_children(void)
{
	siginfo_t si;

	return waitid(P_ALL, 0, &si, WEXITED | WNOHANG | WNOWAIT) == 0 ||
	    errno != ECHILD;
}

int
child_become_subreaper(void)
{
	struct process *all = NULL;
	size_t cnt = 0;

	free(prior_children);
	prior_children = NULL;
	prior_children_cnt = 0;
	if (has_children() &&
	    ((all = list_processes(&cnt)) == NULL || (prior_children =
	    calloc(cnt + 1, sizeof(*prior_children))) == NULL)) {
		free(all);
		return -1;
	}
	for (size_t i = 0; i < cnt; i++)
		if (all[i].parent == getpid())
			prior_children[prior_children_cnt++] = all[i].pid;
	free(all);
	return prctl(PR_SET_CHILD_SUBREAPER, 1);
}

/*
 * waitid(2) sees all children, even those of other users.  /proc is needed only
 * to leave out the children that we had before child_become_subreaper().
 */
bool
child_all_reaped(void)
{
	pid_t *pids;
	ssize_t cnt;

	if (!has_children())
		return true;
	if (prior_children_cnt == 0)
		return false;
	cnt = child_list_descendants(getpid(), &pids);
	free(pids);
	return cnt == 0;
}

/* --- signalling a tree --------------------------------------------------- */

static bool
has_file_open(pid_t pid, int fd, const struct stat *file)
{
	struct stat st;
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
	return stat(path, &st) == 0 && st.st_dev == file->st_dev &&
	    st.st_ino == file->st_ino;
}

/* Does the process belong to the tree, whoever its parent is? */
static bool
belongs_to_tree(const struct child_tree *tree, const struct process *process,
    const struct stat *mark)
{
	const struct process *old = tree->seen == NULL ? NULL : bsearch(process,
	    tree->seen, tree->seen_cnt, sizeof(*process), compare_pids);

	if (process->pid == tree->command ||
	    (tree->group > 0 && process->group == tree->group))
		return true;
	if (old != NULL && old->start_ticks == process->start_ticks)
		return old->in_tree;
	/*
	 * Test for the inherited marker file.  Skip our own children, which all
	 * have it open until their exec is complete.
	 */
	return mark != NULL && process->pid != getpid() &&
	    process->parent != getpid() &&
	    (has_file_open(process->pid, tree->mark, mark) ||
	    has_file_open(process->pid, STDERR_FILENO, mark));
}

static int
find_tree_members(struct child_tree *tree)
{
	struct stat st;
	bool marked = !tree->adopted && fstat(tree->mark, &st) == 0;
	size_t cnt;
	struct process *all = list_processes(&cnt);

	if (all == NULL)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		all[i].in_tree =
		    belongs_to_tree(tree, &all[i], marked ? &st : NULL);
	(void)mark_descendants(all, cnt, tree->adopted ? getpid() : -1);
	free(tree->seen);
	tree->seen = all;
	tree->seen_cnt = cnt;
	return 0;
}

/* SIGCONT follows the signal, because a stopped process would not act on it. */
static bool
signal_and_continue(pid_t pid, int sig)
{
	if (kill(pid, sig) == -1)
		return false;
	if (sig != 0 && sig != SIGKILL)
		(void)kill(pid, SIGCONT);
	return true;
}

bool
child_tree_signal(struct child_tree *tree, int sig)
{
	bool searched = find_tree_members(tree) == 0, any_alive = false;
	bool group = tree->group > 0 && signal_and_continue(-tree->group, sig);

	if (tree->command > 0 &&
	    !(group && getpgid(tree->command) == tree->group))
		(void)signal_and_continue(tree->command, sig);
	/* The group has ended, and its number may be reused. */
	if (!group && tree->command == 0)
		tree->group = 0;
	for (size_t i = 0; searched && i < tree->seen_cnt; i++) {
		const struct process *process = &tree->seen[i];

		if (!process->in_tree || process->pid == tree->spared)
			continue;
		any_alive = true;
		if (process->pid != tree->command &&
		    !(group && process->group == tree->group))
			(void)signal_and_continue(process->pid, sig);
	}
	return searched ? any_alive : group && sig != SIGKILL;
}

void
child_tree_release(struct child_tree *tree)
{
	free(tree->seen);
	tree->seen = NULL;
}
