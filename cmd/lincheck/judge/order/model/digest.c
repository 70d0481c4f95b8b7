/*
 * digest: see digest.h.
 *
 * Texts and lists are hashed as polynomials modulo 2^61-1 at two fixed points,
 * sets as the sum of the hashes of their elements.
 */

#include "digest.h"

#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/history/op.h"

__extension__ typedef unsigned __int128 wide;

static const uint64_t base[2] = {
	UINT64_C(0x0f3a1c5d7e924b61), UINT64_C(0x1b87d20946c3e5af)
};

static const uint64_t inverse[2] = {	/* of these, modulo 2^61-1 */
	UINT64_C(0x0b6b3093d6506b8d), UINT64_C(0x0b9fd54d9fda2a82)
};

static uint64_t
mul(uint64_t a, uint64_t b)
{
	wide x = (wide)a * b;
	uint64_t r = (uint64_t)(x & DIGEST_PRIME) + (uint64_t)(x >> 61);

	return r >= DIGEST_PRIME ? r - DIGEST_PRIME : r;
}

static uint64_t
add(uint64_t a, uint64_t b)
{
	uint64_t r = a + b;

	return r >= DIGEST_PRIME ? r - DIGEST_PRIME : r;
}

static uint64_t
power(uint64_t x, uint64_t n)
{
	uint64_t r = 1;

	for (; n > 0; n >>= 1, x = mul(x, x))
		if ((n & 1) != 0)
			r = mul(r, x);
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
item_hash(uint32_t item, int lane)
{
	return digest_scramble(item + ((uint64_t)lane << 40) + 1) %
	    DIGEST_PRIME;
}

struct digest
digest_push(struct digest a, uint32_t item)
{
	for (int i = 0; i < 2; i++)
		a.p[i] = add(mul(a.p[i], base[i]), item_hash(item, i));
	a.len++;
	return a;
}

struct digest
digest_pop(struct digest a, uint32_t item)
{
	for (int i = 0; i < 2; i++)
		a.p[i] = mul(add(a.p[i], DIGEST_PRIME - item_hash(item, i)),
		    inverse[i]);
	a.len--;
	return a;
}

struct digest
digest_shift(struct digest a, uint32_t item)
{
	a.len--;
	for (int i = 0; i < 2; i++)
		a.p[i] = add(a.p[i], DIGEST_PRIME -
		    mul(item_hash(item, i), power(base[i], a.len)));
	return a;
}

struct digest
digest_concat(struct digest a, struct digest b)
{
	for (int i = 0; i < 2; i++)
		a.p[i] = add(mul(a.p[i], power(base[i], b.len)), b.p[i]);
	a.len += b.len;
	return a;
}

struct digest
digest_text(const char *text, size_t len)
{
	struct digest d = { { 0, 0 }, 0 };

	for (size_t j = 0; j < len; j++)
		for (int i = 0; i < 2; i++)
			d.p[i] = add(mul(d.p[i], base[i]),
			    (unsigned char)text[j] + 1U);
	d.len = len;
	return d;
}

bool
digest_eq(struct digest a, struct digest b)
{
	return a.p[0] == b.p[0] && a.p[1] == b.p[1] && a.len == b.len;
}

struct digest
digest_add(struct digest d, uint32_t item)
{
	uint64_t x[2];

	digest_mix(item, 1, 2, 3, x);
	d.p[0] += x[0];
	d.p[1] += x[1];
	d.len++;
	return d;
}

struct digest
digest_remove(struct digest d, uint32_t item)
{
	uint64_t x[2];

	digest_mix(item, 1, 2, 3, x);
	d.p[0] -= x[0];
	d.p[1] -= x[1];
	d.len--;
	return d;
}

int
digest_set(const uint32_t *list, size_t cnt, struct digest *d)
{
	uint32_t *copy;

	*d = (struct digest){ { 0, 0 }, 0 };
	if (cnt == 0)
		return 0;
	copy = malloc(cnt * sizeof(*copy));
	if (copy == NULL)
		return -1;
	memcpy(copy, list, cnt * sizeof(*copy));
	qsort(copy, cnt, sizeof(*copy), op_by_id);
	for (size_t i = 0; i < cnt; i++) {
		*d = digest_add(*d, copy[i]);
		if (i > 0 && copy[i] == copy[i - 1])
			d->len = UINT64_MAX / 2;
	}
	free(copy);
	return 0;
}
