/* run: start a trial cluster, run the user's command or shell, and clean up. */

#include "run.h"

#include <sys/wait.h>

#include <err.h>
#include <paths.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/job.h"
#include "lib/raft/cluster_file.h"

#define GRACE_NS	(5 * NUM_NS_PER_S)

/* Wait until the job ends.  Return the signal that asked us to stop, or 0. */
static int
wait_for_job(struct job *job, int signals_fd)
{
	struct pollfd signals = { .fd = signals_fd, .events = POLLIN };
	struct job_signal received;
	int caught = 0;

	while (job_step(job) != JOB_ENDED) {
		(void)poll(&signals, 1, mono_left_ms(job_deadline(job)));
		while (job_signals_next(&received)) {
			/*
			 * A foreground command handles keys such as ^C itself.
			 */
			if (received.from_terminal && job_in_foreground(job))
				continue;
			caught = received.number;
			job_stop(job, &received);
		}
		if (job_was_stopped_for_tty(job))
			warnx("the command has " CHILD_NO_TERMINAL);
	}
	return caught;
}

/* Returns the command's status; *caught is the signal to die of, or 0. */
static int
run_command(char *const argv[], int *caught)
{
	struct job_plan plan = {
		.command = { .argv = argv,
		    .foreground = child_we_own_terminal() },
		.scope = JOB_ADOPTED_TREE,
		.grace_ns = GRACE_NS,
	};
	int signals_fd = job_signals_open(NULL);
	struct job *job;
	int status;

	if (signals_fd == -1)
		err(EX_OSERR, "cannot set up signal handling");
	cleaner_make_marker_inheritable();
	status = job_start(&job, &plan);
	if (status != EX_OK)
		err(status, "%s", argv[0]);
	cleaner_send_command_pid(job_pid(job));
	*caught = wait_for_job(job, signals_fd);

	/*
	 * End background processes now, while they can still release their
	 * locks.
	 */
	cleaner_send_command_pid(0);
	job_stop(job, NULL);
	(void)wait_for_job(job, signals_fd);
	status = job_wait_status(job);
	job_close(job);
	if (WIFSIGNALED(status) && WTERMSIG(status) == SIGINT)
		*caught = SIGINT;
	return child_shell_status(status);
}

static int
run_shell(const struct work_dir *work_dir, bool quiet, int *caught)
{
	static char default_shell[] = _PATH_BSHELL;
	char *argv[] = { getenv("SHELL"), NULL };

	if (argv[0] == NULL || argv[0][0] == '\0')
		argv[0] = default_shell;
	if (!quiet && isatty(STDIN_FILENO))
		warnx("a cluster runs in %s until you exit this shell",
		    work_dir->dir);
	return run_command(argv, caught);
}

static void
end_cluster(void)
{
	nodes_stop();
	cleaner_finish();
}

int
ctl_run(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static struct work_dir work_dir;
	int status, caught;

	(void)client;
	if (opt->count > CLUSTER_NODES_MAX)
		errx(EX_USAGE,
		    "a cluster can have at most %d nodes", CLUSTER_NODES_MAX);
	(void)signal(SIGCHLD, SIG_DFL);
	work_dir_open(&work_dir, opt->dir);
	cleaner_start(&work_dir);
	if (atexit(end_cluster) != 0 ||
	    setenv("RAFT_DIR", work_dir.dir, 1) == -1 ||
	    setenv("PARTSIM_NET", work_dir.dir, 1) == -1)
		err(EX_OSERR, NULL);
	nodes_start(&work_dir, opt);
	if (argc > 0)
		status = run_command(argv, &caught);
	else
		status = run_shell(&work_dir, opt->quiet, &caught);
	if (caught != 0) {
		end_cluster();
		exit_by_signal(caught);
	}
	return status;
}
