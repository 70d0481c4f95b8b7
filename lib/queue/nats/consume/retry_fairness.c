/* retry_fairness: defer retries while untried messages have their turn. */

#include "retry_fairness.h"

#include "lib/base/num.h"

#define TURN_NS		NUM_NS_PER_S
/* We can always defer this many retries. */
#define DEFERRED_MIN	256U
/* We defer more of them while they fit into this much memory. */
#define DEFERRED_BYTES	(32U << 20)
/* Each message needs about this much memory besides its payload. */
#define OVERHEAD_BYTES	1024U

void
fairness_init(struct retry_fairness *fairness)
{
	*fairness = (struct retry_fairness){ .turn = TURN_RETRIES };
	held_list_init(&fairness->deferred);
}

static void
begin_turn(struct retry_fairness *fairness, enum turn turn)
{
	fairness->turn = turn;
	fairness->ends_at = mono_after(TURN_NS);
}

void
fairness_count_failed_retry(struct retry_fairness *fairness)
{
	fairness->owed++;
}

void
fairness_begin_untried_if_due(struct retry_fairness *fairness)
{
	if (fairness->turn == TURN_RETRIES && fairness->owed > 0 &&
	    mono_passed(fairness->ends_at))
		begin_turn(fairness, TURN_SEEKING);
}

bool
fairness_prefers_untried(const struct retry_fairness *fairness)
{
	return fairness->turn != TURN_RETRIES;
}

void
fairness_end_untried_turn(struct retry_fairness *fairness,
    struct held_list *arrived)
{
	if (fairness->turn == TURN_RETRIES)
		return;
	held_list_move(arrived, &fairness->deferred, SIZE_MAX);
	fairness->deferred_bytes = 0;
	fairness->owed = 0;
	begin_turn(fairness, TURN_RETRIES);
}

static bool
may_defer_more(const struct retry_fairness *fairness)
{
	if (fairness->deferred.cnt <= DEFERRED_MIN)
		return true;
	return fairness->deferred_bytes < DEFERRED_BYTES &&
	    !mono_passed(fairness->ends_at);
}

static void
defer_retry(struct retry_fairness *fairness, struct jet_held *held,
    struct held_list *arrived)
{
	size_t len;

	(void)received_get_data(held->received, &len);
	fairness->deferred_bytes += OVERHEAD_BYTES + len;
	held_list_push(&fairness->deferred, held);
	if (!may_defer_more(fairness))
		fairness_end_untried_turn(fairness, arrived);
}

void
fairness_accept_or_defer(struct retry_fairness *fairness, struct jet_held *held,
    bool hides_untried, struct held_list *arrived)
{
	if (fairness_prefers_untried(fairness) && hides_untried) {
		defer_retry(fairness, held, arrived);
		return;
	}
	held_list_push(arrived, held);
	if (fairness->turn == TURN_RETRIES)
		return;
	if (fairness->turn == TURN_SEEKING)
		begin_turn(fairness, TURN_UNTRIED);
	fairness->owed--;
	if (fairness->owed == 0)
		fairness_end_untried_turn(fairness, arrived);
}

/* Other workers may be idle, so a long job must not keep retries from them. */
void
fairness_end_untried_if_due(struct retry_fairness *fairness, bool wanted,
    struct held_list *arrived)
{
	if (fairness->turn == TURN_SEEKING && !wanted)
		fairness_end_untried_turn(fairness, arrived);
	if (fairness->turn == TURN_UNTRIED && mono_passed(fairness->ends_at))
		fairness_end_untried_turn(fairness, arrived);
}

struct mono
fairness_find_next_timer(const struct retry_fairness *fairness)
{
	return fairness->turn == TURN_UNTRIED ? fairness->ends_at : MONO_NEVER;
}
