/*
 * register_zones: judge a register whose values are each written once, in O(n
 * log n), by the zones of Gibbons and Korach.
 *
 * The write of a value and its reads form a cluster.  If the cluster's first
 * return precedes its last call, the register must hold the value between these
 * times: that is a forward zone.  Otherwise all its operations overlap, and any
 * instant between the two times will do: that is a backward zone.
 *
 * An order exists exactly if no read ends before its write begins, no two
 * forward zones overlap, and no backward zone lies inside a forward one.  The
 * initial value counts as written before everything else.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fast.h"

#define NONE		UINT32_MAX

struct zone {
	int64_t first_ret, last_call;
	/* The time at which the zone's operations go into the order. */
	int64_t at;
	/* The write of the zone's value, or NONE for the initial value. */
	uint32_t write;
	/* The operations that have first_ret and last_call. */
	uint32_t first, last;
	uint32_t reads;			/* The number of reads of the value. */
};

struct zones {
	const struct linz_problem *problem;
	struct linz_outcome *outcome;
	struct zone *list;
	size_t cnt;
	/* Maps an operation to its zone's index before any sorting. */
	uint32_t *zone_of;
};

static bool
is_forward_zone(const struct zone *zone)
{
	return zone->first_ret < zone->last_call;
}

/*
 * Set the verdict to no, with ops as proof, except for NONE and duplicates.
 * Return 1, or -1 on error.
 */
static int
report_violation(struct zones *zones, const uint32_t *ops, size_t cnt)
{
	struct linz_outcome *outcome = zones->outcome;

	outcome->verdict = LINZ_NO;
	outcome->proof = calloc(cnt + 1, sizeof(*outcome->proof));
	if (outcome->proof == NULL)
		return -1;
	outcome->proof_cnt = 0;
	for (size_t i = 0; i < cnt; i++) {
		bool skip = ops[i] == NONE;

		for (size_t j = 0; j < outcome->proof_cnt && !skip; j++)
			skip = outcome->proof[j] == ops[i];
		if (!skip)
			outcome->proof[outcome->proof_cnt++] = ops[i];
	}
	return 1;
}

static int
report_zone_conflict(struct zones *zones, const struct zone *one,
    const struct zone *other)
{
	const uint32_t ops[] = { one->write, one->first, one->last,
	    other->write, other->first, other->last };

	return report_violation(zones, ops, sizeof(ops) / sizeof(*ops));
}

static bool
is_read_write_register(const struct linz_problem *problem)
{
	if (problem->keys != 1 || (problem->model != LINZ_REGISTER &&
	    problem->model != LINZ_CAS_REGISTER && problem->model != LINZ_KV))
		return false;
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f != LINZ_READ &&
		    problem->ops[i].f != LINZ_WRITE)
			return false;
	return true;
}

static void
extend_zone(const struct linz_problem *problem, struct zone *zone, uint32_t op)
{
	if (zone->first == NONE || problem->ops[op].ret < zone->first_ret) {
		zone->first_ret = problem->ops[op].ret;
		zone->first = op;
	}
	if (zone->last == NONE || problem->ops[op].call > zone->last_call) {
		zone->last_call = problem->ops[op].call;
		zone->last = op;
	}
}

/* Return the slot for a value.  A slot holds a zone's index plus 1, or 0. */
static size_t
find_hash_slot(const struct zones *zones, const uint32_t *table, size_t mask,
    uint32_t value)
{
	size_t at = (value * UINT64_C(0x9e3779b97f4a7c15) >> 20) & mask;

	for (; table[at] != 0; at = (at + 1) & mask) {
		uint32_t write = zones->list[table[at] - 1].write;

		if (value == (write == NONE ?
		    zones->problem->init : zones->problem->ops[write].value))
			break;
	}
	return at;
}

/* Add a read to its zone, or report that it ended before its write began. */
static int
add_read_to_zone(struct zones *zones, uint32_t op_index, uint32_t zone_index)
{
	const struct linz_op *op = &zones->problem->ops[op_index];
	struct zone *zone = &zones->list[zone_index];
	const uint32_t ops[] = { zone->write, op_index };

	zones->zone_of[op_index] = zone_index;
	zone->reads++;
	if (zone->write == NONE) {
		if (zone->last == NONE || op->call > zone->last_call) {
			zone->last_call = op->call;
			zone->last = op_index;
		}
		return 1;
	}
	extend_zone(zones->problem, zone, op_index);
	return op->ret >= zones->problem->ops[zone->write].call ?
	    1 : report_violation(zones, ops, 2);
}

/*
 * Group each write with the reads of its value; this may already find a
 * violation.  Return 1, or 0 if a value is written twice and this method does
 * not apply, or -1 on error.
 */
static int
build_zones(struct zones *zones, uint32_t *table, size_t mask)
{
	const struct linz_problem *problem = zones->problem;
	size_t at;
	int rc = 1;

	zones->list[0] =
	    (struct zone){ INT64_MIN, INT64_MIN, 0, NONE, NONE, NONE, 0 };
	zones->cnt = 1;
	table[find_hash_slot(zones, table, mask, problem->init)] = 1;
	for (uint32_t i = 0; i < problem->cnt; i++) {
		if (problem->ops[i].f != LINZ_WRITE)
			continue;
		at = find_hash_slot(zones, table, mask, problem->ops[i].value);
		if (table[at] != 0)
			return 0;
		zones->zone_of[i] = (uint32_t)zones->cnt;
		zones->list[zones->cnt] =
		    (struct zone){ .write = i, .first = NONE, .last = NONE };
		extend_zone(problem, &zones->list[zones->cnt++], i);
		table[at] = (uint32_t)zones->cnt;
	}
	for (uint32_t i = 0; rc == 1 && i < problem->cnt; i++) {
		if (problem->ops[i].f != LINZ_READ)
			continue;
		at = find_hash_slot(zones, table, mask, problem->ops[i].value);
		rc = table[at] == 0 ? report_violation(zones, &i, 1) :
		    add_read_to_zone(zones, i, table[at] - 1);
		if (zones->outcome->proof != NULL)
			break;
	}
	return rc;
}

static int
compare_forward_first(const void *a, const void *b)
{
	const struct zone *x = a, *y = b;

	if (is_forward_zone(x) != is_forward_zone(y))
		return is_forward_zone(x) ? -1 : 1;
	return x->first_ret < y->first_ret ? -1 : x->first_ret > y->first_ret;
}

static int
compare_by_position(const void *a, const void *b)
{
	const struct zone *x = a, *y = b;

	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	/* A backward zone needs only this instant, so it goes first. */
	return is_forward_zone(x) - is_forward_zone(y);
}

/* Return the forward zone that strictly contains this time, or SIZE_MAX. */
static size_t
find_enclosing_forward_zone(const struct zones *zones, size_t forwards,
    int64_t when)
{
	size_t lo = 0, hi = forwards;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (zones->list[mid].first_ret < when)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo == 0 || zones->list[lo - 1].last_call <= when ?
	    SIZE_MAX : lo - 1;
}

static int
check_zone_conflicts(struct zones *zones)
{
	size_t forwards = 0, other;
	int64_t earliest_end = OP_NEVER, end;
	size_t first_zone = 0, second_zone = 0;

	while (forwards < zones->cnt && is_forward_zone(&zones->list[forwards]))
		forwards++;
	for (size_t i = 0; i < zones->cnt; i++) {
		struct zone *zone = &zones->list[i];

		zone->at = zone->first_ret;
		other = i - 1;
		if (i == 0 ||
		    (i < forwards && zone[-1].last_call <= zone->first_ret))
			continue;
		if (i >= forwards) {
			zone->at = zone->last_call;
			other = find_enclosing_forward_zone(zones, forwards,
			    zone->last_call);
			if (other == SIZE_MAX)
				continue;
			zone->at = zones->list[other].last_call;
			if (zones->list[other].last_call <= zone->first_ret)
				continue;
		}
		/* Report the conflict whose last call is the earliest. */
		end = zone->last_call > zones->list[other].last_call ?
		    zone->last_call : zones->list[other].last_call;
		if (end < earliest_end) {
			earliest_end = end;
			first_zone = other;
			second_zone = i;
		}
	}
	if (earliest_end != OP_NEVER)
		return report_zone_conflict(zones, &zones->list[first_zone],
		    &zones->list[second_zone]);
	zones->outcome->verdict = LINZ_YES;
	return 1;
}

/* List the zones by position, each with its write first and then its reads. */
static int
build_op_order(struct zones *zones)
{
	const struct linz_problem *problem = zones->problem;
	uint32_t *start, sum = 0, *map;

	qsort(zones->list, zones->cnt, sizeof(*zones->list),
	    compare_by_position);
	start = calloc(zones->cnt + 1, sizeof(*start));
	map = calloc(problem->cnt + 1, sizeof(*map));
	zones->outcome->order =
	    calloc(problem->cnt + 1, sizeof(*zones->outcome->order));
	if (start == NULL || map == NULL || zones->outcome->order == NULL) {
		free(start);
		free(map);
		return -1;
	}
	/* Sorting has moved the zones, so map their old indexes to the new. */
	for (size_t i = 0; i < zones->cnt; i++) {
		bool drop = zones->list[i].write != NONE &&
		    zones->list[i].reads == 0 &&
		    problem->ops[zones->list[i].write].optional;

		map[zones->list[i].write == NONE ?
		    0 : zones->zone_of[zones->list[i].write]] = (uint32_t)i;
		start[i] = sum;
		if (zones->list[i].write != NONE && !drop)
			zones->outcome->order[start[i]++] =
			    zones->list[i].write;
		sum += zones->list[i].reads +
		    (zones->list[i].write != NONE && !drop);
	}
	for (uint32_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_READ)
			zones->outcome->order[start[map[zones->zone_of[i]]]++] =
			    i;
	zones->outcome->order_cnt = sum;
	free(start);
	free(map);
	return 1;
}

/* A write that may never have happened and that nobody read is left out. */
static void
drop_unread_optional_writes(struct zones *zones)
{
	size_t cnt = 0;

	for (size_t i = 0; i < zones->cnt; i++) {
		const struct zone *zone = &zones->list[i];

		if (zone->write == NONE ? zone->reads == 0 : zone->reads == 0 &&
		    zones->problem->ops[zone->write].optional)
			continue;
		zones->list[cnt++] = *zone;
	}
	zones->cnt = cnt;
}

int
linz_check_register_zones(const struct linz_problem *problem,
    struct linz_outcome *outcome)
{
	struct zones zones = { .problem = problem, .outcome = outcome };
	uint32_t *table;
	size_t mask = 4, writes = 1;
	int rc = -1;

	if (!is_read_write_register(problem))
		return 0;
	for (size_t i = 0; i < problem->cnt; i++)
		writes += problem->ops[i].f == LINZ_WRITE;
	while (mask < writes * 2)
		mask *= 2;
	table = calloc(mask, sizeof(*table));
	zones.list = calloc(problem->cnt + 1, sizeof(*zones.list));
	zones.zone_of = calloc(problem->cnt + 1, sizeof(*zones.zone_of));
	if (table != NULL && zones.list != NULL && zones.zone_of != NULL)
		rc = build_zones(&zones, table, mask - 1);
	free(table);
	if (rc == 1 && outcome->proof == NULL) {
		drop_unread_optional_writes(&zones);
		qsort(zones.list, zones.cnt, sizeof(*zones.list),
		    compare_forward_first);
		rc = check_zone_conflicts(&zones);
		if (rc == 1 && outcome->verdict == LINZ_YES &&
		    outcome->want_order)
			rc = build_op_order(&zones);
	}
	free(zones.list);
	free(zones.zone_of);
	return rc;
}
