/*
 * out_of_memory: end the program when memory runs out.  The judges return -1
 * instead.
 */
#ifndef CMD_LINCHECK_COMMON_OUT_OF_MEMORY_H
#define CMD_LINCHECK_COMMON_OUT_OF_MEMORY_H

#include <err.h>
#include <stddef.h>

#include "lib/base/exits.h"

/* End the program if a call has returned -1 for want of memory. */
static inline void
need(int rc)
{
	if (rc == -1)
		err(EX_OSERR, NULL);
}

/* Return the result of an allocation, or end the program if it is NULL. */
static inline void *
need_memory(void *memory)
{
	if (memory == NULL)
		err(EX_OSERR, NULL);
	return memory;
}

#endif /* CMD_LINCHECK_COMMON_OUT_OF_MEMORY_H */
