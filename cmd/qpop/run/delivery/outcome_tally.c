/* outcome_tally: remember the messages that went back to the queue. */

#include "outcome_tally.h"

#include <search.h>
#include <stdlib.h>

#define RETURNED_MAX	65536U

struct returned {
	uint64_t seq;
	enum tally_return how;
};

static int
compare_by_seq(const void *a, const void *b)
{
	const struct returned *x = a, *y = b;

	return (x->seq > y->seq) - (x->seq < y->seq);
}

static struct returned *
find_requeued(const struct tally *tally, uint64_t seq)
{
	const struct returned key = { .seq = seq };
	struct returned **node;

	if (tally->returned == NULL)
		return NULL;
	node = tfind(&key, &tally->returned, compare_by_seq);
	return node == NULL ? NULL : *node;
}

void
tally_release(struct tally *tally)
{
	tdestroy(tally->returned, free);
	tally->returned = NULL;
}

void
tally_forget_requeued(struct tally *tally, uint64_t seq)
{
	struct returned *entry = find_requeued(tally, seq);

	if (entry == NULL)
		return;
	(void)tdelete(entry, &tally->returned, compare_by_seq);
	tally->returned_cnt--;
	if (entry->how != RETURN_BLAMELESS)
		tally->retries_cnt--;
	free(entry);
}

void
tally_add_requeued(struct tally *tally, uint64_t seq, enum tally_return how)
{
	struct returned *entry = NULL;

	tally_forget_requeued(tally, seq);
	if (tally->returned_cnt < RETURNED_MAX)
		entry = malloc(sizeof(*entry));
	if (entry != NULL)
		*entry = (struct returned){ seq, how };
	if (entry == NULL ||
	    tsearch(entry, &tally->returned, compare_by_seq) == NULL) {
		free(entry);
		tally->untracked++;
		return;
	}
	tally->returned_cnt++;
	if (how != RETURN_BLAMELESS)
		tally->retries_cnt++;
}

bool
tally_did_message_end_worker(const struct tally *tally, uint64_t seq)
{
	const struct returned *entry = find_requeued(tally, seq);

	return entry != NULL && entry->how == RETURN_ENDED_WORKER;
}

bool
tally_pop_requeued(struct tally *tally, uint64_t *seq)
{
	/* Each node, the root included, begins with a pointer to its entry. */
	struct returned *const *root = tally->returned;

	if (root == NULL)
		return false;
	*seq = (*root)->seq;
	tally_forget_requeued(tally, *seq);
	return true;
}
