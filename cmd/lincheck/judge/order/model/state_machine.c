/*
 * state_machine: apply operations to the state of a model, and undo them.
 *
 * The state changes in place.  Its fingerprint is the sum of the hashes of all
 * keys, so an operation only has to hash the keys that it changes.
 */

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bind_ops_to_model.h"
#include "state_machine.h"
#include "lib/base/array.h"

static enum linz_kind
choose_state_kind(const struct linz_problem *problem)
{
	switch (problem->model) {
	case LINZ_FIFO:
		return KIND_FIFO;
	case LINZ_SET:
		return KIND_SET;
	case LINZ_LOG:
		return KIND_LOG;
	case LINZ_MULTI_REGISTER:
		return KIND_MULTI;
	case LINZ_STACK:
		return KIND_STACK;
	case LINZ_UNORDERED:
	case LINZ_AT_LEAST_ONCE:
		return KIND_BAG;
	case LINZ_COUNTER:
		return KIND_COUNTER;
	case LINZ_AUTO:
	case LINZ_REGISTER:
	case LINZ_CAS_REGISTER:
	case LINZ_KV:
	case LINZ_LOCK:
	case LINZ_MUTEX:
		break;
	}
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_APPEND)
			return KIND_STR;
	return KIND_REG;
}

/* Compute the share of one key in the fingerprint of the state. */
static void
hash_key_state(const struct linz_machine *machine, uint32_t key,
    uint64_t out[2])
{
	const struct linz_cell *cell = &machine->cells[key];

	if (machine->kind == KIND_REG || machine->kind == KIND_MULTI) {
		digest_mix(key, cell->value, 0, 0, out);
		return;
	}
	digest_mix(key, cell->digest.hash[0], cell->digest.len, cell->value,
	    out);
	out[1] += digest_scramble(cell->digest.hash[1] +
	    UINT64_C(0x2545f4914f6cdd1d) * key);
}

static void
remove_from_fingerprint(struct linz_machine *machine, uint32_t key)
{
	uint64_t hash[2];

	hash_key_state(machine, key, hash);
	machine->fingerprint[0] -= hash[0];
	machine->fingerprint[1] -= hash[1];
}

static void
add_to_fingerprint(struct linz_machine *machine, uint32_t key)
{
	uint64_t hash[2];

	hash_key_state(machine, key, hash);
	machine->fingerprint[0] += hash[0];
	machine->fingerprint[1] += hash[1];
}

/* Return the digest of a value's text.  A list has none, so hash its id. */
static struct digest
digest_value(const struct op_values *values, uint32_t id)
{
	struct digest digest = { { 0, 0 }, 0 };
	size_t len;
	const char *text = op_text(values, id, &len);

	if (op_kind(values, id) < OP_LIST)
		return digest_text(text, len);
	digest_mix(id, 4, 5, 6, digest.hash);
	digest.hash[0] %= DIGEST_PRIME;
	digest.hash[1] %= DIGEST_PRIME;
	return digest;
}

/*
 * With KIND_STR, a cell's value is the enum op_kind of the last write.  After
 * an append it is GROWN, and the cell then matches any scalar with its text.
 */
#define GROWN		UINT32_MAX

/* This flag in a bag's count says that the element has been enqueued. */
#define EVER_ADDED	(UINT32_C(1) << 31)

static void
set_text(const struct op_values *values, struct linz_cell *cell, uint32_t id,
    struct digest digest)
{
	cell->value = op_kind(values, id);
	cell->digest = id != OP_NIL ? digest : (struct digest){ { 0, 0 }, 0 };
}

/* Precompute the digests of the texts and lists that the operations carry. */
static int
precompute_op_digests(struct linz_machine *machine)
{
	const struct linz_problem *problem = machine->problem;
	const uint32_t *list;
	size_t cnt;

	machine->digests =
	    calloc(problem->cnt * 2 + 1, sizeof(*machine->digests));
	if (machine->digests == NULL)
		return -1;
	machine->size += problem->cnt * 2 * sizeof(*machine->digests);
	for (size_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];
		struct digest *digest = &machine->digests[2 * i];

		if (machine->kind == KIND_STR) {
			digest[0] = digest_value(problem->values, op->operand1);
			if (op->f == LINZ_CAS)
				digest[1] = digest_value(problem->values,
				    op->new_value);
		} else if (op->f == LINZ_SET_READ) {
			list = op_items(problem->values, op->list, &cnt);
			if (digest_list_as_set(list, cnt, digest) == -1)
				return -1;
		} else if (op->f == LINZ_LOG_READ) {
			list = op_items(problem->values, op->list, &cnt);
			for (size_t j = 0; j < cnt; j++)
				digest[0] =
				    digest_append_item(digest[0], list[j]);
		}
	}
	return 0;
}

/* Give each queue, stack or log a range of items that it cannot outgrow. */
static int
allocate_item_ranges(struct linz_machine *machine)
{
	const struct linz_problem *problem = machine->problem;
	uint32_t at = 0;

	machine->items = calloc(problem->cnt + 1, sizeof(*machine->items));
	if (machine->items == NULL)
		return -1;
	machine->size += problem->cnt * sizeof(*machine->items);
	for (size_t i = 0; i < problem->cnt; i++)
		machine->cells[problem->ops[i].key - problem->first_key].tail++;
	for (uint32_t k = 0; k < problem->keys; k++) {
		uint32_t cnt = machine->cells[k].tail;

		machine->cells[k].head = machine->cells[k].tail = at;
		at += cnt;
	}
	return 0;
}

static int
compare_elements(const void *a, const void *b)
{
	const struct linz_element *x = a, *y = b;

	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	return x->value < y->value ? -1 : x->value > y->value;
}

/* List every element that a set or an unordered queue can ever hold. */
static int
list_possible_elements(struct linz_machine *machine)
{
	const struct linz_problem *problem = machine->problem;
	size_t cnt = 0;

	machine->elements =
	    calloc(problem->cnt + 1, sizeof(*machine->elements));
	machine->in_set = calloc(problem->cnt + 1, 1);
	if (machine->elements == NULL || machine->in_set == NULL)
		return -1;
	machine->size += problem->cnt * (sizeof(*machine->elements) + 1);
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_ADD ||
		    problem->ops[i].f == LINZ_REMOVE ||
		    problem->ops[i].f == LINZ_ENQUEUE)
			machine->elements[cnt++] = (struct linz_element){
			    problem->ops[i].key - problem->first_key,
			    problem->ops[i].item };
	qsort(machine->elements, cnt, sizeof(*machine->elements),
	    compare_elements);
	machine->elements_cnt = 0;
	for (size_t i = 0; i < cnt; i++)
		if (i == 0 || compare_elements(&machine->elements[i],
		    &machine->elements[i - 1]) != 0)
			machine->elements[machine->elements_cnt++] =
			    machine->elements[i];
	if (machine->kind != KIND_BAG)
		return 0;
	machine->items =
	    calloc(machine->elements_cnt + 1, sizeof(*machine->items));
	machine->size += machine->elements_cnt * sizeof(*machine->items);
	return machine->items == NULL ? -1 : 0;
}

/* Return the index of an element, or elements_cnt if there is none. */
static size_t
find_element(const struct linz_machine *machine, uint32_t key, uint32_t value)
{
	struct linz_element want = { key, value };
	const struct linz_element *found = bsearch(&want, machine->elements,
	    machine->elements_cnt, sizeof(want), compare_elements);

	return found == NULL ?
	    machine->elements_cnt : (size_t)(found - machine->elements);
}

uint8_t *
linz_find_membership_flag(const struct linz_machine *machine, uint32_t key,
    uint32_t value)
{
	size_t at = find_element(machine, key, value);

	return at == machine->elements_cnt ? NULL : &machine->in_set[at];
}

int
linz_machine_init(struct linz_machine *machine,
    const struct linz_problem *problem)
{
	int64_t count = 0;

	*machine = (struct linz_machine){ .problem = problem,
	    .kind = choose_state_kind(problem) };
	machine->cells = calloc(problem->keys + 1, sizeof(*machine->cells));
	if (machine->cells == NULL)
		goto fail;
	machine->size = problem->keys * sizeof(*machine->cells);
	if (machine->kind == KIND_STR || machine->kind == KIND_SET ||
	    machine->kind == KIND_LOG)
		if (precompute_op_digests(machine) == -1)
			goto fail;
	if (machine->kind == KIND_FIFO || machine->kind == KIND_LOG ||
	    machine->kind == KIND_STACK)
		if (allocate_item_ranges(machine) == -1)
			goto fail;
	if ((machine->kind == KIND_SET || machine->kind == KIND_BAG) &&
	    list_possible_elements(machine) == -1)
		goto fail;
	for (uint32_t k = 0; k < problem->keys; k++) {
		machine->cells[k].value = problem->init;
		if (machine->kind == KIND_STR)
			set_text(problem->values, &machine->cells[k],
			    problem->init,
			    digest_value(problem->values, problem->init));
		else if (machine->kind == KIND_COUNTER &&
		    linz_parse_integer(problem->values, problem->init,
		    &count) == 0)
			machine->cells[k].digest.hash[0] = (uint64_t)count;
		add_to_fingerprint(machine, k);
	}
	return 0;
fail:
	linz_machine_release(machine);
	errno = ENOMEM;
	return -1;
}

void
linz_machine_release(struct linz_machine *machine)
{
	free(machine->cells);
	free(machine->items);
	free(machine->in_set);
	free(machine->elements);
	free(machine->digests);
	free(machine->undo_values);
	*machine = (struct linz_machine){ 0 };
}

static bool
can_apply_log_read(const struct linz_machine *machine,
    const struct linz_cell *cell, const struct linz_op *op,
    struct digest digest)
{
	size_t cnt;
	const uint32_t *list;

	if (op->start_offset == 0)
		return digest_equals(cell->digest, digest);
	list = op_items(machine->problem->values, op->list, &cnt);
	if (cell->digest.len <= op->start_offset)
		return cnt == 0;
	return cnt == cell->digest.len - op->start_offset &&
	    memcmp(machine->items + cell->head + op->start_offset, list,
	    cnt * sizeof(*list)) == 0;
}

/* Reads of a transaction see its own earlier writes. */
static bool
can_apply_txn(const struct linz_machine *machine, const struct linz_op *op)
{
	for (uint32_t i = 0; i < op->parts_cnt; i++) {
		const struct linz_part *part =
		    linz_get_txn_part(machine->problem, op, i);
		uint32_t value = machine->cells[part->key].value;

		if (part->write)
			continue;
		for (uint32_t j = 0; j < i; j++) {
			const struct linz_part *own =
			    linz_get_txn_part(machine->problem, op, j);

			if (own->write && own->key == part->key)
				value = own->value;
		}
		if (value != part->value)
			return false;
	}
	return true;
}

static bool
text_equals_value(const struct op_values *values, const struct linz_cell *cell,
    uint32_t id, struct digest digest)
{
	enum op_kind kind = op_kind(values, id);

	if (id == OP_NIL || kind >= OP_LIST || cell->value != GROWN)
		return cell->value == kind &&
		    (id == OP_NIL || digest_equals(cell->digest, digest));
	return digest_equals(cell->digest, digest);
}

/* Return the element that a dequeue takes from an unordered queue. */
static size_t
choose_bag_element(const struct linz_machine *machine, const struct linz_op *op)
{
	uint32_t key = op->key - machine->problem->first_key;
	size_t at = 0;

	if (!op->optional)
		return find_element(machine, key, op->item);
	/*
	 * An optional dequeue may take any element, because the search uses
	 * such dequeues only to empty the whole queue.
	 */
	while (machine->elements[at].key != key ||
	    (machine->items[at] & ~EVER_ADDED) == 0)
		at++;
	return at;
}

static bool
can_dequeue(const struct linz_machine *machine, const struct linz_cell *cell,
    const struct linz_op *op)
{
	size_t at;

	if (machine->kind == KIND_BAG) {
		if (op->optional || op->item == OP_NIL)
			return (cell->digest.len > 0) == op->optional;
		at = choose_bag_element(machine, op);
		if (at == machine->elements_cnt)
			return false;
		if (machine->problem->model == LINZ_AT_LEAST_ONCE)
			return machine->items[at] != 0;
		return (machine->items[at] & ~EVER_ADDED) != 0;
	}
	if (op->optional)
		return cell->head < cell->tail;
	if (op->item == OP_NIL)
		return cell->head == cell->tail;
	if (cell->head == cell->tail)
		return false;
	at = machine->kind == KIND_STACK ? cell->tail - 1 : cell->head;
	return machine->items[at] == op->item;
}

bool
linz_can_apply_op(const struct linz_machine *machine, uint32_t op_index)
{
	const struct linz_op *op = &machine->problem->ops[op_index];
	const struct linz_cell *cell =
	    &machine->cells[op->key - machine->problem->first_key];

	switch (op->f) {
	case LINZ_READ:
	case LINZ_CAS:
		if (machine->kind == KIND_STR)
			return text_equals_value(machine->problem->values, cell,
			    op->expected,
			    machine->digests[2 * (size_t)op_index]);
		return cell->value == op->expected;
	case LINZ_DEQUEUE:
		return can_dequeue(machine, cell, op);
	case LINZ_COUNT_READ:
		return cell->digest.hash[0] == linz_counter_operand(op);
	case LINZ_SET_READ:
		return digest_equals(cell->digest,
		    machine->digests[2 * (size_t)op_index]);
	case LINZ_LOG_APPEND:
		return op->offset_plus_one == 0 ||
		    op->offset_plus_one - 1 == cell->digest.len;
	case LINZ_LOG_READ:
		return can_apply_log_read(machine, cell, op,
		    machine->digests[2 * (size_t)op_index]);
	case LINZ_TXN:
		return can_apply_txn(machine, op);
	default:
		return true;
	}
}

static int
apply_txn(struct linz_machine *machine, const struct linz_op *op)
{
	size_t old_cap = machine->undo_cap;

	for (uint32_t i = 0; i < op->parts_cnt; i++) {
		const struct linz_part *part =
		    linz_get_txn_part(machine->problem, op, i);

		if (!part->write)
			continue;
		if (array_room(&machine->undo_values, machine->undo_cnt,
		    &machine->undo_cap, sizeof(*machine->undo_values)) == -1)
			return -1;
		machine->undo_values[machine->undo_cnt++] =
		    machine->cells[part->key].value;
		remove_from_fingerprint(machine, part->key);
		machine->cells[part->key].value = part->value;
		add_to_fingerprint(machine, part->key);
	}
	machine->size +=
	    (machine->undo_cap - old_cap) * sizeof(*machine->undo_values);
	return 0;
}

/*
 * A bag, which is an unordered queue, counts the copies of each element.  With
 * at-least-once, an element that was ever added may be delivered again, so that
 * fact is hashed into the state too.
 */
static void
add_to_bag(struct linz_machine *machine, struct linz_cell *cell, size_t at,
    struct linz_undo *undo)
{
	uint64_t known[2];

	undo->element = (uint32_t)at;
	undo->old_item = machine->items[at];
	if (machine->items[at] == 0 &&
	    machine->problem->model == LINZ_AT_LEAST_ONCE) {
		digest_mix(at, 4, 5, 6, known);
		cell->digest.hash[0] += known[0];
		cell->digest.hash[1] += known[1];
	}
	machine->items[at] = (machine->items[at] + 1) | EVER_ADDED;
	cell->digest =
	    digest_add_element(cell->digest, machine->elements[at].value);
}

static void
take_from_bag(struct linz_machine *machine, struct linz_cell *cell, size_t at,
    struct linz_undo *undo)
{
	undo->element = (uint32_t)at;
	undo->old_item = machine->items[at];
	if ((machine->items[at] & ~EVER_ADDED) == 0)
		return;			/* A redelivery changes nothing. */
	machine->items[at]--;
	cell->digest =
	    digest_remove_element(cell->digest, machine->elements[at].value);
}

static void
apply_op_to_key_state(struct linz_machine *machine, const struct linz_op *op,
    const struct digest *digest, struct linz_cell *cell, struct linz_undo *undo)
{
	uint32_t key = op->key - machine->problem->first_key;
	uint8_t *in_set;

	switch (op->f) {
	case LINZ_WRITE:
		if (machine->kind == KIND_STR)
			set_text(machine->problem->values, cell, op->value,
			    digest[0]);
		else
			cell->value = op->value;
		break;
	case LINZ_CAS:
		if (machine->kind == KIND_STR)
			set_text(machine->problem->values, cell, op->new_value,
			    digest[1]);
		else
			cell->value = op->new_value;
		break;
	case LINZ_APPEND:
		cell->digest = digest_concat(cell->digest, digest[0]);
		cell->value = GROWN;
		break;
	case LINZ_ENQUEUE:
	case LINZ_LOG_APPEND:
		if (machine->kind == KIND_BAG) {
			add_to_bag(machine, cell,
			    find_element(machine, key, op->item), undo);
			break;
		}
		undo->old_item = machine->items[cell->tail];
		machine->items[cell->tail++] = op->item;
		cell->digest = digest_append_item(cell->digest, op->item);
		break;
	case LINZ_DEQUEUE:
		if (machine->kind == KIND_BAG) {
			take_from_bag(machine, cell,
			    choose_bag_element(machine, op), undo);
		} else if (machine->kind == KIND_STACK) {
			cell->digest = digest_drop_last(cell->digest,
			    machine->items[--cell->tail]);
		} else if (cell->head < cell->tail) {
			cell->digest = digest_drop_first(cell->digest,
			    machine->items[cell->head]);
			cell->head++;
		}
		break;
	case LINZ_COUNT:
		cell->digest.hash[0] += linz_counter_operand(op);
		break;
	case LINZ_ADD:
	case LINZ_REMOVE:
		in_set = linz_find_membership_flag(machine, key, op->item);
		/* list_possible_elements() has listed every item. */
		assert(in_set != NULL);
		if (*in_set == (op->f == LINZ_ADD))
			break;
		*in_set = op->f == LINZ_ADD;
		cell->digest = op->f == LINZ_ADD ?
		    digest_add_element(cell->digest, op->item) :
		    digest_remove_element(cell->digest, op->item);
		break;
	default:
		break;
	}
}

int
linz_apply_op(struct linz_machine *machine, uint32_t op_index,
    struct linz_undo *undo)
{
	const struct linz_op *op = &machine->problem->ops[op_index];
	uint32_t key = op->key - machine->problem->first_key;
	static const struct digest none[2];

	undo->fingerprint[0] = machine->fingerprint[0];
	undo->fingerprint[1] = machine->fingerprint[1];
	if (op->f == LINZ_TXN)
		return apply_txn(machine, op);
	undo->cell = machine->cells[key];
	if (linz_is_read_only(machine->problem, op))
		return 0;
	remove_from_fingerprint(machine, key);
	apply_op_to_key_state(machine, op, machine->digests == NULL ?
	    none : &machine->digests[2 * (size_t)op_index],
	    &machine->cells[key], undo);
	add_to_fingerprint(machine, key);
	return 0;
}

static void
undo_txn(struct linz_machine *machine, const struct linz_op *op)
{
	for (uint32_t i = op->parts_cnt; i > 0; i--) {
		const struct linz_part *part =
		    linz_get_txn_part(machine->problem, op, i - 1);

		if (part->write)
			machine->cells[part->key].value =
			    machine->undo_values[--machine->undo_cnt];
	}
}

void
linz_undo_op(struct linz_machine *machine, uint32_t op_index,
    const struct linz_undo *undo)
{
	const struct linz_op *op = &machine->problem->ops[op_index];
	uint32_t key = op->key - machine->problem->first_key;

	machine->fingerprint[0] = undo->fingerprint[0];
	machine->fingerprint[1] = undo->fingerprint[1];
	if (op->f == LINZ_TXN) {
		undo_txn(machine, op);
		return;
	}
	if ((op->f == LINZ_ADD || op->f == LINZ_REMOVE) &&
	    machine->cells[key].digest.len != undo->cell.digest.len) {
		uint8_t *in_set =
		    linz_find_membership_flag(machine, key, op->item);

		assert(in_set != NULL);
		*in_set = op->f == LINZ_REMOVE;
	}
	/*
	 * Restore the element's count in a bag.  In a stack, restore the popped
	 * item that this push has overwritten.
	 */
	if (machine->kind == KIND_BAG &&
	    !linz_is_read_only(machine->problem, op))
		machine->items[undo->element] = undo->old_item;
	else if (machine->kind == KIND_STACK && op->f == LINZ_ENQUEUE)
		machine->items[undo->cell.tail] = undo->old_item;
	machine->cells[key] = undo->cell;
}

bool
linz_is_read_only(const struct linz_problem *problem, const struct linz_op *op)
{
	switch (op->f) {
	case LINZ_READ:
	case LINZ_SET_READ:
	case LINZ_LOG_READ:
	case LINZ_COUNT_READ:
		return true;
	case LINZ_CAS:
		return op->expected == op->new_value;
	case LINZ_DEQUEUE:
		return !op->optional && op->item == OP_NIL;
	case LINZ_TXN:
		for (uint32_t i = 0; i < op->parts_cnt; i++)
			if (problem->parts[op->first_part + i].write)
				return false;
		return true;
	default:
		return false;
	}
}
