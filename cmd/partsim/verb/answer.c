/* answer: an answer being made, and a scenario that failed. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"

#define LATE_WARNINGS_MAX	10	/* "every" could repeat one for ever. */

void
answer_fail(struct answer *a, int status, const char *fmt, ...)
{
	va_list ap;

	a->status = status;
	va_start(ap, fmt);
	(void)vsnprintf(a->err, sizeof(a->err), fmt, ap);
	va_end(ap);
}

void
answer_result(struct answer *a, const char *fmt, ...)
{
	char *text;
	va_list ap;
	int rc;

	va_start(ap, fmt);
	rc = vasprintf(&text, fmt, ap);
	va_end(ap);
	if (rc != -1) {
		rc = buf_printf(&a->result, "%s%s", a->result.len > 0 ? " " :
		    "", text);
		free(text);
	}
	if (rc == -1)
		answer_fail(a, EX_OSERR, "out of memory");
}

void
answer_warn(struct answer *a, const char *fmt, ...)
{
	static const char cut_short[] = "...; see partsim log";
	char text[WARNING_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (a->warning[0] != '\0')
		(void)strlcat(a->warning, "; ", WARNING_MAX);
	if (strlcat(a->warning, text, WARNING_MAX) >= WARNING_MAX)
		memcpy(a->warning + WARNING_MAX - sizeof(cut_short), cut_short,
		    sizeof(cut_short));
}

void
answer_add_hits(struct answer *a, const struct fault_hits *h)
{
	answer_result(a, "links=%" PRIu64 " conns=%" PRIu64, h->links,
	    h->conns);
	if (h->reset > 0 || h->closed > 0)
		answer_result(a, "reset=%" PRIu64 " closed=%" PRIu64, h->reset,
		    h->closed);
	if (h->unframed > 0)
		answer_result(a, "unframed=%" PRIu64, h->unframed);
	if (h->cannot_listen != NULL) {
		a->done = true;
		answer_fail(a, EX_CANTCREAT, "%s: it cannot listen again yet: "
		    "%s", h->cannot_listen, strerror(h->error));
	}
}

void
answer_add_line(struct answer *a, const char *fmt, ...)
{
	char *text, *rest;
	va_list ap;
	int rc;

	va_start(ap, fmt);
	rc = vasprintf(&text, fmt, ap);
	va_end(ap);
	if (rc != -1) {
		/* A newline in a path must not pass for the end of the line. */
		rest = text;
		rc = buf_printf(a->body, " %s", strsep(&rest, "\n"));
		while (rc == 0 && rest != NULL)
			rc = buf_printf(a->body, "\\n%s",
			    strsep(&rest, "\n"));
		free(text);
	}
	if (rc == -1 || buf_put_byte(a->body, '\n') == -1) {
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		return;
	}
	a->lines++;
}

void
answer_add_buf(struct answer *a, int rc, const struct buf *b)
{
	if (rc == -1)
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
	else
		answer_add_line(a, "%.*s", (int)b->len, (char *)b->data);
}

void
net_fail_scenario(struct net *n, int status, uint64_t line_no, const char *why)
{
	struct control *ctl = n->ctl;

	if (ctl->failure_status != 0)
		return;
	(void)snprintf(ctl->failure, sizeof(ctl->failure), "%s:%" PRIu64 ": %s",
	    ctl->scenario_name, line_no, why);
	log_note(n, "failed", "failed: %s", ctl->failure);
	ctl->failure_status = status;
	if (ctl->state != NET_QUIT)
		ctl->state = NET_FAILED;
	n->loop.skip_sleep = true;
}

void
net_warn_background(struct net *n, const char *line, const char *why)
{
	if (n->ctl->draining || n->ctl->late_failures == LATE_WARNINGS_MAX)
		return;
	warnx("\"%s\" has failed: %s", line, why);
	n->ctl->late_failures++;
	if (n->ctl->late_failures == LATE_WARNINGS_MAX)
		warnx("further failures are only in the log");
}

void
answer_log_as_comment(struct net *n, const struct netctl *c,
    const struct answer *a)
{
	char result[NETCTL_ERR_MAX] = "";

	if (a->result.len > 0)
		(void)snprintf(result, sizeof(result), "%.*s",
		    (int)a->result.len, (const char *)a->result.data);
	log_verb_as_comment(n, netctl_verb_name(c->verb), c->rest, result,
	    a->by);
}
