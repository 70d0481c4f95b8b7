/* limits: stop a search that takes too much memory, time or states. */

#include <errno.h>

#include "inside.h"
#include "lib/base/array.h"

/* The search reads the clock once in this many steps. */
#define CLOCK_INTERVAL		256

int
search_grow_array(struct search *search, void *array, size_t cnt, size_t *cap,
    size_t size)
{
	size_t old_cap = *cap;

	if (cnt < old_cap)
		return 0;
	if (search->size + old_cap / 2 * size > search->limit->memory_max) {
		errno = ENOMEM;
		return -1;
	}
	if (array_room(array, cnt, cap, size) == -1)
		return -1;
	search->size += (*cap - old_cap) * size;
	return 0;
}

static void
check_time_and_report_progress(struct search *search)
{
	const struct linz_conf *conf = search->limit->conf;

	if (mono_passed(search->limit->deadline))
		search->stop = LINZ_TIME;
	if (conf != NULL && conf->progress != NULL)
		conf->progress(conf->progress_arg,
		    &(struct linz_progress){ search->outcome->placed, search->n,
		    search->limit->states });
}

bool
search_must_stop(struct search *search)
{
	if (search->stop != LINZ_DECIDED)
		return true;
	if (++search->ticks % CLOCK_INTERVAL == 0)
		check_time_and_report_progress(search);
	if (search->stop != LINZ_DECIDED)
		return true;
	if (search->size + search->machine.size > search->limit->memory_max)
		search->stop = LINZ_MEMORY;
	else if (search->limit->states_max != 0 &&
	    search->limit->states >= search->limit->states_max)
		search->stop = LINZ_STATES;
	return search->stop != LINZ_DECIDED;
}
