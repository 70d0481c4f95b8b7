/*
 * incremental_digest: hashes of texts, lists and sets that can be updated
 * without reading the contents again.
 *
 * Equal contents have equal digests.  Different contents collide only by
 * chance: one in 2^80 for lists of a million items.
 */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_INCREMENTAL_DIGEST_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_INCREMENTAL_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DIGEST_PRIME	((UINT64_C(1) << 61) - 1)

/* A zeroed digest is that of an empty text, list or set. */
struct digest {
	uint64_t hash[2];
	uint64_t len;			/* The number of bytes or items. */
};

/* Hash four numbers into two. */
void	digest_mix(uint64_t a, uint64_t b, uint64_t c, uint64_t d,
	    uint64_t out[2]);
uint64_t digest_scramble(uint64_t x);

struct digest digest_text(const char *text, size_t len);
struct digest digest_concat(struct digest head, struct digest tail);

/* Return the digest of a list after a change at one of its ends. */
struct digest digest_append_item(struct digest digest, uint32_t item);
struct digest digest_drop_last(struct digest digest, uint32_t last);
struct digest digest_drop_first(struct digest digest, uint32_t first);

/* Return the digest of a set after it gains or loses an element. */
struct digest digest_add_element(struct digest digest, uint32_t item);
struct digest digest_remove_element(struct digest digest, uint32_t item);

/*
 * Compute the digest of the set of a list's items.  If an item is repeated, the
 * digest equals that of no set.  Return 0, or -1 with ENOMEM.
 */
int	digest_list_as_set(const uint32_t *list, size_t cnt,
	    struct digest *digest);

bool	digest_equals(struct digest a, struct digest b);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_INCREMENTAL_DIGEST_H */
