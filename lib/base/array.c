/* array: grow a dynamic array by half when it is full. */

#include "array.h"

#include <stdlib.h>
#include <string.h>

int
array_room(void *array, size_t cnt, size_t *cap, size_t size)
{
	size_t new_cap = *cap + *cap / 2 + 64;
	void *old, *larger;

	if (cnt < *cap)
		return 0;
	/* The pointer's type is unknown here, so it is copied as bytes. */
	memcpy(&old, array, sizeof(old));
	larger = reallocarray(old, new_cap, size);
	if (larger == NULL)
		return -1;
	memcpy(array, &larger, sizeof(larger));
	*cap = new_cap;
	/* cppcheck-suppress memleak ; array has it */
	return 0;
}
