/* recording: allocate and free the recorded operations of an experiment. */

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

struct op *
recording_add_op(struct recording *recording, int64_t due, enum phase phase)
{
	struct op *op;

	if (array_room(&recording->ops, recording->ops_cnt, &recording->ops_cap,
	    sizeof(*op)) == -1)
		err(EX_OSERR, NULL);
	op = &recording->ops[recording->ops_cnt++];
	*op = (struct op){ .due = due, .start = due, .end = NEVER,
	    .first_read = NEVER, .phase = (uint8_t)phase };
	return op;
}

void
recording_release(struct recording *recording)
{
	free(recording->ops);
	free(recording->facts.links);
	free(recording->facts.links_before);
	for (size_t i = 0; i < recording->keys_cnt; i++)
		free(recording->final_values[i]);
}
