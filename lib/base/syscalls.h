/*
 * syscalls: the system calls of Linux 5.11 that glibc 2.34 has no function for.
 *
 * They are called directly even where the C library has them, so that a program
 * that is built on a newer system still runs on an older one.
 *
 * Source:  the manual page in section 2 that has the name after "sys_".
 * Errors:  each function returns -1 with errno, as its page says.
 */
#ifndef LIB_BASE_SYSCALLS_H
#define LIB_BASE_SYSCALLS_H

#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/wait.h>

#include <stddef.h>
#include <time.h>
#include <unistd.h>

/* The kernel's P_PIDFD, OPEN_TREE_CLONE and MOVE_MOUNT_F_EMPTY_PATH. */
#define SYSCALL_P_PIDFD		((idtype_t)3)
#define SYSCALL_TREE_CLONE	0x1U
#define SYSCALL_FROM_EMPTY_PATH	0x4U

static inline int
sys_pidfd_open(pid_t pid)
{
	return (int)syscall(SYS_pidfd_open, pid, 0U);
}

static inline int
sys_pidfd_send_signal(int pidfd, int signo)
{
	return (int)syscall(SYS_pidfd_send_signal, pidfd, signo, NULL, 0U);
}

/* The signal mask is not changed. */
static inline int
sys_epoll_pwait2(int epoll_fd, struct epoll_event *events, int events_cnt,
    const struct timespec *timeout)
{
	return (int)syscall(SYS_epoll_pwait2, epoll_fd, events, events_cnt,
	    timeout, NULL, (size_t)0);
}

static inline int
sys_open_tree(int dir_fd, const char *path, unsigned flags)
{
	return (int)syscall(SYS_open_tree, dir_fd, path, flags);
}

/* Attach the mount that sys_open_tree() returned. */
static inline int
sys_move_mount(int tree_fd, int to_dir_fd, const char *to_path)
{
	return (int)syscall(SYS_move_mount, tree_fd, "", to_dir_fd, to_path,
	    SYSCALL_FROM_EMPTY_PATH);
}

#endif /* LIB_BASE_SYSCALLS_H */
