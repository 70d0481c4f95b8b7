/*
 * parse: take transactions apart into steps.  A transaction is a list of
 * [function key value], or a text such as "r x;append y 1" whose result has a
 * line for each read.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "list_order.h"
#include "lib/base/array.h"

#define BLANKS		" \t\r\n"
#define BAD_STEP	"a part of a transaction is neither \"r key\" nor " \
	"\"append key item\""
#define BAD_LINE_COUNT	"the result does not have one line for each read"
#define WRONG_ANSWER	"the answer is that of another transaction"

struct parser {
	struct lists *lists;
	struct op_values *values;
	struct finding *finding;
	uint32_t txn;
	const struct op *op;
	struct op_numbers keys;
	/*
	 * Copies of the operation's texts; op_intern_scalar() may move the
	 * originals.
	 */
	struct buf arg, result;
	uint32_t *items;
	size_t items_cap;
};

static bool
is_text(const struct op_values *values, uint32_t id)
{
	return op_kind(values, id) == OP_ATOM ||
	    op_kind(values, id) == OP_STRING;
}

/*
 * Return the function of [function key value], or "" if the step has another
 * form.  A leading colon is skipped, since JSON may keep that of a keyword.
 */
static const char *
get_step_function(const struct op_values *values, uint32_t part)
{
	size_t cnt;
	const uint32_t *fields = op_items(values, part, &cnt);
	const char *name;

	if (cnt != 3 || op_kind(values, part) != OP_LIST)
		return "";
	name = op_text(values, fields[0], &cnt);
	return name + (*name == ':');
}

static bool
is_read(const char *name)
{
	return strcmp(name, "r") == 0 || strcmp(name, "read") == 0;
}

/* Reads fit registers as well, so the first step that is not a read decides. */
bool
txn_looks_like_list_append(const struct op_history *history)
{
	struct op_values *values = history->values;

	for (const struct op *op = history->ops;
	    history->cnt > 0 && op < history->ops + history->cnt; op++) {
		const uint32_t *parts;
		size_t cnt;

		if (op_fn(values, op->f) != OP_TXN)
			continue;
		if (is_text(values, op->arg) && op->class == OP_OK &&
		    op_kind(values, op->result) != OP_LIST)
			return true;
		parts = op_items(values,
		    op->arg == OP_NIL ? op->result : op->arg, &cnt);
		for (size_t i = 0; i < cnt; i++) {
			const char *name = get_step_function(values, parts[i]);

			if (!is_read(name))
				return strcmp(name, "append") == 0;
		}
	}
	return false;
}

static int
add_step(struct parser *parser, bool append, uint32_t key, uint32_t value)
{
	struct lists *lists = parser->lists;
	size_t at = UNREAD;
	uint32_t key_index;

	if (!append) {
		if (parser->op->class != OP_OK ||
		    (value == OP_NIL && lists->conf->nil_any))
			return 0;
		if (value != OP_NIL &&
		    op_kind(parser->values, value) != OP_LIST)
			return finding_refuse_op(parser->finding, parser->txn,
			    "a read returned something other than a list");
		(void)op_items(parser->values, value, &at);
		lists->reads_cnt++;
	}
	if (lists->steps_cnt == UNREAD) {
		errno = EOVERFLOW;
		return -1;
	}
	if (op_assign_dense_index(&parser->keys, key, &key_index) == -1 ||
	    array_room(&lists->keys, key_index, &lists->keys_cap,
	    sizeof(*lists->keys)) == -1 || array_room(&lists->steps,
	    lists->steps_cnt, &lists->steps_cap, sizeof(*lists->steps)) == -1)
		return -1;
	if (key_index == lists->keys_cnt)
		lists->keys[lists->keys_cnt++] =
		    (struct list){ key, NONE, NONE, false };
	lists->steps[lists->steps_cnt++] = (struct step){ .txn = parser->txn,
	    .key = key_index, .value = value, .at = at & UNREAD,
	    .append = append, .next = NONE, .readers = NONE };
	return 0;
}

static int
parse_list_txn(struct parser *parser)
{
	const struct op *op = parser->op;
	bool ok = op->class == OP_OK;
	bool answered = op_kind(parser->values, op->result) == OP_LIST &&
	    (ok || op->arg == OP_NIL);
	size_t cnt, asked_cnt, n;
	const uint32_t *asked = op_items(parser->values, op->arg, &asked_cnt);
	const uint32_t *parts =
	    op_items(parser->values, answered ? op->result : op->arg, &cnt);

	if (op->arg != OP_NIL && op_kind(parser->values, op->arg) != OP_LIST)
		return finding_refuse_op(parser->finding, parser->txn,
		    BAD_STEP);
	if (op->arg != OP_NIL && asked_cnt != cnt)
		return finding_refuse_op(parser->finding, parser->txn,
		    WRONG_ANSWER);
	for (size_t i = 0; i < cnt; i++) {
		const char *name = get_step_function(parser->values, parts[i]);
		const uint32_t *part = op_items(parser->values, parts[i], &n);
		bool append = !is_read(name);

		if (append && strcmp(name, "append") != 0)
			return finding_refuse_op(parser->finding, parser->txn,
			    BAD_STEP);
		if (!append && ok && !answered && part[2] == OP_NIL)
			return finding_refuse_op(parser->finding, parser->txn,
			    "the answer does "
			    "not say what the transaction read");
		if (op->arg != OP_NIL && asked[i] != parts[i] && (append ||
		    !is_read(get_step_function(parser->values, asked[i])) ||
		    op_items(parser->values, asked[i], &n)[1] != part[1]))
			return finding_refuse_op(parser->finding, parser->txn,
			    WRONG_ANSWER);
		if (add_step(parser, append, part[1], part[2]) == -1)
			return -1;
	}
	return 0;
}

static int
intern_word(struct parser *parser, const char *word, uint32_t *id)
{
	return op_intern_scalar(parser->values, OP_ATOM, word, strlen(word),
	    id);
}

/* Parse the next line of the result as a list, and store its value id. */
static int
parse_result_line(struct parser *parser, char **lines, uint32_t *id)
{
	char *line = strsep(lines, "\n"), *rest;
	size_t cnt = 0;

	if (line == NULL)
		return finding_refuse_op(parser->finding, parser->txn,
		    BAD_LINE_COUNT);
	for (const char *word = strtok_r(line, BLANKS, &rest); word != NULL;
	    word = strtok_r(NULL, BLANKS, &rest))
		if (array_room(&parser->items, cnt, &parser->items_cap,
		    sizeof(*parser->items)) == -1 ||
		    intern_word(parser, word, &parser->items[cnt++]) == -1)
			return -1;
	return op_intern_compound(parser->values, OP_LIST, parser->items, cnt,
	    id);
}

static int
parse_text_step(struct parser *parser, char *text, char **lines)
{
	const char *word[4];
	uint32_t key, value = OP_NIL;
	char *rest;
	bool append;
	int cnt = 0;

	while (cnt < 4 && (word[cnt] = strtok_r(cnt == 0 ? text : NULL, BLANKS,
	    &rest)) != NULL)
		cnt++;
	if (cnt == 0)
		return 0;
	append = cnt == 3 && strcmp(word[0], "append") == 0;
	if (!append && (cnt != 2 || !is_read(word[0])))
		return finding_refuse_op(parser->finding, parser->txn,
		    BAD_STEP);
	if (intern_word(parser, word[1], &key) == -1 ||
	    (append && intern_word(parser, word[2], &value) == -1) ||
	    (!append && parser->op->class == OP_OK &&
	    parse_result_line(parser, lines, &value) == -1))
		return -1;
	return add_step(parser, append, key, value);
}

static char *
copy_text(struct parser *parser, uint32_t id, struct buf *to)
{
	size_t len;
	const char *text = op_text(parser->values, id, &len);

	if (strlen(text) != len) {
		(void)finding_refuse_op(parser->finding, parser->txn,
		    "the transaction contains a NUL byte");
		return NULL;
	}
	to->len = 0;
	return buf_put(to, text, len + 1) == -1 ? NULL : (char *)to->data;
}

static int
parse_text_txn(struct parser *parser)
{
	char *steps = copy_text(parser, parser->op->arg, &parser->arg), *step;
	char *lines = copy_text(parser, parser->op->result, &parser->result);
	size_t before = parser->lists->reads_cnt;

	if (steps == NULL || lines == NULL)
		return -1;
	if ((parser->op->lacks & OP_NO_RESULT) != 0 ||
	    op_kind(parser->values, parser->op->result) >= OP_LIST)
		lines = NULL;
	while ((step = strsep(&steps, ";")) != NULL)
		if (parse_text_step(parser, step, &lines) == -1)
			return -1;
	return lines != NULL && parser->lists->reads_cnt > before ?
	    finding_refuse_op(parser->finding, parser->txn, BAD_LINE_COUNT) : 0;
}

static int
parse_txn(struct parser *parser)
{
	if (op_fn(parser->values, parser->op->f) != OP_TXN)
		return finding_refuse_op(parser->finding, parser->txn,
		    "not a function of the model list-append");
	if (parser->op->key != OP_NIL)
		return finding_refuse_op(parser->finding, parser->txn,
		    "a transaction must not "
		    "have a key of its own, because each of its reads and "
		    "appends names one");
	if ((parser->op->lacks & OP_NO_ARG) != 0)
		return finding_refuse_op(parser->finding, parser->txn,
		    "the transaction has no argument");
	return is_text(parser->values, parser->op->arg) ?
	    parse_text_txn(parser) : parse_list_txn(parser);
}

int
lists_parse(struct lists *lists, struct finding *finding)
{
	struct parser parser = { .lists = lists,
	    .values = lists->history->values, .finding = finding };
	int rc = 0;

	lists->first_step =
	    calloc(lists->history->cnt + 1, sizeof(*lists->first_step));
	lists->committed =
	    calloc(lists->history->cnt + 1, sizeof(*lists->committed));
	if (lists->first_step == NULL || lists->committed == NULL)
		return -1;
	for (; rc == 0 && parser.txn < lists->history->cnt; parser.txn++) {
		parser.op = &lists->history->ops[parser.txn];
		rc = parse_txn(&parser);
		lists->first_step[parser.txn + 1] = (uint32_t)lists->steps_cnt;
		lists->committed[parser.txn] = parser.op->class == OP_OK;
		finding->ops += parser.op->class != OP_FAIL;
	}
	finding->keys = lists->keys_cnt;
	op_numbers_release(&parser.keys);
	buf_release(&parser.arg);
	buf_release(&parser.result);
	free(parser.items);
	return rc;
}
