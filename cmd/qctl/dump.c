/*
 * dump: print the messages as JSON that qpush -J can read.
 *
 * Without -g, the dump has every message that some group has yet to finish.
 * That needs one cursor for each group, and the cursors advance together.
 */

#include "qctl.h"

#include <err.h>
#include <stdlib.h>

#include "lib/base/exits.h"

struct group_cursor {
	uint32_t group;
	/* The positions before and after the current message. */
	uint64_t before, pos;
	uint64_t seq;			/* This is UINT64_MAX at the end. */
	enum queue_state state;
};

struct dump {
	const char *path;
	struct queue *q;
	unsigned int states;
	struct group_cursor *cursors;
	size_t cursors_cnt;
	uint32_t *groups;		/* The group of each cursor. */
	struct damage damage;
};

static void
advance_cursor(struct dump *dump, struct group_cursor *cursor)
{
	struct queue_message message;

	cursor->before = cursor->pos;
	switch (queue_browse(dump->q, cursor->group, &cursor->pos, &message,
	    &cursor->state)) {
	case -1:
		exit_with_queue_error(dump->path, NULL);
	case 0:
		cursor->seq = UINT64_MAX;
		break;
	default:
		cursor->seq = message.seq;
		break;
	}
}

/* With a single group, each message needs to be read only once. */
static void
dump_one_group(struct dump *dump)
{
	struct queue_message message;
	enum queue_state state;
	uint64_t pos = 0;
	int rc;

	while ((rc = queue_browse(dump->q, dump->cursors[0].group, &pos,
	    &message, &state)) == 1) {
		if ((state & dump->states) != 0)
			put_json(start_message_json(dump->q, &message));
		report_damage_before(&dump->damage, message.seq);
	}
	if (rc == -1)
		exit_with_queue_error(dump->path, NULL);
	report_damage_before(&dump->damage, UINT64_MAX);
}

/*
 * Another cursor may have overwritten this cursor's message, so read it again.
 */
static void
reread_and_print(struct dump *dump, const struct group_cursor *cursor)
{
	struct queue_message message;
	enum queue_state state;
	uint64_t pos = cursor->before;
	int rc;

	rc = queue_browse(dump->q, cursor->group, &pos, &message, &state);
	if (rc == -1)
		exit_with_queue_error(dump->path, NULL);
	if (rc == 1 && message.seq == cursor->seq)
		put_json(start_message_json(dump->q, &message));
}

static void
dump_all_groups(struct dump *dump)
{
	const struct group_cursor *wanted;
	uint64_t lowest_seq;
	size_t i;

	for (i = 0; i < dump->cursors_cnt; i++)
		advance_cursor(dump, &dump->cursors[i]);
	for (;;) {
		lowest_seq = UINT64_MAX;
		for (i = 0; i < dump->cursors_cnt; i++)
			if (dump->cursors[i].seq < lowest_seq)
				lowest_seq = dump->cursors[i].seq;
		report_damage_before(&dump->damage, lowest_seq);
		if (lowest_seq == UINT64_MAX)
			return;
		wanted = NULL;
		for (i = 0; i < dump->cursors_cnt; i++)
			if (dump->cursors[i].seq == lowest_seq &&
			    (dump->cursors[i].state & dump->states) != 0)
				wanted = &dump->cursors[i];
		if (wanted != NULL)
			reread_and_print(dump, wanted);
		for (i = 0; i < dump->cursors_cnt; i++)
			if (dump->cursors[i].seq == lowest_seq)
				advance_cursor(dump, &dump->cursors[i]);
	}
}

/* Create a cursor for the named group, or for every group if group is NULL. */
static void
create_cursors(struct dump *dump, const char *group)
{
	struct queue_stats stats = { .groups_cnt = 1 };

	if (group == NULL && queue_stats(dump->q, &stats) == -1)
		exit_with_queue_error(dump->path, NULL);
	dump->cursors_cnt = stats.groups_cnt;
	dump->cursors = calloc(dump->cursors_cnt + 1, sizeof(*dump->cursors));
	dump->groups = calloc(dump->cursors_cnt + 1, sizeof(*dump->groups));
	if (dump->cursors == NULL || dump->groups == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; group == NULL && i < dump->cursors_cnt; i++)
		dump->cursors[i].group = stats.groups[i].group;
	if (group != NULL)
		dump->cursors[0].group = find_group_or_exit(dump->q, dump->path,
		    group);
	free(stats.groups);
	for (size_t i = 0; i < dump->cursors_cnt; i++)
		dump->groups[i] = dump->cursors[i].group;
	dump->damage = (struct damage){ .q = dump->q, .path = dump->path,
	    .groups = dump->groups, .groups_cnt = dump->cursors_cnt,
	    .states = dump->states, .where = "in the dump" };
}

/* Dump the messages whose numbers are operands, by default in any state. */
static int
dump_by_number(const struct options *options, struct queue *q, int argc,
    char *argv[])
{
	struct queue_message message;
	enum queue_state state;
	struct seqs seqs;
	struct walk walk;
	int status;

	seqs_parse(&seqs, argc - 1, argv + 1);
	walk_init(&walk, options, q, argv[0],
	    find_group_or_exit(q, argv[0], options->group), &seqs, UNFINISHED);
	walk.damage.where = "in the dump";
	while (walk_next(&walk, &message, &state))
		put_json(start_message_json(q, &message));
	flush_output();
	status = walk_exit_status(&walk);
	walk_release(&walk);
	seqs_release(&seqs);
	queue_close(q);
	return status;
}

int
qctl_dump(const struct options *options, int argc, char *argv[])
{
	struct dump dump = {
		.path = argv[0],
		.states = options->states != 0 ? options->states : UNFINISHED,
	};

	dump.q = open_queue(argv[0], QUEUE_READ);
	if (argc > 1)
		return dump_by_number(options, dump.q, argc, argv);
	create_cursors(&dump, options->group);
	if (dump.cursors_cnt == 1)
		dump_one_group(&dump);
	else
		dump_all_groups(&dump);
	free(dump.cursors);
	free(dump.groups);
	flush_output();
	queue_close(dump.q);
	return dump.damage.found_any ? EX_NO : EX_OK;
}
