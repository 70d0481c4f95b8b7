/*
 * dump: dump what is in the queue as qpush -J reads it.  Without a group this
 * is what some group still has to do, which needs a walk in each of them, side
 * by side.
 */

#include "qctl.h"

#include <err.h>
#include <stdlib.h>

#include "lib/base/exits.h"

struct side {
	uint32_t group;
	uint64_t before, pos;		/* of the message, and behind it */
	uint64_t seq;			/* UINT64_MAX: at the end */
	enum queue_state state;
};

struct dump {
	const char *path;
	struct queue *q;
	unsigned int states;
	struct side *walks;
	size_t walks_cnt;
	uint32_t *groups;		/* of the walks */
	struct damage damage;
};

static void
step(struct dump *d, struct side *w)
{
	struct queue_message m;

	w->before = w->pos;
	switch (queue_browse(d->q, w->group, &w->pos, &m, &w->state)) {
	case -1:
		die(d->path, NULL);
	case 0:
		w->seq = UINT64_MAX;
		break;
	default:
		w->seq = m.seq;
		break;
	}
}

/* The one group of most queues: no second look is needed. */
static void
dump_group(struct dump *d)
{
	struct queue_message m;
	enum queue_state state;
	uint64_t pos = 0;
	int rc;

	while ((rc = queue_browse(d->q, d->walks[0].group, &pos, &m, &state)) ==
	    1) {
		if ((state & d->states) != 0)
			put_json(start_message_json(d->q, &m));
		damage_pass(&d->damage, m.seq);
	}
	if (rc == -1)
		die(d->path, NULL);
	damage_pass(&d->damage, UINT64_MAX);
}

/* Read the message of the walk once more, and write it. */
static void
put_again(struct dump *d, const struct side *w)
{
	struct queue_message m;
	enum queue_state state;
	uint64_t pos = w->before;
	int rc;

	rc = queue_browse(d->q, w->group, &pos, &m, &state);
	if (rc == -1)
		die(d->path, NULL);
	if (rc == 1 && m.seq == w->seq)
		put_json(start_message_json(d->q, &m));
}

static void
dump_union(struct dump *d)
{
	const struct side *wanted;
	uint64_t least;
	size_t i;

	for (i = 0; i < d->walks_cnt; i++)
		step(d, &d->walks[i]);
	for (;;) {
		least = UINT64_MAX;
		for (i = 0; i < d->walks_cnt; i++)
			if (d->walks[i].seq < least)
				least = d->walks[i].seq;
		damage_pass(&d->damage, least);
		if (least == UINT64_MAX)
			return;
		wanted = NULL;
		for (i = 0; i < d->walks_cnt; i++)
			if (d->walks[i].seq == least &&
			    (d->walks[i].state & d->states) != 0)
				wanted = &d->walks[i];
		if (wanted != NULL)
			put_again(d, wanted);
		for (i = 0; i < d->walks_cnt; i++)
			if (d->walks[i].seq == least)
				step(d, &d->walks[i]);
	}
}

/* The walks of all groups, or of that one. */
static void
make_walks(struct dump *d, const char *group)
{
	struct queue_stats stats = { .groups_cnt = 1 };

	if (group == NULL && queue_stats(d->q, &stats) == -1)
		die(d->path, NULL);
	d->walks_cnt = stats.groups_cnt;
	d->walks = calloc(d->walks_cnt + 1, sizeof(*d->walks));
	d->groups = calloc(d->walks_cnt + 1, sizeof(*d->groups));
	if (d->walks == NULL || d->groups == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; group == NULL && i < d->walks_cnt; i++)
		d->walks[i].group = stats.groups[i].group;
	if (group != NULL)
		d->walks[0].group = group_number(d->q, d->path, group);
	free(stats.groups);
	for (size_t i = 0; i < d->walks_cnt; i++)
		d->groups[i] = d->walks[i].group;
	d->damage = (struct damage){ .q = d->q, .path = d->path,
	    .groups = d->groups, .groups_cnt = d->walks_cnt,
	    .states = d->states, .where = "in the dump" };
}

/* The messages with these numbers, in whatever state. */
static int
dump_some(const struct options *o, struct queue *q, int argc, char *argv[])
{
	struct queue_message m;
	enum queue_state state;
	struct seqs seqs;
	struct walk w;
	int status;

	seqs_parse(&seqs, argc - 1, argv + 1);
	walk_init(&w, o, q, argv[0], group_number(q, argv[0], o->group), &seqs,
	    UNFINISHED);
	w.damage.where = "in the dump";
	while (walk_next(&w, &m, &state))
		put_json(start_message_json(q, &m));
	flush_output();
	status = walk_status(&w);
	walk_release(&w);
	seqs_release(&seqs);
	queue_close(q);
	return status;
}

int
qctl_dump(const struct options *o, int argc, char *argv[])
{
	struct dump d = {
		.path = argv[0],
		.states = o->states != 0 ? o->states : UNFINISHED,
	};

	d.q = open_queue(argv[0], QUEUE_READ);
	if (argc > 1)
		return dump_some(o, d.q, argc, argv);
	make_walks(&d, o->group);
	if (d.walks_cnt == 1)
		dump_group(&d);
	else
		dump_union(&d);
	free(d.walks);
	free(d.groups);
	flush_output();
	queue_close(d.q);
	return d.damage.any ? EX_NO : EX_OK;
}
