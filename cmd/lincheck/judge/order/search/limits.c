/* limits: stop a search that takes too much memory, time or states. */

#include <errno.h>

#include "inside.h"
#include "lib/base/array.h"

#define TICK		256		/* steps between looks at the clock */

int
search_room(struct search *s, void *array, size_t cnt, size_t *cap, size_t size)
{
	size_t had = *cap;

	if (cnt < had)
		return 0;
	if (s->size + had / 2 * size > s->limit->memory_max) {
		errno = ENOMEM;
		return -1;
	}
	if (array_room(array, cnt, cap, size) == -1)
		return -1;
	s->size += (*cap - had) * size;
	return 0;
}

/* Time has gone by. */
static void
tick(struct search *s)
{
	const struct linz_conf *conf = s->limit->conf;

	if (mono_passed(s->limit->deadline))
		s->stop = LINZ_TIME;
	if (conf != NULL && conf->progress != NULL)
		conf->progress(conf->progress_arg, &(struct linz_progress){
		    s->o->placed, s->n, s->limit->states });
}

bool
search_stopped(struct search *s)
{
	if (s->stop != LINZ_DECIDED)
		return true;
	if (++s->ticks % TICK == 0)
		tick(s);
	if (s->stop != LINZ_DECIDED)
		return true;
	if (s->size + s->m.size > s->limit->memory_max)
		s->stop = LINZ_MEMORY;
	else if (s->limit->states_max != 0 &&
	    s->limit->states >= s->limit->states_max)
		s->stop = LINZ_STATES;
	return s->stop != LINZ_DECIDED;
}
