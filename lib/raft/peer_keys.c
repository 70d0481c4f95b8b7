/*
 * peer_keys: parse and format the key file.  People edit that file, so blanks,
 * comments and CR LF are allowed.
 */

#include "peer_keys.h"

#include <sys/random.h>

#include <errno.h>
#include <sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster_file.h"

#define SECRET_DIGITS	((size_t)2 * KEYS_SECRET_LEN)

static void
derive_key_name(struct peer_key *key)
{
	char hash[SHA256_DIGEST_STRING_LENGTH];

	(void)SHA256Data(key->secret, sizeof(key->secret), hash);
	(void)strlcpy(key->name, hash, sizeof(key->name));
}

int
keys_generate(struct keys *keys)
{
	*keys = (struct keys){ .cnt = 1, .has_file = true };
	if (getrandom(keys->list[0].secret, KEYS_SECRET_LEN,
	    0) != KEYS_SECRET_LEN)
		return -1;
	derive_key_name(&keys->list[0]);
	return 0;
}

static bool
parse_key(const char *word, struct peer_key *key)
{
	if (strcmp(word, KEYS_PLAIN) == 0) {
		*key = (struct peer_key){ .name = KEYS_PLAIN };
		return true;
	}
	if (strlen(word) != SECRET_DIGITS ||
	    strspn(word, "0123456789abcdefABCDEF") != SECRET_DIGITS)
		return false;
	for (size_t i = 0; i < KEYS_SECRET_LEN; i++) {
		const char pair[3] = { word[2 * i], word[2 * i + 1] };

		key->secret[i] = (unsigned char)strtoul(pair, NULL, 16);
	}
	derive_key_name(key);
	return true;
}

static bool
parse_key_file(char *text, struct keys *keys)
{
	char *line, *word;

	while ((line = strsep(&text, "\n")) != NULL) {
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, " \t\r")) != NULL)
			if (word[0] != '\0' && (keys->cnt == KEYS_MAX ||
			    !parse_key(word, &keys->list[keys->cnt++])))
				return false;
	}
	return keys->cnt > 0;
}

int
keys_read(const char *dir, uint64_t id, struct keys *keys)
{
	struct keys found = { .has_file = true };
	char text[CLUSTER_FILE_MAX];
	int len = cluster_read_data_file(dir, id, CLUSTER_KEYS, text);

	if (len == -1) {
		if (errno == ENOENT && (keys->has_file ||
		    cluster_read_data_file(dir, id, CLUSTER_KEYED, text) != -1))
			errno = ENOKEY;
		if (errno != ENOENT)
			return -1;
		found = (struct keys){ .list = { { .name = KEYS_PLAIN } },
		    .cnt = 1 };
	} else if (len == CLUSTER_FILE_MAX - 1 || strlen(text) != (size_t)len ||
	    !parse_key_file(text, &found)) {
		errno = EBADMSG;
		return -1;
	}
	*keys = found;
	return 0;
}

const char *
keys_strerror(int errnum)
{
	if (errnum == ENOKEY)
		return "the key file is missing; copy it from another node";
	return errnum == EBADMSG ? "not 1 to 8 lines, each of 64 hexadecimal "
	    "digits or the word plain" : strerror(errnum);
}

int
keys_mark_required(const char *dir, uint64_t id)
{
	char text[CLUSTER_FILE_MAX];

	return cluster_read_data_file(dir, id, CLUSTER_KEYED, text) != -1 ? 0 :
	    cluster_write_data_file(dir, id, CLUSTER_KEYED, "");
}

const char *
keys_format_file(const struct keys *keys)
{
	static char text[KEYS_MAX * (SECRET_DIGITS + 1) + 1];
	char *end = text;

	for (const struct peer_key *key = keys->list;
	    key < keys->list + keys->cnt; key++) {
		bool plain = strcmp(key->name, KEYS_PLAIN) == 0;

		for (size_t i = 0; !plain && i < KEYS_SECRET_LEN; i++)
			end += snprintf(end, 3, "%02x", key->secret[i]);
		end = stpcpy(end, plain ? KEYS_PLAIN "\n" : "\n");
	}
	return text;
}

const char *
keys_format_names(const struct keys *keys)
{
	static char text[KEYS_NAMES_SIZE];
	char *end = text;

	for (size_t i = 0; i < keys->cnt; i++)
		end = stpcpy(stpcpy(end, i > 0 ? "," : ""), keys->list[i].name);
	return text;
}

const struct peer_key *
keys_find(const struct keys *keys, const char *name)
{
	for (size_t i = 0; i < keys->cnt; i++)
		if (strcmp(keys->list[i].name, name) == 0)
			return &keys->list[i];
	return NULL;
}

const struct peer_key *
keys_get_outgoing(const struct keys *keys)
{
	return strcmp(keys->list[0].name, KEYS_PLAIN) == 0 ? NULL :
	    &keys->list[0];
}
