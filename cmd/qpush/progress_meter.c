/*
 * progress_meter: show a progress line with the count, the rate and the time
 * left.
 */

#include <sys/stat.h>

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/num.h"
#include "lib/chain/confirm_stored_input.h"
#include "lib/cli/progress.h"

#define DRAW_GAP_NS	(200 * NUM_NS_PER_MS)

static struct {
	uint64_t input_size;		/* This is 0 if the size is unknown. */
	struct mono began_at;
} meter;

void
meter_start(int input_fd)
{
	struct stat st;

	/* A progress line would erase what the user is typing. */
	if (isatty(input_fd))
		return;
	progress_enable(DRAW_GAP_NS);
	meter.began_at = mono_now();
	if (fstat(input_fd, &st) == 0 && S_ISREG(st.st_mode))
		meter.input_size = (uint64_t)st.st_size;
}

void
meter_show(uint64_t stored, uint64_t bytes_read)
{
	char rest[PROGRESS_TEXT_MAX] = "";
	double seconds;

	/*
	 * If the input comes from qpop, leave the terminal to qpop and its
	 * commands.
	 */
	if (!progress_is_due() || confirm_is_wanted())
		return;
	seconds = (double)(mono_now().ns - meter.began_at.ns) / 1e9;
	if (bytes_read > 0 && meter.input_size > bytes_read) {
		double share = (double)bytes_read / (double)meter.input_size;

		(void)snprintf(rest, sizeof(rest), ", %.0f%%, %.0f s left",
		    100 * share, seconds / share - seconds);
	}
	progress_show("qpush: %" PRIu64 " stored, %.0f/s%s", stored,
	    (double)stored / seconds, rest);
}
