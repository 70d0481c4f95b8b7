/*
 * inside: the declarations that the files of the parser share.
 *
 * netctl.c              splits a line, and parses its prefixes and options
 * operands.c            parses the operands of a verb
 * parse_word.c          parses one name, time, size, rate or choice
 * keywords_and_names.c  decides which words are verbs, and which can be names
 * verb_table.c          has one row for each verb
 */
#ifndef LIB_NETCTL_INSIDE_H
#define LIB_NETCTL_INSIDE_H

#include "netctl.h"
#include "lib/base/num.h"

#define TIME_MAX_NS	(INT64_C(366) * 86400 * NUM_NS_PER_S)
#define DELAY_MAX_NS	(INT64_C(3600) * NUM_NS_PER_S)

#define OPT_MODE	0x01U
#define OPT_P		0x02U
#define OPT_COUNT	0x04U
#define OPT_ONEWAY	0x08U
#define OPT_CONNECT	0x10U
#define OPT_JITTER	0x20U
#define OPT_DIST	0x40U
#define OPT_GAP		0x80U
#define OPT_NAME	0x100U
#define OPT_WITHIN	0x200U
#define OPT_FAULTS	0x400U
#define OPT_MINMAX	0x800U
#define OPT_JSON	0x1000U
#define OPT_CHAOS	0x2000U

#define OPT_BLOCK	(OPT_MODE | OPT_P | OPT_COUNT)
#define OPT_SHAPE	(OPT_P | OPT_COUNT | OPT_ONEWAY)

struct parser {
	struct netctl *command;
	size_t at;			/* The index of the next word. */
	unsigned int opts;		/* The options that the verb allows. */
	bool has_dist;
	char *err;
};

/* operands.c: return 0, or -1 after word_fail(). */
int	operands_parse(struct parser *parser);

/* keywords_and_names.c */
#define WORD_COUNT(a)	(sizeof(a) / sizeof((a)[0]))
int	word_find(const char *const *table, size_t n, const char *word);
/* Return the shape of a partition with this name, or -1. */
int	netctl_shape_find(const char *word);
/* Return the verb with this name, or NETCTL_VERBS. */
enum netctl_verb netctl_verb_find(const char *word);

/* parse_word.c */
/*
 * Return the next word, or NULL at the end of the line.  word_next() also
 * consumes it, and reports a missing word as an error.
 */
const char *word_peek(const struct parser *parser);
const char *word_next(struct parser *parser, const char *what);

/* Store an error message, and return -1 with EINVAL. */
int	word_fail(struct parser *parser, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));

/*
 * Each parser consumes the next word, and returns 0, or -1 after word_fail().
 */
int	word_expect(struct parser *parser, const char *word);
int	word_parse_nodes(struct parser *parser, const char **set);
int	word_parse_time(struct parser *parser, int64_t max_ns, int64_t *ns);
int	word_parse_size(struct parser *parser, uint64_t min, uint64_t *bytes);
int	word_parse_count(struct parser *parser, uint64_t min, uint64_t *n);
int	word_parse_choice(struct parser *parser, const char *const *table,
	    size_t n, const char *what, int *choice);
int	word_parse_socket_name(struct parser *parser, const char **name);
int	word_parse_probability(struct parser *parser);
bool	word_is_node_set(const char *set);

#endif /* LIB_NETCTL_INSIDE_H */
