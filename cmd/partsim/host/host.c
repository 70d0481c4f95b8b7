/* host: create and end hosts, and send requests to their init processes. */

#include "host.h"

#include <sys/wait.h>

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/model/model.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/base/syscalls.h"
#include "lib/os/sock.h"

/*
 * The wait for an init is limited: it cannot exit until its host's zombies are
 * reaped, and their parents may be stopped.
 */
#define END_NS	(5 * NUM_NS_PER_S)

struct host {
	struct process init;		/* Its fd is -1 if there is no init. */
	int sock;			/* The socket to the init, or -1. */
	int diag_fd;			/* The host's diag_open(), or -1. */
	bool paused;
	char *entry_socket;
	struct owned_file file;
};

struct hosts {
	int hub[HUB_FDS];
	const char *const *private;
	struct host all[NETCTL_NODES_MAX + 1];
	unsigned int cnt;
};

/*
 * Run the helper that sets up a host, or the hub if plan is NULL.  Return the
 * socket on which its reports arrive, or -1.
 */
static int
run_setup_process(const struct host_plan *plan, struct host_error *error)
{
	sigset_t all, before;
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1)
		return host_fail(error, "make a socket");
	/* The handlers of partsim must never run in a helper or an init. */
	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before);
	if ((pid = fork()) == 0) {
		if (plan == NULL)
			setup_hub(pair[1]);
		else
			setup_host(pair[1], plan);
	}
	if (pid == -1) {
		(void)host_fail(error, "start a process");
		close(pair[0]);
	} else {
		(void)waitpid(pid, NULL, 0);
	}
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	close(pair[1]);
	return pid == -1 ? -1 : pair[0];
}

int
hosts_open(struct hosts **hp, const char *const *private, int taps[HOST_TAPS],
    struct host_error *error)
{
	struct hosts *hosts = calloc(1, sizeof(*hosts));
	struct host_report report = { 0 };
	int sock;

	if (hosts == NULL)
		return host_fail(error,
		    "create the namespace that connects the hosts");
	if ((sock = run_setup_process(NULL, error)) == -1) {
		free(hosts);
		return -1;
	}
	if (pass_receive(sock, &report, sizeof(report), hosts->hub,
	    HUB_FDS) == -1 ||
	    (report.error.status == 0 && dprintf(hosts->hub[HUB_NAMES],
	    "127.0.0.1 localhost\n::1 localhost\n") < 0))
		(void)host_fail(&report.error,
		    "create the namespace that connects the hosts");
	close(sock);
	if (report.error.status != 0) {
		*error = report.error;
		hosts_close(hosts);
		return -1;
	}
	for (int i = 0; i < HOST_TAPS; i++) {
		taps[i] = hosts->hub[HUB_TAP + i];
		hosts->hub[HUB_TAP + i] = -1;
	}
	hosts->private = private;
	*hp = hosts;
	return 0;
}

static void
release_host(struct host *host, struct mono deadline)
{
	struct pollfd p = { .fd = host->init.fd, .events = POLLIN };
	siginfo_t si;

	if (host->sock != -1)
		close(host->sock);
	if (host->diag_fd != -1)
		close(host->diag_fd);
	if (host->init.fd != -1) {
		while (poll(&p, 1, mono_left_ms(deadline)) == -1 &&
		    errno == EINTR)
			;
		(void)waitid(SYSCALL_P_PIDFD, host->init.fd, &si,
		    WEXITED | WNOHANG);
		process_close(&host->init);
	}
	owned_file_remove(&host->file, host->entry_socket);
	free(host->entry_socket);
}

void
hosts_close(struct hosts *hosts)
{
	struct mono deadline = mono_after(END_NS);

	if (hosts == NULL)
		return;
	/*
	 * A client may keep running after quit, so the init of the clients'
	 * host stays until partsim exits.
	 */
	if (hosts->cnt > 0) {
		process_close(&hosts->all[HOST_CLIENT].init);
		hosts->all[HOST_CLIENT].init.fd = hosts->all[HOST_CLIENT].sock =
		    -1;
	}
	for (unsigned int i = HOST_CLIENT + 1; i < hosts->cnt; i++)
		(void)process_signal(&hosts->all[i].init, SIGKILL);
	for (unsigned int i = 0; i < hosts->cnt; i++)
		release_host(&hosts->all[i], deadline);
	for (int i = 0; i < HUB_FDS; i++)
		if (hosts->hub[i] != -1)
			close(hosts->hub[i]);
	free(hosts);
}

static int
start_host(struct host *host, const struct host_plan *plan,
    struct host_error *error)
{
	struct host_report report = { 0 };
	pid_t init = 0;

	if ((host->sock = run_setup_process(plan, error)) == -1)
		return -1;
	/* The helper and the init report, in either order. */
	for (int i = 0; i < 2; i++) {
		int diag_fd = -1;

		if (pass_receive(host->sock, &report, sizeof(report), &diag_fd,
		    1) == -1)
			return host_fail(error, "start a host");
		if (report.error.status != 0) {
			*error = report.error;
			return -1;
		}
		if (report.init != 0) {
			init = report.init;
			host->diag_fd = diag_fd;
		}
	}
	if (process_open(init, &host->init) == -1) {
		host->init.fd = -1;
		return host_fail(error, "start a host");
	}
	if (dprintf(plan->hub[HUB_NAMES], "%s %s\n", host_address(plan->index),
	    plan->name) < 0)
		return host_fail(error, "write /etc/hosts");
	return 0;
}

int
host_add(struct hosts *hosts, const char *dir, const char *name,
    struct host_error *error)
{
	struct host_plan plan = { .hub = hosts->hub, .private = hosts->private,
	    .name = hosts->cnt == HOST_CLIENT ? CLIENT_NAME : name,
	    .index = hosts->cnt };
	struct host host = { .init.fd = -1, .sock = -1, .diag_fd = -1 };
	int rc = -1;

	if (asprintf(&host.entry_socket, HOST_ENTRY_PATH, dir, name) == -1)
		return host_fail(error, "make a host");
	if ((plan.entry_socket = sock_listen(host.entry_socket, 0600)) == -1) {
		error->status = EX_CANTCREAT;
		(void)snprintf(error->text, sizeof(error->text), "%s: %s",
		    host.entry_socket, strerror(errno));
	} else {
		owned_file_record(&host.file, host.entry_socket);
		rc = start_host(&host, &plan, error);
		close(plan.entry_socket);
	}
	if (rc == -1)
		release_host(&host, mono_after(END_NS));
	else
		hosts->all[hosts->cnt++] = host;
	return rc;
}

static int
ask_init(const struct host *host, struct init_request *request,
    struct init_reply *reply)
{
	*reply = (struct init_reply){ 0 };
	/* A stopped init would hold up the net. */
	if (process_signal(&host->init, SIGCONT) == -1 ||
	    pass_send(host->sock, request, sizeof(*request), NULL, 0) == -1 ||
	    pass_receive(host->sock, reply, sizeof(*reply), NULL, 0) == -1)
		return -1;
	errno = reply->errnum;
	return reply->result;
}

static int
run_in_init(const struct host *host, enum init_task task, int number)
{
	struct init_request request = { .task = task, .number = number };
	struct init_reply reply;

	return ask_init(host, &request, &reply);
}

int
host_signal(struct hosts *hosts, unsigned int index, int sig)
{
	int cnt;

	if (index == HOST_CLIENT)
		return 0;
	cnt = run_in_init(&hosts->all[index], INIT_SIGNAL, sig);
	/* A host whose init is dead has no processes. */
	if (cnt == -1)
		cnt = 0;
	if (sig != 0)
		hosts->all[index].paused = sig == SIGSTOP && cnt > 0;
	return cnt;
}

int
host_await_kill(struct hosts *hosts, unsigned int index)
{
	return run_in_init(&hosts->all[index], INIT_AWAIT_KILL, 0);
}

int
host_find_listener(struct hosts *hosts, unsigned int index, int port)
{
	return run_in_init(&hosts->all[index], INIT_FIND_LISTENER, port);
}

int
host_each_unix_socket(const struct hosts *hosts, unsigned int index,
    uint32_t states, diag_unix_visitor *visit, void *arg)
{
	return diag_each_unix_in(hosts->all[index].diag_fd, states, visit, arg);
}

int
host_add_disk(struct hosts *hosts, unsigned int index, const char *directory,
    bool strict)
{
	struct init_request request = { .task = INIT_ADD_DISK,
	    .number = strict };
	struct init_reply reply;

	(void)strlcpy(request.directory, directory, sizeof(request.directory));
	return ask_init(&hosts->all[index], &request, &reply);
}

int
host_sync_disk(struct hosts *hosts, unsigned int index)
{
	return run_in_init(&hosts->all[index], INIT_SYNC_DISK, 0);
}

bool
host_disk_was_written(struct hosts *hosts, unsigned int index)
{
	return run_in_init(&hosts->all[index], INIT_WAS_WRITTEN, 0) == 1;
}

unsigned int
host_count_syncs(struct hosts *hosts, unsigned int index)
{
	int cnt = run_in_init(&hosts->all[index], INIT_COUNT_SYNCS, 0);

	return cnt == -1 ? 0 : (unsigned int)cnt;
}

void
host_stall_syncs(struct hosts *hosts, unsigned int index)
{
	(void)run_in_init(&hosts->all[index], INIT_STALL_SYNCS, 0);
}

int
host_go_offline(struct hosts *hosts, unsigned int index)
{
	return run_in_init(&hosts->all[index], INIT_SILENCE, 0);
}

int
host_go_online(struct hosts *hosts, unsigned int index)
{
	return run_in_init(&hosts->all[index], INIT_END_SILENCE, 0);
}

int
host_undo_writes(struct hosts *hosts, unsigned int index,
    struct host_cut *report)
{
	struct init_request request = { .task = INIT_UNDO_WRITES };
	struct init_reply reply;
	int rc = ask_init(&hosts->all[index], &request, &reply);

	*report = reply.report;
	return rc;
}

bool
host_is_paused(const struct hosts *hosts, unsigned int index)
{
	return hosts->all[index].paused;
}

pid_t
host_init_pid(const struct hosts *hosts, unsigned int index)
{
	return hosts->all[index].init.pid;
}

const char *
host_address(unsigned int index)
{
	return inet_ntoa((struct in_addr){ htonl(HOST_ADDR(index)) });
}
