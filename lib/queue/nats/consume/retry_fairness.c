/* retry_fairness: see retry_fairness.h. */

#include "retry_fairness.h"

#include "lib/base/num.h"

#define TURN_NS		NUM_NS_PER_S
#define PASSED_MIN	256U		/* We always pass so many retries, */
#define PASSED_BYTES	(32U << 20)	/* and more while they fit into this. */
#define MESSAGE_BYTES	1024U		/* Each also needs about this. */

void
turns_init(struct turns *turns)
{
	*turns = (struct turns){ .turn = TURN_RETRIES };
	held_list_init(&turns->passed);
}

static void
begin_turn(struct turns *turns, enum turn turn)
{
	turns->turn = turn;
	turns->ends_at = mono_after(TURN_NS);
}

void
turns_count_failed_retry(struct turns *turns)
{
	turns->owed++;
}

void
turns_begin_if_due(struct turns *turns)
{
	if (turns->turn == TURN_RETRIES && turns->owed > 0 &&
	    mono_passed(turns->ends_at))
		begin_turn(turns, TURN_SEEKING);
}

bool
turns_prefer_untried(const struct turns *turns)
{
	return turns->turn != TURN_RETRIES;
}

void
turns_end(struct turns *turns, struct held_list *arrived)
{
	if (turns->turn == TURN_RETRIES)
		return;
	held_list_move(arrived, &turns->passed, SIZE_MAX);
	turns->passed_bytes = 0;
	turns->owed = 0;
	begin_turn(turns, TURN_RETRIES);
}

static bool
may_pass_more(const struct turns *turns)
{
	if (turns->passed.cnt <= PASSED_MIN)
		return true;
	return turns->passed_bytes < PASSED_BYTES &&
	    !mono_passed(turns->ends_at);
}

static void
pass_retry(struct turns *turns, struct jet_held *h, struct held_list *arrived)
{
	size_t len;

	(void)line_data(h->m, &len);
	turns->passed_bytes += MESSAGE_BYTES + len;
	held_list_push(&turns->passed, h);
	if (!may_pass_more(turns))
		turns_end(turns, arrived);
}

void
turns_receive(struct turns *turns, struct jet_held *h, bool hides_untried,
    struct held_list *arrived)
{
	if (turns_prefer_untried(turns) && hides_untried) {
		pass_retry(turns, h, arrived);
		return;
	}
	held_list_push(arrived, h);
	if (turns->turn == TURN_RETRIES)
		return;
	if (turns->turn == TURN_SEEKING)
		begin_turn(turns, TURN_UNTRIED);
	turns->owed--;
	if (turns->owed == 0)
		turns_end(turns, arrived);
}

/* Other workers may be idle, so a long job must not keep retries from them. */
void
turns_end_if_due(struct turns *turns, bool wanted, struct held_list *arrived)
{
	if (turns->turn == TURN_SEEKING && !wanted)
		turns_end(turns, arrived);
	if (turns->turn == TURN_UNTRIED && mono_passed(turns->ends_at))
		turns_end(turns, arrived);
}

struct mono
turns_next_timer(const struct turns *turns)
{
	return turns->turn == TURN_UNTRIED ? turns->ends_at : MONO_NEVER;
}
