/* answer: build the answer to a verb, and report failures of scenarios. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"

/* Without a limit, "every" could repeat a warning for ever. */
#define LATE_WARNINGS_MAX	10

void
answer_fail(struct answer *answer, int status, const char *fmt, ...)
{
	va_list ap;

	answer->status = status;
	va_start(ap, fmt);
	(void)vsnprintf(answer->err, sizeof(answer->err), fmt, ap);
	va_end(ap);
}

void
answer_result(struct answer *answer, const char *fmt, ...)
{
	char *text;
	va_list ap;
	int rc;

	va_start(ap, fmt);
	rc = vasprintf(&text, fmt, ap);
	va_end(ap);
	if (rc != -1) {
		rc = buf_printf(&answer->result, "%s%s",
		    answer->result.len > 0 ? " " : "", text);
		free(text);
	}
	if (rc == -1)
		answer_fail(answer, EX_OSERR, "out of memory");
}

void
answer_warn(struct answer *answer, const char *fmt, ...)
{
	static const char cut_short[] = "...; see partsim log";
	char text[WARNING_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (answer->warning[0] != '\0')
		(void)strlcat(answer->warning, "; ", WARNING_MAX);
	if (strlcat(answer->warning, text, WARNING_MAX) >= WARNING_MAX)
		memcpy(answer->warning + WARNING_MAX - sizeof(cut_short),
		    cut_short, sizeof(cut_short));
}

void
answer_add_fault_counts(struct answer *answer, const struct fault_hits *hits)
{
	answer_result(answer, "links=%" PRIu64 " conns=%" PRIu64, hits->links,
	    hits->conns);
	if (hits->reset > 0 || hits->closed > 0)
		answer_result(answer, "reset=%" PRIu64 " closed=%" PRIu64,
		    hits->reset, hits->closed);
	if (hits->unframed > 0)
		answer_result(answer, "unframed=%" PRIu64, hits->unframed);
	if (hits->cannot_listen != NULL) {
		answer->done = true;
		answer_fail(answer, EX_CANTCREAT,
		    "%s: it cannot listen again yet: " "%s",
		    hits->cannot_listen, strerror(hits->error));
	}
}

void
answer_add_line(struct answer *answer, const char *fmt, ...)
{
	char *text, *rest;
	va_list ap;
	int rc;

	va_start(ap, fmt);
	rc = vasprintf(&text, fmt, ap);
	va_end(ap);
	if (rc != -1) {
		/* Escape newlines, so that a path cannot end the line early. */
		rest = text;
		rc = buf_printf(answer->body, " %s", strsep(&rest, "\n"));
		while (rc == 0 && rest != NULL)
			rc = buf_printf(answer->body, "\\n%s",
			    strsep(&rest, "\n"));
		free(text);
	}
	if (rc == -1 || buf_put_byte(answer->body, '\n') == -1) {
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		return;
	}
	answer->lines++;
}

void
answer_add_buf(struct answer *answer, int rc, const struct buf *line)
{
	if (rc == -1)
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
	else
		answer_add_line(answer, "%.*s", (int)line->len,
		    (char *)line->data);
}

void
net_fail_scenario(struct net *net, int status, uint64_t line_no,
    const char *why)
{
	struct control *ctl = net->ctl;

	if (ctl->failure_status != 0)
		return;
	(void)snprintf(ctl->failure, sizeof(ctl->failure), "%s:%" PRIu64 ": %s",
	    ctl->scenario_name, line_no, why);
	log_note(net, "failed", "failed: %s", ctl->failure);
	ctl->failure_status = status;
	if (ctl->state != NET_QUIT)
		ctl->state = NET_FAILED;
	net->loop.skip_sleep = true;
}

void
net_warn_background_failure(struct net *net, const char *line, const char *why)
{
	if (net->ctl->draining || net->ctl->late_failures == LATE_WARNINGS_MAX)
		return;
	warnx("\"%s\" has failed: %s", line, why);
	net->ctl->late_failures++;
	if (net->ctl->late_failures == LATE_WARNINGS_MAX)
		warnx("further failures are only in the log");
}

void
answer_log_as_comment(struct net *net, const struct netctl *command,
    const struct answer *answer)
{
	char result[NETCTL_ERR_MAX] = "";

	if (answer->result.len > 0)
		(void)snprintf(result, sizeof(result), "%.*s",
		    (int)answer->result.len, (const char *)answer->result.data);
	log_verb_as_comment(net, netctl_verb_name(command->verb), command->rest,
	    result, answer->by);
}
