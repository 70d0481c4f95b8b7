/*
 * child: what a command is given, what a failed start says, and who is below us.
 */

#include "lib/proc/child.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <pty.h>
#include <signal.h>

#include "tap.h"
#include "lib/base/exits.h"

#define W(text)	(char []){ text }
#define SH(script)	(char *[]){ W("sh"), W("-c"), W(script), NULL }

static int
status_of(pid_t pid)
{
	int status;

	if (pid <= 0 || waitpid(pid, &status, 0) != pid)
		tap_bail("no command");
	return child_shell_status(status);
}

static int
run(char *const *argv)
{
	return status_of(child_start(&(struct child_plan){ .argv = argv }));
}

/* What the script prints, without the last newline. */
static const char *
said(const struct child_plan *plan)
{
	static char text[4096];
	struct child_plan p = *plan;
	struct child_fd fd = { .its = STDOUT_FILENO };
	int fds[2];
	ssize_t n;
	size_t len = 0;
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) == -1)
		tap_bail("pipe");
	fd.ours = fds[1];
	p.fds = &fd;
	p.fds_cnt = 1;
	pid = child_start(&p);
	(void)close(fds[1]);
	while ((n = read(fds[0], text + len, sizeof(text) - 1 - len)) > 0)
		len += (size_t)n;
	(void)close(fds[0]);
	(void)status_of(pid);
	text[len] = '\0';
	text[strcspn(text, "\n")] = '\0';
	return text;
}

static const char *
sh(char *script)
{
	return said(&(struct child_plan){ .argv = (char *[]){ W("sh"), W("-c"),
	    script, NULL } });
}

/* --- starting ------------------------------------------------------------ */

static void
test_status(void)
{
	is_int(run(SH("exit 7")), 7, "the exit status");
	is_int(run(SH("kill -TERM $$")), 128 + SIGTERM, "of a signal");
}

static void
write_script(const char *name, const char *text, mode_t mode)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, mode);

	if (fd == -1 || write(fd, text, strlen(text)) != (ssize_t)strlen(text))
		tap_bail("%s", name);
	(void)close(fd);
}

static void
test_not_started(void)
{
	char *none[] = { W("no-such-command"), NULL };
	char *dir[] = { W("/"), NULL }, *plain[] = { W("./plain"), NULL };
	char *lost[] = { W("./lost"), NULL }, *old[] = { W("./old"), W("b c"),
	    NULL };
	struct child_fd closed = { .ours = 200, .its = 0 };

	write_script("plain", "exit 0\n", 0600);
	write_script("lost", "#!/no/such/interpreter\n", 0700);
	write_script("old", "exit ${#1}\n", 0700);
	is_int(child_start(&(struct child_plan){ .argv = none }), 0,
	    "not in PATH");
	is_int(child_exec_error_status(errno), EX_NOTFOUND, "is 127");
	is_int(child_start(&(struct child_plan){ .argv = dir }), 0,
	    "a directory");
	is_int(child_exec_error_status(errno), EX_CANNOTRUN, "is 126");
	is_int(child_start(&(struct child_plan){ .argv = plain }), 0,
	    "not executable");
	is_int(child_exec_error_status(errno), EX_CANNOTRUN, "is 126, too");
	is_int(child_start(&(struct child_plan){ .argv = lost }), 0,
	    "its interpreter is missing");
	is_int(child_exec_error_status(errno), EX_NOTFOUND, "is 127, too");
	is_int(run(SH("exit 127")), 127, "a command's own 127 is its status");
	is_int(run(old), 3, "a script that names no interpreter is run by the shell");
	is_err(child_start(&(struct child_plan){ .argv = SH("exit 0"),
	    .fds = &closed, .fds_cnt = 1 }), EBADF,
	    "what is wrong with us is told apart");
	ok(waitpid(-1, NULL, WNOHANG) == -1 && errno == ECHILD,
	    "no process is left of any");
}

static void
test_given(void)
{
	struct rlimit files, more;
	char want[24];
	sigset_t some, before;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)sigemptyset(&some);
	(void)sigaddset(&some, SIGUSR1);
	(void)sigprocmask(SIG_BLOCK, &some, &before);
	is_str(sh(W("exec grep -c '^Sig[IB].*[1-9a-f]$' /proc/self/status")),
	    "0", "signals that we ignore and block are as they were");
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	(void)signal(SIGPIPE, SIG_DFL);
	(void)getrlimit(RLIMIT_NOFILE, &files);
	more = files;
	more.rlim_cur--;
	(void)setrlimit(RLIMIT_NOFILE, &more);
	(void)snprintf(want, sizeof(want), "%ju", (uintmax_t)files.rlim_cur);
	is_str(sh(W("ulimit -n")), want, "so is the limit of open files");
	(void)setrlimit(RLIMIT_NOFILE, &files);
}

/* As nohup(1) does it: ignored before our program began. */
static int
begun_with_hup_ignored(void)
{
	(void)signal(SIGHUP, SIG_DFL);
	return run(SH("kill -HUP $$; exit 5"));
}

static void
test_nohup(void)
{
	pid_t pid = fork();

	if (pid == 0) {
		(void)signal(SIGHUP, SIG_IGN);
		(void)execl("/proc/self/exe", "child_test", "hup", (char *)NULL);
		_exit(99);
	}
	is_int(status_of(pid), 5, "a signal ignored when we began stays so");
}

static void
test_descriptors(void)
{
	struct child_fd same;
	int fd = open("old", O_RDONLY | O_CLOEXEC);
	char script[64];

	(void)snprintf(script, sizeof(script), "[ -e /proc/$$/fd/%d ]", fd);
	is_int(run((char *[]){ W("sh"), W("-c"), script, NULL }), 1,
	    "close-on-exec holds");
	same.ours = same.its = fd;
	is_int(status_of(child_start(&(struct child_plan){
	    .argv = (char *[]){ W("sh"), W("-c"), script, NULL },
	    .fds = &same, .fds_cnt = 1 })), 0, "unless it is to be inherited");
	(void)close(fd);
	is_str(said(&(struct child_plan){ .argv = SH("echo \"$A\""),
	    .path = "/bin/sh", .env = (char *[]){ W("A=b c"), NULL } }), "b c",
	    "an environment of its own");
}

/* --- groups and signals -------------------------------------------------- */

/* A command that waits, once it has said so on the pipe. */
static pid_t
start_said(char *script, bool foreground, int *from)
{
	struct child_fd fd = { .its = STDOUT_FILENO };
	char *argv[] = { W("sh"), W("-c"), script, NULL };
	int fds[2];
	pid_t pid;
	char byte;

	if (pipe2(fds, O_CLOEXEC) == -1)
		tap_bail("pipe");
	fd.ours = fds[1];
	pid = child_start(&(struct child_plan){ .argv = argv, .fds = &fd,
	    .fds_cnt = 1, .foreground = foreground });
	(void)close(fds[1]);
	if (read(fds[0], &byte, 1) != 1)
		tap_bail("not a word");
	*from = fds[0];
	return pid;
}

/* Its last process is gone when the pipe ends. */
static bool
ends(int from)
{
	char byte;
	bool end = read(from, &byte, 1) == 0;

	(void)close(from);
	return end;
}

static void
test_signal(void)
{
	char script[] = "trap 'exit 3' TERM; sh -c 'echo; exec sleep 99' & wait";
	int from;
	pid_t pid = start_said(script, false, &from);

	is_int(getpgid(pid), pid, "a group of its own");
	child_signal(pid, SIGTERM);
	ok(ends(from), "a signal reaches all of the group");
	is_int(status_of(pid), 3, "and the command");
	pid = start_said(script, true, &from);
	is_int(getpgid(pid), getpgrp(), "in the foreground: our group");
	child_signal(pid, SIGTERM);
	ok(ends(from), "a signal reaches all of the command there");
	is_int(status_of(pid), 3, "but not us");
}

static void
test_on_death(void)
{
	int fds[2];
	char byte;
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) == -1)
		tap_bail("pipe");
	if ((pid = fork()) == 0) {
		struct child_fd fd = { fds[1], STDOUT_FILENO };

		(void)child_start(&(struct child_plan){
		    .argv = SH("exec sleep 99"), .fds = &fd, .fds_cnt = 1,
		    .on_death = SIGTERM });
		_exit(0);
	}
	(void)close(fds[1]);
	(void)status_of(pid);
	is_int(read(fds[0], &byte, 1), 0, "a command ends with us when told");
	(void)close(fds[0]);
}

/* --- all below ----------------------------------------------------------- */

/* Enough to open /proc, not for a file in there. */
static bool
with_one_descriptor(bool (*ask)(void))
{
	struct rlimit before, now;
	int fd = dup(STDOUT_FILENO);
	bool answer;

	if (fd == -1 || getrlimit(RLIMIT_NOFILE, &before) == -1)
		tap_bail("dup");
	(void)close(fd);
	now = (struct rlimit){ (rlim_t)fd + 1, before.rlim_max };
	(void)setrlimit(RLIMIT_NOFILE, &now);
	answer = ask();
	(void)setrlimit(RLIMIT_NOFILE, &before);
	return answer;
}

static void
test_below(void)
{
	int before, from;
	pid_t *pids, stranger = start_said(W("echo; exec sleep 99"), false,
	    &before);

	is_int(child_list_descendants(getpid(), &pids), 1, "one below us");
	is_int(pids[0], stranger, "the command");
	free(pids);
	is_int(child_become_subreaper(), 0, "adopt");
	is_int(child_list_descendants(getpid(), &pids), 0,
	    "it was there before: not ours");
	free(pids);
	ok(child_all_reaped(), "nobody is left");
	is_int(status_of(start_said(
	    W("(setsid sh -c 'echo; exec sleep 99' &)"), false, &from)), 0,
	    "a command leaves something behind");
	is_int(child_list_descendants(getpid(), &pids), 1,
	    "that does not leave us");
	ok(!child_all_reaped(), "somebody is left");
	ok(!with_one_descriptor(child_all_reaped),
	    "also when none can be looked at");
	(void)kill(pids[0], SIGKILL);
	(void)waitpid(pids[0], NULL, 0);
	free(pids);
	ok(child_all_reaped() && ends(from), "until it was ended");
	(void)kill(stranger, SIGKILL);
	(void)status_of(stranger);
	(void)close(before);
}

/* --- at a terminal ------------------------------------------------------- */

/* In a session of its own, with a terminal. */
static int
at_terminal(void)
{
	pid_t pid;
	int status;

	if (!child_we_own_terminal())
		return 1;
	if ((pid = fork()) == 0) {
		(void)setpgid(0, 0);
		_exit(child_we_own_terminal());
	}
	(void)waitpid(pid, &status, 0);
	if (status != 0)
		return 2;
	/* It can read the terminal, and gets the keys' signals with us. */
	(void)signal(SIGINT, SIG_IGN);
	return run(SH("exit 0")) != 0 ? 3 : status_of(child_start(
	    &(struct child_plan){ .argv = SH("read -r a </dev/tty; exit $a"),
	    .foreground = true }));
}

static void
test_terminal(void)
{
	int master;
	pid_t pid = forkpty(&master, NULL, NULL, NULL);

	if (pid == -1)
		tap_bail("forkpty");
	if (pid == 0)
		_exit(at_terminal());
	if (write(master, "42\n", 3) != 3)
		tap_bail("pty");
	is_int(status_of(pid), 42, "a command in the foreground reads the terminal");
	(void)close(master);
}

int
main(int argc, char *argv[])
{
	(void)argv;
	if (argc > 1)
		return begun_with_hup_ignored();
	if (chdir(tap_tmpdir()) == -1)
		tap_bail("chdir");
	test_status();
	test_not_started();
	test_given();
	test_nohup();
	test_descriptors();
	test_signal();
	test_on_death();
	test_below();
	test_terminal();
	return tap_end();
}
