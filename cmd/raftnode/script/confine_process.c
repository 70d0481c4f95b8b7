/*
 * confine_process: restrict the Lua process with seccomp and resource limits,
 * in case a script escapes from the interpreter.
 */

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <errno.h>
#include <seccomp.h>
#include <signal.h>

#include "inside.h"

static bool
install_seccomp_filter(void)
{
	/* AddressSanitizer calls sigaltstack(2) at each error of Lua. */
	static const int harmless[] = { SCMP_SYS(brk), SCMP_SYS(munmap),
	    SCMP_SYS(mremap), SCMP_SYS(setitimer), SCMP_SYS(sigaltstack),
	    SCMP_SYS(exit_group) };
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
	int rc = 0;

	if (filter == NULL)
		return false;
	for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++)
		rc |= seccomp_rule_add(filter, SCMP_ACT_ALLOW, harmless[i], 0);
	rc |= seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(read), 1,
	    SCMP_A0(SCMP_CMP_EQ, STDIN_FILENO, 0));
	rc |= seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(write), 1,
	    SCMP_A0(SCMP_CMP_EQ, STDIN_FILENO, 0));
	rc |= seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(mmap), 1,
	    SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0));
	if (rc == 0)
		rc = seccomp_load(filter);
	seccomp_release(filter);
	return rc == 0;
}

static bool
lower_rlimit(int resource, rlim_t most)
{
	struct rlimit now;

	return getrlimit(resource, &now) == 0 && (now.rlim_max <= most ||
	    setrlimit(resource, &(struct rlimit){ most, most }) == 0);
}

bool
confine_process(void)
{
	sigset_t blocked;

	/*
	 * Block signals that are sent to the whole service, so that scripts can
	 * finish while the node shuts down.
	 */
	(void)sigemptyset(&blocked);
	(void)sigaddset(&blocked, SIGHUP);
	(void)sigaddset(&blocked, SIGINT);
	(void)sigaddset(&blocked, SIGTERM);
	(void)prctl(PR_SET_NAME, SCRIPT_PROCESS);
	closefrom(STDIN_FILENO + 1);
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
	if (!lower_rlimit(RLIMIT_AS, 8 * SCRIPT_MEMORY))
		return false;
#endif
	return sigprocmask(SIG_SETMASK, &blocked, NULL) == 0 &&
	    signal(SIGPROF, SIG_DFL) != SIG_ERR &&
	    prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
	    lower_rlimit(RLIMIT_CORE, 0) && install_seccomp_filter();
}
