/*
 * incremental_digest: hash texts, lists and sets incrementally.
 *
 * Texts and lists are hashed as polynomials modulo 2^61-1, evaluated at two
 * fixed points.  The hash of a set is the sum of the hashes of its elements.
 */

#include "incremental_digest.h"

#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/history/op_and_values.h"

__extension__ typedef unsigned __int128 wide;

static const uint64_t base[2] = {
	UINT64_C(0x0f3a1c5d7e924b61), UINT64_C(0x1b87d20946c3e5af)
};

/* These are the multiplicative inverses of the bases, modulo 2^61-1. */
static const uint64_t inverse[2] = {
	UINT64_C(0x0b6b3093d6506b8d), UINT64_C(0x0b9fd54d9fda2a82)
};

static uint64_t
multiply_mod(uint64_t a, uint64_t b)
{
	wide x = (wide)a * b;
	uint64_t r = (uint64_t)(x & DIGEST_PRIME) + (uint64_t)(x >> 61);

	return r >= DIGEST_PRIME ? r - DIGEST_PRIME : r;
}

static uint64_t
add_mod(uint64_t a, uint64_t b)
{
	uint64_t r = a + b;

	return r >= DIGEST_PRIME ? r - DIGEST_PRIME : r;
}

static uint64_t
power_mod(uint64_t x, uint64_t n)
{
	uint64_t r = 1;

	for (; n > 0; n >>= 1, x = multiply_mod(x, x))
		if ((n & 1) != 0)
			r = multiply_mod(r, x);
	return r;
}

uint64_t
digest_scramble(uint64_t x)
{
	x ^= x >> 30;
	x *= UINT64_C(0xbf58476d1ce4e5b9);
	x ^= x >> 27;
	x *= UINT64_C(0x94d049bb133111eb);
	return x ^ x >> 31;
}

void
digest_mix(uint64_t a, uint64_t b, uint64_t c, uint64_t d, uint64_t out[2])
{
	uint64_t x = digest_scramble(a + UINT64_C(0x9e3779b97f4a7c15)), y;

	x = digest_scramble(x ^ (b + UINT64_C(0xd1b54a32d192ed03)));
	y = digest_scramble(x + c * UINT64_C(0xaef17502108ef2d9));
	x = digest_scramble(x ^ (c + UINT64_C(0x8cb92ba72f3d8dd7)));
	out[0] = digest_scramble(x + d * UINT64_C(0x9fb21c651e98df25));
	out[1] = digest_scramble(y ^ (d + UINT64_C(0xc2b2ae3d27d4eb4f)));
}

static uint64_t
hash_item(uint32_t item, int lane)
{
	return digest_scramble(item + ((uint64_t)lane << 40) + 1) %
	    DIGEST_PRIME;
}

struct digest
digest_append_item(struct digest digest, uint32_t item)
{
	for (int i = 0; i < 2; i++)
		digest.hash[i] = add_mod(multiply_mod(digest.hash[i], base[i]),
		    hash_item(item, i));
	digest.len++;
	return digest;
}

struct digest
digest_drop_last(struct digest digest, uint32_t item)
{
	for (int i = 0; i < 2; i++)
		digest.hash[i] = multiply_mod(add_mod(digest.hash[i],
		    DIGEST_PRIME - hash_item(item, i)), inverse[i]);
	digest.len--;
	return digest;
}

struct digest
digest_drop_first(struct digest digest, uint32_t item)
{
	digest.len--;
	for (int i = 0; i < 2; i++)
		digest.hash[i] = add_mod(digest.hash[i],
		    DIGEST_PRIME - multiply_mod(hash_item(item, i),
		    power_mod(base[i], digest.len)));
	return digest;
}

struct digest
digest_concat(struct digest head, struct digest tail)
{
	for (int i = 0; i < 2; i++)
		head.hash[i] = add_mod(multiply_mod(head.hash[i],
		    power_mod(base[i], tail.len)), tail.hash[i]);
	head.len += tail.len;
	return head;
}

struct digest
digest_text(const char *text, size_t len)
{
	struct digest digest = { { 0, 0 }, 0 };

	for (size_t j = 0; j < len; j++)
		for (int i = 0; i < 2; i++)
			digest.hash[i] = add_mod(multiply_mod(digest.hash[i],
			    base[i]), (unsigned char)text[j] + 1U);
	digest.len = len;
	return digest;
}

bool
digest_equals(struct digest a, struct digest b)
{
	return a.hash[0] == b.hash[0] && a.hash[1] == b.hash[1] &&
	    a.len == b.len;
}

struct digest
digest_add_element(struct digest digest, uint32_t item)
{
	uint64_t x[2];

	digest_mix(item, 1, 2, 3, x);
	digest.hash[0] += x[0];
	digest.hash[1] += x[1];
	digest.len++;
	return digest;
}

struct digest
digest_remove_element(struct digest digest, uint32_t item)
{
	uint64_t x[2];

	digest_mix(item, 1, 2, 3, x);
	digest.hash[0] -= x[0];
	digest.hash[1] -= x[1];
	digest.len--;
	return digest;
}

int
digest_list_as_set(const uint32_t *list, size_t cnt, struct digest *digest)
{
	uint32_t *copy;

	*digest = (struct digest){ { 0, 0 }, 0 };
	if (cnt == 0)
		return 0;
	copy = malloc(cnt * sizeof(*copy));
	if (copy == NULL)
		return -1;
	memcpy(copy, list, cnt * sizeof(*copy));
	qsort(copy, cnt, sizeof(*copy), op_compare_ids);
	for (size_t i = 0; i < cnt; i++) {
		*digest = digest_add_element(*digest, copy[i]);
		/* A repeated item gives the digest a length that no set has. */
		if (i > 0 && copy[i] == copy[i - 1])
			digest->len = UINT64_MAX / 2;
	}
	free(copy);
	return 0;
}
