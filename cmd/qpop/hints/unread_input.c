/*
 * unread_input: detect a command that never reads its standard input.
 *
 * A command that opens /dev/stdin or maps its input leaves our offset alone,
 * but normally sets the file's access time.
 */

#include "unread_input.h"

#include <sys/stat.h>

#include <err.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/num.h"

static bool is_hint_due;
static bool has_excused_job;

void
unread_input_init(const struct options *options)
{
	is_hint_due = !options->argument && !options->quiet &&
	    isatty(STDERR_FILENO) && !usage_is_stdin_hint_needless(options);
}

bool
unread_input_watch(int input_fd)
{
	static const struct timespec never_read[2] = { { .tv_sec = 0 },
	    { .tv_nsec = UTIME_OMIT } };

	return is_hint_due && futimens(input_fd, never_read) == 0;
}

/*
 * A command that lacks its argument usually ends at once.  One job that takes
 * its time may need the message only as a signal to start.
 */
static bool
has_job_run_for_a_second(const struct stat *input)
{
	int64_t began_ns = input->st_mtim.tv_sec * NUM_NS_PER_S +
	    input->st_mtim.tv_nsec;

	return wall_now_ns() - began_ns >= NUM_NS_PER_S;
}

void
unread_input_hint_if_unread(int input_fd)
{
	struct stat st;

	if (!is_hint_due || fstat(input_fd, &st) == -1)
		return;
	if (st.st_size == 0 || st.st_atime != 0 ||
	    lseek(input_fd, 0, SEEK_CUR) != 0)
		return;
	if (!has_excused_job && has_job_run_for_a_second(&st)) {
		has_excused_job = true;
		return;
	}
	is_hint_due = false;
	warnx("hint: the command seems not to read its message from standard "
	    "input; -x or -e passes it as an argument");
}
