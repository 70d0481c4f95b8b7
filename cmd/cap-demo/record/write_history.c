/* write_history: write a recording as text, for lincheck and for --history. */

#include "write_history.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"

/* fclose(3) does not report an earlier write error, so check ferror(3) too. */
int
close_output_or_warn(FILE *out, const char *path)
{
	bool is_complete = fflush(out) == 0 && !ferror(out);

	if (fclose(out) == 0 && is_complete)
		return EX_OK;
	warn("%s: not all of it could be written", path);
	return EX_IOERR;
}

char *
history_path(const struct options *options, enum history which)
{
	static const char *const suffixes[] = { [HISTORY_STRONG] = "",
	    [HISTORY_EVENTUAL] = ".eventual", [HISTORY_ALL] = ".operations" };
	char *path;

	if (asprintf(&path, "%s%s", options->history, suffixes[which]) == -1)
		err(EX_OSERR, NULL);
	return path;
}

static void
print_time(FILE *out, int64_t ns)
{
	fprintf(out, "%" PRId64 ".%09" PRId64 "\t", ns / NUM_NS_PER_S,
	    ns % NUM_NS_PER_S);
}

static void
print_history_line(FILE *out, const struct recording *recording,
    const struct op *op, const char *type)
{
	print_time(out, op->start);
	/* The type "info" means an unknown outcome, which has no end time. */
	if (type[0] == 'i')
		fputs("-\t", out);
	else
		print_time(out, op->end);
	fprintf(out, "c%u\t%s\t%s\t", op->process,
	    op->is_put ? "write" : "read", recording->keys[op->key].name);
	if (op->is_put)
		fprintf(out, "v%u\t-", op->value);
	else if (op->value == 0)
		fputs("-\t-", out);
	else if (op->value == FOREIGN_VALUE)
		fputs("-\t?", out);
	else
		fprintf(out, "-\tv%u", op->value);
	fprintf(out, "\t%s\n", type);
}

unsigned int
history_print(const struct recording *recording, FILE *out, enum history which)
{
	unsigned int cnt = 0;

	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];
		enum key_class class = recording->keys[op->key].class;
		bool refused = op->done && op->outcome == ABD_REFUSED;
		bool ok = op_succeeded(op);

		if (class >= REGISTERS || (!op->is_put && !ok) ||
		    (class == EVENTUAL_KEYS) != (which == HISTORY_EVENTUAL))
			continue;
		/*
		 * A strong history omits eventual reads.  It keeps eventual
		 * writes, since strong reads may return their values.
		 */
		if (which != HISTORY_EVENTUAL &&
		    op->level == REGWIRE_EVENTUAL) {
			if (!op->is_put)
				continue;
			ok &= which == HISTORY_WEAK_WRITER &&
			    class == STRONG_KEYS;
		}
		print_history_line(out, recording, op,
		    ok ? "ok" : refused ? "fail" : "info");
		cnt += ok;
	}
	return cnt;
}

/* --- the table of all operations, with every recorded detail -------------- */

static void
print_value(FILE *out, const struct recording *recording, const struct op *op)
{
	bool is_set = recording->keys[op->key].class == SET_KEYS;

	if (op_is_on_register(recording, op) || op->is_put)
		fprintf(out, op->value == 0 ? "-" : op->value == FOREIGN_VALUE ?
		    "?" : is_set ? "%u" : "v%u", op->value);
	else if (op->phase == FINAL && recording->final_values[op->key] != NULL)
		fputs(recording->final_values[op->key], out);
	else
		putc('?', out);
}

static void
print_operations_table(const struct recording *recording, FILE *out)
{
	static const char *const outcomes[] = { [ABD_OK] = "ok",
	    [ABD_REFUSED] = "refused", [ABD_UNKNOWN] = "unknown" };

	fputs("due\tstart\tend\tclient\tnode\tside\tphase\tlevel\tf\tkey\t"
	    "value\toutcome\trounds\tsiblings\toverwritten\tstamp\tcontext\t"
	    "suspended\n", out);
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		print_time(out, op->due);
		print_time(out, op->start);
		if (op->done)
			print_time(out, op->end);
		else
			fputs("-\t", out);
		fprintf(out, "%u%s\t%s\t%s\t%s\t%s\t%s\t%s\t", op->session,
		    op->roaming ? "*" : "", recording->facts.names[op->node],
		    side_names[recording->facts.side[op->node]],
		    phase_names[op->phase], level_names[op->level],
		    op->is_put ? "write" : "read",
		    recording->keys[op->key].name);
		print_value(out, recording, op);
		fprintf(out, "\t%s\t%u\t%u\t%s\t%" PRIu64 ".%u.%" PRIu64,
		    op->done ? outcomes[op->outcome] : "unknown", op->rounds,
		    op->siblings, op->replaced ? "yes" : "no", op->stamp.hlc,
		    op->stamp.node, op->stamp.seq);
		for (unsigned int n = 1; n <= recording->facts.nodes_cnt; n++)
			fprintf(out, "%c%u", n == 1 ? '\t' : ',',
			    op->context[n]);
		fprintf(out, "\t%s\n", op->suspended ? "yes" : "no");
	}
}

int
history_save(const struct recording *recording, enum history which)
{
	char *path = history_path(recording->options, which);
	FILE *out = fsdur_fopen_private_output(path);
	int status;

	if (out == NULL) {
		status = exit_status_for_create(errno);
		warn("%s", path);
	} else {
		if (which == HISTORY_ALL)
			print_operations_table(recording, out);
		else
			(void)history_print(recording, out, which);
		status = close_output_or_warn(out, path);
	}
	free(path);
	return status;
}

int
history_to_stdout(const struct recording *recording)
{
	/*
	 * The stream stays open until we exit, so that a lincheck that reads it
	 * prints its verdict after our results.
	 */
	static FILE *out;
	enum history which = HISTORY_STRONG;
	int fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);

	if (fd == -1 || dup2(STDERR_FILENO, STDOUT_FILENO) == -1)
		err(EX_OSERR, "stdout");
	if (recording->options->level == LEVEL_EVENTUAL)
		which = HISTORY_EVENTUAL;
	out = fdopen(fd, "w");
	if (out != NULL) {
		(void)history_print(recording, out, which);
		if (fflush(out) == 0 && !ferror(out))
			return EX_OK;
	}
	warn("stdout: not all of the history could be written");
	return EX_IOERR;
}
