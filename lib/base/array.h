/*
 * array: grow a dynamic array.
 *
 * Units:   elements.
 * Errors:  0, or -1 with ENOMEM; the array is then as it was.
 */
#ifndef LIB_BASE_ARRAY_H
#define LIB_BASE_ARRAY_H

#include <stddef.h>

/*
 * Make room for one more element.  array is the address of the pointer to the
 * elements, which have size bytes each; cnt of them are in use, and *cap are
 * allocated.  The pointer and *cap change if the array grows.  The caller frees
 * the elements.
 */
int	array_room(void *array, size_t cnt, size_t *cap, size_t size);

#endif /* LIB_BASE_ARRAY_H */
