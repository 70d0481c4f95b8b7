/* history: see history.h. */

#include "history.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"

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
history_line(FILE *f, const struct recording *r, const struct rec *c,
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

unsigned int
history_print(const struct recording *r, FILE *f, enum history which)
{
	unsigned int cnt = 0;

	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];
		enum class class = r->keys[c->key].class;
		bool refused = c->done && c->outcome == ABD_REFUSED;
		bool ok = rec_answered(c);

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
put_value(FILE *f, const struct recording *r, const struct rec *c)
{
	bool set = r->keys[c->key].class == SET_KEYS;

	if (rec_is_register(r, c) || c->put)
		fprintf(f, c->value == 0 ? "-" : c->value == NO_VALUE ? "?" :
		    set ? "%u" : "v%u", c->value);
	else if (c->phase == FINAL && r->final[c->key] != NULL)
		fputs(r->final[c->key], f);
	else
		putc('?', f);
}

static void
put_operations(const struct recording *r, FILE *f)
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
history_keep(const struct recording *r, enum history which)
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
			(void)history_print(r, f, which);
		status = history_close(f, path);
	}
	free(path);
	return status;
}

int
history_to_stdout(const struct recording *r)
{
	/* It stays open, so that a reader prints its verdict after ours. */
	static FILE *out;
	enum history which = OF_STRONG;
	int fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);

	if (fd == -1 || dup2(STDERR_FILENO, STDOUT_FILENO) == -1)
		err(EX_OSERR, "stdout");
	if (r->o->level == LEVEL_EVENTUAL)
		which = OF_EVENTUAL;
	out = fdopen(fd, "w");
	if (out != NULL) {
		(void)history_print(r, out, which);
		if (fflush(out) == 0 && !ferror(out))
			return EX_OK;
	}
	warn("stdout: not all of the history could be written");
	return EX_IOERR;
}
