/*
 * inside: what the files that read lines share.
 *
 * netctl.c    lines: words, prefixes and options
 * operands.c  the operands of a verb
 * parse_word.c      one word each: names, times, sizes, rates, choices
 * name.c      which words are verbs, and which can be names
 * verb_table.c     one row for each verb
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
	struct netctl *c;
	size_t at;			/* next word */
	unsigned int opts;		/* allowed */
	bool has_dist;
	char *err;
};

/* operands.c: 0, or -1 after word_fail(). */
int	operands_parse(struct parser *p);

/* name.c */
#define WORD_COUNT(a)	(sizeof(a) / sizeof((a)[0]))
int	word_find(const char *const *table, size_t n, const char *word);
int	netctl_shape_find(const char *word);	/* or -1 */
enum netctl_verb netctl_verb_find(const char *word);	/* or NETCTL_VERBS */

/* parse_word.c */
/* The next word or NULL; word_next() takes it, and complains of NULL. */
const char *word_peek(const struct parser *p);
const char *word_next(struct parser *p, const char *what);

/* Write the message; always -1 with EINVAL. */
int	word_fail(struct parser *p, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));

/* Each takes the next word; 0, or -1 after word_fail(). */
int	word_expect(struct parser *p, const char *word);
int	word_parse_nodes(struct parser *p, const char **set);
int	word_parse_time(struct parser *p, int64_t max_ns, int64_t *ns);
int	word_parse_size(struct parser *p, uint64_t min, uint64_t *bytes);
int	word_parse_count(struct parser *p, uint64_t min, uint64_t *n);
int	word_parse_choice(struct parser *p, const char *const *table, size_t n,
	    const char *what, int *choice);
int	word_parse_name(struct parser *p, const char **name);
int	word_parse_probability(struct parser *p);
bool	word_is_node_set(const char *set);

#endif /* LIB_NETCTL_INSIDE_H */
