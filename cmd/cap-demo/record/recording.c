/* recording: see recording.h. */

#include "recording.h"

#include <err.h>
#include <stdlib.h>

#include "lib/base/array.h"
#include "lib/base/exits.h"

const char *const phase_names[] = { "before", "during", "moved", "after",
    "final" };
const char *const side_names[] = { "majority", "minority", "isolated",
    "bridge" };
const char *const level_names[] = { "strong", "eventual" };
const char *const class_names[] = { "strong", "eventual", "mixed", "set",
    "counter" };

struct rec *
recording_add(struct recording *r, int64_t due, enum phase phase)
{
	struct rec *c;

	if (array_room(&r->recs, r->recs_cnt, &r->recs_cap, sizeof(*c)) == -1)
		err(EX_OSERR, NULL);
	c = &r->recs[r->recs_cnt++];
	*c = (struct rec){ .due = due, .start = due, .end = NEVER,
	    .first_read = NEVER, .phase = (uint8_t)phase };
	return c;
}

void
recording_release(struct recording *r)
{
	free(r->recs);
	free(r->net.proofs);
	free(r->net.old);
	for (size_t i = 0; i < r->keys_cnt; i++)
		free(r->final[i]);
}
