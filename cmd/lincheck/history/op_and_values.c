/*
 * op_and_values: intern the values of a history in a hash table, and print
 * them.
 */

#include "op_and_values.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "lib/base/array.h"
#include "lib/base/utf8.h"

#define PRINT_DEPTH	16	/* Deeper values are printed as "...". */
#define FIRST_SLOTS_CNT	1024
#define OFF_MAX		((UINT64_C(1) << 48) - 1)

/* One interned value.  Its id is its index in op_values.nodes. */
struct node {
	/* The offset of its content in op_values.text or op_values.items. */
	uint64_t off : 48;
	uint64_t kind : 8;		/* enum op_kind */
	/* The cached result of op_fn(), or OP_FN_CNT before the first call. */
	uint64_t fn : 8;
	uint32_t len;			/* The number of bytes or items. */
	uint32_t hash;
};

struct op_values {
	struct node *nodes;
	size_t cnt, cap;
	/*
	 * The hash table, whose size is a power of two.  A slot holds an id and
	 * the upper bits of its hash, or 0 if it is free.
	 */
	uint32_t *slots;
	size_t slots_cnt;
	struct buf text;
	uint32_t *items;
	size_t items_cnt, items_cap;
};

struct op_values *
op_values_open(void)
{
	struct op_values *values = calloc(1, sizeof(*values));

	if (values == NULL)
		return NULL;
	values->slots_cnt = FIRST_SLOTS_CNT;
	values->cap = FIRST_SLOTS_CNT / 2;
	values->slots = calloc(values->slots_cnt, sizeof(*values->slots));
	values->nodes = calloc(values->cap, sizeof(*values->nodes));
	if (values->slots == NULL || values->nodes == NULL) {
		op_values_close(values);
		return NULL;
	}
	values->nodes[0].kind = OP_KIND_NIL;
	values->nodes[0].fn = OP_FN_OTHER;
	values->cnt = 1;
	return values;
}

void
op_values_close(struct op_values *values)
{
	if (values == NULL)
		return;
	free(values->nodes);
	free(values->slots);
	free(values->items);
	buf_release(&values->text);
	free(values);
}

/*
 * Ids are smaller than the table, so a slot has room for the upper bits of the
 * hash.  They spare most probes a cache miss on the node.
 */
static uint32_t
get_upper_hash_bits(uint32_t bits, size_t slots_cnt)
{
	return bits & ~(uint32_t)(slots_cnt - 1);
}

static uint32_t
get_id_in_slot(const struct op_values *values, size_t slot)
{
	return values->slots[slot] & (uint32_t)(values->slots_cnt - 1);
}

/*
 * Make room for one more value, and double the hash table if it is half full.
 */
static int
make_room_for_value(struct op_values *values)
{
	uint32_t *slots;
	size_t cnt;

	if (values->cnt >= UINT32_MAX - 1) {
		errno = EOVERFLOW;
		return -1;
	}
	if (array_room(&values->nodes, values->cnt, &values->cap,
	    sizeof(*values->nodes)) == -1)
		return -1;
	if (values->cnt * 2 < values->slots_cnt)
		return 0;
	cnt = values->slots_cnt * 2;
	slots = calloc(cnt, sizeof(*slots));
	if (slots == NULL)
		return -1;
	for (size_t id = 1; id < values->cnt; id++) {
		size_t slot = values->nodes[id].hash & (cnt - 1);

		while (slots[slot] != 0)
			slot = (slot + 1) & (cnt - 1);
		slots[slot] =
		    get_upper_hash_bits(values->nodes[id].hash, cnt) +
		    (uint32_t)id;
	}
	free(values->slots);
	values->slots = slots;
	values->slots_cnt = cnt;
	return 0;
}

/* Return the bytes or the items of a value that is not empty. */
static const void *
get_content(const struct op_values *values, const struct node *node)
{
	if (node->kind >= OP_LIST)
		return values->items + node->off;
	return values->text.data + node->off;
}

/* Return the slot that has this value, or the free slot where it belongs. */
static size_t
find_slot(const struct op_values *values, enum op_kind kind, const void *data,
    size_t len, size_t bytes, uint32_t hash)
{
	size_t slot = hash & (values->slots_cnt - 1);
	const struct node *node;

	for (; values->slots[slot] != 0;
	    slot = (slot + 1) & (values->slots_cnt - 1)) {
		if (get_upper_hash_bits(values->slots[slot] ^ hash,
		    values->slots_cnt) != 0)
			continue;
		node = &values->nodes[get_id_in_slot(values, slot)];
		if (node->hash == hash && node->kind == (uint64_t)kind &&
		    node->len == len && (bytes == 0 ||
		    memcmp(get_content(values, node), data, bytes) == 0))
			break;
	}
	return slot;
}

static void
insert_value(struct op_values *values, size_t slot, size_t off, size_t len,
    uint32_t hash, enum op_kind kind, uint32_t *id)
{
	*id = (uint32_t)values->cnt;
	values->nodes[values->cnt++] = (struct node){ .off = off & OFF_MAX,
	    .kind = kind, .fn = OP_FN_CNT, .len = (uint32_t)len, .hash = hash };
	values->slots[slot] =
	    get_upper_hash_bits(hash, values->slots_cnt) + *id;
}

int
op_intern_scalar(struct op_values *values, enum op_kind kind, const char *text,
    size_t len, uint32_t *id)
{
	uint32_t hash = (uint32_t)XXH3_64bits_withSeed(text, len, kind);
	size_t slot, off = values->text.len;

	if (len >= UINT32_MAX) {
		errno = EOVERFLOW;
		return -1;
	}
	slot = find_slot(values, kind, text, len, len, hash);
	if (values->slots[slot] != 0) {
		*id = get_id_in_slot(values, slot);
		return 0;
	}
	if (make_room_for_value(values) == -1 ||
	    buf_reserve(&values->text, len + 1) == -1)
		return -1;
	if (buf_put(&values->text, text, len) == -1 ||
	    buf_put_byte(&values->text, 0) == -1)
		return -1;
	/* The table may have grown, so the free slot may have moved. */
	slot = find_slot(values, kind, text, len, len, hash);
	insert_value(values, slot, off, len, hash, kind, id);
	return 0;
}

int
op_intern_compound(struct op_values *values, enum op_kind kind, uint32_t *items,
    size_t cnt, uint32_t *id)
{
	size_t bytes = cnt * sizeof(*items), slot, cap;
	uint32_t hash, *grown;

	if (cnt >= UINT32_MAX) {
		errno = EOVERFLOW;
		return -1;
	}
	/* Sorting gives equal sets and maps the same bytes. */
	if (kind == OP_SET && cnt > 1)
		qsort(items, cnt, sizeof(*items), op_compare_ids);
	else if (kind == OP_MAP && cnt > 2)
		qsort(items, cnt / 2, 2 * sizeof(*items), op_compare_ids);
	hash = (uint32_t)XXH3_64bits_withSeed(items, bytes, kind);
	slot = find_slot(values, kind, items, cnt, bytes, hash);
	if (values->slots[slot] != 0) {
		*id = get_id_in_slot(values, slot);
		return 0;
	}
	if (cnt > values->items_cap - values->items_cnt) {
		cap = values->items_cap * 2 + cnt + 64;
		grown = reallocarray(values->items, cap, sizeof(*grown));
		if (grown == NULL)
			return -1;
		values->items = grown;
		values->items_cap = cap;
	}
	if (make_room_for_value(values) == -1)
		return -1;
	if (cnt > 0)
		memcpy(values->items + values->items_cnt, items, bytes);
	slot = find_slot(values, kind, items, cnt, bytes, hash);
	insert_value(values, slot, values->items_cnt, cnt, hash, kind, id);
	values->items_cnt += cnt;
	return 0;
}

int
op_compare_ids(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return x < y ? -1 : x > y;
}

int
op_assign_dense_index(struct op_numbers *numbers, uint32_t id, uint32_t *number)
{
	size_t cnt = (size_t)id * 2 + 64;
	uint32_t *grown;

	if (id >= numbers->number_cnt) {
		grown = reallocarray(numbers->number, cnt, sizeof(*grown));
		if (grown == NULL)
			return -1;
		memset(grown + numbers->number_cnt, 0,
		    (cnt - numbers->number_cnt) * sizeof(*grown));
		numbers->number = grown;
		numbers->number_cnt = cnt;
	}
	if (numbers->number[id] == 0) {
		if (array_room(&numbers->ids, numbers->cnt, &numbers->cap,
		    sizeof(*grown)) == -1)
			return -1;
		numbers->ids[numbers->cnt++] = id;
		numbers->number[id] = (uint32_t)numbers->cnt;
	}
	*number = numbers->number[id] - 1;
	return 0;
}

void
op_numbers_release(struct op_numbers *numbers)
{
	free(numbers->ids);
	free(numbers->number);
	*numbers = (struct op_numbers){ 0 };
}

size_t
op_values_count(const struct op_values *values)
{
	return values->cnt;
}

enum op_kind
op_kind(const struct op_values *values, uint32_t id)
{
	return (enum op_kind)values->nodes[id].kind;
}

const char *
op_text(const struct op_values *values, uint32_t id, size_t *len)
{
	const struct node *node = &values->nodes[id];

	if (node->kind == OP_KIND_NIL || node->kind >= OP_LIST) {
		*len = 0;
		return "";
	}
	*len = node->len;
	return (const char *)values->text.data + node->off;
}

const uint32_t *
op_items(const struct op_values *values, uint32_t id, size_t *cnt)
{
	const struct node *node = &values->nodes[id];

	if (node->kind < OP_LIST) {
		*cnt = 0;
		return NULL;
	}
	*cnt = node->len;
	return values->items == NULL ? NULL : values->items + node->off;
}

bool
op_text_is(const struct op_values *values, uint32_t id, const char *text)
{
	size_t len;
	const char *p = op_text(values, id, &len);

	return len == strlen(text) && memcmp(p, text, len) == 0;
}

static enum op_fn
find_function_by_name(const struct op_values *values, uint32_t id)
{
	static const struct {
		const char *text;
		enum op_fn fn;
	} names[] = {
		{ "read", OP_READ },	{ "get", OP_GET },
		{ "write", OP_WRITE },	{ "put", OP_PUT },
		{ "set", OP_PUT },	{ "cas", OP_CAS },
		{ "append", OP_APPEND }, { "del", OP_DEL },
		{ "delete", OP_DEL },	{ "acquire", OP_ACQUIRE },
		{ "lock", OP_ACQUIRE },	{ "release", OP_RELEASE },
		{ "unlock", OP_RELEASE }, { "enqueue", OP_ENQUEUE },
		{ "dequeue", OP_DEQUEUE }, { "push", OP_PUSH },
		{ "pop", OP_POP },	{ "drain", OP_DRAIN },
		{ "add", OP_ADD },	{ "remove", OP_REMOVE },
		{ "txn", OP_TXN },	{ "nemesis", OP_NEMESIS },
		{ ":nemesis", OP_NEMESIS }, { "broadcast", OP_ADD },
		{ "generate", OP_GENERATE }, { "transfer", OP_TRANSFER },
	};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (op_text_is(values, id, names[i].text))
			return names[i].fn;
	return OP_FN_OTHER;
}

const char *
op_outcome_name(enum op_class class)
{
	static const char *const names[] = { [OP_OK] = "ok",
	    [OP_INFO] = "info", [OP_FAIL] = "fail" };

	return names[class];
}

enum op_fn
op_fn(struct op_values *values, uint32_t id)
{
	struct node *node = &values->nodes[id];

	if (node->fn == OP_FN_CNT)
		node->fn = find_function_by_name(values, id);
	return (enum op_fn)node->fn;
}

/* Return the length of the character at p, or 0 if it is not printable. */
static size_t
measure_printable_char(const char *p, size_t len)
{
	unsigned char c = (unsigned char)*p;
	size_t size = utf8_char_len(p, len);
	uint32_t code = c & (0x7fU >> size);

	if (size <= 1)
		return size == 1 && c >= ' ' && c != 0x7f;
	for (size_t i = 1; i < size; i++)
		code = code << 6 | ((unsigned char)p[i] & 0x3f);
	/*
	 * These are control characters, characters without width, separators of
	 * lines, and marks that change the direction of the text.
	 */
	if (code < 0xa0 ||
	    (code >= 0x200b && code <= 0x200f) ||
	    (code >= 0x2028 && code <= 0x202e) ||
	    (code >= 0x2066 && code <= 0x2069) || code == 0xfeff)
		return 0;
	return size;
}

/* Append escaped text, and cut it short once out has "end" bytes. */
static int
append_escaped_text(const char *p, size_t len, bool quoted, size_t end,
    struct buf *out)
{
	if (quoted && buf_put_byte(out, '"') == -1)
		return -1;
	for (size_t char_len; len > 0 && out->len < end;
	    p += char_len, len -= char_len) {
		unsigned char c = (unsigned char)*p;
		int rc;

		char_len = measure_printable_char(p, len);
		if (c == '\n' || c == '\t' || c == '\r')
			rc = buf_printf(out, "\\%c", c == '\n' ? 'n' :
			    c == '\t' ? 't' : 'r');
		else if (char_len == 0)
			rc = buf_printf(out, "\\x%02x", c);
		else if (quoted && (c == '"' || c == '\\'))
			rc = buf_printf(out, "\\%c", c);
		else
			rc = buf_put(out, p, char_len);
		if (rc == -1)
			return -1;
		char_len = char_len == 0 ? 1 : char_len;
	}
	if (len > 0)
		return buf_put_str(out, "...");
	return quoted ? buf_put_byte(out, '"') : 0;
}

static int
print_value(const struct op_values *values, uint32_t id, size_t end, int depth,
    struct buf *out)
{
	const struct node *node = &values->nodes[id];
	const char *brackets = node->kind == OP_LIST ? "[]" : "{}";
	size_t cnt;
	const uint32_t *items;

	switch ((enum op_kind)node->kind) {
	case OP_KIND_NIL:
		return buf_put_str(out, "nil");
	case OP_KEYWORD:
		if (buf_put_byte(out, ':') == -1)
			return -1;
		__attribute__((fallthrough));
	case OP_ATOM:
	case OP_STRING:
		return append_escaped_text(
		    (const char *)values->text.data + node->off,
		    node->len, node->kind == OP_STRING, end, out);
	case OP_SET:
		if (buf_put_byte(out, '#') == -1)
			return -1;
		break;
	case OP_LIST:
	case OP_MAP:
		break;
	}
	items = op_items(values, id, &cnt);
	if (buf_put_byte(out, (unsigned char)brackets[0]) == -1)
		return -1;
	for (size_t i = 0; items != NULL && i < cnt; i++) {
		if (i > 0 && buf_put_byte(out, ' ') == -1)
			return -1;
		if (out->len >= end || depth == 0) {
			if (buf_put_str(out, "...") == -1)
				return -1;
			break;
		}
		if (print_value(values, items[i], end, depth - 1, out) == -1)
			return -1;
	}
	return buf_put_byte(out, (unsigned char)brackets[1]);
}

int
op_print_text(const char *text, size_t len, bool quoted, size_t max,
    struct buf *out)
{
	return append_escaped_text(text, len, quoted, out->len + max, out);
}

int
op_print(const struct op_values *values, uint32_t id, size_t max,
    struct buf *out)
{
	return print_value(values, id, out->len + max, PRINT_DEPTH, out);
}

int
op_print_line_numbers(const struct op_history *history, uint32_t index,
    const char *between, struct buf *out)
{
	const struct op *op = &history->ops[index];
	const char *noun = history->cites_records ? "record" : "line";
	uint32_t from = op->call_line, to = op->ret_line;

	if (from == 0)
		return buf_put_str(out, "before the history");
	if (to == 0 || to == from)
		return buf_printf(out, "%s %u", noun, from);
	return buf_printf(out, "%ss %u%s%u", noun, from, between, to);
}

void
op_history_release(struct op_history *history)
{
	free(history->ops);
	free(history->by_time);
	op_values_close(history->values);
	*history = (struct op_history){ 0 };
}
