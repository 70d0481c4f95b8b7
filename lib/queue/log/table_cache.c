/* table_cache: see table_cache.h. */

#include "table_cache.h"

#include <stdlib.h>
#include <string.h>

#define RUNS_MAX	((8U << 20) / sizeof(struct wal_run))

static struct wal_run *
remove_table(struct shelf *shelf, size_t index)
{
	struct wal_run *runs = shelf->tables[index].runs;

	shelf->runs_cnt -= shelf->tables[index].label.runs_cnt;
	shelf->tables_cnt--;
	memmove(shelf->tables + index, shelf->tables + index + 1,
	    (shelf->tables_cnt - index) * sizeof(*shelf->tables));
	return runs;
}

void
shelf_put(struct shelf *shelf, const struct shelf_label *label,
    struct wal_run *runs)
{
	if (label->runs_cnt > RUNS_MAX) {
		free(runs);
		return;
	}
	while (shelf->tables_cnt == SHELF_TABLES_MAX ||
	    shelf->runs_cnt + label->runs_cnt > RUNS_MAX)
		free(remove_table(shelf, 0));
	shelf->tables[shelf->tables_cnt].label = *label;
	shelf->tables[shelf->tables_cnt].runs = runs;
	shelf->tables_cnt++;
	shelf->runs_cnt += label->runs_cnt;
}

struct wal_run *
shelf_take(struct shelf *shelf, const struct shelf_label *label)
{
	for (size_t i = 0; i < shelf->tables_cnt; i++) {
		const struct shelf_label *other = &shelf->tables[i].label;

		if (other->base == label->base &&
		    other->runs_cnt == label->runs_cnt &&
		    other->checksum == label->checksum)
			return remove_table(shelf, i);
	}
	return NULL;
}

void
shelf_clear(struct shelf *shelf)
{
	for (size_t i = 0; i < shelf->tables_cnt; i++)
		free(shelf->tables[i].runs);
	shelf->tables_cnt = shelf->runs_cnt = 0;
}
