/*
 * queue: every call of its programs fails once, each in its turn: a read, an
 * open, a write, an allocation ...  Afterwards the queue is as it was, or as it
 * is after the same command without the failure, and the exit status tells
 * which.
 *
 * Environment: SEED (1); TIME seconds (4) and COUNT (200), whatever is over
 * first; ALL=1 for everything once instead of samples; ONE, a line that a
 * failure printed, to see it again.
 */

#include <sys/mman.h>
#include <sys/wait.h>

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>

#include "tap.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/queue/admin.h"
#include "tests/support/powercut/crashlog.h"

#define ARGS_MAX	16

/*
 * LOOK changes nothing.  DO is done or not.  STEPS may be done in part.  POP:
 * what was written or done is gone, all else is there.
 */
enum kind { LOOK, DO, STEPS, POP };

static const struct verb {
	enum kind kind;
	const char *line;	/* RECEIPT: of a message in flight */
} verbs[] = {
	{ LOOK, "qdepth q" },
	{ LOOK, "qdepth -g audit q" },
	{ LOOK, "qdepth -S dead q" },
	{ LOOK, "qdepth -a q" },
	{ LOOK, "qctl info q" },
	{ LOOK, "qctl peek -a q" },
	{ LOOK, "qctl peek -a -S dead,delayed q" },
	{ LOOK, "qctl dead ls -a q" },
	{ LOOK, "qctl dead peek -a q" },
	{ LOOK, "qctl group ls q" },
	{ LOOK, "qctl dump q" },
	{ LOOK, "qctl dump -g audit q" },
	{ LOOK, "qctl verify q" },
	{ LOOK, "qctl wait -W 0 -g idle q" },
	{ LOOK, "qctl compact -q q" },
	{ LOOK, "qctl repair q" },
	{ DO, "qpush q new" },
	{ DO, "qpush -k a q new" },
	{ DO, "qpush -i fresh q new" },
	{ DO, "qpush -i known q new" },
	{ DO, "qpush -J q <json" },
	{ DO, "qpush -A q <lines" },
	{ STEPS, "qpush made new" },
	{ STEPS, "qpush q <lines" },
	{ STEPS, "qpush --print-seq -K : q <lines" },
	{ POP, "qpop q" },
	{ POP, "qpop -n 7 q" },
	{ POP, "qpop -a q" },
	{ POP, "qpop -a -g audit q" },
	{ POP, "qpop -m -n 3 q" },
	{ POP, "qpop -J -n 3 q" },
	{ POP, "qpop -n 3 q ./take" },
	{ POP, "qpop -m -n 3 q ./take" },
	{ POP, "qpop -n 9 -b 4 -P 2 q ./take" },
	{ POP, "qpop -n 3 -x q ./take" },
	{ STEPS, "qpop -l 1h -n 2 q" },
	{ STEPS, "qpop -r 1 q false" },
	{ DO, "qctl set q tries=9" },
	{ DO, "qctl close q" },
	{ DO, "qctl open q" },
	{ STEPS, "qctl dead requeue -a q" },
	{ STEPS, "qctl dead rm -a q" },
	{ DO, "qctl group add -q q late from=oldest" },
	{ DO, "qctl group add -q q late" },
	{ DO, "qctl group reset -q q audit from=oldest" },
	{ DO, "qctl group reset -q q idle from=20" },
	{ DO, "qctl group rm q audit" },
	{ STEPS, "qctl purge q" },
	{ DO, "qctl purge -g audit q" },
	{ DO, "qctl create made groups=a,b max-messages=9" },
	{ DO, "qctl rm q" },
	{ DO, "qctl ack q RECEIPT" },
	{ DO, "qctl nack q RECEIPT" },
	{ DO, "qctl nack --dead q RECEIPT" },
	{ DO, "qctl extend -l 2h q RECEIPT" },
};
#define VERBS_CNT	(sizeof(verbs) / sizeof(verbs[0]))

static const char *const classes[] = { CRASH_CLASSES };
#define CLASSES_CNT	(sizeof(classes) / sizeof(classes[0]))

static const struct {
	const char *class, *errnos[5];
} failures[] = {
	{ "read", { "EIO", "ENOMEM", "flip" } },
	{ "open", { "EMFILE", "EIO", "EACCES", "ENOMEM" } },
	{ "stat", { "EIO", "ENOMEM" } },
	{ "list", { "EIO", "ENOMEM" } },
	{ "map", { "ENOMEM" } },
	{ "memory", { "ENOMEM" } },
	{ "lock", { "ENOLCK", "EINTR" } },
	{ "sync", { "EIO", "EINVAL", "ENOSPC" } },
	{ "create", { "ENOSPC", "EMFILE", "EACCES" } },
	{ "mkdir", { "ENOSPC", "EACCES" } },
	{ "write", { "EIO", "ENOSPC" } },
	{ "rename", { "EIO", "ENOSPC" } },
	{ "unlink", { "EIO", "EACCES" } },
	{ "truncate", { "EIO" } },
	{ "allocate", { "EIO", "ENOSPC" } },
};
#define FAILURES_CNT	(sizeof(failures) / sizeof(failures[0]))

static char shim[600];
static struct crash_state *counters;
static char receipt[QUEUE_RECEIPT_MAX];

/* --- files ----------------------------------------------------------------- */

static void
put_file(const char *path, const char *text, mode_t mode)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, mode);

	if (fd == -1 || write(fd, text, strlen(text)) == -1)
		tap_bail("%s: %s", path, strerror(errno));
	close(fd);
}

static void
get_file(const char *path, struct buf *b)
{
	int fd = open(path, O_RDONLY);
	ssize_t n = 0;

	b->len = 0;
	do {
		b->len += (size_t)n;
		if (buf_reserve(b, 65536) == -1)
			tap_bail("memory");
	} while (fd != -1 && (n = read(fd, b->data + b->len, 65535)) > 0);
	b->data[b->len] = '\0';
	if (fd != -1)
		close(fd);
}

static void
copy_file(int from, int to, const char *name)
{
	int in = openat(from, name, O_RDONLY), out = openat(to, name,
	    O_WRONLY | O_CREAT, 0600);
	unsigned char data[65536];
	ssize_t n;

	while ((n = read(in, data, sizeof(data))) > 0)
		if (write(out, data, (size_t)n) != n)
			tap_bail("%s: %s", name, strerror(errno));
	close(in);
	close(out);
}

static void
copy_dir(int from, const char *name, int to, const char *as)
{
	int in = openat(from, name, O_RDONLY | O_DIRECTORY), out;
	struct dirent *e;
	DIR *dir;

	(void)mkdirat(to, as, 0700);
	out = openat(to, as, O_RDONLY | O_DIRECTORY);
	if (in == -1 || out == -1 || (dir = fdopendir(in)) == NULL)
		tap_bail("%s: %s", name, strerror(errno));
	while ((e = readdir(dir)) != NULL) {
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") ==
		    0)
			continue;
		if (e->d_type == DT_DIR)
			copy_dir(in, e->d_name, out, e->d_name);
		else if (e->d_type == DT_REG)
			copy_file(in, out, e->d_name);
	}
	closedir(dir);
	close(out);
}

/* --- running ----------------------------------------------------------------- */

/* The line in box/, with out and err beside it; faults NULL: none. */
static int
run(const char *line, const char *class, const char *errnum, uint64_t nth)
{
	char copy[512], *args[ARGS_MAX], *rest = copy, *word, at[24];
	const char *in = "/dev/null";
	int n = 0, status;
	pid_t pid;

	(void)snprintf(copy, sizeof(copy), "%s", line);
	while ((word = strsep(&rest, " ")) != NULL && n < ARGS_MAX - 1)
		if (*word == '<')
			in = word + 1;
		else
			args[n++] = strcmp(word, "RECEIPT") == 0 ? receipt :
			    word;
	if (n == 0)
		tap_bail("no command");
	args[n] = NULL;
	memset(counters, 0, sizeof(*counters));
	(void)fflush(stdout);
	if ((pid = fork()) == -1)
		tap_bail("fork: %s", strerror(errno));
	if (pid == 0) {
		(void)snprintf(at, sizeof(at), "%" PRIu64, nth);
		(void)dup2(open("out", O_WRONLY | O_CREAT | O_TRUNC, 0600), 1);
		(void)dup2(open("err", O_WRONLY | O_CREAT | O_TRUNC, 0600), 2);
		if (class != NULL) {
			(void)setenv("FAIL_OP", class, 1);
			(void)setenv("FAIL_ERRNO", errnum, 1);
			(void)setenv("FAIL_AT", at, 1);
			(void)setenv("LD_PRELOAD", shim, 1);
		}
		if (chdir("box") == -1 || dup2(open(in, O_RDONLY), 0) == -1)
			_exit(EX_OSERR);
		execvp(args[0], args);
		_exit(EX_SOFTWARE);
	}
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		;
	return WIFEXITED(status) ? WEXITSTATUS(status) :
	    128 + WTERMSIG(status);
}

static void
must(const char *line)
{
	int status = run(line, NULL, NULL, 0);

	if (status != 0 && status != 123)
		tap_bail("%s: status %d", line, status);
}

/* --- what is in a queue ---------------------------------------------------------- */

static void
say_group(struct queue *q, const struct queue_group_stats *g, struct buf *b)
{
	static const char names[] = { [QUEUE_READY] = 'r',
		[QUEUE_IN_FLIGHT] = 'f', [QUEUE_DELAYED] = 'd',
		[QUEUE_DEAD] = 'x', [QUEUE_FINISHED] = '-' };
	enum queue_state state;
	struct queue_message m;
	struct queue_dead d;
	uint64_t pos = 0, seq = 0;
	int rc;

	(void)buf_printf(b, "%s: depth %" PRIu64 " dead %" PRIu64 "\n",
	    g->name, g->depth, g->dead);
	while ((rc = queue_browse(q, g->group, &pos, &m, &state)) == 1)
		if (state != QUEUE_FINISHED)
			(void)buf_printf(b, "%s %" PRIu64 " %c %.*s %.*s\n",
			    g->name, m.seq, names[state],
			    (int)strcspn(m.payload, " \n"),
			    (const char *)m.payload, (int)m.key_len,
			    m.key == NULL ? "" : (const char *)m.key);
	for (; rc == 0 && (rc = queue_dead_next(q, g->group, &seq, &d)) == 1;
	    seq++, rc = 0)
		(void)buf_printf(b, "%s dead %" PRIu64 " %s %d\n", g->name,
		    seq, d.reason, d.status);
	if (rc == -1)
		(void)buf_printf(b, "%s: %s\n", g->name, queue_strerror(errno));
}

static void
finding(void *arg, const char *text)
{
	(void)buf_printf(arg, "verify: %s\n", text);
}

/* All that users can see and that does not tell the time. */
static void
describe(const char *path, struct buf *b)
{
	struct queue_stats stats;
	char value[64];
	const char *name;
	uint64_t findings;
	struct queue *q;

	if (queue_open(&q, path, QUEUE_USE, NULL, NULL) == -1) {
		(void)buf_printf(b, "%s\n", errno == ENOENT ? "none" :
		    queue_strerror(errno));
		return;
	}
	if (queue_stats(q, &stats) == -1) {
		(void)buf_printf(b, "stats: %s\n", queue_strerror(errno));
		queue_close(q);
		return;
	}
	for (size_t i = 0; i < stats.groups_cnt; i++)
		say_group(q, &stats.groups[i], b);
	free(stats.groups);
	for (size_t i = 0; (name = queue_format_attribute(q, i, value,
	    sizeof(value))) != NULL; i++)
		(void)buf_printf(b, "%s=%s\n", name, value);
	if (queue_verify(q, finding, b, &findings) == -1)
		(void)buf_printf(b, "verify: %s\n", queue_strerror(errno));
	queue_close(q);
}

static void
describe_box(struct buf *b)
{
	b->len = 0;
	describe("box/q", b);
	describe("box/made", b);
	if (buf_put(b, "", 1) == -1)
		tap_bail("memory");
}

static void
make_template(void)
{
	static const char take[] = "#!/bin/sh\n"
	    "{ if [ $# -gt 0 ]; then echo \"$1\"; else cat; echo; fi; } |\n"
	    "    cut -c 1-20 >>../done\n";
	char *text = malloc(40 * 3100), *p = text;

	if (mkdir("box", 0700) == -1)
		tap_bail("box: %s", strerror(errno));
	put_file("box/take", take, 0700);
	put_file("box/lines", "a:l1\na:l2\na:l3\n", 0600);
	put_file("box/json", "{\"id\":\"json\",\"key\":\"k\","
	    "\"payload\":\"json\"}\n", 0600);
	for (int i = 1; i <= 40; i++)
		p += sprintf(p, "%d %03000d\n", i, 0);
	put_file("box/many", text, 0600);
	free(text);
	must("qctl create q groups=main,audit,idle segment=64k backoff=0");
	must("qpush -i known q known");
	must("qpush q <many");
	must("qpush -k a q a1 a2 a3");
	must("qpush -D 1000h q later");
	must("qpop -n 4 q");
	must("qpop -n 2 -r 1 -q q false");
	must("qpop -n 30 -g audit q");
	must("qpop -n 44 -g idle q");
	must("qctl purge -q -g idle q");
	must("qctl compact -q q");
	must("qpush -k a q a4");
	must("qpush q last");
	must("qctl set q max-messages=1000");
	if (rename("box", "template") == -1)
		tap_bail("template: %s", strerror(errno));
}

/* --- one trial ---------------------------------------------------------------------- */

struct trial {
	const struct verb *v;
	bool boot;			/* the command is the first after it */
	const char *class, *errnum;
	uint64_t nth;
	int status;
	/* without a failure: */
	int good_status;
	struct buf before, after, good_out;
	uint64_t calls[CLASSES_CNT];
	struct buf now, out, err, done;
};

static uint64_t tried, failed, found;

static void
fresh(const struct trial *t)
{
	struct buf out = { 0 };
	char *tab, *line;

	(void)nftw("box", tap_remove, 16, FTW_DEPTH | FTW_PHYS);
	(void)unlink("done");
	copy_dir(AT_FDCWD, "template", AT_FDCWD, "box");
	(void)chmod("box/take", 0700);
	if (t->boot)
		return;
	must("qdepth q");
	if (strstr(t->v->line, "RECEIPT") == NULL)
		return;
	must("qpop -n 2 -l 1h q");
	get_file("out", &out);
	line = strchr((char *)out.data, '\n') + 1;
	if ((tab = strchr(line, '\t')) != NULL)
		*tab = '\0';
	(void)snprintf(receipt, sizeof(receipt), "%s", line);
	buf_release(&out);
}

static void
bad(const struct trial *t, const char *what, const char *detail)
{
	found++;
	printf("# %s: status %d (%d without): %s", t->v->line, t->status,
	    t->good_status, what);
	if (detail != NULL)
		printf(": %.*s", (int)strcspn(detail, "\n"), detail);
	printf("\n# stderr: %.*s\n", (int)strcspn((char *)t->err.data, "\n"),
	    (char *)t->err.data);
	printf("# ONE='%s|%d|%s|%s|%" PRIu64 "'\n", t->v->line, t->boot,
	    t->class, t->errnum, t->nth);
}

static bool
same(const struct buf *a, const struct buf *b)
{
	return a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

/* Is there a line that is, or at least begins with, these bytes? */
static bool
has_line(const struct buf *b, const char *line, size_t len, bool all)
{
	const char *p = (const char *)b->data, *end;

	for (; *p != '\0'; p = *end == '\0' ? end : end + 1) {
		end = strchrnul(p, '\n');
		if ((size_t)(end - p) >= len && memcmp(p, line, len) == 0 &&
		    (!all || (size_t)(end - p) == len))
			return true;
	}
	return false;
}

/* The first line of b that neither x nor y has. */
static const char *
strange(const struct buf *b, const struct buf *x, const struct buf *y)
{
	const char *p = (const char *)b->data, *end;

	for (; *p != '\0'; p = *end == '\0' ? end : end + 1) {
		end = strchrnul(p, '\n');
		if (strstr(p, "depth ") != NULL && strstr(p, "depth ") < end)
			continue;
		if (!has_line(x, p, (size_t)(end - p), true) &&
		    (y == NULL || !has_line(y, p, (size_t)(end - p), true)))
			return p;
	}
	return NULL;
}

/* Does a delivered line, or one that a command has seen, begin with it? */
static bool
delivered(const struct trial *t, const char *payload, size_t len)
{
	char json[64];

	(void)snprintf(json, sizeof(json), "\"payload\":\"%.*s", (int)len,
	    payload);
	return has_line(&t->out, payload, len, false) ||
	    has_line(&t->done, payload, len, false) ||
	    strstr((char *)t->out.data, json) != NULL;
}

/* Every message that waited waits, or was delivered. */
static void
check_popped(const struct trial *t)
{
	const char *group = strstr(t->v->line, "-g audit") != NULL ?
	    "audit " : "main ";
	const char *p = (const char *)t->before.data, *end, *word;

	for (; *p != '\0'; p = *end == '\0' ? end : end + 1) {
		end = strchrnul(p, '\n');
		if (strncmp(p, group, strlen(group)) != 0 ||
		    has_line(&t->now, p, (size_t)(end - p), true))
			continue;
		word = strchr(p + strlen(group), ' ') + 3;
		if (!delivered(t, word, strcspn(word, " ")))
			bad(t, "lost", p);
	}
	if ((p = strstr((char *)t->now.data, "verify: ")) != NULL)
		bad(t, "verify", p);
}

static bool
status_ok(const struct trial *t)
{
	bool space = strcmp(t->errnum, "ENOSPC") == 0;
	bool access = strcmp(t->errnum, "EACCES") == 0;

	switch (t->status) {
	case 0:
	case EX_OSERR:
	case EX_IOERR:
		return true;
	case EX_TEMPFAIL:
		return space || t->good_status == EX_TEMPFAIL ||
		    strcmp(t->class, "memory") == 0;	/* no thread */
	case EX_CANTCREAT:
		return space || access;
	case EX_NOPERM:
		return access;
	case EX_CANNOTRUN:
		return strstr(t->v->line, "./take") != NULL;
	case 128 + SIGSEGV:		/* json-c does not survive it */
		return strcmp(t->class, "memory") == 0 &&
		    strstr(t->v->line, "-J") != NULL;
	default:
		return t->status == t->good_status;
	}
}

static void
judge(struct trial *t)
{
	bool good = t->status == t->good_status;
	const char *p;

	get_file("out", &t->out);
	get_file("err", &t->err);
	get_file("done", &t->done);
	describe_box(&t->now);
	if (!status_ok(t))
		bad(t, "the status", NULL);
	if (!good && t->err.len == 0 && t->status < 128)
		bad(t, "nothing is said", NULL);
	if (t->v->kind == POP) {
		check_popped(t);
		return;
	}
	if (good && !same(&t->now, &t->after)) {
		p = strange(&t->now, &t->after, NULL);
		bad(t, "not done", p != NULL ? p :
		    strange(&t->after, &t->now, NULL));
	} else if (!good && t->v->kind == STEPS) {
		if ((p = strange(&t->now, &t->before, &t->after)) != NULL)
			bad(t, "half done", p);
	} else if (!good && !same(&t->now, &t->before) &&
	    !same(&t->now, &t->after)) {
		p = strange(&t->now, &t->before, &t->after);
		bad(t, "half done", p != NULL ? p : "something is missing");
	}
	if (good && t->v->kind == LOOK && strstr(t->v->line, "-a q") == NULL &&
	    strstr(t->v->line, "info") == NULL && !same(&t->out, &t->good_out))
		bad(t, "other output", NULL);
}

static void
try(struct trial *t)
{
	fresh(t);
	t->status = run(t->v->line, t->class, t->errnum, t->nth);
	tried++;
	if (atomic_load(&counters->fired) == 0)
		return;
	failed++;
	judge(t);
}

/* What happens without a failure, and how many calls could fail. */
static void
prepare(struct trial *t)
{
	fresh(t);
	describe_box(&t->before);
	fresh(t);
	t->good_status = run(t->v->line, "write,sync,create,rename,unlink,"
	    "truncate,mkdir,link,allocate,lock,read,open,stat,list,map,memory",
	    "EIO", UINT64_MAX);
	for (size_t i = 0; i < CLASSES_CNT; i++)
		t->calls[i] = atomic_load(&counters->each[i]);
	get_file("out", &t->good_out);
	describe_box(&t->after);
}

static uint64_t
calls_of(const struct trial *t, const char *class)
{
	for (size_t i = 0; i < CLASSES_CNT; i++)
		if (strcmp(classes[i], class) == 0)
			return t->calls[i];
	return 0;
}

static void
try_all(struct trial *t)
{
	for (size_t f = 0; f < FAILURES_CNT; f++) {
		t->class = failures[f].class;
		for (t->nth = 1; t->nth <= calls_of(t, t->class); t->nth++)
			for (int e = 0; failures[f].errnos[e] != NULL; e++) {
				t->errnum = failures[f].errnos[e];
				try(t);
			}
	}
}

static void
try_some(struct trial *t, int cnt)
{
	uint64_t calls;
	size_t f;
	int e;

	while (cnt-- > 0) {
		f = (size_t)random() % FAILURES_CNT;
		if ((calls = calls_of(t, failures[f].class)) == 0)
			continue;
		e = (int)(random() % 4);
		while (failures[f].errnos[e] == NULL)
			e /= 2;
		t->class = failures[f].class;
		t->errnum = failures[f].errnos[e];
		t->nth = 1 + (uint64_t)random() % calls;
		try(t);
	}
}

static void
try_one(struct trial *t, char *one)
{
	const char *line = strsep(&one, "|");

	if (line == NULL || one == NULL)
		tap_bail("ONE='command|boot|class|errno|nth'");
	for (t->v = verbs; strcmp(t->v->line, line) != 0; t->v++)
		if (t->v == verbs + VERBS_CNT - 1)
			tap_bail("%s: not in the table", line);
	t->boot = *strsep(&one, "|") == '1';
	prepare(t);
	t->class = strsep(&one, "|");
	t->errnum = strsep(&one, "|");
	t->nth = strtoull(one, NULL, 10);
	try(t);
	printf("# status %d\n# %s\n", t->status, (char *)t->err.data);
}

/* --- all --------------------------------------------------------------------------------- */

static int64_t
number(const char *name, int64_t usual)
{
	const char *text = getenv(name);

	return text == NULL ? usual : strtoll(text, NULL, 10);
}

static void
build_shim(void)
{
	static const char script[] = "tests/torture/queue_crash.sh";
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		execl(script, script, "build", (char *)NULL);
		_exit(EX_OSERR);
	}
	if (pid == -1 || waitpid(pid, &status, 0) == -1 || status != 0)
		tap_bail("no shim");
}

static void
set_up(void)
{
	char cwd[512], dir[600];
	int fd;

	build_shim();
	if (getcwd(cwd, sizeof(cwd)) == NULL)
		tap_bail("getcwd: %s", strerror(errno));
	(void)snprintf(shim, sizeof(shim), "%s/build/torture/crashshim.so",
	    cwd);
	(void)setenv("TMPDIR", "/dev/shm", 0);
	if (chdir(tap_tmpdir()) == -1 || getcwd(cwd, sizeof(cwd)) == NULL)
		tap_bail("chdir: %s", strerror(errno));
	(void)snprintf(dir, sizeof(dir), "%s/counters", cwd);
	(void)setenv("CRASH_STATE", dir, 1);
	fd = open("counters", O_RDWR | O_CREAT, 0600);
	if (fd == -1 || ftruncate(fd, CRASH_STATE_SIZE) == -1)
		tap_bail("counters: %s", strerror(errno));
	counters = mmap(NULL, CRASH_STATE_SIZE, PROT_READ | PROT_WRITE,
	    MAP_SHARED, fd, 0);
	close(fd);
	(void)snprintf(dir, sizeof(dir), "%s/box", cwd);
	(void)setenv("CRASH_DIR", dir, 1);
	make_template();
}

int
main(void)
{
	struct mono end;
	uint64_t count = (uint64_t)number("COUNT", 200);
	struct trial t = { .v = verbs };

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	puts("1..0 # SKIP the shim and the sanitizer both want to be first");
	return 0;
#endif
	set_up();
	end = mono_after(number("TIME", 4) * 1000000000);
	srandom((unsigned int)number("SEED", 1));
	if (getenv("ONE") != NULL) {
		try_one(&t, getenv("ONE"));
	} else if (number("ALL", 0) != 0) {
		for (; t.v < verbs + VERBS_CNT; t.v++)
			for (int boot = 0; boot < 2; boot++) {
				t.boot = boot == 1;
				if (t.boot && strstr(t.v->line, "RECEIPT"))
					continue;
				prepare(&t);
				try_all(&t);
				fprintf(stderr, "%s: %" PRIu64 " failed, %"
				    PRIu64 " bad\n", t.v->line, failed, found);
			}
	} else {
		while (failed < 20 || (failed < count && !mono_passed(end))) {
			t.v = &verbs[(size_t)random() % VERBS_CNT];
			t.boot = random() % 2 == 0 &&
			    strstr(t.v->line, "RECEIPT") == NULL;
			prepare(&t);
			try_some(&t, 10);
			if (tried >= 200 && failed == 0)
				tap_bail("no call fails");
		}
	}
	ok(found == 0, "%" PRIu64 " calls failed, %" PRIu64 " of them were "
	    "taken for something else", failed, found);
	return tap_end();
}
