/*
 * random: bytes from the kernel.
 *
 * arc4random(3) of libbsd wants a little memory the first time, and without it
 * ends the program with status 1, silently: to us that is "nothing there".
 */
#ifndef LIB_BASE_RANDOM_H
#define LIB_BASE_RANDOM_H

#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

/* So few bytes are always to be had. */
static inline uint64_t
random64(void)
{
	uint64_t v;

	if (getentropy(&v, sizeof(v)) == -1)
		abort();
	return v;
}

#endif /* LIB_BASE_RANDOM_H */
