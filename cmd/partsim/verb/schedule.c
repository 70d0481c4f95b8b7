/*
 * schedule: run lines later, for "at" and "every", and cancel them for "stop".
 */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"

static void
free_scheduled(struct net *net, struct sched *entry)
{
	timer_disarm(&net->loop, &entry->timer);
	if (entry->prev != NULL)
		entry->prev->next = entry->next;
	else
		net->ctl->scheds = entry->next;
	if (entry->next != NULL)
		entry->next->prev = entry->prev;
	net->ctl->scheds_cnt--;
	timers_unreserve(&net->loop, 1);
	free(entry->line);
	free(entry);
}

static void
run_scheduled(struct net *net, void *arg)
{
	struct sched *entry = arg;
	uint64_t times = entry->every_ns == 0 &&
	    entry->left > 0 ? entry->left : 1;
	uint64_t line_no = entry->line_no;
	char by[32], line[NETCTL_LINE_MAX];

	entry->has_run = true;
	(void)snprintf(by, sizeof(by), entry->every_ns > 0 ?
	    "every id=%" PRIu64 : "at id=%" PRIu64, entry->id);
	/*
	 * The line may be a "stop" that frees this entry, so finish with the
	 * entry first.
	 */
	(void)strlcpy(line, entry->line, sizeof(line));
	if (entry->every_ns > 0 && entry->left == 0)
		timer_repeat(&net->loop, &entry->timer, entry->every_ns,
		    entry->every_ns);
	else if (entry->every_ns > 0 && --entry->left > 0)
		timer_arm(&net->loop, &entry->timer,
		    entry->timer.at_ns + entry->every_ns);
	else
		free_scheduled(net, entry);
	while (times-- > 0 && net->ctl->run_line(net, line, by, line_no) != -1)
		;
}

int
sched_add(struct net *net, const struct netctl *command, int64_t base_ns,
    struct answer *answer)
{
	int64_t at = net->loop.now_ns;
	struct sched *entry;

	if (command->has_at)
		at = (command->at_now ? net->loop.now_ns : base_ns) +
		    command->at_ns;
	else if (command->every_ns > 0)
		at += command->every_ns;
	if (command->every_ns == 0 && command->repeat > REPEAT_NOW_MAX) {
		answer_fail(answer, EX_USAGE,
		    "repeat: cannot run a verb more than " "%u times at once",
		    REPEAT_NOW_MAX);
		return -1;
	}
	if (net->ctl->scheds_cnt == SCHED_MAX) {
		answer_fail(answer, EX_TEMPFAIL,
		    "%zu lines are scheduled already, " "which is the limit",
		    net->ctl->scheds_cnt);
		return -1;
	}
	if (timers_reserve(&net->loop, 1) == -1 ||
	    (entry = calloc(1, sizeof(*entry))) == NULL) {
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		return -1;
	}
	entry->line = strdup(command->rest);
	entry->timer.fire = run_scheduled;
	entry->timer.arg = entry;
	entry->id = ++net->ctl->sched_ids;
	entry->every_ns = command->every_ns;
	entry->left = command->repeat;
	entry->line_no = answer->line_no;
	if ((entry->next = net->ctl->scheds) != NULL)
		entry->next->prev = entry;
	net->ctl->scheds = entry;
	net->ctl->scheds_cnt++;
	if (entry->line == NULL) {
		free_scheduled(net, entry);
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		return -1;
	}
	timer_arm(&net->loop, &entry->timer, at);
	(void)buf_printf(&answer->result, "id=%" PRIu64 " at=%.3f", entry->id,
	    (double)(at - net->start_ns) / 1e9);
	return 0;
}

void
verb_stop(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct sched *entry, *next;
	size_t cnt = 0;

	for (entry = net->ctl->scheds; entry != NULL; entry = next) {
		next = entry->next;
		if (command->has_number && entry->id != command->number)
			continue;
		free_scheduled(net, entry);
		cnt++;
	}
	if (cnt == 0 && command->has_number)
		answer_fail(answer, EX_NOINPUT, "nothing with id %" PRIu64
		    " is scheduled", command->number);
	else
		(void)buf_printf(&answer->result, "stopped=%zu", cnt);
}

void
sched_free_all(struct net *net)
{
	while (net->ctl->scheds != NULL)
		free_scheduled(net, net->ctl->scheds);
}
