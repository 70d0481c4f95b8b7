/*
 * fuzz_main: a fuzzer without libFuzzer: NAME [FILE ...] reads the files, by
 * default those of tests/fuzz/corpus/NAME, and tells prove(1) in one test
 * whether all went well or which of them did not.
 */

#include <sys/mman.h>
#include <sys/wait.h>

#include <dirent.h>
#include <fcntl.h>

#include "tests/unit/tap.h"
#include "fuzz.h"

#define INPUT_MAX	(1U << 20)	/* bytes */
#define TIME_MAX	100U		/* seconds for all of them */

/* As with libFuzzer, who asks for gigabytes is found out: by make asan. */
const char	*__asan_default_options(void);

const char *
__asan_default_options(void)
{
	return "max_allocation_size_mb=2048";
}

/* Nothing is invented here. */
size_t
LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size)
{
	(void)data;
	(void)max_size;
	return size;
}

static void
feed(int dirfd, const char *name)
{
	static unsigned char bytes[INPUT_MAX];
	int fd = openat(dirfd, name, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd == -1 ? -1 : read(fd, bytes, sizeof(bytes));
	unsigned char *copy = NULL;

	/* Of the right size, so that a sanitizer sees who reads beyond it. */
	if (n == -1 || (copy = malloc((size_t)n + (n == 0))) == NULL)
		tap_bail("%s", name);
	close(fd);
	memcpy(copy, bytes, (size_t)n);
	(void)LLVMFuzzerTestOneInput(copy, (size_t)n);
	free(copy);
}

/* *now is always the input that is being read. */
static _Noreturn void
feed_all(int dirfd, char **names, int cnt, volatile int *now)
{
	if (chdir(tap_tmpdir()) == -1)
		tap_bail("chdir");
	(void)alarm(TIME_MAX);
	for (*now = 0; *now < cnt; (*now)++)
		feed(dirfd, names[*now]);
	exit(0);			/* here leaks are looked for */
}

static int
is_input(const struct dirent *e)
{
	return e->d_name[0] != '.';
}

/* The files of the directory; the program ends before they need be freed. */
static char **
inputs(const char *dir, int *cnt)
{
	static struct dirent **list;
	char **names = NULL;

	if ((*cnt = scandir(dir, &list, is_input, alphasort)) > 0)
		names = calloc((size_t)*cnt, sizeof(*names));
	if (names == NULL)
		tap_bail("%s", dir);
	for (int i = 0; i < *cnt; i++)
		names[i] = list[i]->d_name;
	return names;
}

int
main(int argc, char *argv[])
{
	static char **names;
	char dir[256] = ".";
	const char *name = strrchr(argv[0], '/');
	int cnt = argc - 1, dirfd, status = -1, *now;
	pid_t pid;

	name = name == NULL ? argv[0] : name + 1;
	if (cnt == 0)
		(void)snprintf(dir, sizeof(dir), "tests/fuzz/corpus/%s", name);
	names = cnt == 0 ? inputs(dir, &cnt) : argv + 1;
	now = mmap(NULL, sizeof(*now), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	dirfd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	(void)tap_tmpdir();
	if (now == MAP_FAILED || dirfd == -1 || (pid = fork()) == -1)
		tap_bail("%s", dir);
	if (pid == 0)
		feed_all(dirfd, names, cnt, now);
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		;
	if (!ok(status == 0, "%s: %d inputs", name, cnt))
		printf("# %s %d at %s/%s\n", WIFSIGNALED(status) ? "signal" :
		    "exit", WIFSIGNALED(status) ? WTERMSIG(status) :
		    WEXITSTATUS(status), dir, *now < cnt ? names[*now] :
		    "the end");
	return tap_end();
}
