/*
 * commands: the load on a store that is not ours, through its command line.
 *
 * Each operation is a process.  Its exit status is the outcome, and the first
 * line of its output is the value.  A put that fails may have happened, unless
 * its status is one of --fail-status; a get that fails returned nothing.
 */

#include <sys/param.h>
#include <sys/wait.h>

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "load.h"
#include "cmd/cap-demo/base/signals.h"
#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/job.h"

#define RUNNING_MAX	64
#define ARGS_MAX	64
#define OUTPUT_MAX	65536
#define DYING_NS	(5 * NUM_NS_PER_S)

/* load_every() asks every node for every key at once. */
_Static_assert(PROBE_NODES_MAX * LEVELS * PROBE_KEYS <= RUNNING_MAX, "nodes");

struct command {			/* one that runs */
	size_t rec;
	struct job *job;		/* NULL if it has none at present */
	int out;
	bool out_ended;			/* poll(2) would report it for ever */
	struct buf text;
	struct mono deadline;
};

struct ack {				/* what puts printed before the cut */
	uint64_t hash;
	bool seen, varies;
};

static struct ack acks[LEVELS][PROBE_NODES_MAX + 1];
static struct command commands[RUNNING_MAX];
static size_t commands_cnt;
static uint32_t processes;
static int children_fd = -1;		/* see job_signals_open() */

/* The operations of these jobs are over, but some processes may still live. */
static struct job **killed;
static size_t killed_cnt, killed_cap;

/* --- templates ----------------------------------------------------------- */

/* Words as a shell would cut them, quotes included; nothing else is special.
 * Returns how many; the words point into text. */
static size_t
split(char *text, char *args[ARGS_MAX])
{
	size_t cnt = 0;
	char *in = text, *out = text, quote = '\0';

	for (;;) {
		while (isspace((unsigned char)*in))
			in++;
		if (*in == '\0')
			break;
		if (cnt == ARGS_MAX - 1)
			errx(EX_USAGE, "a command has more than %d words",
			    ARGS_MAX - 1);
		args[cnt++] = out;
		for (; *in != '\0' && (quote != '\0' ||
		    !isspace((unsigned char)*in)); in++) {
			if (*in == quote)
				quote = '\0';
			else if (quote == '\0' && (*in == '\'' || *in == '"'))
				quote = *in;
			else
				*out++ = *in;
		}
		if (quote != '\0')
			errx(EX_USAGE, "a command lacks a closing quote");
		if (*in != '\0')
			in++;
		*out++ = '\0';
	}
	args[cnt] = NULL;
	return cnt;
}

static const char *
token(const struct run *r, const struct rec *c, const char *name, size_t len,
    const char *value)
{
	static const char *const names[] = { "node", "addr", "key", "value",
	    "level" };
	const char *const texts[] = { r->o->nodes[c->node - 1].name,
	    r->o->nodes[c->node - 1].addr, r->seen.keys[c->key].stored, value,
	    level_names[c->level] };

	for (size_t i = 0; i < 5; i++)
		if (strlen(names[i]) == len && memcmp(names[i], name, len) == 0)
			return texts[i];
	return NULL;
}

/* The word with its tokens filled in; the caller's. */
static char *
fill(const struct run *r, const struct rec *c, const char *word,
    const char *value)
{
	struct buf b = { 0 };
	const char *end, *text;

	for (; *word != '\0'; word++) {
		text = NULL;
		if (*word == '{' && (end = strchr(word, '}')) != NULL)
			text = token(r, c, word + 1, (size_t)(end - word - 1),
			    value);
		if (text == NULL ? buf_put_byte(&b, (unsigned char)*word) ==
		    -1 : buf_put_str(&b, text) == -1)
			err(EX_OSERR, NULL);
		if (text != NULL)
			word = end;
	}
	if (buf_put_byte(&b, '\0') == -1)
		err(EX_OSERR, NULL);
	return (char *)b.data;
}

/* --- ending commands ----------------------------------------------------- */

static const struct job_signal no_grace = { .number = SIGKILL };

/* The load must not wait until all processes of the job have died. */
static void
kill_job(struct job *job)
{
	job_stop(job, &no_grace);
	if (array_room(&killed, killed_cnt, &killed_cap, sizeof(void *)) == -1)
		err(EX_OSERR, NULL);
	killed[killed_cnt++] = job;
}

/* Forget those that have ended.  Returns when to call this again. */
static struct mono
step_killed_jobs(void)
{
	struct mono next = MONO_NEVER;

	for (size_t i = killed_cnt; i-- > 0;) {
		if (job_step(killed[i]) == JOB_ENDED) {
			job_close(killed[i]);
			killed[i] = killed[--killed_cnt];
		} else {
			next.ns = MIN(next.ns, job_deadline(killed[i]).ns);
		}
	}
	return next;
}

static void
reap_commands(void)
{
	struct job_signal received;

	while (job_signals_next(&received))
		signal_caught = received.number;
}

/* A process of another user, as under sudo(8), may never obey. */
static void
await_and_close(struct job *job, struct mono deadline)
{
	struct pollfd children = { .fd = children_fd, .events = POLLIN };

	while (job_step(job) != JOB_ENDED && !mono_passed(deadline)) {
		(void)poll(&children, 1, mono_left_ms(job_deadline(job)));
		reap_commands();
	}
	job_close(job);
}

void
commands_end(void)
{
	struct mono deadline = mono_after(DYING_NS);

	if (children_fd == -1)
		return;
	for (size_t i = 0; i < commands_cnt; i++)
		if (commands[i].job != NULL)
			job_stop(commands[i].job, &no_grace);
	for (size_t i = 0; i < commands_cnt; i++)
		if (commands[i].job != NULL)
			await_and_close(commands[i].job, deadline);
	for (size_t i = 0; i < killed_cnt; i++)
		await_and_close(killed[i], deadline);
	free(killed);
	job_signals_close();
	children_fd = -1;
}

/* --- one operation ------------------------------------------------------- */

static const char *
template(const struct options *o, const struct rec *c)
{
	if (c->level == REGWIRE_STRONG)
		return c->put ? o->put : o->get;
	if (c->put)
		return o->eventual_put != NULL ? o->eventual_put : o->put;
	return o->eventual_get;
}

/* The command's words, tokens filled in; the array ends with NULL. */
static void
make_args(const struct run *r, const struct rec *c, char *args[ARGS_MAX])
{
	char *text = strdup(template(r->o, c)), value[24];
	size_t cnt;

	if (text == NULL)
		err(EX_OSERR, NULL);
	(void)snprintf(value, sizeof(value), "v%u", c->value);
	cnt = split(text, args);
	for (size_t i = 0; i < cnt; i++)
		args[i] = fill(r, c, args[i], value);
	free(text);
}

static void
begin(struct run *r, struct rec *c)
{
	struct command *k = &commands[commands_cnt++];
	struct child_fd fds[3];
	char *args[ARGS_MAX];
	struct job_plan plan = {
		.command = { .argv = args, .fds = fds,
		    .fds_cnt = r->o->verbose ? 2 : 3, .on_death = SIGKILL },
		.scope = JOB_MARKED_TREE,
	};
	int status, ends[2], null = open("/dev/null", O_RDWR | O_CLOEXEC);

	memset(k, 0, sizeof(*k));
	c->process = processes++;
	if (c->put)
		c->value = (uint32_t)(c - r->seen.recs) + 1;
	make_args(r, c, args);
	if (null == -1 || pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot start a command");
	fds[0] = (struct child_fd){ null, STDIN_FILENO };
	fds[1] = (struct child_fd){ ends[1], STDOUT_FILENO };
	fds[2] = (struct child_fd){ null, STDERR_FILENO };
	c->start = run_now(r);
	status = job_start(&k->job, &plan);
	if (status != EX_OK)
		err(status, "%s", args[0]);
	if (fcntl(ends[0], F_SETFL, O_NONBLOCK) == -1)
		err(EX_OSERR, "%s", args[0]);
	for (size_t i = 0; args[i] != NULL; i++)
		free(args[i]);
	(void)close(null);
	(void)close(ends[1]);
	k->rec = (size_t)(c - r->seen.recs);
	k->out = ends[0];
	k->deadline = mono_after(r->o->timeout_ns);
	r->open++;
}

static void
read_output(struct command *k)
{
	ssize_t got;

	do {
		if (buf_reserve(&k->text, 4096) == -1)
			err(EX_OSERR, NULL);
		got = read(k->out, k->text.data + k->text.len, 4096);
		if (got > 0 && k->text.len < OUTPUT_MAX)
			k->text.len += (size_t)got;
	} while (got > 0);
	k->out_ended = got == 0;
}

static const char *
first_line(struct command *k)
{
	char *text;

	if (buf_put_byte(&k->text, '\0') == -1)
		err(EX_OSERR, NULL);
	text = (char *)k->text.data;
	text[strcspn(text, "\r\n")] = '\0';
	return text;
}

/*
 * What a get printed: its first line.  All that is none of our values is
 * NO_VALUE; the stamp tells whether two of them are the same.
 */
static uint32_t
read_value(const struct run *r, struct command *k, struct stamp *stamp)
{
	bool nothing = k->text.len == 0;
	const char *text = first_line(k);

	stamp->hlc = hash64(text, strlen(text), 0);
	if (nothing || (text[0] == '\0' && !r->o->keep_empty))
		return 0;
	return load_value(r, k->text.data);
}

static void
note_strange(struct strange *s, const char *text)
{
	if (s->cnt++ > 0)
		return;
	(void)strlcpy(s->text, text, sizeof(s->text));
	for (char *p = s->text; *p != '\0'; p++)
		if ((unsigned char)*p < ' ' || (unsigned char)*p > '~')
			*p = '?';
}

/* Is it made of our values, like "v36v43"?  A message has other letters. */
static bool
is_torn(const char *text)
{
	for (const char *p = text; *p != '\0'; p++)
		if (*p != 'v' && (!isascii(*p) || isalpha((unsigned char)*p)))
			return false;
	return strchr(text, 'v') != NULL;
}

/*
 * Keys are new in each run and values are unique, so this is a damaged value,
 * or a message from a command that exits with 0 all the same.
 */
static void
take_strange(struct run *r, struct rec *c, const char *text)
{
	c->torn = is_torn(text);
	if (!c->torn)
		c->outcome = ABD_REFUSED;
	note_strange(&r->seen.strange_gets[c->level], text);
}

/*
 * Some clients print an error and exit with 0.  Where puts always printed the
 * same line before the partition, another line need not be an acknowledgement.
 */
static void
check_ack(struct run *r, struct rec *c, const char *text)
{
	struct ack *usual = &acks[c->level][c->node];
	uint64_t hash = hash64(text, strlen(text), 0);
	bool differs = usual->seen && hash != usual->hash;

	if (!r->net.cut && r->seen.healed_ns == -1) {
		usual->varies |= differs;
		usual->seen = true;
		usual->hash = hash;
	} else if (differs && !usual->varies) {
		c->outcome = ABD_UNKNOWN;
		note_strange(&r->seen.strange_puts[c->level], text);
	}
}

static bool
surely_refused(const struct options *o, int status)
{
	for (size_t i = 0; i < o->refused_cnt; i++)
		if (o->refused[i] == status)
			return true;
	return false;
}

static void
finish(struct run *r, struct command *k, bool late)
{
	struct rec *c = &r->seen.recs[k->rec];
	int rc = -1;

	load_done(r, c);
	if (late) {
		kill_job(k->job);
		c->reason = REGWIRE_TIMEOUT;
	} else {
		int status = job_wait_status(k->job);

		if (WIFEXITED(status))
			rc = WEXITSTATUS(status);
		job_close(k->job);
	}
	k->job = NULL;
	if (rc == EX_NOTFOUND || rc == EX_CANNOTRUN)
		errx(rc, "%s: the command, or a program that it runs, %s",
		    template(r->o, c), rc == EX_NOTFOUND ? "was not found" :
		    "cannot be executed");
	read_output(k);
	if (rc == 0)
		c->outcome = ABD_OK;
	else
		c->outcome = c->put && !surely_refused(r->o, rc) ?
		    ABD_UNKNOWN : ABD_REFUSED;
	if (rc == 0 && c->put)
		check_ack(r, c, first_line(k));
	if (rc == 0 && !c->put) {
		c->value = read_value(r, k, &c->stamp);
		c->siblings = 1;
		if (c->value == NO_VALUE && k->text.data[0] != '\0')
			take_strange(r, c, (const char *)k->text.data);
		else if (c->phase == FINAL && c->value != 0 &&
		    rec_is_read(&r->seen, c))
			r->seen.recs[c->value - 1].current = true;
	}
	(void)close(k->out);
	buf_release(&k->text);
	r->open--;
	*k = commands[--commands_cnt];
}

/* Wait until something ends, or this time. */
static void
turn(struct run *r, int64_t until)
{
	struct pollfd watches[RUNNING_MAX + 1];
	struct mono next = step_killed_jobs();
	int64_t left_ns = until - run_now(r);
	size_t cnt = commands_cnt;

	next = mono_earlier(next, mono_after(MAX(0, left_ns)));
	for (size_t i = 0; i < cnt; i++) {
		watches[i] = (struct pollfd){ .events = POLLIN,
		    .fd = commands[i].out_ended ? -1 : commands[i].out };
		next.ns = MIN(next.ns, commands[i].deadline.ns);
	}
	watches[cnt] = (struct pollfd){ .fd = children_fd, .events = POLLIN };
	if (poll(watches, cnt + 1, mono_left_ms(next)) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
	reap_commands();
	signals_check();
	for (size_t i = cnt; i-- > 0;) {
		if (watches[i].revents != 0)
			read_output(&commands[i]);
		if (job_step(commands[i].job) == JOB_ENDED)
			finish(r, &commands[i], false);
	}
	/* A kill searches /proc, so answers get a turn between two kills. */
	for (size_t i = 0; i < commands_cnt; i++) {
		if (mono_passed(commands[i].deadline)) {
			finish(r, &commands[i], true);
			break;
		}
	}
}

static void
choose(struct run *r, struct rec *c)
{
	c->key = (uint8_t)draw(&r->random, r->seen.keys_cnt);
	c->node = (uint8_t)(1 + draw(&r->random, r->seen.net.cnt));
	c->level = (uint8_t)r->seen.keys[c->key].level;
	c->put = draw(&r->random, 2) == 0;
	/*
	 * A write that arrives after healing makes the nodes equal even if the
	 * store repairs nothing.  So the first key of each level is left alone,
	 * early enough that no write of it is in flight then.
	 */
	if (c->put && c->key % PROBE_KEYS == 0 &&
	    c->due > r->seen.heal_ns - (r->seen.heal_ns - r->seen.cut_ns) / 4)
		c->key++;
}

void
commands_begin(struct run *r)
{
	static const struct driver driver = { RUNNING_MAX, choose, begin,
	    turn };

	load_begin(r, &driver);
	children_fd = job_signals_open(NULL);
	if (children_fd == -1)
		err(EX_OSERR, "cannot set up signal handling");
	signals_unblock();
	/* Our death would kill only the commands, not what they started. */
	if (atexit(commands_end) != 0)
		errx(EX_OSERR, "cannot register the exit handler");
}
