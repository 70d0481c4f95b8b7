/* seccomp_filter: build and install the filter that holds writes and syncs. */

#include "seccomp_filter.h"

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <errno.h>
#include <linux/filter.h>
#include <linux/fs.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <unistd.h>

#include "intercept_path_calls.h"

/* Linux has the first since 5.19, and the other two since 6.6. */
#define FILTER_WAIT_KILLABLE	(1UL << 5)
#define IOCTL_SET_FLAGS		SECCOMP_IOW(4, uint64_t)
#define FLAG_SYNC_WAKE_UP	1UL

static const struct call calls[] = {
	{ SCMP_SYS(write), WRITES_FILE, .fd = 1, .len = 3 },
	{ SCMP_SYS(pwrite64), WRITES_FILE, .fd = 1, .len = 3, .offset = 4 },
	{ SCMP_SYS(writev), WRITES_FILE, .fd = 1, .vectors = 2 },
	{ SCMP_SYS(pwritev), WRITES_FILE, .fd = 1, .vectors = 2, .offset = 4 },
	{ SCMP_SYS(pwritev2), WRITES_FILE, .fd = 1, .vectors = 2, .offset = 4,
	    .flags = 6 },
	{ SCMP_SYS(sendfile), WRITES_FILE, .fd = 1, .len = 4 },
	{ SCMP_SYS(sendfile64), WRITES_FILE, .fd = 1, .len = 4 },
	{ SCMP_SYS(splice), WRITES_FILE, .fd = 3, .len = 5,
	    .offset_pointer = 4 },
	{ SCMP_SYS(copy_file_range), WRITES_FILE, .fd = 3, .len = 5,
	    .offset_pointer = 4 },
	/* cp(1) copies like this on XFS and btrfs. */
	{ SCMP_SYS(ioctl), CLONES_FILE, .fd = 1 },
	{ SCMP_SYS(mmap), MAPS_FILE, .fd = 5 },
	{ SCMP_SYS(mmap2), MAPS_FILE, .fd = 5 },
	{ SCMP_SYS(fsync), SYNCS_FILE, .fd = 1 },
	{ SCMP_SYS(fdatasync), SYNCS_FILE, .fd = 1 },
	{ SCMP_SYS(sync_file_range), FLUSHES_RANGE, .fd = 1 },
	{ SCMP_SYS(sync_file_range2), FLUSHES_RANGE, .fd = 1 },
	/* These can remove or move bytes, after which old copies do not fit. */
	{ SCMP_SYS(ftruncate), RESIZES_FILE, .fd = 1, .len = 2 },
	{ SCMP_SYS(ftruncate64), RESIZES_FILE, .fd = 1 },
	{ SCMP_SYS(fallocate), RESIZES_FILE, .fd = 1 },
	{ SCMP_SYS(sync), .effect = SYNCS_ALL },
	{ SCMP_SYS(syncfs), SYNCS_FILE_SYSTEM, .fd = 1 },
	{ SCMP_SYS(msync), SYNCS_MAPPING, .len = 2 },
	/* AIO cannot be refused: libraft, and so raftnode, depends on it. */
	{ SCMP_SYS(io_submit), .effect = SUBMITS_AIO },
	/* No filter sees the syncs that are asked for through a ring. */
	{ SCMP_SYS(io_uring_setup), .effect = IS_REFUSED },
};

#define CALLS_CNT	(sizeof(calls) / sizeof(calls[0]))

const struct call *
filter_find_call(int number)
{
	for (size_t i = 0; i < CALLS_CNT; i++)
		if (calls[i].number == number)
			return &calls[i];
	return NULL;
}

/* Like libseccomp, the next two return 0 or a negative errno. */
static int
add_ioctl_rule(scmp_filter_ctx filter, uint32_t request)
{
	return seccomp_rule_add(filter, SCMP_ACT_NOTIFY, SCMP_SYS(ioctl), 1,
	    SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, request));
}

static int
add_rule(scmp_filter_ctx filter, const struct call *call)
{
	int rc;

	/* This architecture does not have the call. */
	if (call->number < 0)
		return 0;
	switch (call->effect) {
	case IS_REFUSED:
		return seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS),
		    call->number, 0);
	case CLONES_FILE:
		rc = add_ioctl_rule(filter, FICLONE);
		if (rc != 0)
			return rc;
		return add_ioctl_rule(filter, FICLONERANGE);
	case MAPS_FILE:
		return seccomp_rule_add(filter, SCMP_ACT_NOTIFY, call->number,
		    2, SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_WRITE, PROT_WRITE),
		    SCMP_A3(SCMP_CMP_MASKED_EQ, MAP_SHARED | MAP_ANONYMOUS,
		    MAP_SHARED));
	case SYNCS_MAPPING:
		/* On Linux, any other msync(2) does nothing. */
		return seccomp_rule_add(filter, SCMP_ACT_NOTIFY, call->number,
		    1, SCMP_A2(SCMP_CMP_MASKED_EQ, MS_SYNC | MS_ASYNC,
		    MS_SYNC));
	default:
		return seccomp_rule_add(filter, SCMP_ACT_NOTIFY, call->number,
		    0);
	}
}

static int
export_filter(int fd, bool strict)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
	int rc;

	if (filter == NULL) {
		errno = ENOMEM;
		return -1;
	}
	rc = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ALLOW);
	for (size_t i = 0; rc == 0 && i < CALLS_CNT; i++)
		rc = add_rule(filter, &calls[i]);
	if (rc == 0)
		rc = path_calls_add_rules(filter, strict);
	if (rc == 0)
		rc = seccomp_export_bpf(filter, fd);
	seccomp_release(filter);
	errno = -rc;
	return rc == 0 ? 0 : -1;
}

static int
load_filter(const struct sock_fprog *program, unsigned long flags)
{
	/* The filter is no sandbox, and need not slow down speculation. */
	flags |= SECCOMP_FILTER_FLAG_SPEC_ALLOW;
	flags |= SECCOMP_FILTER_FLAG_NEW_LISTENER;
	return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags,
	    program);
}

/* libseccomp only compiles the filter: 2.5 cannot pass FILTER_WAIT_KILLABLE. */
int
filter_install(bool strict)
{
	struct sock_filter code[BPF_MAXINSNS];
	struct sock_fprog program = { .filter = code };
	int memory = memfd_create("filter", MFD_CLOEXEC);
	ssize_t len = -1;
	int listener;

	if (memory == -1)
		return -1;
	if (export_filter(memory, strict) == 0)
		len = pread(memory, code, sizeof(code), 0);
	close(memory);
	if (len == -1)
		return -1;
	program.len = (unsigned short)((size_t)len / sizeof(code[0]));
	/* With this flag, signals interrupt no call that is being noted. */
	listener = load_filter(&program, FILTER_WAIT_KILLABLE);
	if (listener == -1 && errno == EINVAL)
		listener = load_filter(&program, 0);
	/* The two processes take turns, which is quickest on one processor. */
	if (listener != -1)
		(void)ioctl(listener, IOCTL_SET_FLAGS, FLAG_SYNC_WAKE_UP);
	return listener;
}

int
filter_probe_support(void)
{
	struct sock_filter allow = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
	const struct sock_fprog program = { .len = 1, .filter = &allow };
	int listener;

	if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == -1)
		return -1;
	listener = load_filter(&program, 0);
	if (listener == -1)
		return -1;
	close(listener);
	return 0;
}
