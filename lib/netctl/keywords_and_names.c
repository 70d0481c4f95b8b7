/*
 * keywords_and_names: which words are verbs, and which can name nodes and
 * sockets.
 */

#include <ctype.h>
#include <string.h>

#include "inside.h"

static const char *const shapes[] = {
	[NETCTL_HALVES] = "halves", [NETCTL_MAJORITY] = "majority",
	[NETCTL_MINORITY_THIRD] = "minority-third",
	[NETCTL_MAJORITIES_RING] = "majorities-ring",
	[NETCTL_BRIDGE] = "bridge", [NETCTL_ONE] = "one",
	[NETCTL_PRIMARIES] = "primaries", [NETCTL_PAIRS] = "pairs",
};

/* Words that would be ambiguous as names of nodes. */
static const char *const reserved[] = {
	"all", "at", "every", "mode", "p", "count", "connect", "jitter",
	"dist", "gap", "name", "within", "faults", "min", "max", "json",
	"svg", "to", "listen", "up", "down"
};

int
word_find(const char *const *table, size_t n, const char *word)
{
	for (size_t i = 0; i < n; i++)
		if (table[i] != NULL && strcmp(table[i], word) == 0)
			return (int)i;
	return -1;
}

int
netctl_shape_find(const char *word)
{
	return word_find(shapes, WORD_COUNT(shapes), word);
}

enum netctl_verb
netctl_verb_find(const char *word)
{
	size_t v;

	for (v = 0; v < NETCTL_VERBS; v++)
		if (strcmp(netctl_table[v].name, word) == 0)
			break;
	return (enum netctl_verb)v;
}

bool
netctl_is_node_name(const char *name)
{
	size_t len = strlen(name);

	if (len == 0 || len > NETCTL_NAME_MAX ||
	    !isalpha((unsigned char)name[0]))
		return false;
	for (size_t i = 0; i < len; i++)
		if (!isalnum((unsigned char)name[i]) && name[i] != '_' &&
		    name[i] != '-')
			return false;
	/*
	 * The verbs after quit stay valid as names, as they were in earlier
	 * releases.
	 */
	return netctl_verb_find(name) > NETCTL_QUIT &&
	    netctl_shape_find(name) == -1 &&
	    word_find(reserved, WORD_COUNT(reserved), name) == -1;
}

bool
netctl_is_socket_name(const char *name)
{
	size_t len = strlen(name);

	if (len == 0 || len > NETCTL_NAME_MAX || name[0] == '.')
		return false;
	/* The name is printed between blanks, and becomes part of a path. */
	for (size_t i = 0; i < len; i++)
		if (!isgraph((unsigned char)name[i]) ||
		    strchr("/,?#\"\\", name[i]) != NULL)
			return false;
	return true;
}

const char *
netctl_verb_name(enum netctl_verb verb)
{
	return netctl_table[verb].name;
}

const char *
netctl_usage(size_t n)
{
	return n < NETCTL_VERBS ? netctl_table[n].usage : NULL;
}
