/*
 * pair_events: turn records into operations.  Each invocation is paired with
 * its completion.  Duplicate lines are skipped and counted.  The values of
 * jepsen.independent are split into key and value.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"

/* A late completion is matched against this many of the newest operations. */
#define LATE_WINDOW	4096
/* An operation is compared with this many earlier ones to find a duplicate. */
#define DUPLICATE_WINDOW	16
/* A time that is a multiple of this may come from a coarse clock. */
#define COARSE_NS	1000000

int
hist_push_list_item(struct hist_reader *reader, uint32_t id)
{
	if (array_room(&reader->stack, reader->stack_cnt, &reader->stack_cap,
	    sizeof(*reader->stack)) == -1)
		return -1;
	reader->stack[reader->stack_cnt++] = id;
	return 0;
}

int
hist_add_op(struct hist_reader *reader, const struct op *op)
{
	struct op_history *history = reader->history;

	if (history->cnt == UINT32_MAX - 1) {
		errno = EOVERFLOW;
		return -1;
	}
	if (array_room(&history->ops, history->cnt, &history->cap,
	    sizeof(*history->ops)) == -1)
		return -1;
	history->ops[history->cnt++] = *op;
	return 0;
}

/* Find or add the state of a process.  Return NULL if memory runs out. */
static struct hist_process *
get_process_state(struct hist_reader *reader, uint32_t proc)
{
	uint32_t index;

	if (op_assign_dense_index(&reader->procs, proc, &index) == -1 ||
	    array_room(&reader->processes, index, &reader->processes_cap,
	    sizeof(*reader->processes)) == -1)
		return NULL;
	if (index == reader->processes_cnt)
		reader->processes[reader->processes_cnt++] =
		    (struct hist_process){ 0 };
	return &reader->processes[index];
}

int
hist_add_op_unless_skipped(struct hist_reader *reader, const struct op *op)
{
	if (hist_skip_nemesis_or_unknown(reader, op->proc, op->f,
	    op->class != OP_FAIL &&
	    (op->arg != OP_NIL || op->result != OP_NIL)))
		return 0;
	return hist_add_op(reader, op);
}

/* --- events -------------------------------------------------------------- */

static int
begin_operation(struct hist_reader *reader, const struct hist_event *event,
    struct hist_process *process)
{
	struct op op = {
		.call = reader->events_cnt, .ret = OP_NEVER,
		    .proc = event->proc, .f = event->f,
		.key = event->key, .arg = event->value,
		.call_line = hist_line_or_record_number(reader, event->line),
		    .class = OP_INFO,
		.lacks = event->has_value ? 0 : OP_NO_ARG,
		    .final = event->final,
	};
	size_t len;

	if (process->open_op != 0 && !reader->conf->reuse)
		return hist_refuse(reader, event->line,
		    "process %.40s invokes again, but "
		    "its operation of %s %u has no completion (--reuse takes "
		    "that one as indeterminate)",
		    op_text(reader->values, event->proc, &len),
		    reader->history->cites_records ? "record" : "line",
		    reader->history->ops[process->open_op - 1].call_line);
	if (hist_add_op(reader, &op) == -1)
		return -1;
	process->open_op = (uint32_t)reader->history->cnt;
	return 0;
}

/*
 * Must a completion of this function repeat the argument of its invocation?  A
 * store may answer an added item with something else, such as its offset.
 */
static bool
must_echo_argument(const struct hist_reader *reader, enum op_fn fn)
{
	switch (fn) {
	case OP_WRITE:
	case OP_PUT:
	case OP_CAS:
		return true;
	case OP_APPEND:
	case OP_ENQUEUE:
	case OP_PUSH:
	case OP_ADD:
	case OP_REMOVE:
		/*
		 * With --reuse, only the value shows which call was answered.
		 */
		return reader->conf->reuse;
	default:
		return false;
	}
}

/* Can the event be the completion of this operation? */
static bool
completion_matches_op(struct hist_reader *reader, const struct op *op,
    const struct hist_event *event)
{
	enum op_kind kind = op_kind(reader->values, event->value);

	if (op->f != event->f || (op->key != OP_NIL && event->key != OP_NIL &&
	    op->key != event->key))
		return false;
	if (event->value == op->arg || event->value == OP_NIL ||
	    op->arg == OP_NIL || event->type == HIST_INFO ||
	    !must_echo_argument(reader, op_fn(reader->values, op->f)))
		return true;
	/* A value of another kind is an error or a status, not the argument. */
	if (kind != op_kind(reader->values, op->arg) &&
	    (event->type == HIST_FAIL || kind == OP_KEYWORD ||
	    op_kind(reader->values, op->arg) == OP_LIST))
		return true;
	return op_text_is(reader->values, event->value, "OK") ||
	    op_text_is(reader->values, event->value, "ok") ||
	    op_text_is(reader->values, event->value, "true");
}

/*
 * With --reuse, a process may go on without an answer.  Return the abandoned
 * operation that the event completes, or NULL.
 */
static struct op *
find_abandoned_operation(struct hist_reader *reader,
    const struct hist_event *event)
{
	size_t i = reader->history->ops == NULL ? 0 : reader->history->cnt;

	for (int n = 0; reader->conf->reuse && i > 0 && n < LATE_WINDOW; n++) {
		struct op *op = &reader->history->ops[--i];

		if (op->proc == event->proc && op->ret_line == 0 &&
		    completion_matches_op(reader, op, event))
			return op;
	}
	return NULL;
}

static void
make_indeterminate(struct op *op)
{
	op->class = OP_INFO;
	op->ret = OP_NEVER;
}

/*
 * A late completion may have been swapped with that of a newer operation of the
 * same process.  If both made the same request, let the newer one begin as
 * early as the older one.  Otherwise make both indeterminate.
 */
static void
allow_for_swapped_completions(struct hist_reader *reader, struct op *late,
    const struct hist_event *event)
{
	const struct op *end = reader->history->ops + reader->history->cnt;
	bool requests_differ = false;

	for (struct op *op = late + 1; op < end; op++) {
		const struct hist_event its_completion =
		    { .type = op->class == OP_OK ? HIST_OK : HIST_FAIL,
		    .f = op->f, .key = op->key, .value = op->result };

		if (op->proc != late->proc || op->class == OP_INFO ||
		    !completion_matches_op(reader, op, event) ||
		    !completion_matches_op(reader, late, &its_completion))
			continue;
		if (op->arg == late->arg && op->key == late->key) {
			op->call = late->call;
		} else {
			make_indeterminate(op);
			requests_differ = true;
		}
	}
	if (requests_differ)
		make_indeterminate(late);
}

/* Append "write x 3", and leave out a key or value that is nil. */
static int
describe_call(const struct op_values *values, uint32_t f, uint32_t key,
    uint32_t value, struct buf *out)
{
	const uint32_t operands[] = { key, value };
	size_t len;
	const char *name = op_text(values, f, &len);

	if (op_print_text(name, len, false, HIST_QUOTE_MAX, out) == -1)
		return -1;
	for (size_t i = 0; i < sizeof(operands) / sizeof(*operands); i++) {
		if (operands[i] == OP_NIL)
			continue;
		if (buf_put_byte(out, ' ') == -1 ||
		    op_print(values, operands[i], HIST_QUOTE_MAX, out) == -1)
			return -1;
	}
	return 0;
}

/* Report a completion that does not match its process's open operation. */
static int
report_mismatch(struct hist_reader *reader, const struct hist_event *event,
    const struct op *op)
{
	const struct op_values *values = reader->values;
	const char *noun = reader->history->cites_records ? "record" : "line";
	struct buf message = { 0 };
	size_t len;
	int rc = describe_call(values, event->f, event->key, event->value,
	    &message);

	if (rc == 0)
		rc = buf_printf(&message, ", but the open operation of process "
		    "%.40s (%s %u) is ", op_text(values, event->proc, &len),
		    noun, op->call_line);
	if (rc == 0)
		rc = describe_call(values, op->f, op->key, op->arg, &message);
	if (rc == 0)
		rc = hist_refuse(reader, event->line, "completion of %.*s",
		    (int)message.len, message.data);
	buf_release(&message);
	return rc;
}

int
hist_infer_txn_function(struct hist_reader *reader, struct hist_event *event)
{
	if (op_kind(reader->values, event->value) != OP_LIST &&
	    !reader->has_implicit_txn)
		return 0;
	reader->has_implicit_txn = true;
	return op_intern_scalar(reader->values, OP_KEYWORD, "txn", 3,
	    &event->f) == -1 ? -1 : 1;
}

int
hist_add_event(struct hist_reader *reader, const struct hist_event *event)
{
	struct hist_process *process;
	struct op *op, *late = NULL;
	size_t len;

	if (event->line > UINT32_MAX)
		return hist_refuse(reader, event->line,
		    "the history has too many lines");
	if (hist_skip_nemesis_or_unknown(reader, event->proc, event->f,
	    (event->type == HIST_INVOKE || event->type == HIST_OK) &&
	    event->value != OP_NIL))
		return 0;
	if (event->proc == OP_NIL)
		return hist_refuse(reader, event->line,
		    "the process is nil; every event "
		    "must name the client that it belongs to");
	process = get_process_state(reader, event->proc);
	if (process == NULL)
		return -1;
	reader->events_cnt++;
	if (hist_track_timestamp(reader, event, process) == -1)
		return -1;
	if (event->type == HIST_INVOKE)
		return begin_operation(reader, event, process);
	op = process->open_op == 0 ? NULL :
	    &reader->history->ops[process->open_op - 1];
	if (op == NULL || !completion_matches_op(reader, op, event)) {
		late = find_abandoned_operation(reader, event);
		if (late == NULL && hist_skip_unpaired_info(reader, event))
			return 0;
		if (late == NULL && op != NULL)
			return report_mismatch(reader, event, op);
		if (late == NULL)
			return hist_refuse(reader, event->line,
			    "completion for process "
			    "%.40s, which has no open operation",
			    op_text(reader->values, event->proc, &len));
		op = late;
	} else {
		process->open_op = 0;
	}
	op->ret_line = hist_line_or_record_number(reader, event->line);
	op->result = event->value;
	op->final |= event->final;
	if (!event->has_value)
		op->lacks |= OP_NO_RESULT;
	if (op->key == OP_NIL)
		op->key = event->key;
	if (event->type == HIST_INFO)
		return 0;
	op->class = event->type == HIST_OK ? OP_OK : OP_FAIL;
	op->ret = reader->events_cnt;
	if (late != NULL)
		allow_for_swapped_completions(reader, late, event);
	return 0;
}

/* --- keys ---------------------------------------------------------------- */

/* Is the value a list of exactly two items? */
static bool
is_pair(const struct op_values *values, uint32_t id)
{
	size_t cnt;

	return op_kind(values, id) == OP_LIST &&
	    op_items(values, id, &cnt) != NULL && cnt == 2;
}

/*
 * Guess whether the values are [key value] pairs.  All arguments, and all
 * results of successful operations, must be pairs.  At least one argument must
 * be unmistakable: [key nil] for a function without an argument, or [key [old
 * new]] for a cas.
 */
static bool
has_key_value_pairs(const struct op_history *history)
{
	bool is_certain = false;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		const uint32_t *item;
		size_t cnt;

		if (op->key != OP_NIL || !is_pair(history->values, op->arg) ||
		    (op->class == OP_OK && op->result != OP_NIL &&
		    !is_pair(history->values, op->result)))
			return false;
		item = op_items(history->values, op->arg, &cnt);
		switch (op_fn(history->values, op->f)) {
		case OP_READ:
		case OP_GET:
		case OP_DEQUEUE:
		case OP_POP:
		case OP_DRAIN:
		case OP_ACQUIRE:
		case OP_RELEASE:
			is_certain |= item[1] == OP_NIL;
			break;
		case OP_CAS:
			is_certain |= is_pair(history->values, item[1]);
			break;
		case OP_TXN:
			return false;
		default:
			break;
		}
	}
	return is_certain;
}

static int
split_off_keys(struct hist_reader *reader)
{
	struct op_history *history = reader->history;

	if (reader->conf->independent == HIST_NO ||
	    (reader->conf->independent == HIST_DETECT &&
	    !has_key_value_pairs(history)))
		return 0;
	for (size_t i = 0; i < history->cnt; i++) {
		struct op *op = &history->ops[i];
		const uint32_t *item;
		size_t cnt;

		if (op->class != OP_OK)
			op->result = OP_NIL;
		if (!is_pair(history->values, op->arg) ||
		    (op->result != OP_NIL &&
		    !is_pair(history->values, op->result)))
			return hist_refuse(reader, op->call_line,
			    "the value is not a [key value] pair");
		item = op_items(history->values, op->arg, &cnt);
		op->key = item[0];
		op->arg = item[1];
		if (op->result == OP_NIL)
			continue;
		item = op_items(history->values, op->result, &cnt);
		if (item[0] != op->key)
			return hist_refuse(reader, op->ret_line,
			    "the completion's key "
			    "differs from that of the invocation of line %u",
			    op->call_line);
		op->result = item[1];
	}
	return 0;
}

/* --- sorting, and duplicates --------------------------------------------- */

struct sort_key {
	int64_t call;
	uint32_t index;
};

static int
compare_by_invocation(const void *a, const void *b, void *ops)
{
	const struct sort_key *left = a, *right = b;
	const struct op *sorted = ops, *left_op, *right_op;

	if (left->call != right->call)
		return left->call < right->call ? -1 : 1;
	left_op = &sorted[left->index];
	right_op = &sorted[right->index];
	if (left_op->ret != right_op->ret)
		return left_op->ret < right_op->ret ? -1 : 1;
	if (left_op->proc != right_op->proc)
		return left_op->proc < right_op->proc ? -1 : 1;
	return left->index < right->index ? -1 : left->index > right->index;
}

/*
 * Sort small keys, and then move each operation once.  Sorting the operations
 * directly would take twice the memory.
 */
static int
sort_ops(struct op *ops, size_t cnt)
{
	struct sort_key *keys = calloc(cnt, sizeof(*keys));

	if (keys == NULL)
		return -1;
	for (uint32_t i = 0; i < cnt; i++)
		keys[i] = (struct sort_key){ ops[i].call, i };
	qsort_r(keys, cnt, sizeof(*keys), compare_by_invocation, ops);
	for (uint32_t i = 0; i < cnt; i++) {
		struct op first;
		uint32_t to = i;

		if (keys[i].index == i)
			continue;
		/* Rotate the operations along this cycle of the permutation. */
		first = ops[i];
		while (keys[to].index != i) {
			uint32_t from = keys[to].index;

			ops[to] = ops[from];
			keys[to].index = to;
			to = from;
		}
		ops[to] = first;
		keys[to].index = to;
	}
	free(keys);
	return 0;
}

/* Is this a drain or an empty dequeue, whose repetition shows nothing new? */
static bool
is_drain_or_empty_dequeue(struct hist_reader *reader, const struct op *op)
{
	enum op_fn fn = op_fn(reader->values, op->f);

	return fn == OP_DRAIN || (op->result == OP_NIL && (fn == OP_DEQUEUE ||
	    fn == OP_POP));
}

/* Does the operation repeat one of the cnt sorted operations before it? */
static bool
is_duplicate(const struct op *op, const struct op *before, size_t cnt)
{
	if (op->proc == OP_NIL)
		return false;
	/* With a coarse clock, two unanswered operations may begin together. */
	if (op->ret == OP_NEVER && op->call % COARSE_NS == 0)
		return false;
	for (size_t i = cnt; i > 0 && cnt - i < DUPLICATE_WINDOW; i--) {
		const struct op *earlier = &before[i - 1];

		if (op->call != earlier->call || op->ret != earlier->ret ||
		    op->proc != earlier->proc)
			return false;
		if (op->f == earlier->f && op->key == earlier->key &&
		    op->arg == earlier->arg && op->result == earlier->result &&
		    (op->class == earlier->class || earlier->class == OP_INFO))
			return true;
	}
	return false;
}

static void
count_duplicate(struct hist_note *note, uint32_t line)
{
	if (note->duplicates == 0 || line < note->first_duplicate_line)
		note->first_duplicate_line = line;
	note->duplicates++;
}

/*
 * Drop records that were copied: a process cannot perform the same operation
 * twice in the same interval.  But if a coarse clock says that the operation
 * took no time, its duplicate may be real, and is kept as indeterminate.
 */
static void
drop_duplicates(struct hist_reader *reader)
{
	struct op_history *history = reader->history;
	size_t kept_cnt = 0;

	for (size_t i = 0; i < history->cnt; i++) {
		struct op *op = &history->ops[i];

		if (is_duplicate(op, history->ops, kept_cnt)) {
			if (op->call != op->ret || op->class != OP_OK ||
			    is_drain_or_empty_dequeue(reader, op)) {
				count_duplicate(reader->note, op->call_line);
				continue;
			}
			op->class = OP_INFO;
		}
		if (kept_cnt != i)
			history->ops[kept_cnt] = *op;
		kept_cnt++;
	}
	history->cnt = kept_cnt;
	for (size_t i = 0; i < kept_cnt; i++)
		if (history->ops[i].class == OP_INFO)
			history->ops[i].ret = OP_NEVER;
}

int
hist_finish_history(struct hist_reader *reader)
{
	struct op_history *history = reader->history;

	hist_skip_ambiguous_functions(reader);
	if (hist_refuse_concatenated_files(reader) == -1 ||
	    split_off_keys(reader) == -1 ||
	    hist_copy_ops_with_time_ranks(reader) == -1 ||
	    (history->by_time != NULL &&
	    sort_ops(history->by_time, history->cnt) == -1))
		return -1;
	if (history->cnt == 0 || (!history->timed && !reader->conf->reuse))
		return 0;
	if (sort_ops(history->ops, history->cnt) == -1)
		return -1;
	if (history->timed)
		drop_duplicates(reader);
	return 0;
}
