/* array: room, and what a failure leaves. */

#include "lib/base/array.h"

#include <stdint.h>
#include <stdlib.h>

#include "tap.h"

int
main(void)
{
	uint32_t *v = NULL;
	size_t cap = 0, moves = 0;
	bool same = true;

	for (uint32_t i = 0; i < 10000; i++) {
		size_t had = cap;

		if (array_room(&v, i, &cap, sizeof(*v)) == -1)
			tap_bail("array_room");
		v[i] = i;
		moves += cap != had;
	}
	for (uint32_t i = 0; i < 10000; i++)
		same = same && v[i] == i;
	ok(same && cap >= 10000, "what was put is there");
	ok(moves < 20, "it grows by more than it needs");
#ifndef __SANITIZE_ADDRESS__	/* which ends the program instead */
	is_err(array_room(&v, cap, &cap, SIZE_MAX / 2), ENOMEM,
	    "more than memory");
#endif
	ok(v[9999] == 9999 && cap >= 10000, "a failure leaves it alone");
	free(v);
	return tap_end();
}
