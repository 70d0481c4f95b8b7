/* child_tree: find all processes of a command in proc(5); see child.h. */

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
	uint64_t start;			/* tells it from others with its pid */
	bool below;
};

/* Children that we had before: somebody else's business. */
static pid_t *strangers;
static size_t strangers_cnt;

/*
 * 1: a living process; 0: it has ended, as zombies have, or the mount option
 * hidepid hides it; -1 with errno.
 */
static int
read_process(pid_t pid, struct process *p)
{
	struct proc_stat stat;
	int found = proc_stat(pid, &stat);

	if (found == -1 && errno != EPERM)
		return -1;
	if (found != 1 || proc_has_ended(&stat))
		return 0;
	*p = (struct process){ .pid = pid, .parent = stat.parent,
	    .group = stat.group, .start = stat.start_ticks };
	return 1;
}

static int
by_pid(const void *a, const void *b)
{
	const struct process *x = a, *y = b;

	return (x->pid > y->pid) - (x->pid < y->pid);
}

/* Sorted; NULL with errno.  We are among them, so there is always one. */
static struct process *
all_processes(size_t *cnt)
{
	struct process *all = NULL;
	struct proc_list list;
	int found = proc_list_all(&list);

	*cnt = 0;
	if (found == 0)
		errno = ENOENT;		/* Nothing is mounted there. */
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
	qsort(all, *cnt, sizeof(*all), by_pid);
	return all;
}

static bool
is_stranger(pid_t pid)
{
	for (size_t i = 0; i < strangers_cnt; i++)
		if (strangers[i] == pid)
			return true;
	return false;
}

/* Parents mostly have the lower number, so one or two rounds are enough. */
static size_t
mark_below(struct process *all, size_t cnt, pid_t root)
{
	size_t found = 0, before;

	do {
		before = found;
		for (size_t i = 0; i < cnt; i++) {
			struct process key = { .pid = all[i].parent }, *parent;

			if (all[i].below || is_stranger(all[i].pid))
				continue;
			parent = bsearch(&key, all, cnt, sizeof(*all), by_pid);
			all[i].below = all[i].parent == root ||
			    (parent != NULL && parent->below);
			found += all[i].below;
		}
	} while (found != before);
	return found;
}

ssize_t
child_below(pid_t root, pid_t **pids)
{
	size_t cnt, found, n = 0;
	struct process *all = all_processes(&cnt);

	*pids = NULL;
	if (all == NULL)
		return -1;
	found = mark_below(all, cnt, root);
	if ((*pids = calloc(found + 1, sizeof(**pids))) != NULL)
		for (size_t i = 0; i < cnt; i++)
			if (all[i].below)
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
child_adopt(void)
{
	struct process *all = NULL;
	size_t cnt = 0;

	free(strangers);
	strangers = NULL;
	strangers_cnt = 0;
	if (has_children() && ((all = all_processes(&cnt)) == NULL ||
	    (strangers = calloc(cnt + 1, sizeof(*strangers))) == NULL)) {
		free(all);
		return -1;
	}
	for (size_t i = 0; i < cnt; i++)
		if (all[i].parent == getpid())
			strangers[strangers_cnt++] = all[i].pid;
	free(all);
	return prctl(PR_SET_CHILD_SUBREAPER, 1);
}

/*
 * The kernel tells of all children, of other users, too.  Only with strangers among
 * them it has to be /proc.
 */
bool
child_none(void)
{
	pid_t *pids;
	ssize_t cnt;

	if (!has_children())
		return true;
	if (strangers_cnt == 0)
		return false;
	cnt = child_below(getpid(), &pids);
	free(pids);
	return cnt == 0;
}

/* --- signalling a tree --------------------------------------------------- */

static bool
has_file(pid_t pid, int fd, const struct stat *file)
{
	struct stat st;
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
	return stat(path, &st) == 0 && st.st_dev == file->st_dev &&
	    st.st_ino == file->st_ino;
}

/* Does the process belong to the tree, whoever its parent is? */
static bool
belongs(const struct child_tree *t, const struct process *p,
    const struct stat *mark)
{
	const struct process *old = t->seen == NULL ? NULL :
	    bsearch(p, t->seen, t->seen_cnt, sizeof(*p), by_pid);

	if (p->pid == t->command || (t->group > 0 && p->group == t->group))
		return true;
	if (old != NULL && old->start == p->start)
		return old->below;
	/* Our other children have the mark until their exec is complete. */
	return mark != NULL && p->pid != getpid() && p->parent != getpid() &&
	    (has_file(p->pid, t->mark, mark) ||
	    has_file(p->pid, STDERR_FILENO, mark));
}

static int
search(struct child_tree *t)
{
	struct stat st;
	bool marked = !t->adopted && fstat(t->mark, &st) == 0;
	size_t cnt;
	struct process *all = all_processes(&cnt);

	if (all == NULL)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		all[i].below = belongs(t, &all[i], marked ? &st : NULL);
	(void)mark_below(all, cnt, t->adopted ? getpid() : -1);
	free(t->seen);
	t->seen = all;
	t->seen_cnt = cnt;
	return 0;
}

/* A stopped process would not act on a request to end. */
static bool
send_to(pid_t pid, int sig)
{
	if (kill(pid, sig) == -1)
		return false;
	if (sig != 0 && sig != SIGKILL)
		(void)kill(pid, SIGCONT);
	return true;
}

bool
child_tree_signal(struct child_tree *t, int sig)
{
	bool searched = search(t) == 0, any = false;
	bool group = t->group > 0 && send_to(-t->group, sig);

	if (t->command > 0 && !(group && getpgid(t->command) == t->group))
		(void)send_to(t->command, sig);
	if (!group && t->command == 0)
		t->group = 0;		/* a stranger may get its number */
	for (size_t i = 0; searched && i < t->seen_cnt; i++) {
		const struct process *p = &t->seen[i];

		if (!p->below || p->pid == t->spared)
			continue;
		any = true;
		if (p->pid != t->command && !(group && p->group == t->group))
			(void)send_to(p->pid, sig);
	}
	return searched ? any : group && sig != SIGKILL;
}

void
child_tree_release(struct child_tree *t)
{
	free(t->seen);
	t->seen = NULL;
}
