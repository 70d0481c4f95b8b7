/*
 * partsim_disk_names_test: a strict disk takes no slow call for one that has
 * failed.
 */

#include "cmd/partsim/disk/unsynced_names.h"

#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <time.h>

#include "tap.h"

#define SLOW_CALL_CLOCKS	(CLOCKS_PER_SEC / 10)

/*
 * ext4 computes for long in the rename of a large file.  /proc says "running"
 * of such a thread, as it does of this one.
 */
static _Noreturn void
rename_slowly(const struct names_call *call)
{
	while (clock() < SLOW_CALL_CLOCKS)
		;
	_exit(syscall(SYS_renameat2, (long)AT_FDCWD, call->old_path,
	    (long)AT_FDCWD, call->path, 0L) != 0);
}

int
main(void)
{
	struct names_call call = { .action = NAMES_RENAME, .path = "./new",
	    .old_path = "./old", .made.number = SYS_renameat2 };
	struct names_report report;
	char directory[PATH_MAX];
	struct names *names;
	struct undo *undo;
	atomic_bool *is_awake;
	int status = -1;

	is_awake = mmap(NULL, sizeof(*is_awake), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (is_awake == MAP_FAILED)
		tap_bail("mmap");
	if (realpath(tap_tmpdir(), directory) == NULL ||
	    chdir(directory) == -1 || mkdir("old", 0700) == -1)
		tap_bail("the disk");
	undo = undo_open(directory);
	names = undo != NULL ? names_open(undo) : NULL;
	if (names == NULL)
		tap_bail("names_open");
	call.made.arguments[0] = (uint64_t)AT_FDCWD;
	call.made.arguments[1] = (uintptr_t)call.old_path;
	call.made.arguments[2] = (uint64_t)AT_FDCWD;
	call.made.thread = fork();
	if (call.made.thread == -1)
		tap_bail("fork");
	if (call.made.thread == 0) {
		(void)kill(getpid(), SIGSTOP);
		*is_awake = true;
		rename_slowly(&call);
	}

	(void)waitpid(call.made.thread, NULL, WUNTRACED);
	names_begin_change(names, &call);
	(void)kill(call.made.thread, SIGCONT);
	/* Until the child runs, /proc may show it in another call, kill(). */
	while (!*is_awake)
		(void)sched_yield();
	names_await_pending(names);
	(void)waitpid(call.made.thread, &status, 0);
	is_int(status, 0, "the rename succeeds");
	names_undo(names, &report);
	ok(report.renamed.files == 1 || report.gap == NAMES_UNSEEN,
	    "a slow rename is undone, or is reported as kept");
	names_close(names);
	undo_close(undo);
	return tap_end();
}
