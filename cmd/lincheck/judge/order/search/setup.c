/*
 * setup: build the tables of a search: operations by call and by return, the
 * order within each process, and groups of optional operations with the same
 * effect.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

/* A text of more bytes than this is not used for pruning. */
#define PREFIX_MAX	(1U << 20)

/* The memory limit is charged this estimate for the fixed tables. */
#define TABLE_BYTES_PER_OP	40

static int
compare_classes(const void *a, const void *b)
{
	const struct search_class *x = a, *y = b;

	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	if (x->f != y->f)
		return x->f < y->f ? -1 : 1;
	if (x->effect != y->effect)
		return x->effect < y->effect ? -1 : 1;
	if (x->detail != y->detail)
		return x->detail < y->detail ? -1 : 1;
	return x->first_member < y->first_member ?
	    -1 : x->first_member > y->first_member;
}

/*
 * Return the class of an operation.  Until group_optional_ops_by_effect()
 * merges equal classes, first_member holds the index of the operation itself.
 */
static struct search_class
make_equivalence_class(const struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	struct search_class class =
	    { .key = op->key - search->problem->first_key, .f = op->f,
	    .effect = op->operand1, .first_member = op_index };

	switch (op->f) {
	case LINZ_WRITE:
	case LINZ_CAS:
		if (search->machine.kind == KIND_REG)
			class.f = SEARCH_ANY_WRITE;
		class.effect = op->f == LINZ_CAS ? op->new_value : op->value;
		class.detail = op->f == LINZ_CAS ? op->expected : NONE;
		break;
	case LINZ_DEQUEUE:
		class.effect = 0;
		break;
	case LINZ_TXN:
		/* Each transaction is a class of its own. */
		class.effect = op_index;
		break;
	case LINZ_COUNT:
		class.detail = op->number_high;
		break;
	default:
		break;
	}
	return class;
}

/* Group the optional operations by effect.  Members stay in call order. */
static int
group_optional_ops_by_effect(struct search *search)
{
	struct search_optional *optional = &search->optional;
	uint32_t cnt = 0, out = 0;
	const struct linz_problem *problem = search->problem;

	optional->classes = calloc(problem->cnt - search->completed.cnt + 1,
	    sizeof(*optional->classes));
	optional->members = calloc(problem->cnt - search->completed.cnt + 1,
	    sizeof(*optional->members));
	optional->class_of =
	    calloc(problem->cnt + 1, sizeof(*optional->class_of));
	if (optional->classes == NULL || optional->members == NULL ||
	    optional->class_of == NULL)
		return -1;
	for (uint32_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].optional)
			optional->classes[cnt++] =
			    make_equivalence_class(search, i);
	qsort(optional->classes, cnt, sizeof(*optional->classes),
	    compare_classes);
	for (uint32_t i = 0; i < cnt; i++) {
		struct search_class class = optional->classes[i];
		struct search_class *last =
		    &optional->classes[out == 0 ? 0 : out - 1];

		optional->members[i] = class.first_member;
		if (out > 0 && last->key == class.key && last->f == class.f &&
		    last->effect == class.effect &&
		    last->detail == class.detail) {
			last->cnt++;
		} else {
			optional->classes[out] = class;
			optional->classes[out].first_member = i;
			optional->classes[out].cnt = 1;
			out++;
		}
		optional->class_of[optional->members[i]] = out - 1;
	}
	optional->classes_cnt = out;
	return 0;
}

/*
 * Compare pairs of a sort key and an index.  The key is signed, because the
 * operations that add initial items can have a negative time.
 */
static int
compare_pairs(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	if (x[0] != y[0])
		return x[0] < y[0] ? -1 : 1;
	return x[1] < y[1] ? -1 : x[1] > y[1];
}

static int
sort_by_return(struct search *search)
{
	struct search_completed *completed = &search->completed;
	const struct linz_problem *problem = search->problem;
	int64_t (*pairs)[2] = calloc(completed->cnt + 1, sizeof(*pairs));
	uint32_t cnt = 0;

	completed->by_return =
	    calloc(completed->cnt + 1, sizeof(*completed->by_return));
	completed->rank = calloc(problem->cnt + 1, sizeof(*completed->rank));
	if (pairs == NULL || completed->by_return == NULL ||
	    completed->rank == NULL) {
		free(pairs);
		return -1;
	}
	for (uint32_t i = 0; i < problem->cnt; i++) {
		if (problem->ops[i].optional)
			continue;
		pairs[cnt][0] = problem->ops[i].ret;
		pairs[cnt++][1] = i;
	}
	qsort(pairs, cnt, sizeof(*pairs), compare_pairs);
	for (uint32_t i = 0; i < cnt; i++) {
		completed->by_return[i] = (uint32_t)pairs[i][1];
		completed->rank[completed->by_return[i]] = i;
	}
	free(pairs);
	return 0;
}

static void
add_empty_unplaced_list(struct search *search)
{
	struct search_unplaced *unplaced = &search->unplaced;

	unplaced->next[unplaced->lists_end] =
	    unplaced->prev[unplaced->lists_end] = unplaced->lists_end;
	unplaced->lists_end++;
}

/*
 * Link the completed operations into lists.  One key's operations are in call
 * order already; those of a process are sorted by their place in the history.
 */
static int
init_unplaced_lists(struct search *search)
{
	struct search_unplaced *unplaced = &search->unplaced;
	const struct linz_problem *problem = search->problem;
	int64_t (*pairs)[2] = calloc(problem->cnt + 1, sizeof(*pairs));

	unplaced->next = calloc(2 * problem->cnt + 1, sizeof(*unplaced->next));
	unplaced->prev = calloc(2 * problem->cnt + 1, sizeof(*unplaced->prev));
	unplaced->list_of =
	    calloc(problem->cnt + 1, sizeof(*unplaced->list_of));
	if (pairs == NULL || unplaced->next == NULL || unplaced->prev == NULL ||
	    unplaced->list_of == NULL) {
		free(pairs);
		return -1;
	}
	for (uint32_t i = 0; i < problem->cnt; i++) {
		pairs[i][0] = (int64_t)((uint64_t)problem->ops[i].proc << 32 |
		    problem->ops[i].history_op);
		pairs[i][1] = i;
	}
	if (search->level == LINZ_SEQUENTIAL)
		qsort(pairs, problem->cnt, sizeof(*pairs), compare_pairs);
	unplaced->lists_end = (uint32_t)problem->cnt;
	add_empty_unplaced_list(search);
	for (size_t j = 0; j < problem->cnt; j++) {
		uint32_t i = (uint32_t)pairs[j][1], list;

		if (search->level == LINZ_SEQUENTIAL && j > 0 &&
		    problem->ops[i].proc != problem->ops[pairs[j - 1][1]].proc)
			add_empty_unplaced_list(search);
		list = unplaced->list_of[i] = unplaced->lists_end - 1;
		if (problem->ops[i].optional)
			continue;
		unplaced->next[i] = list;
		unplaced->prev[i] = unplaced->prev[list];
		unplaced->next[unplaced->prev[i]] = unplaced->prev[list] = i;
	}
	free(pairs);
	return 0;
}

static int
hash_read_prefixes(struct search *search, struct search_longest *longest)
{
	struct digest digest = { { 0, 0 }, 0 }, next_byte;
	size_t len;
	const char *text = op_text(search->problem->values,
	    search->problem->ops[longest->op].value, &len);

	if (len > PREFIX_MAX)
		return 0;
	longest->prefix = calloc(len + 1, sizeof(*longest->prefix));
	if (longest->prefix == NULL)
		return -1;
	search->budget.bytes += (len + 1) * sizeof(*longest->prefix);
	for (size_t i = 0; i <= len; i++) {
		longest->prefix[i] = digest;
		if (i == len)
			break;
		next_byte = digest_text(text + i, 1);
		digest = digest_concat(digest, next_byte);
	}
	return 0;
}

static int
find_longest_reads(struct search *search)
{
	const struct linz_problem *problem = search->problem;

	search->longest = calloc(problem->keys + 1, sizeof(*search->longest));
	if (search->longest == NULL)
		return -1;
	for (uint32_t k = 0; k < problem->keys; k++)
		search->longest[k].op = NONE;
	for (uint32_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];
		struct search_longest *longest =
		    &search->longest[op->key - problem->first_key];

		if (search_overwrites_value(op))
			longest->overwrites_left++;
		if ((op->f != LINZ_READ && op->f != LINZ_LOG_READ) ||
		    (op->f == LINZ_LOG_READ && op->start_offset > 0))
			continue;
		if (longest->op == NONE ||
		    search->machine.digests[2 * (size_t)i].len >
		    search->machine.digests[2 * (size_t)longest->op].len)
			longest->op = i;
	}
	for (uint32_t k = 0;
	    k < problem->keys && search->machine.kind == KIND_STR; k++)
		if (search->longest[k].op != NONE &&
		    hash_read_prefixes(search, &search->longest[k]) == -1)
			return -1;
	return 0;
}

int
search_init(struct search *search)
{
	const struct linz_problem *problem = search->problem;

	if (linz_machine_init(&search->machine, problem) == -1)
		return -1;
	for (uint32_t i = 0; i < problem->cnt; i++) {
		search->completed.cnt += !problem->ops[i].optional;
		search->completed.has_drains |= !problem->ops[i].optional &&
		    linz_find_drain_predecessor(problem, i) != NONE;
	}
	search->unplaced.cnt = search->completed.cnt;
	search->budget.bytes = problem->cnt * TABLE_BYTES_PER_OP;
	search->order.is_placed = calloc(problem->cnt + 1, 1);
	search->stack.candidates = calloc(search->completed.cnt + 1,
	    sizeof(*search->stack.candidates));
	search->stack.chain =
	    calloc(SEARCH_CHAIN_MAX, sizeof(*search->stack.chain));
	if (search->order.is_placed == NULL ||
	    search->stack.candidates == NULL || search->stack.chain == NULL ||
	    sort_by_return(search) == -1 || init_unplaced_lists(search) == -1 ||
	    group_optional_ops_by_effect(search) == -1)
		return -1;
	if ((search->machine.kind == KIND_STR ||
	    search->machine.kind == KIND_LOG) &&
	    find_longest_reads(search) == -1)
		return -1;
	return 0;
}

void
search_release(struct search *search)
{
	if (search->longest != NULL)
		for (uint32_t k = 0; k < search->problem->keys; k++)
			free(search->longest[k].prefix);
	free(search->longest);
	linz_machine_release(&search->machine);
	free(search->order.is_placed);
	free(search->unplaced.next);
	free(search->unplaced.prev);
	free(search->completed.by_return);
	free(search->completed.rank);
	free(search->unplaced.list_of);
	free(search->optional.classes);
	free(search->optional.members);
	free(search->optional.class_of);
	free(search->order.steps);
	free(search->stack.frames);
	free(search->stack.alternatives.words);
	free(search->stack.candidates);
	free(search->stack.chain);
	free(search->optional.used.words);
	free(search->visited.usage.words);
	free(search->visited.table);
}
