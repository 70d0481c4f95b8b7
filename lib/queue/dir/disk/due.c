/*
 * due: has the time of a message come?
 *
 * A duration that was asked for must not grow when the wall clock is set back.
 * So it is counted on a clock that goes on as the wall clock went when the
 * control page was made, or is ahead of that.  A time of day follows the wall
 * clock.  The mark in due_ns tells them apart (queue_due); released
 * versions leave none, and their times follow the wall clock, too.
 */

#include "due.h"

#include "boot_check.h"
#include "lib/base/num.h"
#include "lib/queue/ops.h"

struct now
due_now(const struct disk *disk)
{
	uint64_t steady = boot_wall_ns(disk);
	struct now now = { .wall = (uint64_t)wall_now_ns() };

	/*
	 * The two clocks are not read at the same instant.  In this order, a pause
	 * between them does not look like a wall clock that was set back.
	 */
	now.steady = steady > now.wall + NUM_NS_PER_MS ? steady : now.wall;
	return now;
}

bool
due_passed(const struct now *now, uint64_t due_ns)
{
	bool lasts = (int64_t)due_ns % QUEUE_DUE_UNIT == QUEUE_DUE_MARK;

	return due_ns <= (lasts ? now->steady : now->wall);
}

int64_t
due_as_past(const struct now *now, int64_t time_ns)
{
	if (time_ns <= (int64_t)now->wall)
		return time_ns;
	return time_ns - (int64_t)(now->steady - now->wall);
}

int64_t
due_limit_to_now(const struct disk *disk, int64_t due_ns)
{
	struct now now;

	if (due_ns == 0)
		return 0;
	now = due_now(disk);
	return due_passed(&now, (uint64_t)due_ns) ? due_ns : (int64_t)now.wall;
}
