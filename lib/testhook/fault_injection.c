/*
 * fault_injection: read the test hooks from the environment, and count calls.
 */

#include "fault_injection.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/num.h"

#define FAULTS_MAX	8
#define OP_MAX		32

struct fault {
	char op[OP_MAX];
	uint64_t nth;
	bool repeats;
	enum inject action;
	int errnum;
	_Atomic uint64_t calls;
};

static const struct {
	const char *name;
	enum inject action;
	int errnum;
} actions[] = {
	{ "kill", INJECT_KILL, 0 },
	{ "killafter", INJECT_KILLAFTER, 0 },
	{ "torn", INJECT_TORN, 0 },
	{ "short", INJECT_SHORT, 0 },
	{ "EIO", INJECT_ERROR, EIO },
	{ "ENOSPC", INJECT_ERROR, ENOSPC },
	{ "EDQUOT", INJECT_ERROR, EDQUOT },
	{ "EROFS", INJECT_ERROR, EROFS },
	{ "EINTR", INJECT_ERROR, EINTR },
	{ "EOPNOTSUPP", INJECT_ERROR, EOPNOTSUPP },
};

enum { UNREAD, OFF, ON, BAD };

static struct fault faults[FAULTS_MAX];
static size_t faults_cnt;
static _Atomic int state = UNREAD;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static int
parse_fault(char *text, struct fault *fault)
{
	char *op = strsep(&text, ":"), *nth = strsep(&text, ":");
	size_t len;

	if (nth == NULL || text == NULL || *op == '\0' ||
	    strlcpy(fault->op, op, sizeof(fault->op)) >= sizeof(fault->op))
		return -1;
	len = strlen(nth);
	if (len > 0 && nth[len - 1] == '+') {
		nth[len - 1] = '\0';
		fault->repeats = true;
	}
	if (num_u64(nth, 1, UINT64_MAX, &fault->nth) == -1)
		return -1;
	for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
		if (strcmp(text, actions[i].name) == 0) {
			fault->action = actions[i].action;
			fault->errnum = actions[i].errnum;
			/*
			 * Refuse an EINTR that repeats, which would be retried
			 * for ever.
			 */
			return fault->errnum == EINTR && fault->repeats ?
			    -1 : 0;
		}
	return -1;
}

static void
read_faults(void)
{
	const char *spec = secure_getenv("DSUTILS_FAULT");
	char copy[512], *rest = copy, *item;
	int result = ON;

	if (spec == NULL || *spec == '\0') {
		atomic_store(&state, OFF);
		return;
	}
	if (strlcpy(copy, spec, sizeof(copy)) >= sizeof(copy))
		result = BAD;
	while (result == ON && (item = strsep(&rest, ",")) != NULL) {
		if (faults_cnt == FAULTS_MAX ||
		    parse_fault(item, &faults[faults_cnt]) == -1)
			result = BAD;
		else
			faults_cnt++;
	}
	atomic_store(&state, result);
}

/* Simulate a crash: no further code of this process runs. */
static _Noreturn void
kill_self(void)
{
	(void)kill(getpid(), SIGKILL);
	for (;;)
		(void)pause();
}

static enum inject
match_faults(const char *op)
{
	enum inject action = INJECT_NONE;
	int errnum = 0;

	(void)pthread_once(&once, read_faults);
	if (atomic_load(&state) == BAD) {
		errno = EINVAL;
		return INJECT_ERROR;
	}
	for (size_t i = 0; i < faults_cnt; i++) {
		struct fault *fault = &faults[i];
		uint64_t n;

		if (strcmp(fault->op, "any") != 0 && strcmp(fault->op, op) != 0)
			continue;
		n = atomic_fetch_add(&fault->calls, 1) + 1;
		if (action == INJECT_NONE &&
		    (n == fault->nth || (fault->repeats && n > fault->nth))) {
			action = fault->action;
			errnum = fault->errnum;
		}
	}
	if (action == INJECT_KILL)
		kill_self();
	if (action == INJECT_ERROR)
		errno = errnum;
	return action;
}

enum inject
fault_before(const char *op)
{
	if (__builtin_expect(atomic_load_explicit(&state,
	    memory_order_relaxed) == OFF, 1))
		return INJECT_NONE;
	return match_faults(op);
}

int
fault_maybe_kill_after(enum inject action, int rc)
{
	if (__builtin_expect(action == INJECT_KILLAFTER ||
	    action == INJECT_TORN, 0) && rc != -1)
		kill_self();
	return rc;
}

const char *
fault_get_fake_boot_id(void)
{
	return getenv("DSUTILS_BOOT_ID");
}

const char *
fault_get_fake_fs_type(void)
{
	return getenv("DSUTILS_FS");
}
