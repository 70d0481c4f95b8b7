/* crc: compute checksums with ISA-L and hashes with xxHash. */

#include "crc.h"

#include <isa-l/crc.h>
#include <limits.h>
/*
 * When it is inlined, the hash of a fixed length takes only a few instructions.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

/* ISA-L takes an int length and a non-const pointer. */
#define PIECE_MAX	(INT_MAX / 2)
union bytes { const void *c; unsigned char *p; };

uint32_t
crc32c(const void *data, size_t len)
{
	union bytes u = { .c = data };

	/* For a short record, the loop would add a third to the cost. */
	if (len <= PIECE_MAX)
		return ~crc32_iscsi(u.p, (int)len, 0xffffffffU);
	return crc32c_extend(0, data, len);
}

__attribute__((noinline)) uint32_t
crc32c_extend(uint32_t before, const void *data, size_t len)
{
	union bytes u = { .c = data };
	unsigned int crc = before ^ 0xffffffffU;

	while (len > 0) {
		int n = len > PIECE_MAX ? PIECE_MAX : (int)len;

		crc = crc32_iscsi(u.p, n, crc);
		u.p += n;
		len -= (size_t)n;
	}
	return crc ^ 0xffffffffU;
}

__attribute__((flatten)) uint32_t
crc_position_hash(uint64_t seed, uint64_t pos, uint64_t seq)
{
	uint64_t place[2] = { pos, seq };
	uint64_t h = XXH3_64bits_withSeed(place, sizeof(place), seed);

	return (uint32_t)(h ^ (h >> 32));
}

uint64_t
hash64(const void *data, size_t len, uint64_t seed)
{
	return XXH3_64bits_withSeed(data, len, seed);
}
