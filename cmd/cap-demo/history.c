/*
 * history: write down what was asked and answered, and let lincheck judge it.
 */

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/child.h"
#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "run.h"

#define TEXT_MAX	65536
#define CITED		"\n  line "	/* how lincheck names an operation */

/* What failed in the middle is not what fclose(3) tells. */
int
history_close(FILE *f, const char *path)
{
	bool whole = fflush(f) == 0 && !ferror(f);

	if (fclose(f) == 0 && whole)
		return EX_OK;
	warn("%s: not all of it could be written", path);
	return EX_IOERR;
}

char *
history_path(const struct options *o, enum history which)
{
	static const char *const suffixes[] = { [OF_STRONG] = "",
	    [OF_EVENTUAL] = ".eventual", [OF_ALL] = ".operations" };
	char *path;

	if (asprintf(&path, "%s%s", o->history, suffixes[which]) == -1)
		err(EX_OSERR, NULL);
	return path;
}

static void
put_time(FILE *f, int64_t ns)
{
	fprintf(f, "%" PRId64 ".%09" PRId64 "\t", ns / NUM_NS_PER_S,
	    ns % NUM_NS_PER_S);
}

static void
history_line(FILE *f, const struct run *r, const struct rec *c,
    const char *class)
{
	put_time(f, c->start);
	if (class[0] == 'i')
		fputs("-\t", f);
	else
		put_time(f, c->end);
	fprintf(f, "c%u\t%s\t%s\t", c->process, c->put ? "write" : "read",
	    r->keys[c->key].name);
	if (c->put)
		fprintf(f, "v%u\t-", c->value);
	else if (c->value == 0)
		fputs("-\t-", f);
	else if (c->value == NO_VALUE)
		fputs("-\t?", f);
	else
		fprintf(f, "-\tv%u", c->value);
	fprintf(f, "\t%s\n", class);
}

/* How many of the lines took effect for certain. */
static unsigned int
put_history(const struct run *r, FILE *f, enum history which)
{
	unsigned int cnt = 0;

	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];
		enum class class = r->keys[c->key].class;
		bool refused = c->done && c->outcome == ABD_REFUSED;
		bool ok = judge_answered(c);

		if (class >= REGISTERS || (!c->put && !ok) ||
		    (class == EVENTUAL_KEYS) != (which == OF_EVENTUAL))
			continue;
		if (which != OF_EVENTUAL && c->level == REGWIRE_EVENTUAL) {
			if (!c->put)
				continue;
			ok &= which == OF_PLAIN && class == STRONG_KEYS;
		}
		history_line(f, r, c, ok ? "ok" : refused ? "fail" : "info");
		cnt += ok;
	}
	return cnt;
}

/* --- every operation, and all that is known of it ------------------------ */

static void
put_value(FILE *f, const struct run *r, const struct rec *c)
{
	bool set = r->keys[c->key].class == SET_KEYS;

	if (judge_is_register(r, c) || c->put)
		fprintf(f, c->value == 0 ? "-" : c->value == NO_VALUE ? "?" :
		    set ? "%u" : "v%u", c->value);
	else if (c->phase == FINAL && r->final[c->key] != NULL)
		fputs(r->final[c->key], f);
	else
		putc('?', f);
}

static void
put_operations(const struct run *r, FILE *f)
{
	static const char *const outcomes[] = { [ABD_OK] = "ok",
	    [ABD_REFUSED] = "refused", [ABD_UNKNOWN] = "unknown" };

	fputs("due\tstart\tend\tclient\tnode\tside\tphase\tlevel\tf\tkey\t"
	    "value\toutcome\trounds\tsiblings\toverwritten\tstamp\tcontext\t"
	    "suspended\n", f);
	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		put_time(f, c->due);
		put_time(f, c->start);
		if (c->done)
			put_time(f, c->end);
		else
			fputs("-\t", f);
		fprintf(f, "%u%s\t%s\t%s\t%s\t%s\t%s\t%s\t", c->session,
		    c->roaming ? "*" : "", r->net.names[c->node],
		    side_names[r->net.side[c->node]], phase_names[c->phase],
		    level_names[c->level], c->put ? "write" : "read",
		    r->keys[c->key].name);
		put_value(f, r, c);
		fprintf(f, "\t%s\t%u\t%u\t%s\t%" PRIu64 ".%u.%" PRIu64,
		    c->done ? outcomes[c->outcome] : "unknown", c->rounds,
		    c->siblings, c->replaced ? "yes" : "no", c->stamp.hlc,
		    c->stamp.node, c->stamp.seq);
		for (unsigned int n = 1; n <= r->net.cnt; n++)
			fprintf(f, "%c%u", n == 1 ? '\t' : ',', c->context[n]);
		fprintf(f, "\t%s\n", c->suspended ? "yes" : "no");
	}
}

int
history_keep(const struct run *r, enum history which)
{
	char *path = history_path(r->o, which);
	FILE *f = fsdur_output(path);
	int status;

	if (f == NULL) {
		status = exit_status_made(errno);
		warn("%s", path);
	} else {
		if (which == OF_ALL)
			put_operations(r, f);
		else
			(void)put_history(r, f, which);
		status = history_close(f, path);
	}
	free(path);
	return status;
}

/* --- lincheck ------------------------------------------------------------ */

/*
 * Lines 2 and on, up to the diagram: what happened, in words.  If the words cite
 * no operation, the list below the diagram is kept, too.
 */
static void
take_words(struct judged *j)
{
	char *text = (char *)j->text.data, *line, *end, *list;
	size_t len = 0;

	(void)snprintf(j->verdict, sizeof(j->verdict), "%.*s",
	    (int)strcspn(text, "\n"), text);
	if ((line = strchr(text, '\n')) == NULL)
		return;
	line++;
	(void)snprintf(j->anomaly, sizeof(j->anomaly), "%.*s",
	    (int)strcspn(line, "\n"), line);
	if ((end = strstr(line, " operations show it")) == NULL)
		return;
	while (*end != '\n')
		end--;
	list = strstr(line, CITED);
	j->unnamed = list != NULL && list > end;
	if (j->unnamed) {
		while (strncmp(list + len, CITED, strlen(CITED)) == 0)
			len += 1 + strcspn(list + len + 1, "\n");
		memmove(end, list, len);
	}
	end[len] = '\0';
}

/* Let lincheck judge that history, whatever becomes of the user's copy. */
static void
check_one(struct run *r, enum history which, struct judged *j)
{
	char *path = net_program("lincheck");
	char *argv[] = { path, NULL };
	struct child_fd streams[2] = { { .its = STDIN_FILENO },
	    { .its = STDOUT_FILENO } };
	struct child_plan plan = { .argv = argv, .fds = streams, .fds_cnt = 2,
	    .on_death = SIGTERM };
	int fds[2], in = memfd_create("history", MFD_CLOEXEC), status;
	FILE *f = in == -1 ? NULL : fdopen(in, "w");
	ssize_t got;
	pid_t pid;

	if (f == NULL || pipe2(fds, O_CLOEXEC) == -1)
		err(EX_OSERR, "the history");
	j->ops = put_history(r, f, which);
	if (fflush(f) == EOF || ferror(f) || lseek(in, 0, SEEK_SET) == -1)
		err(EX_OSERR, "the history");
	streams[0].ours = in;
	streams[1].ours = fds[1];
	if ((pid = child_start(&plan)) <= 0)
		err(EX_SOFTWARE, "%s", path);
	(void)close(fds[1]);
	do {
		if (signal_caught != 0)
			net_die(&r->net);
		if (buf_reserve(&j->text, 4096) == -1)
			err(EX_OSERR, NULL);
		got = read(fds[0], j->text.data + j->text.len, 4096);
		if (got > 0 && j->text.len < TEXT_MAX)
			j->text.len += (size_t)got;
	} while (got > 0 || (got == -1 && errno == EINTR));
	(void)close(fds[0]);
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		;
	(void)fclose(f);	/* not earlier: it may move the offset */
	if (buf_put_byte(&j->text, '\0') == -1)
		err(EX_OSERR, NULL);
	take_words(j);
	j->status = child_shell_status(status);
	if (j->status > 2)
		errx(EX_SOFTWARE, "lincheck failed with status %d", j->status);
	free(path);
}

void
history_judge(struct run *r, struct results *res)
{
	/* All files are written, so that none of an earlier run stays. */
	for (int i = 0; r->o->history != NULL && i <= OF_ALL; i++) {
		int status = history_keep(r, (enum history)i);

		if (status != EX_OK)
			res->unwritten = status;
	}
	for (int l = 0; l < LEVELS; l++)
		res->judged[l].status = -1;
	res->plain.status = -1;
	if (r->o->level != LEVEL_EVENTUAL)
		check_one(r, OF_STRONG, &res->judged[REGWIRE_STRONG]);
	if (r->o->level != LEVEL_STRONG)
		check_one(r, OF_EVENTUAL, &res->judged[REGWIRE_EVENTUAL]);
	if (r->o->weak_writer)
		check_one(r, OF_PLAIN, &res->plain);
}
