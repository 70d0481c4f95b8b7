/*
 * walk_messages: iterate over the selected messages, and report damaged ones.
 *
 * A message is damaged if the index expects it, but the log has no intact
 * record of it.
 */

#include "qctl.h"

#include <err.h>
#include <inttypes.h>
#include <limits.h>

#include "lib/base/exits.h"

/* --- damage -------------------------------------------------------------- */

/*
 * Find the first message from damage->next to end - 1 that should have been
 * shown.  Return false if there is none.
 */
static bool
find_omitted_message(struct damage *damage, uint64_t end, uint64_t *first)
{
	enum queue_state state = 0;
	int rc;

	*first = end;
	for (size_t i = 0; i < damage->groups_cnt; i++) {
		uint64_t seq = damage->next;

		while ((rc = queue_next_unacked(damage->q, damage->groups[i],
		    &seq, *first, &state)) == 1 &&
		    (state & damage->states) == 0)
			seq++;
		if (rc == -1)
			exit_with_queue_error(damage->path, NULL);
		if (rc == 1)
			*first = seq;
	}
	return *first < end;
}

static void
report_damaged_range(struct damage *damage, uint64_t first, uint64_t last)
{
	if (first == last)
		warnx("%s: message %" PRIu64 " is damaged and not %s",
		    damage->path, first, damage->where);
	else
		warnx("%s: messages %" PRIu64 " to %" PRIu64 " are damaged and "
		    "not %s", damage->path, first, last, damage->where);
	damage->found_any = true;
}

void
report_damage_before(struct damage *damage, uint64_t seq)
{
	uint64_t first, last = 0, at;
	bool has_range = false;

	for (first = 0; damage->next < seq &&
	    find_omitted_message(damage, seq, &at); damage->next = at + 1) {
		if (has_range && at != last + 1)
			report_damaged_range(damage, first, last);
		if (!has_range || at != last + 1)
			first = at;
		last = at;
		has_range = true;
	}
	if (has_range)
		report_damaged_range(damage, first, last);
	damage->next = seq == UINT64_MAX ? seq : seq + 1;
}

/* --- a walk through the messages ----------------------------------------- */

void
walk_init(struct walk *walk, const struct options *options, struct queue *q,
    const char *path, uint32_t group, const struct seqs *seqs,
    unsigned int default_states)
{
	*walk = (struct walk){ .q = q, .path = path, .group = group,
	    .seqs = seqs };
	/* Without -S, a message named by its number is shown in any state. */
	walk->states = seqs->cnt > 0 ? UINT_MAX : default_states;
	if (options->states != 0)
		walk->states = options->states;
	walk->damage = (struct damage){ .q = q, .path = path,
	    .groups = &walk->group, .groups_cnt = 1, .states = walk->states,
	    .where = "shown" };
	selection_init(&walk->selection, options, q);
}

void
walk_release(struct walk *walk)
{
	selection_release(&walk->selection);
}

int
walk_exit_status(const struct walk *walk)
{
	return walk->found_any && !walk->damage.found_any ? EX_OK : EX_NO;
}

/* Read the next stored message among the operands.  Return 0 after the last. */
static int
read_next_by_number(struct walk *walk, struct queue_message *message,
    enum queue_state *state)
{
	int rc = 0;

	while (rc == 0 && walk->at < walk->seqs->cnt) {
		walk->damage.next = walk->seqs->seq[walk->at++];
		rc = queue_find(walk->q, walk->group, walk->damage.next,
		    message, state);
		if (rc == 0 && walk->damage.next < UINT64_MAX)
			report_damage_before(&walk->damage,
			    walk->damage.next + 1);
	}
	return rc;
}

static int
read_next_message(struct walk *walk, struct queue_message *message,
    enum queue_state *state)
{
	int rc;

	if (walk->seqs->cnt > 0)
		return read_next_by_number(walk, message, state);
	rc = queue_browse(walk->q, walk->group, &walk->pos, message, state);
	if (rc != -1)
		report_damage_before(&walk->damage,
		    rc == 1 ? message->seq : UINT64_MAX);
	return rc;
}

bool
walk_next(struct walk *walk, struct queue_message *message,
    enum queue_state *state)
{
	int rc;

	while ((rc = read_next_message(walk, message, state)) == 1)
		if ((*state & walk->states) != 0 &&
		    selection_matches(&walk->selection, message))
			return walk->found_any = true;
	if (rc == -1)
		exit_with_queue_error(walk->path, NULL);
	return false;
}
