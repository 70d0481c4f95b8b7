/*
 * setup_namespaces: create the namespaces and mounts of the hub and the hosts.
 *
 * This runs in a helper process, because a process cannot leave a user
 * namespace.  The helper exits at its first failure, and frees nothing.
 */

#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/model/socket_diag.h"
#include "lib/base/exits.h"
#include "lib/base/syscalls.h"

#define MOUNT_FLAGS	(MS_NOSUID | MS_NODEV | MS_NOEXEC)
#define SYSCTL	"/proc/sys/net/"

/*
 * A sender's bytes in flight must fit into the rings of packet/tap_sockets.c.
 */
#define TCP_WMEM	"4096 16384 1048576"

static int to_partsim;

static void
send_report(pid_t init, const int *fds, size_t cnt)
{
	struct host_report report = { .init = init };

	(void)pass_send(to_partsim, &report, sizeof(report), fds, cnt);
}

/* Return rc.  If it is -1, report the failed step to partsim and exit. */
static int
ok_or_exit(int rc, const char *step)
{
	struct host_report report = { 0 };

	if (rc != -1)
		return rc;
	(void)host_fail(&report.error, step);
	(void)pass_send(to_partsim, &report, sizeof(report), NULL, 0);
	_exit(1);
}

static int
write_setting(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY);

	return fd == -1 || write(fd, text, strlen(text)) == -1 ? -1 : close(fd);
}

static int
open_namespace(const char *namespace)
{
	return ok_or_exit(open(namespace, O_RDONLY), "open /proc/self/ns");
}

static _Noreturn void
refuse_chroot(void)
{
	struct host_report report = { .error = {
		.status = EX_NOPERM,
		.text = "cannot make hosts in a chroot: their commands would "
		    "run outside it; use a container, or partsim-proxy(7)"
	} };

	(void)pass_send(to_partsim, &report, sizeof(report), NULL, 0);
	_exit(1);
}

static struct statx
stat_root(void)
{
	struct statx root = { 0 };

	ok_or_exit(statx(AT_FDCWD, "/", 0, STATX_MNT_ID, &root), "examine /");
	return root;
}

/* If / is not a mount point, this is a chroot.  The check needs no /proc. */
static void
check_root_is_mount(void)
{
	struct statx root = stat_root();

	if ((root.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0 &&
	    (root.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0)
		refuse_chroot();
}

/* Entering a mount namespace, even its own, takes a process out of a chroot. */
static void
refuse_chroot_escape(int mounts)
{
	struct statx before = stat_root();

	ok_or_exit(setns(mounts, CLONE_NEWNS), "enter a mount namespace");
	if (stat_root().stx_mnt_id != before.stx_mnt_id)
		refuse_chroot();
}

/* The user keeps the same uid and gid, so that commands get no capabilities. */
static void
create_user_namespace(void)
{
	char uids[32], gids[32];

	(void)snprintf(uids, sizeof(uids), "%u %u 1", geteuid(), geteuid());
	(void)snprintf(gids, sizeof(gids), "%u %u 1", getegid(), getegid());
	ok_or_exit(unshare(CLONE_NEWUSER), "make a user namespace");
	ok_or_exit(write_setting("/proc/self/setgroups", "deny"),
	    "write /proc/self/setgroups");
	ok_or_exit(write_setting("/proc/self/uid_map", uids),
	    "write /proc/self/uid_map");
	ok_or_exit(write_setting("/proc/self/gid_map", gids),
	    "write /proc/self/gid_map");
}

static int
create_network_namespace(void)
{
	ok_or_exit(unshare(CLONE_NEWNET), "make a network namespace");
	/* Loopback keeps ::1.  A kernel without IPv6 has no such file. */
	(void)write_setting(SYSCTL "ipv6/conf/default/disable_ipv6", "1");
	return open_namespace("/proc/self/ns/net");
}

/*
 * Cover /etc/hosts with a file in memory, and return its descriptor.  The file
 * is created on a tmpfs that is briefly mounted on /dev.
 */
static int
mount_hosts_file(void)
{
	int fd;

	ok_or_exit(unshare(CLONE_NEWNS), "make a mount namespace");
	ok_or_exit(mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL),
	    "keep new mounts from the machine");
	ok_or_exit(mount("partsim", "/dev", "tmpfs", MOUNT_FLAGS, NULL),
	    "mount a tmpfs");
	umask(0);
	fd = ok_or_exit(open("/dev/hosts", O_WRONLY | O_CREAT | O_APPEND, 0644),
	    "make a file of host names");
	ok_or_exit(mount("/dev/hosts", "/etc/hosts", NULL, MS_BIND, NULL),
	    "mount /etc/hosts");
	ok_or_exit(umount2("/dev", MNT_DETACH), "unmount a tmpfs");
	/* Where nscd runs, it would answer from the machine's file. */
	(void)mount("partsim", "/var/run/nscd", "tmpfs", MOUNT_FLAGS, NULL);
	return fd;
}

void
setup_hub(int sock)
{
	bool privileged = host_is_privileged();
	int fds[HUB_FDS];

	to_partsim = sock;
	check_root_is_mount();
	if (!privileged)
		create_user_namespace();
	fds[HUB_OUTER] = open_namespace("/proc/self/ns/user");
	fds[HUB_NAMES] = mount_hosts_file();
	fds[HUB_MOUNTS] = open_namespace("/proc/self/ns/mnt");
	refuse_chroot_escape(fds[HUB_MOUNTS]);
	if (!privileged)
		create_user_namespace();
	fds[HUB_INNER] = open_namespace("/proc/self/ns/user");
	fds[HUB_NET] = create_network_namespace();
	for (int i = HUB_TAP; i < HUB_FDS; i++)
		fds[i] = ok_or_exit(socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK,
		    0), "open a packet socket");
	send_report(0, fds, HUB_FDS);
	_exit(0);
}

static void
connect_to_hub(const struct host_plan *plan)
{
	int net = create_network_namespace();
	char group[32];

	ok_or_exit(setns(plan->hub[HUB_NET], CLONE_NEWNET), "enter the hub");
	ok_or_exit(netlink_create_veth(plan->index, net), "make a veth pair");
	ok_or_exit(setns(net, CLONE_NEWNET), "leave the hub");
	ok_or_exit(netlink_configure(plan->index), "configure eth0");
	(void)snprintf(group, sizeof(group), "%u %u", getegid(), getegid());
	ok_or_exit(write_setting(SYSCTL "ipv4/ping_group_range", group),
	    "allow ping");
	ok_or_exit(write_setting(SYSCTL "ipv4/ip_unprivileged_port_start", "0"),
	    "allow low ports");
	ok_or_exit(write_setting(SYSCTL "ipv4/tcp_wmem", TCP_WMEM),
	    "set tcp_wmem");
	ok_or_exit(write_setting(SYSCTL "ipv4/tcp_ecn", "1"), "set tcp_ecn");
	/* BBR ignores ECN.  Only Reno is allowed on every machine. */
	if (write_setting(SYSCTL "ipv4/tcp_congestion_control", "cubic") == -1)
		ok_or_exit(write_setting(SYSCTL "ipv4/tcp_congestion_control",
		    "reno"), "set tcp_congestion_control");
}

/*
 * Show the host's interfaces in /sys, and keep the cgroups, from which runtimes
 * read their limits.  Few programs look there, so a container may forbid this.
 */
static void
mount_sys(void)
{
	int cgroups = sys_open_tree(AT_FDCWD, "/sys/fs/cgroup",
	    SYSCALL_TREE_CLONE | AT_RECURSIVE);

	if (cgroups != -1 &&
	    mount("sysfs", "/sys", "sysfs", MOUNT_FLAGS | MS_RDONLY, NULL) == 0)
		(void)sys_move_mount(cgroups, AT_FDCWD, "/sys/fs/cgroup");
}

static void
mount_private_tmpfs(const char *path, bool privileged)
{
	char options[64], step[96];
	struct stat st = { 0 };

	(void)snprintf(step, sizeof(step), "make %.64s private", path);
	ok_or_exit(stat(path, &st), step);
	(void)snprintf(options, sizeof(options), "mode=%o,uid=%u,gid=%u",
	    (st.st_mode & ALLPERMS) | S_IRWXU, privileged ? st.st_uid :
	    geteuid(), privileged ? st.st_gid : getegid());
	ok_or_exit(mount("partsim", path, "tmpfs", MS_NOSUID | MS_NODEV,
	    options), step);
}

void
setup_host(int sock, const struct host_plan *plan)
{
	bool privileged = host_is_privileged(),
	    client = plan->index == HOST_CLIENT;
	pid_t init;

	to_partsim = sock;
	if (!privileged)
		ok_or_exit(setns(plan->hub[HUB_OUTER], 0),
		    "enter a user namespace");
	ok_or_exit(setns(plan->hub[HUB_MOUNTS], 0), "enter a mount namespace");
	if (!privileged && !client)
		ok_or_exit(setns(plan->hub[HUB_INNER], 0),
		    "enter a user namespace");
	ok_or_exit(unshare(CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC),
	    "make mount, UTS and IPC namespaces");
	ok_or_exit(sethostname(plan->name, strlen(plan->name)),
	    "set the host name");
	connect_to_hub(plan);
	mount_sys();
	for (size_t i = 0; !client && plan->private[i] != NULL; i++)
		mount_private_tmpfs(plan->private[i], privileged);
	/* Fork the init as a child of partsim, not of this helper. */
	init = ok_or_exit((int)syscall(SYS_clone, CLONE_PARENT | SIGCHLD |
	    (client ? 0 : CLONE_NEWPID), NULL, NULL, NULL, NULL),
	    client ? "start a process" : "make a pid namespace");
	if (init != 0) {
		int diag_fd = diag_open();

		/* A kernel without sock_diag can still run hosts. */
		send_report(init, &diag_fd, diag_fd == -1 ? 0 : 1);
		_exit(0);
	}
	if (!client) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		ok_or_exit(mount("proc", "/proc", "proc", MOUNT_FLAGS, NULL),
		    "mount /proc");
	}
	send_report(0, NULL, 0);
	init_serve(sock, plan->entry_socket, plan->index);
}
