/*
 * peer_keys: a file that people edit, so blanks, comments and CR LF are
 * allowed.
 */

#include "peer_keys.h"

#include <sys/random.h>

#include <errno.h>
#include <sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster_file.h"

#define DIGITS	((size_t)2 * KEYS_SECRET_LEN)

static void
set_name(struct peer_key *key)
{
	char hash[SHA256_DIGEST_STRING_LENGTH];

	(void)SHA256Data(key->secret, sizeof(key->secret), hash);
	(void)strlcpy(key->name, hash, sizeof(key->name));
}

int
keys_generate(struct keys *k)
{
	*k = (struct keys){ .cnt = 1, .has_file = true };
	if (getrandom(k->list[0].secret, KEYS_SECRET_LEN, 0) != KEYS_SECRET_LEN)
		return -1;
	set_name(&k->list[0]);
	return 0;
}

static bool
parse_key(const char *word, struct peer_key *key)
{
	if (strcmp(word, KEYS_PLAIN) == 0) {
		*key = (struct peer_key){ .name = KEYS_PLAIN };
		return true;
	}
	if (strlen(word) != DIGITS || strspn(word, "0123456789abcdefABCDEF") != DIGITS)
		return false;
	for (size_t i = 0; i < KEYS_SECRET_LEN; i++) {
		const char pair[3] = { word[2 * i], word[2 * i + 1] };

		key->secret[i] = (unsigned char)strtoul(pair, NULL, 16);
	}
	set_name(key);
	return true;
}

static bool
parse(char *text, struct keys *k)
{
	char *line, *word;

	while ((line = strsep(&text, "\n")) != NULL) {
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, " \t\r")) != NULL)
			if (word[0] != '\0' && (k->cnt == KEYS_MAX ||
			    !parse_key(word, &k->list[k->cnt++])))
				return false;
	}
	return k->cnt > 0;
}

int
keys_read(const char *dir, uint64_t id, struct keys *k)
{
	struct keys found = { .has_file = true };
	char text[CLUSTER_FILE_MAX];
	int len = cluster_file_read(dir, id, CLUSTER_KEYS, text);

	if (len == -1) {
		if (errno == ENOENT && (k->has_file ||
		    cluster_file_read(dir, id, CLUSTER_KEYED, text) != -1))
			errno = ENOKEY;
		if (errno != ENOENT)
			return -1;
		found = (struct keys){ .list = { { .name = KEYS_PLAIN } }, .cnt = 1 };
	} else if (len == CLUSTER_FILE_MAX - 1 || strlen(text) != (size_t)len ||
	    !parse(text, &found)) {
		errno = EBADMSG;
		return -1;
	}
	*k = found;
	return 0;
}

const char *
keys_strerror(int errnum)
{
	if (errnum == ENOKEY)
		return "the key file is missing; copy it from another node";
	return errnum == EBADMSG ? "not 1 to 8 lines, each of 64 hexadecimal digits "
	    "or the word plain" : strerror(errnum);
}

int
keys_mark_required(const char *dir, uint64_t id)
{
	char text[CLUSTER_FILE_MAX];

	return cluster_file_read(dir, id, CLUSTER_KEYED, text) != -1 ? 0 :
	    cluster_file_write(dir, id, CLUSTER_KEYED, "");
}

const char *
keys_format_file(const struct keys *k)
{
	static char text[KEYS_MAX * (DIGITS + 1) + 1];
	char *end = text;

	for (const struct peer_key *key = k->list; key < k->list + k->cnt; key++) {
		bool plain = strcmp(key->name, KEYS_PLAIN) == 0;

		for (size_t i = 0; !plain && i < KEYS_SECRET_LEN; i++)
			end += snprintf(end, 3, "%02x", key->secret[i]);
		end = stpcpy(end, plain ? KEYS_PLAIN "\n" : "\n");
	}
	return text;
}

const char *
keys_format_names(const struct keys *k)
{
	static char text[KEYS_NAMES_SIZE];
	char *end = text;

	for (size_t i = 0; i < k->cnt; i++)
		end = stpcpy(stpcpy(end, i > 0 ? "," : ""), k->list[i].name);
	return text;
}

const struct peer_key *
keys_find(const struct keys *k, const char *name)
{
	for (size_t i = 0; i < k->cnt; i++)
		if (strcmp(k->list[i].name, name) == 0)
			return &k->list[i];
	return NULL;
}

const struct peer_key *
keys_get_outgoing(const struct keys *k)
{
	return strcmp(k->list[0].name, KEYS_PLAIN) == 0 ? NULL : &k->list[0];
}
