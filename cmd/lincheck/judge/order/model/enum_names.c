/* enum_names: the names of models, levels and anomalies. */

#include "types.h"

#include <errno.h>
#include <string.h>

static const char *const model_names[] = {
	[LINZ_AUTO] = "auto", [LINZ_REGISTER] = "register",
	[LINZ_CAS_REGISTER] = "cas-register", [LINZ_KV] = "kv",
	[LINZ_LOCK] = "lock", [LINZ_MUTEX] = "mutex", [LINZ_FIFO] = "fifo",
	[LINZ_SET] = "set", [LINZ_LOG] = "log",
	[LINZ_MULTI_REGISTER] = "multi-register", [LINZ_STACK] = "stack",
	[LINZ_UNORDERED] = "unordered-queue",
	[LINZ_AT_LEAST_ONCE] = "at-least-once", [LINZ_COUNTER] = "counter",
};

const char *
linz_model_name(enum linz_model model)
{
	return model_names[model];
}

int
linz_model_parse(const char *text, enum linz_model *model)
{
	for (size_t i = 0; i < sizeof(model_names) / sizeof(*model_names); i++)
		if (strcmp(text, model_names[i]) == 0) {
			*model = (enum linz_model)i;
			return 0;
		}
	errno = EINVAL;
	return -1;
}

const char *
linz_level_name(enum linz_level level)
{
	static const char *const names[] = { "linearizable", "sequential",
	    "regular" };

	return names[level];
}

static const char *const anomaly_names[] = {
	[LINZ_NONE] = "no known anomaly",
	[LINZ_STALE_READ] = "stale read",
	[LINZ_INVERSION] = "new/old inversion",
	[LINZ_LOST_UPDATE] = "lost update",
	[LINZ_FAILED_READ] = "read of a failed write",
	[LINZ_NOWHERE] = "read of a value nobody wrote",
	[LINZ_FUTURE] = "read of a value not yet written",
	[LINZ_TWO_HOLDERS] = "two holders",
	[LINZ_NOT_HELD] = "release of a lock not held",
	[LINZ_DUPLICATE] = "item delivered twice",
	[LINZ_ORDER] = "items out of order",
	[LINZ_WRONG_EMPTY] = "empty, but it was not",
	[LINZ_DIVERGED] = "reads that diverge",
	[LINZ_LOST_ITEM] = "lost item",
};

const char *
linz_anomaly_name(enum linz_anomaly anomaly)
{
	return anomaly_names[anomaly];
}

bool
linz_is_queue(enum linz_model model)
{
	return model == LINZ_FIFO || model == LINZ_STACK ||
	    model == LINZ_UNORDERED || model == LINZ_AT_LEAST_ONCE;
}
