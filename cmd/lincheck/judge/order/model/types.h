/* types: the models, settings and results of linz_judge() in ../linz.h. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_TYPES_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_TYPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/lincheck/history/op_and_values.h"
#include "lib/base/clock.h"

/*
 * lincheck(1) describes the models, and guess_model.c lists their functions.
 * The order matters: the models up to LINZ_MUTEX keep one value for each key.
 */
enum linz_model {
	LINZ_AUTO,
	LINZ_REGISTER,
	LINZ_CAS_REGISTER,
	LINZ_KV,
	LINZ_LOCK,			/* Only the holder can release it. */
	LINZ_MUTEX,			/* Any process can release it. */
	LINZ_FIFO,
	LINZ_SET,
	LINZ_LOG,
	LINZ_MULTI_REGISTER,	/* Transactions read and write registers. */
	LINZ_STACK,
	LINZ_UNORDERED,			/* A queue that keeps no order. */
	LINZ_AT_LEAST_ONCE,	/* An unordered queue that may redeliver. */
	LINZ_COUNTER,
};

enum linz_level { LINZ_LINEARIZABLE, LINZ_SEQUENTIAL, LINZ_REGULAR };

enum linz_verdict { LINZ_YES, LINZ_NO, LINZ_UNKNOWN };

enum linz_anomaly {
	LINZ_NONE,
	LINZ_STALE_READ,
	LINZ_INVERSION,			/* A new value was read, then an old. */
	LINZ_LOST_UPDATE,
	LINZ_FAILED_READ,		/* A failed write's value was read. */
	LINZ_NOWHERE,		/* Nobody wrote the value that was read. */
	LINZ_FUTURE,			/* A value was read before its write. */
	LINZ_TWO_HOLDERS,
	LINZ_NOT_HELD,			/* A lock was released but not held. */
	LINZ_DUPLICATE,			/* An item was delivered twice. */
	LINZ_ORDER,			/* Items were delivered out of order. */
	LINZ_WRONG_EMPTY,
	LINZ_DIVERGED,			/* Two reads contradict each other. */
	LINZ_LOST_ITEM,
};

/* The reasons for the verdict unknown.  fill_verdict.c has their messages. */
enum linz_reason {
	LINZ_DECIDED,
	LINZ_EMPTY,			/* No operation completed. */
	LINZ_TIME,			/* The search hit its time limit. */
	LINZ_MEMORY,
	LINZ_STATES,
	LINZ_NO_MEANING,	/* The level is undefined for the model. */
	LINZ_OVERLAP,		/* Two operations of one process overlap. */
	LINZ_NO_PROCESS,		/* Some operations name no process. */
	LINZ_AMBIGUOUS,			/* Another model fits, and may hold. */
	LINZ_CUT,		/* The history's last line is cut off. */
	LINZ_SKIPPED,			/* Unknown operations were skipped. */
	LINZ_UNKNOWN_START,	/* Too many initial states are possible. */
	LINZ_WEAKER,	/* Weak isolation is not judged for registers. */
	LINZ_NO_REGISTER,	/* The values do not look like a register's. */
	LINZ_TWO_ORDERS,	/* The times do not confirm a violation. */
};

/* A long search reports its progress in this form. */
struct linz_progress {
	/*
	 * For the current key: the number of completed operations in the
	 * longest order found, and in total.
	 */
	uint64_t placed, to_place;
	uint64_t states;	/* The states examined, over all keys. */
};

struct linz_conf {
	enum linz_model model;
	enum linz_level level;
	bool nil_any;			/* A read of nil matches any value. */
	/* The initial value of each register or counter. */
	uint32_t init;
	bool init_unknown;		/* Any initial state is allowed. */
	uint64_t log_base;		/* The offset of a log's first item. */
	struct mono deadline;
	size_t memory_max;	/* The search may use this many bytes. */
	/* The most states that the search may examine, or 0 for no limit. */
	uint64_t states_max;
	bool want_order;		/* After a yes, return a valid order. */
	bool want_window;		/* After a no, explain the violation. */
	/* If this is set, a search calls it every few hundred steps. */
	void (*progress)(void *arg, const struct linz_progress *now);
	void *progress_arg;
};

/* A step is one operation of a valid order, or of the proof of a violation. */
struct linz_step {
	uint32_t op;			/* An index into the history. */
	bool optional;	/* The operation may take effect late, or never. */
};

struct linz_result {
	enum linz_verdict verdict;
	enum linz_reason reason;
	enum linz_model model;		/* The model that was used. */
	/* With LINZ_AMBIGUOUS, the second model that fits. */
	enum linz_model other;
	uint64_t ops;			/* The number of operations judged. */
	uint64_t keys;
	uint64_t states;		/* The number of states examined. */
	/*
	 * For the key below: the number of completed operations in the longest
	 * order found, and in total.
	 */
	uint64_t placed, to_place;
	uint32_t key;		/* The key that failed or is undecided. */
	bool keyed;
	/* After EBADMSG, the operation that does not fit the model. */
	uint32_t bad_op;

	/* After a yes with want_order, this is a valid order over all keys. */
	struct linz_step *order;
	size_t order_cnt;

	/* The remaining members are set after a no with want_window. */
	enum linz_anomaly anomaly;
	/* The window is a few operations that have no order, sorted by call. */
	struct linz_step *window;
	size_t window_cnt;
	/* No operation can be left out of the window. */
	bool window_least;
	/* The window has no order, whatever the register held before it. */
	bool cropped;
	/* If cropped, this initial value allows the longest partial order. */
	uint32_t start;
	/* The operation after whose return no order exists, or UINT32_MAX. */
	uint32_t culprit;
	struct op_focus focus;
	uint32_t *placed_ops;	/* The longest partial order of the window. */
	size_t placed_cnt;
	/* The description of the anomaly, with one sentence on each line. */
	struct buf words;
	/* Each line says why an operation cannot extend the partial order. */
	struct buf why;
};

const char *linz_model_name(enum linz_model model);
int	linz_model_parse(const char *name, enum linz_model *model);
/* A stack counts as a queue here. */
bool	linz_is_queue(enum linz_model model);
const char *linz_level_name(enum linz_level level);
const char *linz_anomaly_name(enum linz_anomaly anomaly);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_TYPES_H */
