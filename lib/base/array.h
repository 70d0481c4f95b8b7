/*
 * array: room for one element more.
 *
 * Units:   elements.
 * Errors:  0, or -1 with ENOMEM; the array is then as it was.
 */
#ifndef LIB_BASE_ARRAY_H
#define LIB_BASE_ARRAY_H

#include <stddef.h>

/*
 * array is the address of the pointer to the elements, of which there are cnt
 * in use and *cap allocated, each size bytes.  It and *cap change when there
 * was no room.  The elements belong to the caller, who frees them.
 */
int	array_room(void *array, size_t cnt, size_t *cap, size_t size);

#endif /* LIB_BASE_ARRAY_H */
