/*
 * usage_warnings: warn of command lines that drop or repeat input against the
 * user's evident intent.  They keep their meaning, because scripts may rely on
 * it.
 */

#include <sys/stat.h>

#include <ctype.h>
#include <err.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "qpush.h"

static bool
is_input_redirected(void)
{
	struct stat st;

	return fstat(STDIN_FILENO, &st) == 0 &&
	    (S_ISFIFO(st.st_mode) || S_ISREG(st.st_mode));
}

/* Would the word be accepted before the queue?  "-0.5" would not. */
static bool
is_option(const struct opt_set *set, const char *word)
{
	if (!opt_is_known_option(set, word))
		return false;
	if (word[1] == '-')
		return true;
	for (word++; *word != '\0'; word++) {
		const struct opt *option = set->options;

		while (option->name != NULL && option->id != *word)
			option++;
		if (option->name == NULL)
			return false;
		if (option->arg != NULL)
			break;
	}
	return true;
}

/* Return the first word that is an option of qpush, or NULL. */
static const char *
find_option(const struct opt_set *set, char *const words[])
{
	for (; *words != NULL; words++)
		if (is_option(set, *words))
			return *words;
	return NULL;
}

static void
warn_of_ignored_stdin(const struct opt_set *set, char *const messages[])
{
	bool begins_with_dash = strcmp(messages[0], "-") == 0;
	const char *option = find_option(set, messages);

	if (option != NULL)
		warnx("%s is not read as an option but stored as a message, "
		    "and standard input is ignored; options go first", option);
	else if (begins_with_dash && isatty(STDERR_FILENO))
		warnx("- is stored as a message; leave it out to read standard "
		    "input");
}

/* Warn of the first message that looks like another tool's long option. */
static void
warn_of_unknown_option(const struct opt_set *set, char *const messages[])
{
	for (; *messages != NULL && strcmp(*messages, "--") != 0; messages++) {
		const char *word = *messages;

		if (strncmp(word, "--", 2) != 0 ||
		    !isalpha((unsigned char)word[2]) || is_option(set, word))
			continue;
		warnx("%s is not an option of qpush, and is stored as a "
		    "message", word);
		(void)opt_suggest_alternative(set, word);
		return;
	}
}

void
usage_warn_of_late_options(const struct opt_set *set, char *const operands[])
{
	char *const *before = operands - 1, *const *messages = operands + 1;
	const char *option;

	if (messages[0] == NULL || strcmp(*before, "--") == 0)
		return;
	if (isatty(STDERR_FILENO))
		warn_of_unknown_option(set, messages);
	if (is_input_redirected()) {
		warn_of_ignored_stdin(set, messages);
		return;
	}
	/*
	 * A script's "$message" may look like an option, so
	 * opt_warn_misplaced_option() warns only at a terminal.
	 */
	opt_warn_misplaced_option(set, operands);
	option = find_option(set, messages + 1);
	if (option != NULL && strcmp(messages[0], "--") != 0)
		warnx("%s is not read as an option but stored as a message; "
		    "options go first", option);
}

static bool
is_key_the_id(const struct options *options)
{
	unsigned char delimiter;

	if (options->key_delim == NULL || options->id_field.number != 1)
		return false;
	delimiter = (unsigned char)options->key_delim[0];
	if (options->id_field.blanks)
		return isblank(delimiter) || isblank((unsigned char)
		    options->key_delim[options->key_delim_len - 1]);
	return options->id_field.sep == delimiter;
}

void
usage_warn_of_dedup_mistakes(const struct store *store)
{
	static bool warned_of_key, warned_of_window;
	const struct options *options = store->options;
	uint64_t window = store->limits.dedup_count;

	if (options->quiet || options->id_field.kind == FIELD_NONE)
		return;
	if (!warned_of_key && store->duplicates > 0 && is_key_the_id(options)) {
		warned_of_key = true;
		warnx("-I counts the key of -K as field 1, so later messages "
		    "of a key are discarded; the message begins at field 2");
	}
	/* A temporary queue never gets the same input a second time. */
	if (warned_of_window || options->nameless || window == 0)
		return;
	if (store->stored - store->duplicates > window) {
		warned_of_window = true;
		warnx("%s: the input has more ids than the queue remembers (%"
		    PRIu64 "), so pushing it again would store it twice; raise "
		    "dedup-count with qctl set", options->path, window);
	}
}

/*
 * Warn if the duplicate of a running job was discarded.  The job may have sent
 * its own message back in a way that qpop could not detect.
 */
void
usage_warn_of_dropped_duplicate(const struct store *store,
    const struct queue_pushed *pushed)
{
	static bool warned;

	if (warned || store->options->quiet || !pushed->has_running_original)
		return;
	warned = true;
	warnx("%s: discarded a duplicate of a running job, which is a loss if "
	    "that job sent it; if duplicates are expected, add -I .id",
	    store->options->path);
}
