/*
 * round_trips: the questions that some messages need before they are used, or
 * after.
 *
 *	ERRAND_PREPARE	check the order, read the tries, count this try
 *	ERRAND_SETTLE	store a dead letter or withdraw the try, tell the fate
 *
 * Any number of errands are under way at once.  Each is a series of calls of
 * request.c; the two rare steps that need a dialogue wait for errand_block().
 */
#ifndef LIB_QUEUE_NATS_CONSUME_ROUND_TRIPS_H
#define LIB_QUEUE_NATS_CONSUME_ROUND_TRIPS_H

#include "hold.h"

enum errand_kind {
	ERRAND_PREPARE,
	ERRAND_SETTLE,
	ERRAND_RETURN,			/* settle messages that nobody saw */
	ERRAND_TELL,			/* tell the fate first: -m and -l */
};

enum errand_step {
	STEP_CHECK_ORDER, STEP_JUDGE_ORDER, STEP_READ_TRIES, STEP_COUNT_TRIES,
	STEP_BURY, STEP_WITHDRAW_TRIES, STEP_TELL, STEP_NOTE_DUE,
	STEP_IGNORE_ERROR,		/* A due note is optional. */
	STEP_END,
};

struct errand {
	TAILQ_ENTRY(errand) link;	/* for the caller */
	enum errand_kind kind;
	enum errand_step step;		/* the next one to begin */
	struct jet *q;
	struct holds *holds;
	const struct queue_take *how;
	struct jet_ask ask;		/* the step that is under way */
	uint16_t parts[JET_PARTS_MAX + 1];	/* the questions of STEP_TELL */
	size_t cnt;
	struct jet_held *held[];
};

/*
 * The first cnt messages of the list are taken on success; those that are
 * settled together are all acknowledged or all come again; each dies alone.
 * The caller sets q, holds and how, and frees the errand.  NULL: ENOMEM.
 */
struct errand *errand_open(enum errand_kind kind, struct held_list *list,
	    size_t cnt);

/* Begin the steps that are possible now.  At its end see jet_ask_result(). */
enum errand_progress { ERRAND_WAITS, ERRAND_BLOCKS, ERRAND_ENDED };
enum errand_progress errand_advance(struct errand *errand);
/* After ERRAND_BLOCKS, carry out the step. */
void	errand_block(struct errand *errand);

/* After ERRAND_PREPARE: has the message had all its tries already? */
bool	errand_is_spent(const struct queue_take *how, const struct jet_held *h);

/* Send the server the fate of one message; reply may be NULL. */
int	errand_send_fate(struct jet *q, const struct jet_held *h,
	    const char *reply);

#endif /* LIB_QUEUE_NATS_CONSUME_ROUND_TRIPS_H */
