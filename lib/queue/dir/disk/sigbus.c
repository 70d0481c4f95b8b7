/* sigbus: turn a failed store into a control page into an error message. */

#include "sigbus.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

/*
 * The signal handler may take this mutex, because no thread touches a control
 * page while it holds the mutex.
 */
static pthread_mutex_t watched_lock = PTHREAD_MUTEX_INITIALIZER;
static struct disk *watched;

void
sigbus_watch_page(struct disk *disk)
{
	pthread_mutex_lock(&watched_lock);
	disk->next_watched = watched;
	watched = disk;
	pthread_mutex_unlock(&watched_lock);
}

void
sigbus_unwatch_page(struct disk *disk)
{
	struct disk **link = &watched;

	pthread_mutex_lock(&watched_lock);
	while (*link != NULL && *link != disk)
		link = &(*link)->next_watched;
	if (*link != NULL)
		*link = disk->next_watched;
	pthread_mutex_unlock(&watched_lock);
}

static void
print_text(const char *text)
{
	(void)!write(STDERR_FILENO, text, strlen(text));
}

static _Noreturn void
report_and_exit(const struct disk *disk)
{
	print_text(getprogname());
	print_text(": ");
	print_text(disk->files.path);
	if (!fs_nearly_full(&disk->files)) {
		print_text("/control: Input/output error\n");
		_exit(EX_IOERR);
	}
	print_text("/control: No space left on device\n");
	/* Status 75 would promise that unconfirmed messages were not stored. */
	_exit(disk->has_pushed ? EX_IOERR : EX_TEMPFAIL);
}

void
sigbus_exit_if_watched(const void *address)
{
	const struct disk *disk;

	pthread_mutex_lock(&watched_lock);
	for (disk = watched; disk != NULL; disk = disk->next_watched) {
		uintptr_t start = (uintptr_t)disk->page.ctl;

		if ((uintptr_t)address - start < CONTROL_SIZE)
			report_and_exit(disk);
	}
	pthread_mutex_unlock(&watched_lock);
}
