/* opt: which options a synopsis names, what is said of them, and -h. */

#include "lib/cli/opt.h"

#include <sys/wait.h>

#include <getopt.h>

#include "tap.h"
#include "lib/base/num.h"

static void
more(void)
{
	puts("More.");
}

static const struct opt options[] = {
	{ 'a', "all", NULL, "take all" },
	{ 'n', "count", "count", "print at most count entries, which is a "
	    "sentence that needs a second line" },
	{ 'w', "wait", "wait", "wait this long" },
	{ 's', "size", "size", "hold this much" },
	{ 'x', "hidden", NULL, "is not in the synopsis" },
	{ 256, "force", NULL, "do it" },
	{ 257, "force-with-a-very-long-name", "value", "do it" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_set set = {
	.options = options,
	.synopses = (const char *const[]){
	    "do [-a | -n count] [-s size] [-w wait] [--force] "
	    "[--force-with-a-very-long-name value] here-x [--or]", "do-x",
	    NULL },
	.about = "Does it.",
	.examples = { "prog do here" },
	.verbs = (const struct opt_verb[]){ { "do", "Do it." },
	    { "undo", NULL }, { "do-x", "Do more." }, { "redo", NULL },
	    { NULL, NULL } },
	.more = more,
};

static char text[4096];

/*
 * Read these words in a process of its own and keep what it prints; returns
 * its exit status.
 */
static int
reads(const char *words)
{
	char *argv[16] = { (char *)(uintptr_t)"prog" }, *copy = strdup(words);
	int fds[2], argc = 1, id, status;
	size_t len = 0;
	ssize_t n;
	pid_t pid;

	for (char *w = strtok(copy, " "); w != NULL; w = strtok(NULL, " "))
		argv[argc++] = w;
	(void)fflush(stdout);		/* or both processes print it */
	if (pipe(fds) == -1 || (pid = fork()) == -1)
		tap_bail("pipe or fork");
	if (pid == 0) {
		(void)dup2(fds[1], STDOUT_FILENO);
		(void)dup2(fds[1], STDERR_FILENO);
		(void)close(fds[0]);
		(void)close(fds[1]);
		setprogname("prog");
		opt_rewrite_help_verb(argv + 1);
		while ((id = opt_next(&set, argc, argv)) != -1) {
			if (id == 'n')
				printf("n=%ju ", (uintmax_t)opt_number(1, 9));
			else if (id == 'w')
				printf("w=%jd ", (intmax_t)opt_duration(
				    NUM_NS_PER_MS));
			else if (id == 's')
				printf("s=%ju ", (uintmax_t)opt_size(1, 4096));
			else if (id == 257)
				opt_refuse("not %s", "this");
			else
				printf("%d ", id);
		}
		printf("rest=%s", argv[optind] == NULL ? "" : argv[optind]);
		exit(0);
	}
	free(copy);
	(void)close(fds[1]);
	while ((n = read(fds[0], text + len, sizeof(text) - 1 - len)) > 0)
		len += (size_t)n;
	text[len] = '\0';
	(void)close(fds[0]);
	if (waitpid(pid, &status, 0) != pid || !WIFEXITED(status))
		tap_bail("waitpid");
	return WEXITSTATUS(status);
}

int
main(void)
{
	is_int(reads("-a --force --count=3 -w 2ms -s 1k end -a"), 0, "options");
	is_str(text, "97 256 n=3 w=2000000 s=1024 rest=end", "and their ids");
	is_int(reads("--al -- -a"), 0, "a name may be cut");
	is_str(text, "97 rest=-a", "and -- ends the options");

	is_int(reads("-x"), 64, "an option that no synopsis names");
	ok(strstr(text, "prog: invalid option -- 'x'\nusage: prog do [-a |") ==
	    text, "is none: %s", text);
	is_int(reads("--or"), 64, "a name that is in no table");
	is_int(reads("-n"), 64, "an argument that is missing");

	is_int(reads("-n 10"), 64, "a number above the limit");
	is_str(text, "prog: -n 10: not a number from 1 to 9\n", "is told");
	is_int(reads("--wait 1us"), 64, "a duration below the limit");
	is_str(text, "prog: -w 1us: at least 1ms\n", "is told");
	is_int(reads("-w soon"), 64, "no duration");
	is_int(reads("-s 5k"), 64, "a size above the limit");
	is_str(text, "prog: -s 5k: not a size from 1 to 4k\n", "is told");
	is_int(reads("--force-with-a-very-long-name x"), 64, "a refusal");
	is_str(text, "prog: --force-with-a-very-long-name x: not this\n",
	    "names an option without a letter");

	is_int(reads("-V"), 0, "the version");
	is_int(reads("help -x"), 0, "help before an option is -h");
	is_int(reads("help do it"), 0, "help before a verb");
	is_str(text, "rest=do", "lets the verb come first");
	is_int(reads("-h"), 0, "help");
	is_str(text,
	    "usage: prog do [-a | -n count] [-s size] [-w wait] [--force]\n"
	    "            [--force-with-a-very-long-name value] here-x [--or]\n"
	    "       prog do-x\n"
	    "Does it.\n"
	    "\n"
	    "Examples:\n"
	    "  $ prog do here\n"
	    "\n"
	    "Verbs; prog VERB -h explains each:\n"
	    "  do    Do it.\n"
	    "  do-x  Do more.\n"
	    "Other verbs: undo, redo\n"
	    "\n"
	    "  -a, --all          take all\n"
	    "  -n, --count count  print at most count entries, which is a "
	    "sentence that\n"
	    "                     needs a second line\n"
	    "  -w, --wait wait    wait this long\n"
	    "  -s, --size size    hold this much\n"
	    "      --force        do it\n"
	    "      --force-with-a-very-long-name value\n"
	    "                     do it\n"
	    "  -h, --help         print this\n"
	    "  -V, --version      print the version\n"
	    "More.\n", "has the options that are taken");
	return tap_end();
}
