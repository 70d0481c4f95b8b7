/* run_line: parse one line, run or schedule it, and format its answer. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

/* The limit on the bytes of unsent answers. */
#define PENDING_MAX	(64U << 20)

static void
log_verb_result(struct net *net, const struct netctl *command,
    struct answer *answer, const char *by)
{
	bool has_result;

	if (answer->logged || (answer->status != 0 && !answer->done))
		return;
	has_result = buf_put_byte(&answer->result, '\0') == 0;
	log_verb(net, netctl_verb_name(command->verb), command->rest,
	    has_result ? (char *)answer->result.data : NULL, by);
	if (has_result)
		answer->result.len--;
}

/* Add up the answers that have not been sent yet, over all clients. */
static size_t
count_unsent_bytes(const struct net *net)
{
	size_t sum = 0;

	for (const struct source *source = net->ctl->sources; source != NULL;
	    source = source->next)
		sum += source->out.len - source->out_off;
	return sum;
}

static bool
verb_injects_faults(enum netctl_verb verb)
{
	const struct netctl_row *row = &netctl_table[verb];

	return row->links.begins != 0 || row->nodes.begins != 0 ||
	    verb == NETCTL_RESTART || verb == NETCTL_CHAOS;
}

static void
run_or_schedule(struct net *net, const struct netctl *command,
    struct source *source, struct answer *answer)
{
	int64_t base = source != NULL ? source->base_ns : net->start_ns;
	bool is_due = command->has_at && !command->at_now &&
	    base + command->at_ns <= loop_now(&net->loop);
	struct answer ignored = { .body = answer->body };

	if (net->ctl->draining && !command->shows &&
	    command->verb != NETCTL_QUIT) {
		answer_fail(answer, EX_UNAVAILABLE,
		    "the net is being taken down");
		return;
	}
	net->traffic->check_line(command, answer);
	if (answer->status != 0)
		return;
	if (source != NULL && resolve_is_needed(command)) {
		resolve_begin(source, command->text, answer);
		return;
	}
	/* Lines that were scheduled earlier and are due must run first. */
	if (is_due && net->ctl->scheds_cnt > 0 && timers_are_due(&net->loop))
		is_due = false;
	if (command->verb == NETCTL_WAIT && source != NULL) {
		(void)source_begin_wait(source, command->text, answer);
		return;
	}
	if (command->every_ns > 0 || (command->has_at && !is_due)) {
		if (sched_add(net, command, base, answer) == 0)
			log_note(net, "at", "%s", command->text);
		return;
	}
	if (command->shows && count_unsent_bytes(net) > PENDING_MAX) {
		answer_fail(answer, EX_TEMPFAIL,
		    "the net is busy: other clients "
		    "have not read their answers; try again later");
		return;
	}
	if (command->repeat > REPEAT_NOW_MAX) {
		answer_fail(answer, EX_USAGE,
		    "repeat: cannot run a verb more than " "%u times at once",
		    REPEAT_NOW_MAX);
		return;
	}
	for (uint64_t i = 1; i < command->repeat && answer->status == 0; i++) {
		ignored.by = answer->by;
		ignored.status = 0;
		ignored.result.len = 0;
		if (verb_run(net, command, &ignored) == -1) {
			answer->status = ignored.status;
			(void)strlcpy(answer->err, ignored.err,
			    sizeof(answer->err));
		} else {
			log_verb_result(net, command, &ignored, answer->by);
		}
		ignored.logged = false;
	}
	buf_release(&ignored.result);
	if (answer->status == 0) {
		(void)verb_run(net, command, answer);
		log_verb_result(net, command, answer, answer->by);
		if (source != NULL)
			source->quits = command->verb == NETCTL_QUIT;
	}
	/*
	 * A script may ignore the reply, so log that the fault was not
	 * injected.
	 */
	if (answer->status != 0 && source != NULL && source->fd != -1 &&
	    verb_injects_faults(command->verb))
		log_note(net, "failed", "failed: %s: %s", command->rest,
		    answer->err);
}

/*
 * Return 1 on success, 0 for a blank line or a comment, and -1 if the answer
 * has an error.
 */
static int
parse_and_run(struct net *net, const char *line, struct source *source,
    struct answer *answer)
{
	struct netctl *command;
	int rc = -1;

	if ((command = malloc(sizeof(*command))) == NULL)
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
	else if ((rc = netctl_parse(command, line, answer->err)) == -1)
		answer->status = EX_USAGE;
	else if (rc == 1)
		run_or_schedule(net, command, source, answer);
	free(command);
	return answer->status != 0 ? -1 : rc;
}

int
net_run_line(struct net *net, const char *line, struct source *source,
    struct buf *reply)
{
	struct answer answer = { .body = reply,
	    .line_no = source != NULL ? source->line_no : 0 };
	size_t start = reply->len;
	int rc = parse_and_run(net, line, source, &answer), appended = 0;

	if (answer.status == 0 && answer.lines > 0)
		(void)buf_printf(&answer.result, "%slines=%zu",
		    answer.result.len > 0 ? " " : "", answer.lines);
	if (answer.warning[0] != '\0')
		answer_result(&answer, "# %s", answer.warning);
	if (answer.status != 0) {
		reply->len = start;
		appended = buf_printf(reply, "err %d %s\n", answer.status,
		    answer.err);
		rc = appended == 0 ? -1 : 0;
	} else if (answer.deferred) {
		rc = 0;
	} else if (rc == 1) {
		appended = buf_printf(reply, "ok%s%.*s\n",
		    answer.result.len > 0 ? " " : "", (int)answer.result.len,
		    answer.result.len > 0 ? (char *)answer.result.data : "");
	}
	if (appended == -1) {
		/*
		 * There is no memory for an answer.  Disconnect, so that the
		 * client does not hang.
		 */
		reply->len = start;
		if (source != NULL)
			source->closing = true;
	}
	buf_release(&answer.result);
	return rc;
}

int
net_run_command(struct net *net, const char *line, struct buf *reply)
{
	int rc;

	loop_now(&net->loop);
	rc = net_run_line(net, line, NULL, reply);
	if (net->traffic->end_turn != NULL)
		net->traffic->end_turn(net);
	/* The verb may have satisfied a wait. */
	net->loop.skip_sleep = true;
	return rc != 0;
}

int
net_run_background_line(struct net *net, const char *line, const char *by,
    uint64_t line_no)
{
	struct buf body = { 0 };
	struct answer answer = { .body = &body, .by = by, .line_no = line_no };
	int rc = parse_and_run(net, line, NULL, &answer);

	if (rc == -1 && line_no > 0) {
		net_fail_scenario(net, answer.status, line_no, answer.err);
	} else if (rc == -1) {
		log_note(net, "failed", "failed: %s: %s", line, answer.err);
		net_warn_background_failure(net, line, answer.err);
	}
	buf_release(&answer.result);
	buf_release(&body);
	return rc;
}
