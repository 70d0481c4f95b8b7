/* open_queue: open a queue and find its group, or exit with an error. */

#include "qctl.h"

#include <stdlib.h>

#include "lib/qcli/diagnostics.h"

void
exit_with_queue_error(const char *path, const char *what)
{
	exit(queue_report_error(path, what));
}

struct queue *
open_queue(const char *path, enum queue_mode mode)
{
	/*
	 * A static pointer keeps the queue reachable, so that an exit on an
	 * error is not reported as a leak.
	 */
	static struct queue *opened;

	if (queue_open(&opened, path, mode, queue_print_warning, path) == -1)
		exit_with_queue_error(path, NULL);
	return opened;
}

uint32_t
find_group_or_exit(struct queue *q, const char *path, const char *name)
{
	uint32_t group;

	if (queue_find_group(q, name == NULL ? "main" : name, &group) == -1)
		exit_with_queue_error(path, NULL);
	return group;
}
