/*
 * classify_anomaly: name the anomaly, and describe the operations that show it.
 *
 * The window already proves that there is no order.  Here it is only compared
 * with the well-known anomalies.  Of a large window, the last WINDOW_MAX
 * operations are compared.
 */

#include "classify_anomaly.h"

#define WINDOW_MAX	64

/*
 * Return true if the write definitely replaced the value that op saw, before op
 * began.  Set *source to a writer of that value, or NULL if it is the initial
 * value.
 */
static bool
was_overwritten_before(const struct classify *classifier,
    const struct linz_op *op, const struct linz_op *write,
    const struct linz_op **source)
{
	*source = NULL;
	if (!ended_before(write, op) || write->key != op->key ||
	    writes_value(write, op->key, op->expected))
		return false;
	for (size_t i = 0; i < classifier->problem->cnt; i++) {
		const struct linz_op *writer = &classifier->problem->ops[i];

		if (!writes_value(writer, op->key, op->expected) ||
		    writer->call > op->ret)
			continue;
		if (!ended_before(writer, write))
			return false;
		*source = writer;
	}
	return *source != NULL || op->expected == classifier->problem->init;
}

static int
find_stale_read(struct classify *classifier)
{
	const struct linz_op *source;

	for (size_t i = 0; i < classifier->cnt; i++) {
		const struct linz_op *op = &classifier->window[i];

		if (!observes_one_value(op) || op->f == LINZ_DEQUEUE)
			continue;
		for (size_t j = 0; j < classifier->cnt; j++) {
			const struct linz_op *write = &classifier->window[j];

			if (write->optional ||
			    (write->f != LINZ_WRITE && write->f != LINZ_CAS) ||
			    !was_overwritten_before(classifier, op, write,
			    &source))
				continue;
			classifier->result->anomaly = op->f == LINZ_CAS ?
			    LINZ_LOST_UPDATE : LINZ_STALE_READ;
			if (source != NULL && explain_op(classifier, source,
			    " ended before the next began") == -1)
				return -1;
			if (explain_op(classifier, write, " overwrote it and "
			    "ended before the next began") == -1 ||
			    explain_op(classifier, op,
			    " still saw the old value") == -1)
				return -1;
			return 1;
		}
	}
	return 0;
}

static int
find_lost_update(struct classify *classifier)
{
	for (size_t i = 0; i < classifier->cnt; i++)
		for (size_t j = 0; j < i; j++) {
			const struct linz_op *first = &classifier->window[j],
			    *second = &classifier->window[i];
			size_t writers =
			    first->expected == classifier->problem->init;

			if (first->f != LINZ_CAS || second->f != LINZ_CAS ||
			    first->optional || second->optional ||
			    first->expected != second->expected ||
			    first->key != second->key)
				continue;
			for (size_t k = 0; k < classifier->problem->cnt; k++)
				writers +=
				    writes_value(&classifier->problem->ops[k],
				    first->key, first->expected);
			if (writers != 1)
				continue;
			classifier->result->anomaly = LINZ_LOST_UPDATE;
			if (explain_op(classifier, first,
			    " replaced a value written only once") == -1 ||
			    explain_op(classifier, second,
			    " replaced the same value") == -1)
				return -1;
			return 1;
		}
	return 0;
}

/*
 * Look for a minimal window whose only observations are two reads, one after
 * the other.  Each of them is then possible alone, but not both together.
 */
static int
find_read_inversion(struct classify *classifier)
{
	const struct linz_op *first = NULL, *second = NULL;

	for (size_t i = 0; i < classifier->cnt; i++) {
		if (!observes_one_value(&classifier->window[i]))
			continue;
		if (second != NULL || classifier->window[i].f != LINZ_READ)
			return 0;
		second = first == NULL ? NULL : &classifier->window[i];
		first = first == NULL ? &classifier->window[i] : first;
	}
	if (second == NULL || !classifier->result->window_least ||
	    first->value == second->value || first->key != second->key ||
	    !ended_before(first, second))
		return 0;
	classifier->result->anomaly = LINZ_INVERSION;
	if (explain_op(classifier, first,
	    " saw one value and ended before the next began") == -1 ||
	    explain_op(classifier, second,
	    " saw another, which cannot be newer") == -1)
		return -1;
	return 1;
}

/*
 * Return true if the read's value was written at most once.  The initial value
 * counts as one write.
 */
static bool
is_written_at_most_once(const struct classify *classifier,
    const struct linz_op *read)
{
	size_t writers = read->value == classifier->problem->init;

	for (size_t i = 0; i < classifier->problem->cnt; i++)
		writers += writes_value(&classifier->problem->ops[i], read->key,
		    read->value);
	return writers <= 1;
}

/* Look for three successive reads that see a value, another, and the first. */
static int
find_reappearing_value(struct classify *classifier)
{
	for (size_t i = 0; i < classifier->cnt; i++) {
		const struct linz_op *first = &classifier->window[i],
		    *second = NULL;

		for (size_t j = i + 1; j < classifier->cnt; j++) {
			const struct linz_op *op = &classifier->window[j];

			if (first->f != LINZ_READ || first->optional ||
			    op->f != LINZ_READ || op->optional ||
			    first->key != op->key)
				continue;
			if (second == NULL && op->value != first->value &&
			    ended_before(first, op))
				second = op;
			if (second == NULL || op->value != first->value ||
			    !ended_before(second, op) ||
			    !is_written_at_most_once(classifier, first))
				continue;
			classifier->result->anomaly = LINZ_INVERSION;
			if (explain_op(classifier, first,
			    " saw a value written only once") == -1 ||
			    explain_op(classifier, second,
			    " saw another after that") == -1 ||
			    explain_op(classifier, op,
			    " saw the first one again") == -1)
				return -1;
			return 1;
		}
	}
	return 0;
}

/* Return the time at which the last write of the read's value ended. */
static int64_t
find_last_write_time(const struct classify *classifier,
    const struct linz_op *read)
{
	int64_t last = INT64_MIN;

	for (size_t i = 0; i < classifier->problem->cnt; i++)
		if (classifier->problem->ops[i].ret > last &&
		    writes_value(&classifier->problem->ops[i], read->key,
		    read->value))
			last = classifier->problem->ops[i].ret;
	return last;
}

/*
 * Look for two reads of different values whose writes had all ended before
 * either read began.  One of the two reads must be stale.
 */
static int
find_disagreeing_reads(struct classify *classifier)
{
	int64_t last[WINDOW_MAX], begin;

	for (size_t i = 0; i < classifier->cnt; i++) {
		const struct linz_op *second = &classifier->window[i];

		if (second->optional || second->f != LINZ_READ)
			continue;
		last[i] = find_last_write_time(classifier, second);
		for (size_t j = 0; j < i; j++) {
			const struct linz_op *first = &classifier->window[j];

			if (first->optional || first->f != LINZ_READ ||
			    first->value == second->value ||
			    first->key != second->key)
				continue;
			begin = first->call < second->call ?
			    first->call : second->call;
			/* Successive reads are reported as an inversion. */
			if (last[i] >= begin || last[j] >= begin ||
			    (ended_before(first, second) &&
			    !classifier->result->cropped))
				continue;
			classifier->result->anomaly = LINZ_STALE_READ;
			if (explain_op(classifier, first,
			    " saw one value") == -1 ||
			    explain_op(classifier, second,
			    " saw another, but while they ran nobody wrote "
			    "either: one is stale") == -1)
				return -1;
			return 1;
		}
	}
	return 0;
}

static int
classify_register(struct classify *classifier)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (observes_one_value(&classifier->window[i]) &&
		    classifier->window[i].expected != classifier->problem->init)
			rc = classify_unwritten_value(classifier,
			    &classifier->window[i],
			    classifier->window[i].expected);
	if (rc == 0)
		rc = find_stale_read(classifier);
	if (rc == 0)
		rc = find_lost_update(classifier);
	if (rc == 0)
		rc = find_disagreeing_reads(classifier);
	if (rc == 0)
		rc = find_read_inversion(classifier);
	if (rc == 0)
		rc = find_reappearing_value(classifier);
	return rc;
}

static int
classify_by_model(struct classify *classifier)
{
	switch (classifier->problem->model) {
	case LINZ_LOCK:
	case LINZ_MUTEX:
		return classify_lock(classifier);
	case LINZ_FIFO:
	case LINZ_STACK:
	case LINZ_UNORDERED:
	case LINZ_AT_LEAST_ONCE:
		return classify_queue(classifier);
	case LINZ_SET:
	case LINZ_LOG:
		return classify_set_or_log(classifier);
	case LINZ_MULTI_REGISTER:
	case LINZ_COUNTER:
		return 0;
	case LINZ_AUTO:
	case LINZ_REGISTER:
	case LINZ_CAS_REGISTER:
	case LINZ_KV:
		break;
	}
	for (size_t i = 0; i < classifier->problem->cnt; i++)
		if (classifier->problem->ops[i].f == LINZ_APPEND)
			return classify_string_appends(classifier);
	return classify_register(classifier);
}

int
linz_classify_anomaly(const struct linz_problem *problem,
    const struct op_history *history, const struct linz_op *ops, size_t cnt,
    enum linz_level level, struct linz_result *result)
{
	size_t tail = cnt > WINDOW_MAX ? WINDOW_MAX : cnt;
	struct classify classifier = { .problem = problem, .history = history,
	    .window = ops + (cnt - tail), .cnt = tail, .result = result };
	int rc = linz_writers_collect(&classifier.writers, problem);

	if (rc == 0)
		rc = classify_by_model(&classifier);
	linz_writers_release(&classifier.writers);
	if (rc != 0)
		return rc == -1 ? -1 : 0;
	return buf_printf(&result->words, "No order of these %zu operations "
	    "explains what each returned%s.\n", cnt,
	    level == LINZ_SEQUENTIAL ? ", even if only the order of each "
	    "process counts" : "");
}
