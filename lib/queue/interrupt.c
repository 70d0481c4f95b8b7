/* interrupt: remember that a signal has asked the process to stop. */

#include <stdatomic.h>

#include "ops.h"

static atomic_bool interrupted;

void
queue_interrupt(void)
{
	interrupted = true;
}

bool
queue_interrupted(void)
{
	return interrupted;
}
