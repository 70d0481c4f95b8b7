/*
 * digest: fingerprints of texts, lists and sets that follow a change in
 * constant time.
 *
 * Equal ones have equal digests.  Two that differ have equal ones only by
 * chance: one in 2^80 for lists of a million items.
 */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_DIGEST_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DIGEST_PRIME	((UINT64_C(1) << 61) - 1)

struct digest {				/* zeroed: of nothing */
	uint64_t p[2];
	uint64_t len;			/* bytes or items */
};

/* Hash four numbers into two. */
void	digest_mix(uint64_t a, uint64_t b, uint64_t c, uint64_t d,
	    uint64_t out[2]);
uint64_t digest_scramble(uint64_t x);

struct digest digest_text(const char *text, size_t len);
struct digest digest_concat(struct digest a, struct digest b);	/* a, then b */

/* Of a list with one item more; without its last; without its first. */
struct digest digest_push(struct digest a, uint32_t item);
struct digest digest_pop(struct digest a, uint32_t last);
struct digest digest_shift(struct digest a, uint32_t first);

/* Of a set with one element more; without one that it has. */
struct digest digest_add(struct digest a, uint32_t item);
struct digest digest_remove(struct digest a, uint32_t item);

/* Of a list as a set; one with an element twice equals no set: 0, -1. */
int	digest_set(const uint32_t *list, size_t cnt, struct digest *d);

bool	digest_eq(struct digest a, struct digest b);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_DIGEST_H */
