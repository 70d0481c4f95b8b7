/*
 * mask_secrets: find and mask the passwords in a shell command line.
 *
 * The line is split into words as a shell would do it.  A word with blanks may
 * be a script or a connection string, and is split again.  Each byte of a word
 * remembers its place in the line, and that place is marked as secret.
 */

#include "mask_secrets.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/base/buf.h"

#define BLANKS		" \t\n"
#define SEPARATORS	BLANKS ";&|<>()"
/* Scripts within scripts are split to this depth. */
#define DEPTH_MAX	4

/* The line, or a part of it without its quotes. */
struct piece {
	char *text;			/* The text ends with a NUL. */
	size_t *places;		/* Each byte's offset in the whole line. */
	size_t len;
	/* A flag for each byte of the whole line, shared by all pieces. */
	bool *is_secret;
};

/* The kind of word that is expected next, judging by the previous one. */
enum expected {
	EXPECT_NONE,
	EXPECT_SECRET,		/* A secret follows "--password" or "token:". */
	/* A secret follows a setting such as "requirepass" on the same line. */
	EXPECT_SETTING,
	EXPECT_SCRIPT,		/* A script follows the -c of a shell. */
};

static struct piece
allocate_substring(size_t max_len, bool *is_secret)
{
	return (struct piece){
		.text = need_memory(calloc(max_len + 1, sizeof(char))),
		.places = need_memory(calloc(max_len + 1, sizeof(size_t))),
		.is_secret = is_secret,
	};
}

static void
release_substring(struct piece *piece)
{
	free(piece->text);
	free(piece->places);
}

static void
mark_secret(const struct piece *piece, size_t from, size_t to)
{
	for (size_t i = from; i < to; i++)
		piece->is_secret[piece->places[i]] = true;
}

static bool
is_one_of(char c, const char *set)
{
	return c != '\0' && strchr(set, c) != NULL;
}

/* --- names --------------------------------------------------------------- */

static size_t
measure_name(const char *text)
{
	size_t len = 0;

	while (isalnum((unsigned char)text[len]) || is_one_of(text[len], "_-."))
		len++;
	return len;
}

static bool
has_text_at(const char *name, size_t len, size_t at, const char *part)
{
	size_t part_len = strlen(part);

	return at + part_len <= len &&
	    strncasecmp(name + at, part, part_len) == 0;
}

static bool
is_secret_name(const char *name, size_t len)
{
	static const char *const parts[] = { "pass", "secret", "token", "auth",
	    NULL };

	for (size_t at = 0; at < len; at++) {
		for (size_t i = 0; parts[i] != NULL; i++)
			if (has_text_at(name, len, at, parts[i]))
				return true;
		if (at + strlen("key") == len &&
		    has_text_at(name, len, at, "key"))
			return true;
		if (at + strlen("_pwd") == len &&
		    has_text_at(name, len, at, "_pwd"))
			return true;
	}
	return false;
}

/* --- one word ------------------------------------------------------------ */

/*
 * Mask the password of a URL; "from" is the offset after its "://".  A lone
 * name before the "@" is masked too, because NATS takes it as a token.  Return
 * the offset of the host.
 */
static size_t
mask_url_credentials(const struct piece *word, size_t from)
{
	const char *url = word->text + from;
	size_t user_len = strcspn(url, ":/@");
	size_t len = strcspn(url, BLANKS);
	const char *next_url = memmem(url, len, "://", strlen("://"));
	const char *at_sign;

	if (next_url != NULL)
		len = (size_t)(next_url - url);
	/* People forget to escape the "@" and "/" in a password. */
	at_sign = memrchr(url, '@', len);
	if (at_sign == NULL || url[user_len] == '/')
		return from;
	if (url[user_len] == ':')
		mark_secret(word, from + user_len + 1,
		    from + (size_t)(at_sign - url));
	else
		mark_secret(word, from, from + user_len);
	return from + (size_t)(at_sign - url) + 1;
}

/*
 * Mask the logins of URLs, and the value after a secret name.  Such a value may
 * contain anything, so the mask extends to the end of the word.
 */
static void
mask_within_word(const struct piece *word)
{
	size_t at = 0;

	while (at < word->len) {
		size_t name_len = measure_name(word->text + at);
		size_t end = at + name_len;

		if (strncmp(word->text + end, "://", strlen("://")) == 0) {
			at = mask_url_credentials(word, end + strlen("://"));
			at += measure_name(word->text + at);
			continue;
		}
		end += strspn(word->text + end, "\"'");
		if (is_one_of(word->text[end], "=:") &&
		    is_secret_name(word->text + at, name_len)) {
			end += 1 + strspn(word->text + end + 1, BLANKS);
			mark_secret(word, end, word->len);
			return;
		}
		at = end > at ? end : at + 1;
	}
}

/*
 * If the word is one secret setting, such as "PASSWORD=a b" or "requirepass a",
 * mask all of its value and return true.
 */
static bool
mask_if_secret_setting(const struct piece *word)
{
	size_t name_len = measure_name(word->text);
	size_t gap_len = strspn(word->text + name_len, "=:" BLANKS);

	if (gap_len == 0 || !is_secret_name(word->text, name_len))
		return false;
	mark_secret(word, name_len + gap_len, word->len);
	return true;
}

/* Is the word only "=" or ":", as in the middle of "password = a"? */
static bool
is_assignment_sign(const struct piece *word)
{
	return word->len > 0 && strspn(word->text, "=:") == word->len;
}

/*
 * Does the text end in an option that takes a secret, as "ARGS=--token" does?
 */
static bool
ends_in_secret_option(const char *text)
{
	const char *equals_sign = strrchr(text, '=');
	const char *name = equals_sign != NULL ? equals_sign + 1 : text;
	size_t len = measure_name(name);

	return name[0] == '-' && name[len] == '\0' && is_secret_name(name, len);
}

/*
 * Predict the kind of the next word.  Outside a script, a bare name such as
 * "password" is an operand, such as a file, and no secret follows it.
 */
static enum expected
predict_next_word_kind(const struct piece *word, enum expected previous,
    bool is_in_script)
{
	const char *text = word->text + strspn(word->text, "{");
	size_t len = measure_name(text);
	const char *rest = text + len;

	if (previous == EXPECT_SETTING && is_assignment_sign(word))
		return EXPECT_SECRET;
	if (ends_in_secret_option(text))
		return EXPECT_SECRET;
	if (is_secret_name(text, len)) {
		if (strcmp(rest, ":") == 0)
			return EXPECT_SECRET;
		if (is_in_script && rest[strspn(rest, "=")] == '\0')
			return EXPECT_SETTING;
	}
	if (text[0] == '-' && text[1] != '-' && *rest == '\0' &&
	    text[len - 1] == 'c')
		return EXPECT_SCRIPT;
	return EXPECT_NONE;
}

/* --- the options of well-known clients ----------------------------------- */

/*
 * These options take a password, but only in the programs named here.  Other
 * programs have the same options with harmless values.
 */
static const struct client_option {
	const char *program;		/* A prefix of the program's name. */
	const char *name;
	/* These flags may precede the option in the same word, as in -su. */
	const char *flags;
	bool has_user;			/* The value is user:password. */
	bool is_attached;		/* The next word is never its value. */
} client_options[] = {
	{ .program = "redis-", .name = "-a" },
	{ .program = "valkey-", .name = "-a" },
	{ .program = "mysql", .name = "-p", .flags = "BNnsv",
	    .is_attached = true },
	{ .program = "mariadb", .name = "-p", .flags = "BNnsv",
	    .is_attached = true },
	{ .program = "curl", .name = "-u", .flags = "46GILNOSfgiksv",
	    .has_user = true },
	{ .program = "curl", .name = "-U", .has_user = true },
	{ .program = "curl", .name = "--user", .has_user = true },
	{ .program = "curl", .name = "--proxy-user", .has_user = true },
	{ .program = "etcdctl", .name = "-u", .has_user = true },
	{ .program = "etcdctl", .name = "--user", .has_user = true },
	{ .program = "", .name = "ETCDCTL_USER=", .has_user = true,
	    .is_attached = true },
};

#define CLIENT_OPTIONS	(sizeof(client_options) / sizeof(client_options[0]))

/*
 * The state of the current command.  Any word may name its program, which can
 * follow a wrapper such as env.
 */
struct command {
	bool has_program[CLIENT_OPTIONS];
	/* The next word is the value of this option. */
	const struct client_option *pending;
};

/*
 * Return the rest of the word after the option, or NULL if the word is not this
 * option.
 */
static const char *
match_option_prefix(const char *text, const struct client_option *option)
{
	const char *name = option->name;

	if (option->flags != NULL && text[0] == '-') {
		text += 1 + strspn(text + 1, option->flags);
		name++;
	}
	if (strncmp(text, name, strlen(name)) != 0)
		return NULL;
	text += strlen(name);
	if (name[1] == '-' && *text != '\0' && *text != '=')
		return NULL;
	return text;
}

static void
mask_option_value(const struct piece *word, const char *value,
    const struct client_option *option)
{
	size_t from = (size_t)(value - word->text);

	if (option->has_user)
		from += strcspn(value, ":") + 1;
	mark_secret(word, from, word->len);
}

static void
mask_client_options(const struct piece *word, struct command *command)
{
	const char *base = word->text + word->len;

	if (command->pending != NULL) {
		mask_option_value(word, word->text, command->pending);
		command->pending = NULL;
		return;
	}
	/* The name may be in a path, in a variable, or after socat's exec:. */
	while (base > word->text && !is_one_of(base[-1], "/=:`"))
		base--;
	for (size_t i = 0; i < CLIENT_OPTIONS; i++) {
		const struct client_option *option = &client_options[i];
		const char *value = match_option_prefix(word->text, option);

		if (has_text_at(base, strlen(base), 0, option->program))
			command->has_program[i] = true;
		if (!command->has_program[i] || value == NULL)
			continue;
		if (*value == '\0' && !option->is_attached)
			command->pending = option;
		else
			mask_option_value(word, value, option);
	}
}

/* --- a line of words ----------------------------------------------------- */

/*
 * Is this \n or \t?  These separate words, because the format of a printf may
 * hold the lines of a configuration.
 */
static bool
is_escaped_blank(const char *text)
{
	return text[0] == '\\' && is_one_of(text[1], "nt");
}

static bool
is_continuation(const char *text)
{
	return text[0] == '\\' && text[1] == '\n';
}

static bool
is_escape(const char *text, char quote)
{
	if (text[0] != '\\' || text[1] == '\0' || quote == '\'')
		return false;
	return quote == '\0' || is_one_of(text[1], "$`\"\\");
}

/*
 * Copy the word at this offset without its quotes.  Returns where it ends,
 * which is at the limit even if a quote is still open.
 */
static size_t
read_word(const struct piece *line, size_t at, size_t limit, struct piece *word)
{
	char quote = '\0';

	word->len = 0;
	for (; at < limit; at++) {
		const char *text = line->text + at;

		if (quote == '\0' &&
		    (is_one_of(*text, SEPARATORS) || is_escaped_blank(text)))
			break;
		if (quote == '\0' && is_one_of(*text, "'\"")) {
			quote = *text;
			continue;
		}
		if (*text == quote) {
			quote = '\0';
			continue;
		}
		if (quote != '\'' && is_continuation(text)) {
			at++;
			continue;
		}
		if (is_escape(text, quote))
			at++;
		word->text[word->len] = line->text[at];
		word->places[word->len] = line->places[at];
		word->len++;
	}
	word->text[word->len] = '\0';
	return at;
}

/* Returns where the next word begins.  A setting ends with its command. */
static size_t
skip_to_next_word(const struct piece *line, size_t at, enum expected *expected,
    struct command *command)
{
	for (;;) {
		const char *text = line->text + at;

		if (*expected == EXPECT_SETTING && is_one_of(*text, ";&|\n"))
			*expected = EXPECT_NONE;
		if (is_one_of(*text, ";&|\n"))
			*command = (struct command){ 0 };
		if (is_continuation(text) || is_escaped_blank(text) ||
		    strncmp(text, ">&", 2) == 0)
			at += 2;
		else if (is_one_of(*text, SEPARATORS))
			at++;
		else
			return at;
	}
}

static bool
is_secret_value(const struct piece *word, enum expected expected)
{
	if (expected == EXPECT_SETTING && is_assignment_sign(word))
		return false;
	return (expected == EXPECT_SECRET || expected == EXPECT_SETTING) &&
	    strncmp(word->text, "--", 2) != 0;
}

static void
mask_words(const struct piece *line, int depth)
{
	struct piece word = allocate_substring(line->len, line->is_secret);
	enum expected expected = EXPECT_NONE;
	struct command command = { 0 };
	size_t at = skip_to_next_word(line, 0, &expected, &command);
	size_t comment_end = 0;

	while (at < line->len) {
		size_t limit = line->len;
		bool has_blanks;

		/* An apostrophe in a comment must not quote the next lines. */
		if (line->text[at] == '#' && at >= comment_end)
			comment_end = at + strcspn(line->text + at, "\n");
		if (at < comment_end)
			limit = comment_end;
		at = read_word(line, at, limit, &word);
		has_blanks = strpbrk(word.text, BLANKS) != NULL;
		if (expected != EXPECT_SCRIPT || !has_blanks)
			mask_client_options(&word, &command);
		if (is_secret_value(&word, expected))
			mark_secret(&word, 0, word.len);
		else if (!has_blanks || depth == DEPTH_MAX)
			mask_within_word(&word);
		else if (expected == EXPECT_SCRIPT ||
		    !mask_if_secret_setting(&word))
			mask_words(&word, depth + 1);
		expected = predict_next_word_kind(&word, expected, depth > 0);
		at = skip_to_next_word(line, at, &expected, &command);
	}
	release_substring(&word);
}

char *
secrets_mask(const char *line)
{
	size_t len = strlen(line);
	bool *is_secret = need_memory(calloc(len + 1, sizeof(bool)));
	struct piece whole = allocate_substring(len, is_secret);
	struct buf masked = { 0 };

	whole.len = len;
	for (size_t i = 0; i < len; i++) {
		whole.text[i] = line[i];
		whole.places[i] = i;
	}
	mask_words(&whole, 0);
	for (size_t i = 0; i < len; i++) {
		if (!is_secret[i])
			need(buf_put_byte(&masked, (unsigned char)line[i]));
		else if (i == 0 || !is_secret[i - 1])
			need(buf_put_str(&masked, SECRETS_MASK));
	}
	need(buf_put_byte(&masked, '\0'));
	release_substring(&whole);
	free(is_secret);
	return (char *)masked.data;
}
