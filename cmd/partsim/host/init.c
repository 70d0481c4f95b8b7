/* init: process 1 of a host signals its processes, and lets new ones in. */

#include <sys/pidfd.h>
#include <sys/prctl.h>

#include <assert.h>
#include <dirent.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include "cmd/partsim/model/model.h"
#include "lib/num.h"
#include "lib/sock.h"
#include "inside.h"

#define DYING_MS	2000	/* that a killed process is waited for */

/* Count the living processes; see that a SIGSTOP or SIGKILL takes effect. */
static int
visit(int sig)
{
	const struct dirent *de;
	struct process pr;
	DIR *d = opendir("/proc");
	uint64_t pid;
	int cnt = 0;

	if (d == NULL)
		return 0;
	while ((de = readdir(d)) != NULL) {
		if (num_u64(de->d_name, 2, INT32_MAX, &pid) == -1 ||
		    process_open((pid_t)pid, &pr) == -1)
			continue;
		cnt++;
		if (sig != 0 && process_signal(&pr, sig) == 0 && sig == SIGKILL)
			(void)poll(&(struct pollfd){ pr.fd, POLLIN, 0 }, 1,
			    DYING_MS);
		process_close(&pr);
	}
	closedir(d);
	return cnt;
}

static void
signal_all(int sock, int sig)
{
	int cnt = visit(0);

	(void)kill(-1, sig);		/* no fork escapes this */
	if (sig == SIGSTOP)
		(void)visit(sig);
	(void)pass_send(sock, &cnt, sizeof(cnt), NULL, 0);
	/* The net goes on, but the next command waits for ports and locks. */
	if (sig == SIGKILL)
		(void)visit(sig);
}

/* A descriptor of partsim that stayed open here would hide its end. */
static void
close_others(unsigned int a, unsigned int b)
{
	unsigned int low = a < b ? a : b, high = a < b ? b : a;

	(void)close_range(0, low - 1, 0);
	(void)close_range(low + 1, high - 1, 0);
	(void)close_range(high + 1, ~0U, 0);
}

void
init_serve(int sock, int door, bool client)
{
	struct host_key key = { CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS |
	    (client ? 0 : CLONE_NEWIPC | CLONE_NEWPID), host_net_inode() };
	struct pollfd p[] = { { sock, POLLIN, 0 }, { door, POLLIN, 0 } };
	int self, caller, sig = 0;

	/* Anywhere else, kill(-1) would reach all processes of the user. */
	assert(getpid() == 1);
	(void)prctl(PR_SET_NAME, "partsim-init");
	(void)signal(SIGCHLD, SIG_IGN);	/* orphans leave no zombies */
	(void)setsid();
	close_others(sock, door);
	self = pidfd_open(1, 0);
	while (poll(p, 2, -1) > 0) {
		if (p[0].revents != 0) {
			if (pass_receive(sock, &sig, sizeof(sig), NULL, 0) == -1)
				break;
			assert(!client);	/* its /proc is the machine's */
			signal_all(sock, sig);
		} else if ((caller = sock_accept(door)) != -1) {
			/* setns(2) checks whether the caller may enter. */
			(void)pass_send(caller, &key, sizeof(key), &self, 1);
			close(caller);
		}
	}
	_exit(0);
}
