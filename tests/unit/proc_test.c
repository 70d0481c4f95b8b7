/* proc: real processes in the states that a reader of /proc can mistake. */

#include "lib/proc/proc.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>

#include "tap.h"

static pid_t
start_child(void (*run)(void))
{
	pid_t pid = fork();

	if (pid == -1)
		tap_bail("fork");
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		run();
		_exit(0);
	}
	return pid;
}

static void
reap_child(pid_t pid)
{
	(void)kill(pid, SIGKILL);
	(void)waitpid(pid, NULL, 0);
}

static struct proc_stat
await_zombie(pid_t pid)
{
	struct proc_stat stat;

	for (int waited_ms = 0; waited_ms < 60000; waited_ms++) {
		if (proc_stat(pid, &stat) == 1 && stat.state == 'Z')
			return stat;
		(void)poll(NULL, 0, 1);
	}
	tap_bail("process %d is no zombie", (int)pid);
}

/* This also frees the list. */
static bool
was_listed(struct proc_list *list, pid_t pid)
{
	bool found = false;

	for (size_t i = 0; i < list->cnt; i++)
		if (list->pids[i] == pid)
			found = true;
	free(list->pids);
	return found;
}

struct fd_search {
	int wanted, last;
	char target[PROC_TARGET_MAX];
};

static bool
note_fd(void *arg, int fd, const char *target)
{
	struct fd_search *search = arg;

	search->last = fd;
	(void)strlcpy(search->target, target, sizeof(search->target));
	return fd != search->wanted;
}

static void
test_name(void)
{
	struct proc_stat stat = { 0 };
	char name[sizeof("a) Z")] = "";

	(void)prctl(PR_SET_NAME, "a) Z 1 1\n) T 2");
	is_int(proc_stat(getpid(), &stat), 1, "a name may look like fields");
	is_int(stat.state, 'R', "the state follows the name");
	is_int(stat.parent, getppid(), "so does the parent");
	is_int(stat.group, getpgrp(), "and the group");
	ok(!stat.is_exiting && !proc_has_ended(&stat), "we are alive");
	is_int(proc_read(getpid(), "comm", name, sizeof(name)), 1,
	    "a file may be longer than the buffer");
	is_str(name, "a) Z", "its start is read");
}

static void
ignore_interrupt(void)
{
	(void)signal(SIGHUP, SIG_DFL);
	(void)signal(SIGINT, SIG_IGN);
	(void)signal(SIGQUIT, _exit);
}

static void
test_zombie(void)
{
	pid_t pid = start_child(ignore_interrupt);
	struct proc_stat stat;
	struct fd_search search = { 0 };
	struct proc_list list;
	siginfo_t info;

	(void)waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT);
	stat = await_zombie(pid);
	ok(proc_has_ended(&stat) && stat.is_exiting, "a zombie has ended");
	ok(proc_ignores(&stat, SIGINT), "it still shows an ignored signal");
	ok(!proc_ignores(&stat, SIGHUP), "a default action is not ignoring");
	ok(!proc_ignores(&stat, SIGQUIT), "nor is a handler");
	is_int(proc_list_all(&list), 1, "all processes can be listed");
	ok(was_listed(&list, pid), "the zombie is among them");
	reap_child(pid);
	is_int(proc_stat(pid, &stat), 0, "a reaped process is absent");
	is_int(proc_list_children(pid, &list), 0, "so are its children");
	is_int(proc_each_fd(pid, note_fd, &search), 0, "and its descriptors");
}

static void *
sleep_long(void *arg)
{
	(void)poll(NULL, 0, 120000);
	return arg;
}

static void
end_first_thread(void)
{
	pthread_t thread;

	if (pthread_create(&thread, NULL, sleep_long, NULL) == 0)
		(void)syscall(SYS_exit, 0);
}

static void
test_living_thread(void)
{
	pid_t pid = start_child(end_first_thread);
	struct proc_stat stat = await_zombie(pid);
	struct proc_list list;

	ok(!proc_has_ended(&stat), "a zombie with a living thread lives");
	is_int(proc_list_threads(pid, &list), 1, "its threads can be listed");
	ok(list.cnt >= 2, "the living one is among them");
	ok(was_listed(&list, pid), "so is the first");
	reap_child(pid);
}

static void *
list_own_child(void *arg)
{
	pid_t pid = start_child(ignore_interrupt);
	struct proc_list list;
	int found = proc_list_children(getpid(), &list);

	ok(was_listed(&list, pid) && found == 1,
	    "the child of a second thread is listed");
	reap_child(pid);
	return arg;
}

static void
test_child_of_thread(void)
{
	pthread_t thread;

	if (pthread_create(&thread, NULL, list_own_child, NULL) != 0)
		tap_bail("pthread_create");
	(void)pthread_join(thread, NULL);
}

static void
test_descriptors(void)
{
	int fd = open("/dev/null", O_RDONLY);
	struct fd_search search = { .wanted = fd };
	char target[PROC_TARGET_MAX] = "";

	is_int(proc_each_fd(getpid(), note_fd, &search), 1,
	    "descriptors can be visited");
	is_int(search.last, fd, "the visitor ends the walk");
	is_str(search.target, "/dev/null", "it gets the target");
	is_int(proc_fd_target(getpid(), fd, target), 1, "one can be looked up");
	is_str(target, "/dev/null", "it has the same target");
	(void)close(fd);
	is_int(proc_fd_target(getpid(), fd, target), 0,
	    "a closed descriptor is absent");
}

static void
test_no_descriptor_left(void)
{
	struct fd_search search = { 0 };
	struct rlimit usual, none;
	struct proc_stat stat;
	struct proc_list list;

	(void)getrlimit(RLIMIT_NOFILE, &usual);
	none = (struct rlimit){ 0, usual.rlim_max };
	(void)setrlimit(RLIMIT_NOFILE, &none);
	is_err(proc_stat(getpid(), &stat), EMFILE,
	    "a failed look is not the end of a process");
	is_err(proc_list_all(&list), EMFILE, "nor an empty machine");
	is_err(proc_list_children(getpid(), &list), EMFILE,
	    "nor a lack of children");
	is_err(proc_each_fd(getpid(), note_fd, &search), EMFILE,
	    "nor a lack of open files");
	(void)setrlimit(RLIMIT_NOFILE, &usual);
}

int
main(void)
{
	test_name();
	test_zombie();
	test_living_thread();
	test_child_of_thread();
	test_descriptors();
	test_no_descriptor_left();
	return tap_end();
}
