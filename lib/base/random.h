/*
 * random: get random numbers from the kernel.
 *
 * libbsd's arc4random(3) is not used.  If its first allocation fails, it
 * silently exits with status 1, which our users would read as "nothing found".
 */
#ifndef LIB_BASE_RANDOM_H
#define LIB_BASE_RANDOM_H

#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

/* Return 64 random bits.  The kernel can always supply so few bytes. */
static inline uint64_t
random64(void)
{
	uint64_t v;

	if (getentropy(&v, sizeof(v)) == -1)
		abort();
	return v;
}

#endif /* LIB_BASE_RANDOM_H */
