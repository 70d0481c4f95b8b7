/*
 * raft_slow_append: a library to preload, which delays libraft's appends by
 * DELAY_US.  They are synchronous writes through io_submit(2), so a delay of
 * fsync(2) alone would slow etcd's log, but not raftnode's.
 */

#include <sys/syscall.h>

#include <dlfcn.h>
#include <errno.h>
#include <stdarg.h>
#include <unistd.h>

#ifndef DELAY_US
#define DELAY_US	250000
#endif
#define ARGUMENTS	6

long
syscall(long sysno, ...)
{
	long (*real)(long, ...), arg[ARGUMENTS];
	va_list args;

	*(void **)&real = dlsym(RTLD_NEXT, "syscall");
	va_start(args, sysno);
	for (int i = 0; i < ARGUMENTS; i++)
		arg[i] = va_arg(args, long);
	va_end(args);
	/* A slow disk does not block the loop: libraft now uses a thread. */
	if (sysno == SYS_io_submit && gettid() == getpid()) {
		errno = EOPNOTSUPP;
		return -1;
	}
	if (sysno == SYS_io_submit)
		(void)usleep(DELAY_US);
	return real(sysno, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
}
