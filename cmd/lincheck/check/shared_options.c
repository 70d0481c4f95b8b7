/* shared_options: the options that lincheck shares with its verb run. */

#include <sys/stat.h>

#include <string.h>

#include "check.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/quote.h"

#define WAIT_DEFAULT	(60 * NUM_NS_PER_S)
#define MEMORY_DEFAULT	(UINT64_C(1) << 30)

void
options_init(struct options *options)
{
	*options = (struct options){ .wait_ns = WAIT_DEFAULT };
	options->question.isolation = TXN_STRICT;
	options->question.linz.memory_max = MEMORY_DEFAULT;
}

void
options_set_level(struct options *options, const char *text)
{
	/* The isolation level that corresponds to each consistency level. */
	static const enum txn_level isolation_of[] =
	    { [LINZ_LINEARIZABLE] = TXN_STRICT, [LINZ_SEQUENTIAL] =
	    TXN_SESSION_SERIAL, [LINZ_REGULAR] = TXN_LEVELS };
	struct question *question = &options->question;

	question->ask = strcmp(text, "all") == 0 ? ASK_ALL :
	    strcmp(text, "eventual") == 0 ? ASK_EVENTUAL : ASK_DEFAULT;
	question->level = question->ask == ASK_ALL ? NULL : text;
	question->isolation = question->ask == ASK_ALL ? TXN_STRICT :
	    TXN_LEVELS;
	question->linz.level = LINZ_LINEARIZABLE;
	for (enum linz_level i = 0; i <= LINZ_REGULAR; i++)
		if (strcmp(text, linz_level_name(i)) == 0) {
			question->ask = ASK_ORDER;
			question->linz.level = i;
			question->isolation = isolation_of[i];
		}
	for (enum txn_level i = 0; i < TXN_LEVELS; i++)
		if (strcmp(text, txn_level_name(i)) == 0) {
			question->ask = ASK_ISOLATION;
			question->isolation = i;
		}
	if (strcmp(text, "repeatable-read") == 0)
		opt_refuse("this level means different things in different "
		    "databases; for PostgreSQL, use snapshot-isolation");
	if (question->ask == ASK_DEFAULT)
		opt_refuse("not a level; lincheck -h lists them");
}

void
options_set_model(struct options *options, const char *text)
{
	struct question *question = &options->question;

	question->linz.model = LINZ_AUTO;
	if (strcmp(text, "list-append") == 0)
		question->model = MODEL_LISTS;
	else if (strcmp(text, "unique-ids") == 0)
		question->model = MODEL_IDS;
	else if (strcmp(text, "bank") == 0)
		question->model = MODEL_BANK;
	else if (linz_model_parse(strcmp(text, "broadcast") == 0 ? "set" : text,
	    &question->linz.model) == -1)
		opt_refuse("not a model; lincheck -h lists them");
	else if (question->linz.model == LINZ_AUTO)
		question->model = MODEL_AUTO;
	else
		question->model = MODEL_OBJECT;
	options->hist.bank = question->model == MODEL_BANK;
}

char *
options_quote_command(const char *prefix, char *const *words)
{
	struct buf line = { 0 };

	need(buf_put_str(&line, prefix));
	for (; *words != NULL; words++) {
		if (line.len > 0)
			need(buf_put_byte(&line, ' '));
		need(quote_shell(&line, *words));
	}
	need(buf_put_byte(&line, '\0'));
	return (char *)line.data;
}

void
options_refuse_history_as_report(const struct options *options,
    const char *history)
{
	struct stat report, input;

	if (stat(options->report, &report) == 0 && stat(history, &input) == 0 &&
	    report.st_dev == input.st_dev && report.st_ino == input.st_ino)
		errx(EX_USAGE, "--report %s: that would overwrite the history",
		    options->report);
}
