/*
 * init_process: process 1 of a host, which signals the host's processes, admits
 * new ones, and records their writes to its disk.
 */

#include <sys/prctl.h>
#include <sys/stat.h>

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/disk/intercept_writes.h"
#include "cmd/partsim/model/model.h"
#include "lib/base/array.h"
#include "lib/base/num.h"
#include "lib/base/syscalls.h"
#include "lib/os/sock.h"

#define DYING_MS	2000	/* The wait for one killed process. */
#define AWAIT_KILL_NS	(30 * NUM_NS_PER_S)

/* After partsim exits, the remaining clients are signalled at these ticks. */
#define TICK_MS		100
/* A filter such as tee(1) has finished by this time. */
#define TERM_TICK	10
#define KILL_TICK	40
#define LAST_TICK	60

/*
 * These index the array for poll(2).  Each command on a host with a disk adds a
 * seccomp listener.
 */
enum { POLL_PARTSIM, POLL_ENTRY, POLL_INBOX, POLL_LISTENERS };

struct init {
	unsigned int index;
	bool is_silent;		/* The host has no address. */
	struct host_key key;
	int key_fds[KEY_FDS];
	struct disk disk;	/* Its undo is NULL if the host has none. */
	struct pollfd *polled;
	size_t polled_cnt, polled_cap;
};

/*
 * Count the living processes, and send each the signal unless it is 0.  After a
 * SIGKILL, wait for the process to exit.
 */
static int
count_and_signal_each(int sig)
{
	const struct dirent *entry;
	struct process process;
	DIR *proc_dir = opendir("/proc");
	uint64_t pid;
	int cnt = 0;

	if (proc_dir == NULL)
		return 0;
	while ((entry = readdir(proc_dir)) != NULL) {
		if (num_u64(entry->d_name, 2, INT32_MAX, &pid) == -1 ||
		    process_open((pid_t)pid, &process) == -1)
			continue;
		cnt++;
		if (sig != 0 && process_signal(&process, sig) == 0 &&
		    sig == SIGKILL)
			(void)poll(&(struct pollfd){ process.fd, POLLIN, 0 }, 1,
			    DYING_MS);
		process_close(&process);
	}
	closedir(proc_dir);
	return cnt;
}

/* Return the number of processes that get the signal. */
static int
signal_all(int sig)
{
	int cnt = count_and_signal_each(0);

	/* Anywhere else, kill(-1) would reach all processes of the user. */
	assert(getpid() == 1);
	/* Even a process that is just forking cannot escape kill(-1). */
	(void)kill(-1, sig);
	if (sig == SIGSTOP)
		(void)count_and_signal_each(sig);
	return cnt;
}

/* A command that came after the first SIGKILL is killed too. */
static int
kill_all_and_wait(void)
{
	struct mono deadline = mono_after(AWAIT_KILL_NS);

	while (signal_all(SIGKILL) > 0) {
		if (mono_passed(deadline)) {
			errno = ETIMEDOUT;
			return -1;
		}
		(void)count_and_signal_each(SIGKILL);
	}
	return 0;
}

/*
 * Signal the other processes in this network namespace; return false if none.
 */
static bool
signal_clients(uint64_t net, int sig)
{
	const struct dirent *entry;
	struct stat st;
	DIR *proc_dir = opendir("/proc");
	bool any = false;
	uint64_t pid;
	int fd;

	if (proc_dir == NULL)
		return false;
	while ((entry = readdir(proc_dir)) != NULL) {
		if (num_u64(entry->d_name, 2, INT32_MAX, &pid) == -1 ||
		    (pid_t)pid == getpid() || (fd = openat(dirfd(proc_dir),
		    entry->d_name, O_RDONLY)) == -1)
			continue;
		/*
		 * Unlike a pid, an open /proc/PID never comes to mean another
		 * process.
		 */
		if (fstatat(fd, "ns/net", &st, 0) == 0 && st.st_ino == net)
			any |= sys_pidfd_send_signal(fd, sig) == 0;
		close(fd);
	}
	closedir(proc_dir);
	return any;
}

static void
kill_remaining_clients(uint64_t net)
{
	for (int tick = 0; tick < LAST_TICK; tick++) {
		if (!signal_clients(net, tick >= KILL_TICK ? SIGKILL :
		    tick == TERM_TICK ? SIGTERM : 0))
			return;
		(void)poll(NULL, 0, TICK_MS);
	}
}

void
host_close_other_fds(const int *kept, size_t kept_cnt)
{
	unsigned int first = 0;

	for (;;) {
		unsigned int next_kept = UINT_MAX;

		for (size_t i = 0; i < kept_cnt; i++) {
			unsigned int fd = (unsigned int)kept[i];

			if (fd >= first && fd < next_kept)
				next_kept = fd;
		}
		if (next_kept > first)
			(void)close_range(first, next_kept - 1, 0);
		if (next_kept == UINT_MAX)
			return;
		first = next_kept + 1;
	}
}

/*
 * Exit if memory runs out: the host's intercepted writes would never be
 * answered.
 */
static void
add_polled_fd(struct init *init, int fd)
{
	if (array_room(&init->polled, init->polled_cnt, &init->polled_cap,
	    sizeof(*init->polled)) == -1)
		_exit(1);
	init->polled[init->polled_cnt++] = (struct pollfd){ fd, POLLIN, 0 };
}

static int
add_disk(struct init *init, const char *directory, bool strict)
{
	struct disk disk = { .undo = undo_open(directory) };
	int pair[2];

	if (disk.undo == NULL)
		return -1;
	if (strict)
		disk.names = names_open(disk.undo);
	if ((strict && disk.names == NULL) ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair) == -1) {
		names_close(disk.names);
		undo_close(disk.undo);
		return -1;
	}
	init->disk = disk;
	init->key.strict = strict;
	init->polled[POLL_INBOX].fd = pair[0];
	init->key_fds[KEY_INBOX] = pair[1];
	return 0;
}

/* Without an address, the kernel drops what arrives and can send nothing. */
static int
stop_and_go_offline(struct init *init)
{
	/* No process may live to see its connections fail. */
	(void)signal_all(SIGSTOP);
	if (!init->is_silent && netlink_remove_address(init->index) == -1)
		return -1;
	init->is_silent = true;
	return abort_tcp_sockets();
}

static int
restore_ip_address(struct init *init)
{
	if (!init->is_silent)
		return 0;
	init->is_silent = false;
	return netlink_add_address(init->index);
}

static bool
was_disk_written(const struct disk *disk)
{
	return disk->undo != NULL &&
	    (undo_was_written(disk->undo) || names_were_changed(disk->names));
}

static int
undo_writes(struct init *init, struct host_cut *report)
{
	init->disk.stall_syncs = false;
	if (kill_all_and_wait() == -1)
		return -1;
	names_undo(init->disk.names, &report->names);
	return undo_apply(init->disk.undo, &report->writes);
}

static int
run_request(struct init *init, const struct init_request *request,
    struct host_cut *report)
{
	switch (request->task) {
	case INIT_SIGNAL:
		return signal_all(request->number);
	case INIT_AWAIT_KILL:
		return kill_all_and_wait();
	case INIT_FIND_LISTENER:
		return find_tcp_listener(request->number);
	case INIT_ADD_DISK:
		return add_disk(init, request->directory, request->number);
	case INIT_SYNC_DISK:
		names_sync(init->disk.names);
		undo_mark_all_synced(init->disk.undo);
		break;
	case INIT_WAS_WRITTEN:
		return was_disk_written(&init->disk);
	case INIT_COUNT_SYNCS:
		return (int)(init->disk.syncs & INT_MAX);
	case INIT_STALL_SYNCS:
		init->disk.stall_syncs = true;
		break;
	case INIT_UNDO_WRITES:
		return undo_writes(init, report);
	case INIT_SILENCE:
		return stop_and_go_offline(init);
	case INIT_END_SILENCE:
		return restore_ip_address(init);
	}
	return 0;
}

/* Return false when partsim has ended. */
static bool
answer_partsim(struct init *init, int sock)
{
	struct init_request request = { 0 };
	struct init_reply reply = { 0 };

	if (pass_receive(sock, &request, sizeof(request), NULL, 0) == -1)
		return false;
	reply.result = run_request(init, &request, &reply.report);
	reply.errnum = errno;
	(void)pass_send(sock, &reply, sizeof(reply), NULL, 0);
	/*
	 * partsim has its reply already.  Admit no new command until the killed
	 * processes have released their ports and locks.
	 */
	if (request.task == INIT_SIGNAL && request.number == SIGKILL)
		(void)count_and_signal_each(SIGKILL);
	return true;
}

/* Any caller gets the key: setns(2) checks whether it may enter. */
static void
send_namespace_access(struct init *init, int entry_socket)
{
	size_t fds_cnt = init->disk.undo != NULL ? KEY_FDS : 1;
	int caller = sock_accept(entry_socket);

	if (caller == -1)
		return;
	if (restore_ip_address(init) == 0)
		(void)pass_send(caller, &init->key, sizeof(init->key),
		    init->key_fds, fds_cnt);
	close(caller);
}

static void
receive_seccomp_listener(struct init *init, int inbox)
{
	int listener = -1;
	char byte;

	if (pass_receive(inbox, &byte, 1, &listener, 1) == 0)
		add_polled_fd(init, listener);
}

static void
serve_seccomp_listeners(struct init *init)
{
	for (size_t i = init->polled_cnt - 1; i >= POLL_LISTENERS; i--) {
		struct pollfd *listener = &init->polled[i];

		if (listener->revents & POLLIN) {
			intercept_serve_one_call(listener->fd, &init->disk);
		} else if (listener->revents & POLLHUP) {
			close(listener->fd);
			init->polled_cnt--;
			*listener = init->polled[init->polled_cnt];
		}
	}
}

void
init_serve(int sock, int entry_socket, unsigned int index)
{
	bool client = index == HOST_CLIENT;
	struct init init = { .index = index, .key = {
		.namespaces = CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS,
		.net = host_netns_inode()
	} };

	if (!client)
		init.key.namespaces |= CLONE_NEWIPC | CLONE_NEWPID;
	(void)prctl(PR_SET_NAME, "partsim-init");
	(void)signal(SIGCHLD, SIG_IGN);	/* Orphans leave no zombies. */
	(void)setsid();
	/*
	 * If partsim's descriptors stayed open here, its peers would not see it
	 * exit.
	 */
	host_close_other_fds((const int[]){ sock, entry_socket }, 2);
	init.key_fds[KEY_INIT] = sys_pidfd_open(getpid());
	add_polled_fd(&init, sock);
	add_polled_fd(&init, entry_socket);
	add_polled_fd(&init, -1);

	/*
	 * Unlike epoll, poll(2) wakes us on the processor of the intercepted
	 * system call.
	 */
	while (poll(init.polled, init.polled_cnt, -1) > 0) {
		serve_seccomp_listeners(&init);
		if (init.polled[POLL_PARTSIM].revents != 0 &&
		    !answer_partsim(&init, sock))
			break;
		if (init.polled[POLL_ENTRY].revents != 0)
			send_namespace_access(&init, entry_socket);
		if (init.polled[POLL_INBOX].revents != 0)
			receive_seccomp_listener(&init,
			    init.polled[POLL_INBOX].fd);
	}
	if (client)
		kill_remaining_clients(init.key.net);
	_exit(0);
}
