/* argv_template: build the arguments of each job of -x or -e. */

#include "argv_template.h"

#include <sys/param.h>
#include <sys/queue.h>

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "find_shell_script.h"
#include "placeholder.h"
#include "lib/base/exits.h"

struct insertion {
	STAILQ_ENTRY(insertion) link;
	size_t offset;		/* Its place in the word's literal text. */
	struct placeholder placeholder;
};

struct word {
	struct buf literal;	/* The word without placeholders, and a NUL. */
	STAILQ_HEAD(insertions, insertion) insertions;
	bool uses_message;
	/* The word's expansions for this job, each ending with a NUL. */
	struct buf arguments;
	/* The length of arguments before the message that is being added. */
	size_t accepted_len;
};

struct template {
	struct word *words;
	size_t words_cnt;

	/* These belong to the current job. */
	struct placeholder_input input;
	size_t messages_cnt;
	struct field_value value;
	char reason[PLACEHOLDER_REASON_MAX];
	char **argv;
};

static void *
allocate_zeroed(size_t cnt, size_t size)
{
	void *memory = calloc(cnt, size);

	if (memory == NULL)
		err(EX_OSERR, NULL);
	return memory;
}

static void
append_bytes(struct buf *buf, const void *data, size_t len)
{
	if (len > 0 && buf_put(buf, data, len) == -1)
		err(EX_OSERR, NULL);
}

/* --- reading the command -------------------------------------------------- */

/*
 * Halve the backslashes before a placeholder.  Return true if their number was
 * odd, which makes the braces literal.
 */
static bool
unescape_backslashes(struct word *word, const char *text, size_t offset)
{
	size_t cnt = 0;

	while (cnt < offset && text[offset - cnt - 1] == '\\')
		cnt++;
	word->literal.len -= cnt - cnt / 2;
	return cnt % 2 == 1;
}

static void
parse_word(struct word *word, const char *text, bool is_script)
{
	struct insertion *next = allocate_zeroed(1, sizeof(*next));
	size_t offset = 0;

	while (text[offset] != '\0') {
		size_t len = placeholder_parse(&next->placeholder, text,
		    offset);

		/* ${1} and ${#} belong to the shell. */
		if (is_script && len > strlen("{}") && offset > 0 &&
		    text[offset - 1] == '$')
			len = 0;
		if (len == 0 || unescape_backslashes(word, text, offset)) {
			append_bytes(&word->literal, &text[offset++], 1);
			continue;
		}
		offset += len;
		next->offset = word->literal.len;
		if (placeholder_uses_message(&next->placeholder))
			word->uses_message = true;
		STAILQ_INSERT_TAIL(&word->insertions, next, link);
		next = allocate_zeroed(1, sizeof(*next));
	}
	append_bytes(&word->literal, "", 1);
	free(next);
}

static struct word *
add_word(struct template *template)
{
	struct word *word = &template->words[template->words_cnt++];

	STAILQ_INIT(&word->insertions);
	return word;
}

struct template *
template_open(char *const *command, bool expand)
{
	struct template *template = allocate_zeroed(1, sizeof(*template));
	char *const *script = shell_find_inline_script(command);
	bool has_placeholder = false;
	size_t cnt = 0;

	while (command[cnt] != NULL)
		cnt++;
	template->words = allocate_zeroed(cnt + 1, sizeof(struct word));
	for (size_t i = 0; i < cnt; i++) {
		struct word *word = add_word(template);
		const char *text = command[i];

		if (expand || (i > 0 && strcmp(text, "{}") == 0))
			parse_word(word, text, &command[i] == script);
		else
			append_bytes(&word->literal, text, strlen(text) + 1);
		if (!STAILQ_EMPTY(&word->insertions))
			has_placeholder = true;
	}
	if (!has_placeholder)
		parse_word(add_word(template), "{}", false);
	return template;
}

void
template_close(struct template *template)
{
	if (template == NULL)
		return;
	for (size_t i = 0; i < template->words_cnt; i++) {
		struct word *word = &template->words[i];
		struct insertion *insertion;

		while ((insertion = STAILQ_FIRST(&word->insertions)) != NULL) {
			STAILQ_REMOVE_HEAD(&word->insertions, link);
			free(insertion);
		}
		buf_release(&word->literal);
		buf_release(&word->arguments);
	}
	buf_release(&template->value.text);
	free(template->argv);
	free(template->words);
	free(template);
}

const char *
template_first_placeholder(const struct template *template, size_t word_index)
{
	const struct insertion *first =
	    STAILQ_FIRST(&template->words[word_index].insertions);

	return first == NULL ? NULL : first->placeholder.name;
}

bool
template_batch_shifts_args(const struct template *template, size_t word_index)
{
	for (size_t i = word_index + 1; i + 1 < template->words_cnt; i++)
		if (template->words[i].uses_message)
			return true;
	return false;
}

/* --- the size of a batch -------------------------------------------------- */

/* Upper bounds for the bytes that the arguments need. */
struct cost {
	size_t per_job, per_message, per_message_byte;
};

static void
add_word_size_bounds(struct cost *cost, const struct word *word)
{
	size_t fixed = word->literal.len + sizeof(char *);
	const struct insertion *insertion;

	STAILQ_FOREACH(insertion, &word->insertions, link) {
		if (insertion->placeholder.kind != PLACEHOLDER_MESSAGE)
			fixed += PLACEHOLDER_EXTRA_MAX;
		if (placeholder_uses_message(&insertion->placeholder))
			cost->per_message_byte++;
	}
	if (word->uses_message)
		cost->per_message += fixed;
	else
		cost->per_job += fixed;
}

void
template_limit_batch(const struct template *template, size_t room,
    uint64_t *messages, uint64_t *bytes)
{
	struct cost cost = { 0 };

	for (size_t i = 0; i < template->words_cnt; i++)
		add_word_size_bounds(&cost, &template->words[i]);
	if (cost.per_message == 0 || cost.per_message_byte == 0)
		return;
	room -= MIN(room, cost.per_job);
	/* At least half of the room is left for the messages' own bytes. */
	*messages = MIN(*messages, room / 2 / cost.per_message);
	room -= *messages * cost.per_message;
	*bytes = MIN(*bytes, room / cost.per_message_byte);
	*messages = MAX(*messages, 1);
	*bytes = MAX(*bytes, 1);
}

/* --- one job -------------------------------------------------------------- */

/* Append one argument.  Returns NULL, or why the message cannot give one. */
static const char *
expand_word(struct template *template, struct word *word)
{
	struct field_value *value = &template->value;
	const struct insertion *insertion;
	size_t copied = 0, len = word->literal.len;

	STAILQ_FOREACH(insertion, &word->insertions, link) {
		if (placeholder_evaluate(&insertion->placeholder,
		    &template->input, value, template->reason) == -1)
			return template->reason;
		if (memchr(value->at, '\0', value->len) != NULL)
			return "holds a NUL";
		len += value->len;
		if (len > TEMPLATE_WORD_MAX)
			return "too long";
		append_bytes(&word->arguments, word->literal.data + copied,
		    insertion->offset - copied);
		append_bytes(&word->arguments, value->at, value->len);
		copied = insertion->offset;
	}
	append_bytes(&word->arguments, word->literal.data + copied,
	    word->literal.len - copied);
	return NULL;
}

void
template_begin_job(struct template *template, uint64_t job, unsigned int slot)
{
	template->input.job = job;
	template->input.slot = slot;
	template->messages_cnt = 0;
	for (size_t i = 0; i < template->words_cnt; i++)
		template->words[i].arguments.len = 0;
}

const char *
template_add_message(struct template *template, const void *message, size_t len)
{
	const char *problem = NULL;

	template->input.message = message;
	template->input.message_len = len;
	for (size_t i = 0; i < template->words_cnt; i++) {
		struct word *word = &template->words[i];

		word->accepted_len = word->arguments.len;
		if (problem == NULL &&
		    (word->uses_message || template->messages_cnt == 0))
			problem = expand_word(template, word);
	}
	if (problem == NULL) {
		template->messages_cnt++;
		return NULL;
	}
	for (size_t i = 0; i < template->words_cnt; i++) {
		struct word *word = &template->words[i];

		word->arguments.len = word->accepted_len;
	}
	return problem;
}

char **
template_build_argv(struct template *template)
{
	size_t most = template->words_cnt, cnt = 0;

	for (size_t i = 0; i < template->words_cnt; i++)
		if (template->words[i].uses_message)
			most += template->messages_cnt;
	free(template->argv);
	template->argv = allocate_zeroed(most + 1, sizeof(char *));
	for (size_t i = 0; i < template->words_cnt; i++) {
		const struct buf *arguments = &template->words[i].arguments;

		for (size_t offset = 0; offset < arguments->len; cnt++) {
			template->argv[cnt] = (char *)arguments->data + offset;
			offset += strlen(template->argv[cnt]) + 1;
		}
	}
	return template->argv;
}
