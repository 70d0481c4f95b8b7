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
	bool onwards;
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
parse_fault(char *text, struct fault *f)
{
	char *op = strsep(&text, ":"), *nth = strsep(&text, ":");
	size_t len;

	if (nth == NULL || text == NULL || *op == '\0' ||
	    strlcpy(f->op, op, sizeof(f->op)) >= sizeof(f->op))
		return -1;
	len = strlen(nth);
	if (len > 0 && nth[len - 1] == '+') {
		nth[len - 1] = '\0';
		f->onwards = true;
	}
	if (num_u64(nth, 1, UINT64_MAX, &f->nth) == -1)
		return -1;
	for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
		if (strcmp(text, actions[i].name) == 0) {
			f->action = actions[i].action;
			f->errnum = actions[i].errnum;
			/* Interrupted for ever would be retried for ever. */
			return f->errnum == EINTR && f->onwards ? -1 : 0;
		}
	return -1;
}

static void
read_faults(void)
{
	const char *spec = secure_getenv("DSUTILS_FAULT");
	char copy[512], *rest = copy, *one;
	int result = ON;

	if (spec == NULL || *spec == '\0') {
		atomic_store(&state, OFF);
		return;
	}
	if (strlcpy(copy, spec, sizeof(copy)) >= sizeof(copy))
		result = BAD;
	while (result == ON && (one = strsep(&rest, ",")) != NULL) {
		if (faults_cnt == FAULTS_MAX ||
		    parse_fault(one, &faults[faults_cnt]) == -1)
			result = BAD;
		else
			faults_cnt++;
	}
	atomic_store(&state, result);
}

/* As a crash: nothing of this process runs after it. */
static _Noreturn void
die(void)
{
	(void)kill(getpid(), SIGKILL);
	for (;;)
		(void)pause();
}

static enum inject
fault_slow(const char *op)
{
	enum inject what = INJECT_NONE;
	int errnum = 0;

	(void)pthread_once(&once, read_faults);
	if (atomic_load(&state) == BAD) {
		errno = EINVAL;
		return INJECT_ERROR;
	}
	for (size_t i = 0; i < faults_cnt; i++) {
		struct fault *f = &faults[i];
		uint64_t n;

		if (strcmp(f->op, "any") != 0 && strcmp(f->op, op) != 0)
			continue;
		n = atomic_fetch_add(&f->calls, 1) + 1;
		if (what == INJECT_NONE &&
		    (n == f->nth || (f->onwards && n > f->nth))) {
			what = f->action;
			errnum = f->errnum;
		}
	}
	if (what == INJECT_KILL)
		die();
	if (what == INJECT_ERROR)
		errno = errnum;
	return what;
}

enum inject
fault_before(const char *op)
{
	if (__builtin_expect(atomic_load_explicit(&state,
	    memory_order_relaxed) == OFF, 1))
		return INJECT_NONE;
	return fault_slow(op);
}

int
fault_after(enum inject what, int rc)
{
	if (__builtin_expect(what == INJECT_KILLAFTER ||
	    what == INJECT_TORN, 0) && rc != -1)
		die();
	return rc;
}

const char *
fault_boot_id(void)
{
	return getenv("DSUTILS_BOOT_ID");
}

const char *
fault_fs_name(void)
{
	return getenv("DSUTILS_FS");
}
