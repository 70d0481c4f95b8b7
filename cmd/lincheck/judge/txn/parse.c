/*
 * parse: take transactions apart into steps.  A transaction is a list of
 * [function key value], or a text such as "r x;append y 1" whose result has a
 * line for each read.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lists.h"
#include "lib/base/array.h"

#define BLANKS		" \t\r\n"
#define NO_STEP		"a part of a transaction is neither \"r key\" nor " \
	"\"append key item\""
#define NO_LINES	"the result does not have one line for each read"
#define NO_ANSWER	"the answer is that of another transaction"

struct parser {
	struct lists *l;
	struct op_values *v;
	struct finding *f;
	uint32_t txn;
	const struct op *op;
	struct op_numbers keys;
	struct buf arg, result;		/* copies: interning moves texts */
	uint32_t *items;
	size_t items_cap;
};

static bool
is_text(const struct op_values *v, uint32_t id)
{
	return op_kind(v, id) == OP_ATOM || op_kind(v, id) == OP_STRING;
}

/* The function of [function key value]; JSON may keep a keyword's colon. */
static const char *
function(const struct op_values *v, uint32_t part)
{
	size_t cnt;
	const uint32_t *three = op_items(v, part, &cnt);
	const char *name;

	if (cnt != 3 || op_kind(v, part) != OP_LIST)
		return "";
	name = op_text(v, three[0], &cnt);
	return name + (*name == ':');
}

static bool
is_read(const char *name)
{
	return strcmp(name, "r") == 0 || strcmp(name, "read") == 0;
}

/* The first part that is no read decides. */
bool
txn_fits(const struct op_history *h)
{
	struct op_values *v = h->values;

	for (const struct op *o = h->ops; h->cnt > 0 && o < h->ops + h->cnt;
	    o++) {
		const uint32_t *parts;
		size_t cnt;

		if (op_fn(v, o->f) != OP_TXN)
			continue;
		if (is_text(v, o->arg) && o->class == OP_OK &&
		    op_kind(v, o->result) != OP_LIST)
			return true;
		parts =
		    op_items(v, o->arg == OP_NIL ? o->result : o->arg, &cnt);
		for (size_t i = 0; i < cnt; i++) {
			const char *name = function(v, parts[i]);

			if (!is_read(name))
				return strcmp(name, "append") == 0;
		}
	}
	return false;
}

static int
add_step(struct parser *p, bool append, uint32_t key, uint32_t value)
{
	struct lists *l = p->l;
	size_t at = UNREAD;
	uint32_t k;

	if (!append) {
		if (p->op->class != OP_OK ||
		    (value == OP_NIL && l->conf->nil_any))
			return 0;
		if (value != OP_NIL && op_kind(p->v, value) != OP_LIST)
			return finding_refuse(p->f, p->txn,
			    "a read returned something other than a list");
		(void)op_items(p->v, value, &at);
		l->reads_cnt++;
	}
	if (l->steps_cnt == UNREAD) {
		errno = EOVERFLOW;
		return -1;
	}
	if (op_number(&p->keys, key, &k) == -1 ||
	    array_room(&l->keys, k, &l->keys_cap, sizeof(*l->keys)) == -1 ||
	    array_room(&l->steps, l->steps_cnt, &l->steps_cap,
	    sizeof(*l->steps)) == -1)
		return -1;
	if (k == l->keys_cnt)
		l->keys[l->keys_cnt++] =
		    (struct list){ key, NONE, NONE, false };
	l->steps[l->steps_cnt++] = (struct step){ .txn = p->txn, .key = k,
	    .value = value, .at = at & UNREAD, .append = append, .next = NONE,
	    .readers = NONE };
	return 0;
}

static int
from_list(struct parser *p)
{
	const struct op *o = p->op;
	bool ok = o->class == OP_OK;
	bool answered = op_kind(p->v, o->result) == OP_LIST &&
	    (ok || o->arg == OP_NIL);
	size_t cnt, asked_cnt, n;
	const uint32_t *asked = op_items(p->v, o->arg, &asked_cnt);
	const uint32_t *parts = op_items(p->v, answered ? o->result : o->arg,
	    &cnt);

	if (o->arg != OP_NIL && op_kind(p->v, o->arg) != OP_LIST)
		return finding_refuse(p->f, p->txn, NO_STEP);
	if (o->arg != OP_NIL && asked_cnt != cnt)
		return finding_refuse(p->f, p->txn, NO_ANSWER);
	for (size_t i = 0; i < cnt; i++) {
		const char *name = function(p->v, parts[i]);
		const uint32_t *part = op_items(p->v, parts[i], &n);
		bool append = !is_read(name);

		if (append && strcmp(name, "append") != 0)
			return finding_refuse(p->f, p->txn, NO_STEP);
		if (!append && ok && !answered && part[2] == OP_NIL)
			return finding_refuse(p->f, p->txn, "the answer does "
			    "not say what the transaction read");
		if (o->arg != OP_NIL && asked[i] != parts[i] && (append ||
		    !is_read(function(p->v, asked[i])) ||
		    op_items(p->v, asked[i], &n)[1] != part[1]))
			return finding_refuse(p->f, p->txn, NO_ANSWER);
		if (add_step(p, append, part[1], part[2]) == -1)
			return -1;
	}
	return 0;
}

static int
intern(struct parser *p, const char *word, uint32_t *id)
{
	return op_scalar(p->v, OP_ATOM, word, strlen(word), id);
}

/* The next line of the result as a list. */
static int
take_line(struct parser *p, char **lines, uint32_t *id)
{
	char *line = strsep(lines, "\n"), *rest;
	size_t cnt = 0;

	if (line == NULL)
		return finding_refuse(p->f, p->txn, NO_LINES);
	for (const char *w = strtok_r(line, BLANKS, &rest); w != NULL;
	    w = strtok_r(NULL, BLANKS, &rest))
		if (array_room(&p->items, cnt, &p->items_cap,
		    sizeof(*p->items)) == -1 ||
		    intern(p, w, &p->items[cnt++]) == -1)
			return -1;
	return op_compound(p->v, OP_LIST, p->items, cnt, id);
}

static int
text_step(struct parser *p, char *text, char **lines)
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
		return finding_refuse(p->f, p->txn, NO_STEP);
	if (intern(p, word[1], &key) == -1 ||
	    (append && intern(p, word[2], &value) == -1) ||
	    (!append && p->op->class == OP_OK &&
	    take_line(p, lines, &value) == -1))
		return -1;
	return add_step(p, append, key, value);
}

static char *
copy_text(struct parser *p, uint32_t id, struct buf *to)
{
	size_t len;
	const char *text = op_text(p->v, id, &len);

	if (strlen(text) != len) {
		(void)finding_refuse(p->f, p->txn,
		    "the transaction contains a NUL byte");
		return NULL;
	}
	to->len = 0;
	return buf_put(to, text, len + 1) == -1 ? NULL : (char *)to->data;
}

static int
from_text(struct parser *p)
{
	char *steps = copy_text(p, p->op->arg, &p->arg), *one;
	char *lines = copy_text(p, p->op->result, &p->result);
	size_t before = p->l->reads_cnt;

	if (steps == NULL || lines == NULL)
		return -1;
	if ((p->op->lacks & OP_NO_RESULT) != 0 ||
	    op_kind(p->v, p->op->result) >= OP_LIST)
		lines = NULL;
	while ((one = strsep(&steps, ";")) != NULL)
		if (text_step(p, one, &lines) == -1)
			return -1;
	return lines != NULL && p->l->reads_cnt > before ?
	    finding_refuse(p->f, p->txn, NO_LINES) : 0;
}

static int
parse_one(struct parser *p)
{
	if (op_fn(p->v, p->op->f) != OP_TXN)
		return finding_refuse(p->f, p->txn,
		    "not a function of the model list-append");
	if (p->op->key != OP_NIL)
		return finding_refuse(p->f, p->txn, "a transaction must not "
		    "have a key of its own, because each of its reads and "
		    "appends names one");
	if ((p->op->lacks & OP_NO_ARG) != 0)
		return finding_refuse(p->f, p->txn,
		    "the transaction has no argument");
	return is_text(p->v, p->op->arg) ? from_text(p) : from_list(p);
}

int
lists_parse(struct lists *l, struct finding *f)
{
	struct parser p = { .l = l, .v = l->h->values, .f = f };
	int rc = 0;

	l->first = calloc(l->h->cnt + 1, sizeof(*l->first));
	l->committed = calloc(l->h->cnt + 1, sizeof(*l->committed));
	if (l->first == NULL || l->committed == NULL)
		return -1;
	for (; rc == 0 && p.txn < l->h->cnt; p.txn++) {
		p.op = &l->h->ops[p.txn];
		rc = parse_one(&p);
		l->first[p.txn + 1] = (uint32_t)l->steps_cnt;
		l->committed[p.txn] = p.op->class == OP_OK;
		f->ops += p.op->class != OP_FAIL;
	}
	f->keys = l->keys_cnt;
	op_numbers_release(&p.keys);
	buf_release(&p.arg);
	buf_release(&p.result);
	free(p.items);
	return rc;
}
