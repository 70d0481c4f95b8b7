/* limits: stop a search that takes too much memory, time or states. */

#include <errno.h>

#include "inside.h"
#include "lib/base/array.h"

/* The search reads the clock once in this many steps. */
#define CLOCK_INTERVAL	256

int
search_grow_array(struct search *search, void *array, size_t cnt, size_t *cap,
    size_t size)
{
	size_t old_cap = *cap;

	if (cnt < old_cap)
		return 0;
	if (search->budget.bytes +
	    old_cap / 2 * size > search->budget.limit->memory_max) {
		errno = ENOMEM;
		return -1;
	}
	if (array_room(array, cnt, cap, size) == -1)
		return -1;
	search->budget.bytes += (*cap - old_cap) * size;
	return 0;
}

static void
check_time_and_report_progress(struct search *search)
{
	const struct linz_conf *conf = search->budget.limit->conf;

	if (mono_passed(search->budget.limit->deadline))
		search->budget.stop = LINZ_TIME;
	if (conf != NULL && conf->progress != NULL)
		conf->progress(conf->progress_arg,
		    &(struct linz_progress){ search->outcome->placed,
		    search->completed.cnt, search->budget.limit->states });
}

bool
search_must_stop(struct search *search)
{
	if (search->budget.stop != LINZ_DECIDED)
		return true;
	if (++search->budget.steps % CLOCK_INTERVAL == 0)
		check_time_and_report_progress(search);
	if (search->budget.stop != LINZ_DECIDED)
		return true;
	if (search->budget.bytes +
	    search->machine.size > search->budget.limit->memory_max)
		search->budget.stop = LINZ_MEMORY;
	else if (search->budget.limit->states_max != 0 &&
	    search->budget.limit->states >= search->budget.limit->states_max)
		search->budget.stop = LINZ_STATES;
	return search->budget.stop != LINZ_DECIDED;
}
