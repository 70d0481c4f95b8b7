/* up: the net in the foreground, alone or around a command. */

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

#define AGAIN_NS	(50 * NUM_NS_PER_MS)	/* a reader may read again */
#define TRACE_MANY	10000U			/* for a browser */
#define DRAIN_NS	(2 * NUM_NS_PER_S)	/* for what is under way */
#define SURVIVORS_NS	(2 * NUM_NS_PER_S)

static struct net *net;
static FILE *trace_file, *log_file, *pcap_file;
static FILE *said;			/* -v */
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

static void
catch_ending_signals(void)
{
	struct sigaction sa = { .sa_handler = on_signal }, hup;

	sigemptyset(&sa.sa_mask);
	if (sigaction(SIGINT, &sa, NULL) == -1 ||
	    sigaction(SIGTERM, &sa, NULL) == -1 ||
	    sigaction(SIGHUP, NULL, &hup) == -1 ||
	    /* nohup(1) */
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

static const struct options *opts;
static const char *unopened;		/* the output that cannot be made */

/* Would writing to `output` overwrite the file at path?  "-" is dash_fd. */
static bool
overwrites(const char *output, const char *path, int dash_fd)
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

	unopened = path;
	/* Two writers of one file have to share their position in it. */
	if (strcmp(path, "-") == 0 || overwrites(path, "-", STDOUT_FILENO)) {
		fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
	} else if (overwrites(path, "-", STDERR_FILENO)) {
		fd = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
	} else {
		if ((f = fsdur_output(path)) == NULL)
			return -1;
		fd = fcntl(fileno(f), F_DUPFD_CLOEXEC, 3);
		fclose(f);
	}
	if (fd == -1 || (*fp = output_open(fd)) == NULL)
		return -1;
	unopened = NULL;
	return 0;
}

/* What is written empties its file first: not that of the scenario. */
static void
spare_scenario(const char *scenario, const char *output)
{
	if (overwrites(output, scenario, STDIN_FILENO))
		errx(EX_USAGE, "%s: this file holds the scenario (-f) and would "
		    "be overwritten; write to another one", output);
}

static int
open_outputs(struct net_options *lo)
{
	if (opts->trace != NULL && open_output(opts->trace, &trace_file) == -1)
		return -1;
	if (opts->log != NULL && open_output(opts->log, &log_file) == -1)
		return -1;
	if (opts->pcap != NULL && open_output(opts->pcap, &pcap_file) == -1)
		return -1;
	lo->trace = trace_file;
	if (opts->verbose)
		said = output_open(STDERR_FILENO);
	lo->logs[0] = log_file;
	lo->logs[1] = said;
	return 0;
}

/* One line of ours to the net, however it goes. */
static void
ask(const char *line)
{
	struct buf reply = { 0 };

	(void)net_run_command(net, line, &reply);
	buf_release(&reply);
}

/* One word of ours to the net; it must go well. */
static void
tell(const char *verb, const char *name)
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

/* -n 3, or -n a,b,c. */
static void
make_nodes(const char *nodes)
{
	char name[32], *list, *word, *next;
	uint64_t cnt;

	if (num_u64(nodes, 1, 64, &cnt) == 0) {
		for (uint64_t i = 1; i <= cnt; i++) {
			(void)snprintf(name, sizeof(name), "n%u",
			    (unsigned int)i);
			tell("node", name);
		}
		return;
	}
	if ((list = next = strdup(nodes)) == NULL)
		err(EX_OSERR, NULL);
	while ((word = strsep(&next, ",")) != NULL) {
		if (!netctl_name_ok(word)) {
			net_close(net);
			errx(EX_USAGE, "-n %s: neither a number from 1 to 64 "
			    "nor names separated by commas", nodes);
		}
		tell("node", word);
	}
	free(list);
}

/* The writer of a FIFO is waited for later; the holder of a lease, here. */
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
	if (net_scenario(net, fd, file, why, sizeof(why)) == -1) {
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
make_hosts(const struct options *o)
{
	struct host_error e;

	if (overwrites(o->pcap, o->log, STDOUT_FILENO) ||
	    overwrites(o->pcap, o->trace, STDOUT_FILENO)) {
		net_close(net);
		errx(EX_USAGE, "%s: --pcap needs a file of its own", o->pcap);
	}
	if (hosts_attach(net, o->private, pcap_file, &e) == -1) {
		net_close(net);
		errx(e.status, "--hosts: %s", e.text);
	}
}

static void
step(struct mono deadline)
{
	/* fg and bg continue the whole job, which may include paused nodes. */
	if (continued) {
		continued = 0;
		net_pause_again(net);
	}
	if (outputs_write_pending())
		deadline = mono_earlier(deadline, mono_after(AGAIN_NS));
	if (net_step(net, deadline) == -1) {
		int saved = errno;

		net_close(net);
		errc(EX_OSERR, saved, "epoll");
	}
}

static void
bring_up(const struct options *o)
{
	struct net_options lo = { .seed = o->seed, .has_seed = o->has_seed,
	    .buffer = o->buffer, .log_json = o->json,
	    .hosts = o->hosts, .open_files = open_outputs };
	struct rlimit rl;
	char seed[24];

	/* Two descriptors a connection; the default is made for less. */
	if (getrlimit(RLIMIT_NOFILE, &rl) == 0 && rl.rlim_cur < rl.rlim_max) {
		rl.rlim_cur = rl.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &rl);
	}
	opts = o;
	/* A log of the same name would be taken for the missing scenario. */
	if (o->file != NULL && strcmp(o->file, "-") != 0 &&
	    access(o->file, F_OK) == -1)
		err(exit_status(errno), "%s", o->file);
	spare_scenario(o->file, o->log);
	spare_scenario(o->file, o->trace);
	spare_scenario(o->file, o->pcap);
	/* A write that fails is an error, from the first line of the log on. */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	if (net_open(&net, o->net, &lo) == -1) {
		if (unopened != NULL)
			err(exit_status_made(errno), "%s", unopened);
		if (errno == EBUSY)
			errx(EX_TEMPFAIL, "%s: a net is up there already; "
			    "name another with -C, or end it with: "
			    "partsim -C %s quit", o->net, quote_word(o->net));
		err(exit_status_made(errno), "%s", o->net);
	}
	/* Only now do both files exist. */
	if (overwrites(o->log, o->trace, STDOUT_FILENO)) {
		net_close(net);
		errx(EX_USAGE, "%s: the log (-l) and the trace (-t) would "
		    "overwrite each other; use two files", o->log);
	}
	if (o->log != NULL && o->trace != NULL && strcmp(o->log, "-") == 0 &&
	    strcmp(o->trace, "-") == 0)
		warnx("the log (-l) and the trace (-t) are mixed on standard "
		    "output; to use them, write one to a file");
	catch_ending_signals();
	if (o->hosts)
		make_hosts(o);
	(void)snprintf(seed, sizeof(seed), "%" PRIu64, o->seed);
	tell("seed", seed);
	if (o->nodes != NULL)
		make_nodes(o->nodes);
	if (o->file != NULL)
		start_scenario(o->file);
	catch_continue_signal();
	/* The first links of a scenario must listen before the net is ready. */
	while (caught == 0 && net_is_resolving(net))
		step(MONO_NEVER);
}

/* A trace or a log that is not whole must not pass for one. */
static int
close_output(FILE *f, const char *path, bool gap)
{
	bool bad = gap || (f != NULL && ferror(f));

	if (f == NULL || (fclose(f) == 0 && !bad))
		return EX_OK;
	warnx("%s: not all of it could be written", path);
	return EX_IOERR;
}

/* What was to come in the scenario has not been checked. */
static void
warn_unfinished(const struct options *o, const char *what)
{
	uint64_t line = net_find_unfinished_line(net);

	if (line > 0)
		warnx("%s:%" PRIu64 ": the %s ended before this line was done",
		    o->file, line, what);
}

/* Say why the scenario has failed: its status, or 0. */
static int
say_failure(void)
{
	const char *why;
	int status;

	why = net_failure(net, &status);
	if (status != EX_OK)
		warnx("%s", why);
	if (status == EX_NO || status == EX_TEMPFAIL)
		warnx("again with -s %" PRIu64, net_seed(net));
	return status;
}

/* Take it down; the status so far, or what is wrong with its files. */
static int
take_down(const struct options *o, int status)
{
	struct net *n = net;
	bool log_gap, trace_gap;
	int rc;

	(void)signal(SIGCONT, SIG_DFL);	/* it would end the wait for a reader */
	net_drain(n, mono_after(DRAIN_NS));
	if (net_count_trace_events(n) > TRACE_MANY)
		warnx("%s: %" PRIu64 " events are too many for ShiViz; give it "
		    "the beginning: head -n %u %s", o->trace,
		    net_count_trace_events(n), TRACE_MANY, o->trace);
	log_gap = net_log_has_gap(n);
	trace_gap = net_trace_has_gap(n);
	net = NULL;			/* a signal may come at any time */
	net_close(n);
	rc = close_output(trace_file, o->trace, trace_gap);
	status = status != EX_OK ? status : rc;
	rc = close_output(pcap_file, o->pcap, false);
	status = status != EX_OK ? status : rc;
	rc = close_output(log_file, o->log, log_gap);
	if (said != NULL)
		(void)fclose(said);
	return status != EX_OK ? status : rc;
}

int
partsim_up(const struct options *o)
{
	int status;

	bring_up(o);
	if (caught == 0 && net_state(net) != NET_FAILED)
		ready_say(o->quiet, o->ready_fd);
	while (caught == 0 && net_state(net) != NET_QUIT &&
	    net_state(net) != NET_FAILED)
		step(MONO_NEVER);
	ready_notify("STOPPING=1");
	if ((caught == 0 || caught == SIGTERM) &&
	    net_state(net) != NET_FAILED)
		warn_unfinished(o, "net");
	status = take_down(o, say_failure());
	if (caught != 0 && caught != SIGTERM)
		exit_by_signal((int)caught);
	return status;
}

/* --- around a command -------------------------------------------------- */

static char own[PATH_MAX];		/* "" for a directory of the user's */

static void
remove_own(void)
{
	if (own[0] != '\0')
		(void)rmdir(own);
}

static _Noreturn void
end_by_signal(void)
{
	remove_own();
	exit_by_signal((int)caught);
}

const char *
partsim_make_temporary_net(void)
{
	static char path[sizeof(own) + sizeof("/net")];
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(own, sizeof(own), "%s/partsim.XXXXXX",
	    tmp != NULL && tmp[0] == '/' ? tmp : "/tmp");
	if (mkdtemp(own) == NULL)
		err(EX_CANTCREAT, "%s", own);
	if (atexit(remove_own) != 0)
		err(EX_OSERR, NULL);
	(void)snprintf(path, sizeof(path), "%s/net", own);
	return path;
}

/* As job_start(), by way of "partsim exec ?", which becomes the command. */
static int
start_as_client(struct job **jobp, struct job_plan plan)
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
start_command(const struct options *o, char *argv[])
{
	struct job_plan plan = {
		.command = { .argv = argv, .foreground = child_foreground() },
		.scope = JOB_PROCESS_GROUP,
	};
	int signals_fd = job_signals_open(NULL);
	struct job *job = NULL;
	int status, errnum;

	/* The kernel hangs up on an orphaned group that has a paused node. */
	(void)child_adopt();
	fflush(NULL);
	if (caught != 0 || signals_fd == -1 ||
	    net_wake_on(net, signals_fd) == -1)
		status = EX_OSERR;
	else if (o->hosts)
		status = start_as_client(&job, plan);
	else
		status = job_start(&job, &plan);
	if (status == EX_OK)
		return job;
	errnum = errno;
	job_signals_close();
	(void)take_down(o, EX_OK);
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
		job_forward(job, &received);
		forwarded = true;
	}
	if (job_wants_terminal(job))
		warnx("the command has " CHILD_NO_TERMINAL);
	return forwarded;
}

/*
 * A script dies of a signal at once, while the programs in its process group
 * may still need the net, as lincheck does for its report.
 */
static void
serve_survivors(struct job *job, pid_t group)
{
	struct mono give_up_at = mono_after(SURVIVORS_NS);

	while (kill(-group, 0) == 0 && !mono_passed(give_up_at) &&
	    net_state(net) != NET_QUIT) {
		step(give_up_at);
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
		job_forward(job, &(struct job_signal){ .number = caught });
	while (job_step(job) != JOB_ENDED) {
		(void)poll(&signals, 1, -1);
		(void)forward_signals(job);
	}
}

int
partsim_run(const struct options *o, char *argv[])
{
	int status, caught_before, failed = EX_OK;
	struct job *job;
	pid_t group;
	bool quit;

	if (setenv("PARTSIM_NET", o->net, 1) == -1)
		err(EX_OSERR, NULL);
	bring_up(o);
	job = start_command(o, argv);
	group = job_pid(job);
	for (;;) {
		if (failed == EX_OK && (failed = say_failure()) != EX_OK) {
			/* The command may wait for what is broken. */
			ask("stop");
			ask("resume all");
			ask("heal");
			ask("clear");
		}
		quit = net_state(net) == NET_QUIT;
		if (quit || job_step(job) == JOB_ENDED)
			break;
		step(MONO_NEVER);
		/* A forwarded signal has also continued the paused nodes. */
		if (net_was_woken(net) && forward_signals(job))
			ask("resume all");
	}
	if (caught != 0) {
		serve_survivors(job, group);
		quit = net_state(net) == NET_QUIT;
	}
	if (failed == EX_OK && caught == 0)
		warn_unfinished(o, quit ? "net" : "command");
	if (failed == EX_OK && !quit)
		ask("heal");
	caught_before = caught;
	job_signals_close();	/* Signals must interrupt take_down(). */
	failed = take_down(o, failed);
	if (job_step(job) != JOB_ENDED)
		wait_for_command(job, caught_before);
	status = job_wait_status(job);
	job_close(job);
	if (caught != 0)
		end_by_signal();
	status = child_shell_status(status);
	return status != 0 ? status : failed;
}
