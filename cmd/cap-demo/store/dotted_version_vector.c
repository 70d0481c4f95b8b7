/*
 * dotted_version_vector: write and merge the versions of a key.
 *
 * A merge keeps a version if the other set has it too, or has never seen it.
 * Both lists are sorted by their unique stamps, so one pass is enough.
 */

#include "dotted_version_vector.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/crc.h"

void
dvv_release(struct dvv *set)
{
	for (size_t i = 0; i < set->cnt; i++)
		free(set->versions[i].value);
	free(set->versions);
	memset(set, 0, sizeof(*set));
}

/* Copy a version and its value, to which a NUL is appended. */
static int
copy_version(struct dvv_version *to, const struct dvv_version *version)
{
	*to = *version;
	if ((to->value = malloc(version->len + 1)) == NULL)
		return -1;
	if (version->len > 0)
		memcpy(to->value, version->value, version->len);
	to->value[version->len] = '\0';
	return 0;
}

static int
allocate_versions(struct dvv *set, size_t cnt)
{
	set->versions = calloc(cnt + 1, sizeof(*set->versions));
	return set->versions == NULL ? -1 : 0;
}

int
dvv_copy(struct dvv *to, const struct dvv *from)
{
	memset(to, 0, sizeof(*to));
	if (allocate_versions(to, from->cnt) == -1)
		return -1;
	for (; to->cnt < from->cnt; to->cnt++)
		if (copy_version(&to->versions[to->cnt],
		    &from->versions[to->cnt]) == -1) {
			dvv_release(to);
			return -1;
		}
	memcpy(to->context, from->context, sizeof(to->context));
	return 0;
}

bool
dvv_has_seen(const struct dvv *set, uint16_t node, uint64_t counter)
{
	return node <= DVV_NODES_MAX && counter <= set->context[node];
}

struct stamp
dvv_newest_stamp(const struct dvv *set)
{
	return set->cnt > 0 ? set->versions[0].stamp : (struct stamp){ 0 };
}

/* Append a copy of the version, or count it as discarded if the set is full. */
static int
append_version(struct dvv *out, const struct dvv_version *version, size_t limit,
    uint64_t *discarded)
{
	if (out->cnt >= limit) {
		(*discarded)++;
		return 0;
	}
	if (copy_version(&out->versions[out->cnt], version) == -1)
		return -1;
	out->cnt++;
	return 0;
}

int
dvv_merge(struct dvv *set, const struct dvv *from, size_t limit,
    uint64_t *discarded)
{
	struct dvv out = { 0 };
	const struct dvv_version *version;
	uint64_t dropped_cnt = 0;
	size_t i = 0, k = 0;
	int order;

	if (allocate_versions(&out, set->cnt + from->cnt) == -1)
		return -1;
	while (i < set->cnt || k < from->cnt) {
		order = k == from->cnt ? 1 : i == set->cnt ? -1 :
		    stamp_cmp(&set->versions[i].stamp,
		    &from->versions[k].stamp);
		version = order >= 0 ?
		    &set->versions[i++] : &from->versions[k++];
		k += order == 0;
		/* A set that knows a version but lacks it has replaced it. */
		if (order != 0 &&
		    dvv_has_seen(order > 0 ? from : set, version->node,
		    version->counter))
			continue;
		if (append_version(&out, version, limit, &dropped_cnt) == -1) {
			dvv_release(&out);
			return -1;
		}
	}
	for (i = 1; i <= DVV_NODES_MAX; i++)
		out.context[i] = set->context[i] > from->context[i] ?
		    set->context[i] : from->context[i];
	dvv_release(set);
	*set = out;
	*discarded += dropped_cnt;
	return 0;
}

int
dvv_write(struct dvv *set, const uint64_t *context, uint16_t node,
    const struct dvv_version *version, size_t limit, uint64_t *discarded)
{
	struct dvv out = { 0 }, seen = { 0 };
	struct dvv_version new = *version;
	uint64_t dropped_cnt = 0;

	memcpy(seen.context, context != NULL ? context : set->context,
	    sizeof(seen.context));
	if (allocate_versions(&out, set->cnt + 1) == -1)
		return -1;
	new.node = node;
	new.counter = set->context[node] + 1;
	if (append_version(&out, &new, limit, &dropped_cnt) == -1)
		goto fail;
	for (size_t i = 0; i < set->cnt; i++)
		if (!dvv_has_seen(&seen, set->versions[i].node,
		    set->versions[i].counter) &&
		    append_version(&out, &set->versions[i], limit,
		    &dropped_cnt) == -1)
			goto fail;
	memcpy(out.context, set->context, sizeof(out.context));
	out.context[node] = new.counter;
	dvv_release(set);
	*set = out;
	*discarded += dropped_cnt;
	return 0;
fail:
	dvv_release(&out);
	return -1;
}

uint64_t
dvv_digest(const struct dvv *set, const void *key, size_t len)
{
	unsigned char bytes[18];
	uint64_t sum = 0;

	for (size_t i = 1; i <= DVV_NODES_MAX; i++) {
		if (set->context[i] == 0)
			continue;
		le_put64(bytes, set->context[i]);
		le_put16(bytes + 8, (uint16_t)i);
		sum = hash64(bytes, 10, sum + 1);
	}
	for (size_t i = 0; i < set->cnt; i++) {
		const struct dvv_version *version = &set->versions[i];

		le_put64(bytes, version->counter);
		le_put64(bytes + 8, version->stamp.hlc);
		le_put16(bytes + 16, version->node);
		sum = hash64(bytes, sizeof(bytes), sum + 2);
		sum = hash64(version->value, version->len, sum + 3);
	}
	return sum == 0 ? 0 : hash64(key, len, sum);
}
