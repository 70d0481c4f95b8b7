/*
 * up_and_run: "partsim up" and "partsim run", which run a net in the
 * foreground.
 */

#include <sys/resource.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "partsim.h"
#include "cmd/partsim/net/net.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/netctl/netctl.h"
#include "lib/os/durable_file.h"
#include "lib/proc/job.h"
#include "lib/service/ready.h"

/* The interval at which pending output is tried again. */
#define OUTPUT_RETRY_NS	(50 * NUM_NS_PER_MS)
/* A trace with more events is too large for ShiViz in a browser. */
#define TRACE_MANY	10000U
/* The time at shutdown for delivering the bytes in flight. */
#define DRAIN_NS	(2 * NUM_NS_PER_S)
#define SURVIVORS_NS	(2 * NUM_NS_PER_S)

static struct net *net;
static FILE *trace_file, *log_file, *pcap_file;
/* The log on standard error, for -v. */
static FILE *verbose_file;
static volatile sig_atomic_t caught;	/* The signal that ends us, or 0. */
static volatile sig_atomic_t continued;

/* While a command runs, job.h takes over all signals except SIGCONT. */
static void
on_signal(int sig)
{
	if (sig == SIGCONT)
		continued = 1;
	else
		caught = sig;
	if (net != NULL)
		net_wake(net);
}

/* SIGHUP stays ignored under nohup(1). */
static void
catch_ending_signals(void)
{
	struct sigaction sa = { .sa_handler = on_signal }, hup;

	sigemptyset(&sa.sa_mask);
	if (sigaction(SIGINT, &sa, NULL) == -1 ||
	    sigaction(SIGTERM, &sa, NULL) == -1 ||
	    sigaction(SIGHUP, NULL, &hup) == -1 ||
	    (hup.sa_handler != SIG_IGN && sigaction(SIGHUP, &sa, NULL) == -1))
		err(EX_OSERR, "cannot set up signal handling");
}

/* Call this after reading the scenario: SIGCONT would end the wait for it. */
static void
catch_continue_signal(void)
{
	struct sigaction sa = { .sa_handler = on_signal,
	    .sa_flags = SA_RESTART };

	sigemptyset(&sa.sa_mask);
	(void)sigaction(SIGCONT, &sa, NULL);
}

/* --- bringing it up ---------------------------------------------------- */

static const struct options *up_options;
/* The file that could not be opened. */
static const char *failed_output;

/* Would writing to `output` overwrite the file at path?  "-" is dash_fd. */
static bool
would_overwrite(const char *output, const char *path, int dash_fd)
{
	struct stat in, out;

	return path != NULL && output != NULL && stat(output, &out) == 0 &&
	    (strcmp(path, "-") == 0 ? fstat(dash_fd, &in) :
	    stat(path, &in)) == 0 && S_ISREG(in.st_mode) &&
	    in.st_dev == out.st_dev && in.st_ino == out.st_ino;
}

static int
open_output(const char *path, FILE **fp)
{
	FILE *f;
	int fd;

	failed_output = path;
	/* Two writers of one file have to share their position in it. */
	if (strcmp(path, "-") == 0 ||
	    would_overwrite(path, "-", STDOUT_FILENO)) {
		fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
	} else if (would_overwrite(path, "-", STDERR_FILENO)) {
		fd = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
	} else {
		if ((f = fsdur_fopen_private_output(path)) == NULL)
			return -1;
		fd = fcntl(fileno(f), F_DUPFD_CLOEXEC, 3);
		fclose(f);
	}
	if (fd == -1 || (*fp = output_open(fd)) == NULL)
		return -1;
	failed_output = NULL;
	return 0;
}

/* Opening an output truncates it, so it must not be the scenario's file. */
static void
refuse_overwriting_scenario(const char *scenario, const char *output)
{
	if (would_overwrite(output, scenario, STDIN_FILENO))
		errx(EX_USAGE, "%s: this file holds the scenario (-f) and would "
		    "be overwritten; write to another one", output);
}

static int
open_outputs(struct net_options *net_options)
{
	if (up_options->trace != NULL &&
	    open_output(up_options->trace, &trace_file) == -1)
		return -1;
	if (up_options->log != NULL &&
	    open_output(up_options->log, &log_file) == -1)
		return -1;
	if (up_options->pcap != NULL &&
	    open_output(up_options->pcap, &pcap_file) == -1)
		return -1;
	net_options->trace = trace_file;
	if (up_options->verbose)
		verbose_file = output_open(STDERR_FILENO);
	net_options->logs[0] = log_file;
	net_options->logs[1] = verbose_file;
	return 0;
}

static void
run_verb_ignoring_errors(const char *line)
{
	struct buf reply = { 0 };

	(void)net_run_command(net, line, &reply);
	buf_release(&reply);
}

/* Run "VERB NAME".  If that fails, close the net and exit. */
static void
run_verb_or_exit(const char *verb, const char *name)
{
	struct buf line = { 0 }, reply = { 0 };
	char *text;
	long status;

	if (buf_printf(&line, "%s%s%s", verb, name[0] != '\0' ? " " : "",
	    name) == -1 || buf_put_byte(&line, '\0') == -1)
		err(EX_OSERR, NULL);
	(void)net_run_command(net, (char *)line.data, &reply);
	if (reply.len > 4 && memcmp(reply.data, "err ", 4) == 0) {
		reply.data[reply.len - 1] = '\0';
		status = strtol((char *)reply.data + 4, &text, 10);
		net_close(net);
		errx((int)status, "%s", text + 1);
	}
	buf_release(&line);
	buf_release(&reply);
}

/* Create the nodes of -n, whose argument is a count or a list of names. */
static void
make_nodes(const char *nodes)
{
	char name[32], *list, *word, *next;
	uint64_t cnt;

	if (num_u64(nodes, 1, NETCTL_NODES_MAX, &cnt) == 0) {
		for (uint64_t i = 1; i <= cnt; i++) {
			(void)snprintf(name, sizeof(name), "n%u",
			    (unsigned int)i);
			run_verb_or_exit("node", name);
		}
		return;
	}
	if ((list = next = strdup(nodes)) == NULL)
		err(EX_OSERR, NULL);
	while ((word = strsep(&next, ",")) != NULL) {
		if (!netctl_is_node_name(word)) {
			net_close(net);
			errx(EX_USAGE, "-n %s: neither a number from 1 to 64 "
			    "nor names separated by commas", nodes);
		}
		run_verb_or_exit("node", word);
	}
	free(list);
}

/*
 * Do not wait here for the writer of a FIFO.  EAGAIN means that the file has a
 * lease (fcntl(2)); a blocking open waits for that.
 */
static int
open_scenario(const char *file)
{
	int fd;

	if (strcmp(file, "-") == 0)
		return dup(STDIN_FILENO);
	fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	return fd == -1 && errno == EAGAIN ? open(file, O_RDONLY | O_CLOEXEC) : fd;
}

static void
start_scenario(const char *file)
{
	char why[512];
	int fd, saved;

	if ((fd = open_scenario(file)) == -1) {
		saved = errno;
		net_close(net);
		errc(exit_status(saved), saved, "%s", file);
	}
	if (net_start_scenario(net, fd, file, why, sizeof(why)) == -1) {
		if (errno == EINTR && caught != 0) {
			warnx("%s: the net ended before the scenario was read",
			    file);
			return;
		}
		saved = errno;
		net_close(net);
		if (why[0] != '\0')
			errx(EX_DATAERR, "%s", why);
		errc(saved == EISDIR ? EX_NOINPUT : exit_status(saved), saved,
		    "%s", file);
	}
}

static void
make_hosts(const struct options *options)
{
	struct host_error error;

	if (would_overwrite(options->pcap, options->log, STDOUT_FILENO) ||
	    would_overwrite(options->pcap, options->trace, STDOUT_FILENO)) {
		net_close(net);
		errx(EX_USAGE, "%s: --pcap needs a file of its own",
		    options->pcap);
	}
	if (hosts_attach(net, options->private, pcap_file, &error) == -1) {
		net_close(net);
		errx(error.status, "--hosts: %s", error.text);
	}
}

static void
step_net(struct mono deadline)
{
	/*
	 * The shell's fg and bg continue our whole process group, which may
	 * include paused nodes.
	 */
	if (continued) {
		continued = 0;
		net_reapply_pauses(net);
	}
	if (outputs_write_pending())
		deadline = mono_earlier(deadline, mono_after(OUTPUT_RETRY_NS));
	if (net_step(net, deadline) == -1) {
		int saved = errno;

		net_close(net);
		errc(EX_OSERR, saved, "epoll");
	}
}

static void
bring_net_up(const struct options *options)
{
	struct net_options net_options = { .seed = options->seed,
	    .has_seed = options->has_seed, .buffer = options->buffer,
	    .log_json = options->json, .hosts = options->hosts,
	    .open_files = open_outputs };
	struct rlimit files;
	char seed[24];

	/* Each connection needs two descriptors, so raise the limit. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 &&
	    files.rlim_cur < files.rlim_max) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	up_options = options;
	/* A log of the same name would be taken for the missing scenario. */
	if (options->file != NULL && strcmp(options->file, "-") != 0 &&
	    access(options->file, F_OK) == -1)
		err(exit_status(errno), "%s", options->file);
	refuse_overwriting_scenario(options->file, options->log);
	refuse_overwriting_scenario(options->file, options->trace);
	refuse_overwriting_scenario(options->file, options->pcap);
	/* A failed write of the log must be an error, not a fatal signal. */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	if (net_open(&net, options->net, &net_options) == -1) {
		if (failed_output != NULL)
			err(exit_status_for_create(errno), "%s", failed_output);
		if (errno == EBUSY)
			errx(EX_TEMPFAIL, "%s: a net is up there already; "
			    "name another with -C, or end it with: "
			    "partsim -C %s quit", options->net,
			    quote_word(options->net));
		err(exit_status_for_create(errno), "%s", options->net);
	}
	/* Only now do both files exist. */
	if (would_overwrite(options->log, options->trace, STDOUT_FILENO)) {
		net_close(net);
		errx(EX_USAGE, "%s: the log (-l) and the trace (-t) would "
		    "overwrite each other; use two files", options->log);
	}
	if (options->log != NULL && options->trace != NULL &&
	    strcmp(options->log, "-") == 0 && strcmp(options->trace, "-") == 0)
		warnx("the log (-l) and the trace (-t) are mixed on standard "
		    "output; to use them, write one to a file");
	catch_ending_signals();
	if (options->hosts)
		make_hosts(options);
	(void)snprintf(seed, sizeof(seed), "%" PRIu64, options->seed);
	run_verb_or_exit("seed", seed);
	if (options->nodes != NULL)
		make_nodes(options->nodes);
	if (options->file != NULL)
		start_scenario(options->file);
	catch_continue_signal();
	/* The first links of a scenario must listen before the net is ready. */
	while (caught == 0 && net_is_resolving(net))
		step_net(MONO_NEVER);
}

/* Close a log, trace or capture.  If it is incomplete, warn and return 74. */
static int
close_output(FILE *f, const char *path, bool gap)
{
	bool bad = gap || (f != NULL && ferror(f));

	if (f == NULL || (fclose(f) == 0 && !bad))
		return EX_OK;
	warnx("%s: not all of it could be written", path);
	return EX_IOERR;
}

/*
 * Warn if lines of the scenario have not run, since their checks are missing.
 */
static void
warn_unfinished_scenario(const struct options *options, const char *what)
{
	uint64_t line = net_find_unfinished_line(net);

	if (line > 0)
		warnx("%s:%" PRIu64 ": the %s ended before this line was done",
		    options->file, line, what);
}

/* If the scenario has failed, print why and return its status; otherwise 0. */
static int
report_scenario_failure(void)
{
	const char *why;
	int status;

	why = net_scenario_failure(net, &status);
	if (status != EX_OK)
		warnx("%s", why);
	if (status == EX_NO || status == EX_TEMPFAIL)
		warnx("again with -s %" PRIu64, net_seed(net));
	return status;
}

/*
 * Shut the net down.  Return status, or if that is 0, any error in writing the
 * output files.
 */
static int
take_net_down(const struct options *options, int status)
{
	struct net *closing = net;
	bool log_gap, trace_gap;
	int rc;

	/* A handler would interrupt the wait for a slow reader. */
	(void)signal(SIGCONT, SIG_DFL);
	net_drain(closing, mono_after(DRAIN_NS));
	if (net_count_trace_events(closing) > TRACE_MANY)
		warnx("%s: %" PRIu64 " events are too many for ShiViz; give it "
		    "the beginning: head -n %u %s", options->trace,
		    net_count_trace_events(closing), TRACE_MANY,
		    options->trace);
	log_gap = net_log_has_gap(closing);
	trace_gap = net_trace_has_gap(closing);
	/* The signal handler must not use a freed net. */
	net = NULL;
	net_close(closing);
	rc = close_output(trace_file, options->trace, trace_gap);
	status = status != EX_OK ? status : rc;
	rc = close_output(pcap_file, options->pcap, false);
	status = status != EX_OK ? status : rc;
	rc = close_output(log_file, options->log, log_gap);
	if (verbose_file != NULL)
		(void)fclose(verbose_file);
	return status != EX_OK ? status : rc;
}

int
partsim_up(const struct options *options)
{
	int status;

	bring_net_up(options);
	if (caught == 0 && net_state(net) != NET_FAILED)
		ready_announce(options->quiet, options->ready_fd);
	while (caught == 0 && net_state(net) != NET_QUIT &&
	    net_state(net) != NET_FAILED)
		step_net(MONO_NEVER);
	ready_notify_systemd("STOPPING=1");
	if ((caught == 0 || caught == SIGTERM) &&
	    net_state(net) != NET_FAILED)
		warn_unfinished_scenario(options, "net");
	status = take_net_down(options, report_scenario_failure());
	if (caught != 0 && caught != SIGTERM)
		exit_by_signal((int)caught);
	return status;
}

/* --- around a command -------------------------------------------------- */

/* The directory of a temporary net, or "" if the user named the net. */
static char temporary_dir[PATH_MAX];

static void
remove_temporary_dir(void)
{
	if (temporary_dir[0] != '\0')
		(void)rmdir(temporary_dir);
}

static _Noreturn void
end_by_signal(void)
{
	remove_temporary_dir();
	exit_by_signal((int)caught);
}

const char *
partsim_make_temporary_net(void)
{
	static char path[sizeof(temporary_dir) + sizeof("/net")];
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(temporary_dir, sizeof(temporary_dir),
	    "%s/partsim.XXXXXX", tmp != NULL && tmp[0] == '/' ? tmp : "/tmp");
	if (mkdtemp(temporary_dir) == NULL)
		err(EX_CANTCREAT, "%s", temporary_dir);
	if (atexit(remove_temporary_dir) != 0)
		err(EX_OSERR, NULL);
	(void)snprintf(path, sizeof(path), "%s/net", temporary_dir);
	return path;
}

/*
 * Like job_start(), but run the command on the clients' host, by "partsim exec
 * ?".
 */
static int
start_on_client_host(struct job **jobp, struct job_plan plan)
{
	static char words[][8] = { "partsim", "exec", "?", "--" };
	size_t cnt = sizeof(words) / sizeof(words[0]), argc = 0;
	char **argv;
	int status;

	while (plan.command.argv[argc] != NULL)
		argc++;
	if ((argv = calloc(cnt + argc + 1, sizeof(*argv))) == NULL)
		return EX_OSERR;
	for (size_t i = 0; i < cnt + argc; i++)
		argv[i] = i < cnt ? words[i] : plan.command.argv[i - cnt];
	plan.command.argv = argv;
	plan.command.path = "/proc/self/exe";
	status = job_start(jobp, &plan);
	free(argv);
	return status;
}

/* Start the command, or take the net down and end the program. */
static struct job *
start_command(const struct options *options, char *argv[])
{
	struct job_plan plan = {
		.command = { .argv = argv,
		    .foreground = child_we_own_terminal() },
		.scope = JOB_PROCESS_GROUP,
	};
	int signals_fd = job_signals_open(NULL);
	struct job *job = NULL;
	int status, errnum;

	/*
	 * Adopt orphans: the kernel sends SIGHUP to a process group that
	 * becomes orphaned while it has a paused process.
	 */
	(void)child_become_subreaper();
	fflush(NULL);
	if (caught != 0 || signals_fd == -1 ||
	    net_wake_on_fd(net, signals_fd) == -1)
		status = EX_OSERR;
	else if (options->hosts)
		status = start_on_client_host(&job, plan);
	else
		status = job_start(&job, &plan);
	if (status == EX_OK)
		return job;
	errnum = errno;
	job_signals_close();
	(void)take_net_down(options, EX_OK);
	if (caught != 0)
		end_by_signal();
	errc(status, errnum, "%s", argv[0]);
}

/* Pass our signals on to the command; returns whether there were any. */
static bool
forward_signals(struct job *job)
{
	struct job_signal received;
	bool forwarded = false;

	while (job_signals_next(&received)) {
		/* A command that has the terminal decides what a key means. */
		if (received.from_terminal && job_in_foreground(job))
			continue;
		caught = received.number;
		job_forward_signal(job, &received);
		forwarded = true;
	}
	if (job_was_stopped_for_tty(job))
		warnx("the command has " CHILD_NO_TERMINAL);
	return forwarded;
}

/*
 * A script dies of a signal at once, while the programs in its process group
 * may still need the net, as lincheck does for its report.
 */
static void
run_net_until_group_exits(struct job *job, pid_t group)
{
	struct mono give_up_at = mono_after(SURVIVORS_NS);

	while (kill(-group, 0) == 0 && !mono_passed(give_up_at) &&
	    net_state(net) != NET_QUIT) {
		step_net(give_up_at);
		if (net_was_woken(net) && forward_signals(job))
			return;
	}
}

/*
 * Wait for a command that has outlived its net.  caught_before is the value
 * that caught had before the net was taken down.
 */
static void
wait_for_command(struct job *job, int caught_before)
{
	struct pollfd signals = { job_signals_open(NULL), POLLIN, 0 };

	if (signals.fd == -1)
		err(EX_OSERR, "cannot set up signal handling");
	if (caught != caught_before)
		job_forward_signal(job,
		    &(struct job_signal){ .number = caught });
	while (job_step(job) != JOB_ENDED) {
		(void)poll(&signals, 1, -1);
		(void)forward_signals(job);
	}
}

int
partsim_run(const struct options *options, char *argv[])
{
	int status, caught_before, failed = EX_OK;
	struct job *job;
	pid_t group;
	bool quit;

	if (setenv("PARTSIM_NET", options->net, 1) == -1)
		err(EX_OSERR, NULL);
	bring_net_up(options);
	job = start_command(options, argv);
	group = job_pid(job);
	for (;;) {
		if (failed == EX_OK &&
		    (failed = report_scenario_failure()) != EX_OK) {
			/*
			 * End all faults, or the command might wait for ever.
			 */
			run_verb_ignoring_errors("stop");
			run_verb_ignoring_errors("resume all");
			run_verb_ignoring_errors("heal");
			run_verb_ignoring_errors("clear");
		}
		quit = net_state(net) == NET_QUIT;
		if (quit || job_step(job) == JOB_ENDED)
			break;
		step_net(MONO_NEVER);
		/* A forwarded signal has also continued the paused nodes. */
		if (net_was_woken(net) && forward_signals(job))
			run_verb_ignoring_errors("resume all");
	}
	if (caught != 0) {
		run_net_until_group_exits(job, group);
		quit = net_state(net) == NET_QUIT;
	}
	if (failed == EX_OK && caught == 0)
		warn_unfinished_scenario(options, quit ? "net" : "command");
	if (failed == EX_OK && !quit)
		run_verb_ignoring_errors("heal");
	caught_before = caught;
	job_signals_close();	/* Signals must interrupt take_net_down(). */
	failed = take_net_down(options, failed);
	if (job_step(job) != JOB_ENDED)
		wait_for_command(job, caught_before);
	status = job_wait_status(job);
	job_close(job);
	if (caught != 0)
		end_by_signal();
	status = child_shell_status(status);
	return status != 0 ? status : failed;
}
