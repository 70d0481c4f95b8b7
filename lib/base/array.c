/* array: see array.h. */

#include "array.h"

#include <stdlib.h>
#include <string.h>

int
array_room(void *array, size_t cnt, size_t *cap, size_t size)
{
	size_t want = *cap + *cap / 2 + 64;
	void *old, *p;

	if (cnt < *cap)
		return 0;
	memcpy(&old, array, sizeof(old));	/* a pointer to some type */
	p = reallocarray(old, want, size);
	if (p == NULL)
		return -1;
	memcpy(array, &p, sizeof(p));
	*cap = want;
	/* cppcheck-suppress memleak ; array has it */
	return 0;
}
