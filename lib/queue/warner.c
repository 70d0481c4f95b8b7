/* warner: where warnings go while no queue is open. */

#include "ops.h"

static queue_slow admin_warner;

void
queue_set_admin_warner(queue_slow warn)
{
	admin_warner = warn;
}

queue_slow
queue_admin_warner(void)
{
	return admin_warner;
}
