/* classify_string_appends: name the anomalies of strings that grow. */

#include <string.h>

#include "classify_anomaly.h"

static bool
text_starts_with(const struct op_values *values, uint32_t text, uint32_t prefix)
{
	size_t len, piece_len;
	const char *whole = op_text(values, text, &len),
	    *piece = op_text(values, prefix, &piece_len);

	return piece_len <= len && memcmp(whole, piece, piece_len) == 0;
}

/* Report a read whose text does not begin with any value that was written. */
static int
find_unwritten_prefix(struct classify *classifier, const struct linz_op *op)
{
	struct buf *out = &classifier->result->words;
	size_t len;
	bool has_writer = classifier->problem->init != OP_NIL &&
	    text_starts_with(classifier->problem->values, op->value,
	    classifier->problem->init);

	for (size_t i = 0; i < classifier->problem->cnt && !has_writer; i++) {
		const struct linz_op *write = &classifier->problem->ops[i];

		has_writer = write->key == op->key &&
		    (write->f == LINZ_APPEND || write->f == LINZ_WRITE ||
		    write->f == LINZ_CAS) &&
		    text_starts_with(classifier->problem->values, op->value,
		    write->f == LINZ_CAS ? write->new_value : write->value);
	}
	(void)op_text(classifier->problem->values, op->value, &len);
	if (has_writer || len == 0)
		return 0;
	classifier->result->anomaly = LINZ_NOWHERE;
	if (op_describe_with_line(classifier->history, op->history_op,
	    out) == -1 ||
	    buf_put_str(out, " saw ") == -1 ||
	    op_print(classifier->history->values, op->value, EXPLAIN_VALUE_MAX,
	    out) == -1 ||
	    buf_put_str(out, ", whose beginning no operation wrote\n") == -1)
		return -1;
	return 1;
}

/* Report a read whose text has a piece that only a failed operation wrote. */
static int
find_text_of_failed_write(struct classify *classifier, const struct linz_op *op)
{
	const struct op_values *values = classifier->problem->values;
	size_t len, piece_len;
	const char *whole = op_text(values, op->value, &len), *piece;
	struct buf *out = &classifier->result->words;

	for (size_t i = 0; i < classifier->history->cnt; i++) {
		const struct op *failed = &classifier->history->ops[i];
		bool is_ruled_out = failed->class != OP_FAIL ||
		    failed->key != classifier->history->ops[op->history_op].key;

		piece = op_text(values, failed->arg, &piece_len);
		if (is_ruled_out || piece_len == 0 ||
		    memmem(whole, len, piece, piece_len) == NULL)
			continue;
		for (size_t j = 0;
		    j < classifier->problem->cnt && !is_ruled_out; j++) {
			const struct linz_op *write =
			    &classifier->problem->ops[j];
			size_t written_len;
			const char *written =
			    op_text(values, write->f == LINZ_CAS ?
			    write->new_value : write->value, &written_len);

			is_ruled_out = write->f != LINZ_READ && memmem(written,
			    written_len, piece, piece_len) != NULL;
		}
		if (is_ruled_out)
			continue;
		classifier->result->anomaly = LINZ_FAILED_READ;
		if (op_describe_with_line(classifier->history, op->history_op,
		    out) == -1 ||
		    buf_put_str(out, " saw ") == -1 || op_print(values,
		    failed->arg, EXPLAIN_VALUE_MAX, out) == -1 ||
		    buf_printf(out, FAILED_WRITE_FORMAT,
		    failed->call_line) == -1)
			return -1;
		return 1;
	}
	return 0;
}

int
classify_string_appends(struct classify *classifier)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (classifier->window[i].f == LINZ_READ)
			rc = find_text_of_failed_write(classifier,
			    &classifier->window[i]);
	for (size_t i = 0; rc == 0 && i < classifier->cnt; i++)
		if (classifier->window[i].f == LINZ_READ)
			rc = find_unwritten_prefix(classifier,
			    &classifier->window[i]);
	if (rc != 0)
		return rc;
	/* Two reads can be compared only if nothing overwrites the text. */
	for (size_t i = 0; i < classifier->problem->cnt; i++)
		if (classifier->problem->ops[i].f == LINZ_WRITE ||
		    classifier->problem->ops[i].f == LINZ_CAS)
			return 0;
	for (size_t i = 0; i < classifier->cnt; i++)
		for (size_t j = 0; j < classifier->cnt; j++) {
			const struct linz_op *first = &classifier->window[i],
			    *second = &classifier->window[j];
			bool shorter;

			if (first->f != LINZ_READ || second->f != LINZ_READ ||
			    first->value == second->value ||
			    first->key != second->key ||
			    text_starts_with(classifier->problem->values,
			    second->value, first->value))
				continue;
			shorter = text_starts_with(classifier->problem->values,
			    first->value, second->value);
			if (shorter && !ended_before(first, second))
				continue;
			classifier->result->anomaly = shorter ?
			    LINZ_STALE_READ : LINZ_DIVERGED;
			if (explain_op(classifier, first, shorter ?
			    " ended before the next began" : "") == -1 ||
			    explain_op(classifier, second, shorter ?
			    " saw less of the text" : " cannot both have been "
			    "seen, in either order") == -1)
				return -1;
			return 1;
		}
	return 0;
}
