/*
 * due_clock: compare the due times of delayed messages with the right clock.
 *
 * A delay such as "5m" must not grow when the wall clock is set back.  It is
 * therefore measured on a steady clock, which is the later of the wall clock
 * and boot_steady_wall_ns().  A time of day follows the wall clock.
 * queue_due_after() marks a delay in the low bits of due_ns.  Old releases set
 * no mark, so all their times follow the wall clock.
 */

#include "due_clock.h"

#include "detect_reboot.h"
#include "lib/base/num.h"
#include "lib/queue/ops.h"

struct now
due_read_clocks(const struct disk *disk)
{
	uint64_t steady = boot_steady_wall_ns(disk);
	struct now now = { .wall = (uint64_t)wall_now_ns() };

	/*
	 * The steady clock is read first, so that a pause between the two reads
	 * does not look like a wall clock that was set back.
	 */
	now.steady = steady > now.wall + NUM_NS_PER_MS ? steady : now.wall;
	return now;
}

bool
due_passed(const struct now *now, uint64_t due_ns)
{
	bool is_delay = (int64_t)due_ns % QUEUE_DUE_UNIT == QUEUE_DUE_MARK;

	return due_ns <= (is_delay ? now->steady : now->wall);
}

int64_t
due_undo_clock_setback(const struct now *now, int64_t time_ns)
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
	now = due_read_clocks(disk);
	return due_passed(&now, (uint64_t)due_ns) ? due_ns : (int64_t)now.wall;
}
