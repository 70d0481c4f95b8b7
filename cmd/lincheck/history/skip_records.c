/*
 * skip_records: count and leave out the records that no model can judge, namely
 * those of the nemesis and those with unknown functions.
 *
 * Broadcast, generate and transfer belong to a model only in a workload of
 * their own.  Beside other functions they mean something else, such as a
 * transfer of leadership, and count as unknown too.
 */

#include "inside.h"

static void
count_unknown_function(struct hist_note *note, uint32_t f, bool has_value)
{
	size_t i = 0;

	note->unknown++;
	note->unknown_op |= has_value;
	while (i < note->unknown_cnt && note->unknown_f[i] != f)
		i++;
	if (i == note->unknown_cnt && i < HIST_UNKNOWN_MAX)
		note->unknown_f[note->unknown_cnt++] = f;
}

/* Is the function broadcast, generate or transfer? */
static bool
is_ambiguous_function(struct op_values *values, uint32_t f)
{
	enum op_fn fn = op_fn(values, f);

	return fn == OP_GENERATE || fn == OP_TRANSFER ||
	    (fn == OP_ADD && op_text_is(values, f, "broadcast"));
}

bool
hist_skip_nemesis_or_unknown(struct hist_reader *reader, uint32_t proc,
    uint32_t f, bool has_value)
{
	enum op_fn fn = op_fn(reader->values, f);

	if (op_fn(reader->values, proc) == OP_NEMESIS)
		reader->note->nemesis++;
	else if (fn == OP_FN_OTHER || fn == OP_NEMESIS)
		count_unknown_function(reader->note, f, has_value);
	else
		return false;
	return true;
}

bool
hist_skip_unpaired_info(struct hist_reader *reader,
    const struct hist_event *event)
{
	if (event->type != HIST_INFO ||
	    !is_ambiguous_function(reader->values, event->f))
		return false;
	count_unknown_function(reader->note, event->f, false);
	return true;
}

static bool
carries_value(const struct op *op)
{
	return op->arg != OP_NIL ||
	    (op->class == OP_OK && op->result != OP_NIL);
}

void
hist_skip_ambiguous_functions(struct hist_reader *reader)
{
	struct op_history *history = reader->history;
	bool has_ambiguous = false, has_other_functions = false,
	    has_values = reader->conf->bank;
	size_t cnt = 0;

	for (size_t i = 0; i < history->cnt; i++) {
		if (is_ambiguous_function(reader->values, history->ops[i].f)) {
			has_ambiguous = true;
			has_values |= carries_value(&history->ops[i]);
		} else {
			has_other_functions |=
			    op_fn(reader->values, history->ops[i].f) != OP_READ;
		}
	}
	if (!has_ambiguous || (has_values && !has_other_functions))
		return;
	for (size_t i = 0; i < history->cnt; i++) {
		const struct op op = history->ops[i];

		if (!is_ambiguous_function(reader->values, op.f)) {
			history->ops[cnt++] = op;
			continue;
		}
		count_unknown_function(reader->note, op.f,
		    op.class != OP_FAIL && carries_value(&op));
		/*
		 * The completion was a second record, if the history has
		 * events.
		 */
		reader->note->unknown += !history->timed && op.ret_line != 0;
	}
	history->cnt = cnt;
}
