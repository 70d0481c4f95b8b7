/*
 * setup_error: say which step of making a host has failed, and what may help.
 */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

static const char *
suggest_remedy(int errnum)
{
	switch (errnum) {
	case EPERM: case EACCES: case EROFS: case ENOSYS:
		return "; on Ubuntu, sysctl "
		    "kernel.apparmor_restrict_unprivileged_userns=0; "
		    "in Docker, --privileged; never in a chroot; "
		    "see partsim-exec(1)";
	case ENOSPC:
		return "; raise the sysctls user.max_*_namespaces";
	default:
		return "";
	}
}

int
host_fail(struct host_error *error, const char *step)
{
	const char *advice = suggest_remedy(errno);

	error->status = advice[0] != '\0' ? EX_NOPERM : EX_OSERR;
	(void)snprintf(error->text, sizeof(error->text), "cannot %s: %s%s",
	    step, strerror(errno), advice);
	return -1;
}
