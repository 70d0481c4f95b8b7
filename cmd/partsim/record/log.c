/*
 * log: what was done, kept in memory within limits, and written as it
 * happens where a file was asked for.  Lines that change the net replay; all
 * others are comments.
 */

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "record.h"
#include "lib/base/num.h"
#include "lib/json/json.h"

static int
json_text(struct buf *b, const char *text)
{
	struct json_writer writer = { 0 };
	int rc = -1;

	json_add_text(&writer, NULL, text);
	if (!writer.out_of_memory)
		rc = buf_put(b, writer.text.data, writer.text.len);
	json_release(&writer);
	return rc;
}

static int
put_text(struct buf *b, const struct log_line *ll)
{
	size_t from = b->len;

	if (buf_printf(b, "%sat %" PRId64 ".%03" PRId64 " %s",
	    ll->comment ? "# " : "", ll->t_ns / NUM_NS_PER_S,
	    ll->t_ns / NUM_NS_PER_MS % 1000, ll->text) == -1)
		return -1;
	if ((ll->result == NULL && ll->by == NULL) ||
	    b->len - from >= NETCTL_LINE_MAX)
		return 0;
	if (buf_printf(b, " #%s%s%s%s", ll->result != NULL ? " " : "",
	    ll->result != NULL ? ll->result : "",
	    ll->by != NULL ? " by " : "", ll->by != NULL ? ll->by : "") == -1)
		return -1;
	/* The end of a comment is missed less than a line that replays. */
	if (b->len - from >= NETCTL_LINE_MAX)
		b->len = from + NETCTL_LINE_MAX - 1;
	return 0;
}

static int
put_json(struct buf *b, const struct log_line *ll)
{
	if (buf_printf(b, "{\"seq\":%" PRIu64 ",\"t\":%" PRId64 ".%06" PRId64
	    ",\"wall\":%" PRId64 ",\"ev\":\"%s\",\"text\":", ll->seq,
	    ll->t_ns / NUM_NS_PER_S, ll->t_ns / NUM_NS_PER_US % 1000000,
	    ll->wall_ns, ll->ev) == -1 || json_text(b, ll->text) == -1)
		return -1;
	if (ll->result != NULL && (buf_put_str(b, ",\"result\":") == -1 ||
	    json_text(b, ll->result) == -1))
		return -1;
	if (ll->by != NULL && (buf_put_str(b, ",\"by\":") == -1 ||
	    json_text(b, ll->by) == -1))
		return -1;
	return buf_printf(b, ",\"seed\":%" PRIu64 "}", ll->seed);
}

int
log_format_line(struct buf *b, const struct log_line *ll, bool json)
{
	return json ? put_json(b, ll) : put_text(b, ll);
}

/* False: there was no memory for it. */
static bool
write_line(const struct net *n, const struct log_line *ll, FILE *to)
{
	struct buf b = { 0 };
	bool whole;

	if (to == NULL)
		return true;
	whole = ll->text != NULL && log_format_line(&b, ll, n->log->json) == 0;
	if (whole)
		fprintf(to, "%.*s\n", (int)b.len, (char *)b.data);
	else
		fputs(n->log->json ? "{\"t\":0,\"ev\":\"lost\",\"text\":"
		    "\"no memory for a line\"}\n" :
		    "# no memory for a line\n", to);
	fflush(to);
	buf_release(&b);
	return whole;
}

static void
line_release(struct log_line *ll)
{
	free(ll->text);
	free(ll->result);
	free(ll->by);
}

static void
add(struct net *n, bool comment, const char *ev, const char *text,
    const char *result, const char *by)
{
	struct log_line ll = { .ev = ev, .comment = comment, .seed = n->seed };
	size_t size;

	/* A replay obeys the lines of time 0 before it is ready, too. */
	loop_now(&n->loop);
	ll.t_ns = n->running ? n->loop.now_ns - n->start_ns : 0;
	ll.wall_ns = wall_now_ns();
	ll.seq = n->log->seq++;
	ll.text = strdup(text);
	ll.result = result != NULL && result[0] != '\0' ? strdup(result) : NULL;
	ll.by = by != NULL ? strdup(by) : NULL;
	if (n->log->lines == NULL)
		n->log->lines = calloc(LOG_LINES_MAX, sizeof(*n->log->lines));
	if (!write_line(n, &ll, n->log->files[0]))
		n->log->gap = true;
	(void)write_line(n, &ll, n->log->files[1]);
	/* Comments leave half of the room to what replays. */
	size = strlen(text) + (result != NULL ? strlen(result) : 0);
	if (n->log->lines == NULL || ll.text == NULL ||
	    n->log->cnt >= LOG_LINES_MAX / (comment ? 2 : 1) ||
	    n->log->bytes + size > LOG_BYTES_MAX / (comment ? 2 : 1)) {
		line_release(&ll);
		n->log->lost++;
		return;
	}
	n->log->bytes += size;
	n->log->lines[n->log->cnt++] = ll;
}

void
log_verb(struct net *n, const char *ev, const char *text,
    const char *result, const char *by)
{
	add(n, false, ev, text, result, by);
	trace_verb(n, text);
}

void
log_verb_as_comment(struct net *n, const char *ev, const char *text,
    const char *result, const char *by)
{
	add(n, true, ev, text, result, by);
	trace_verb(n, text);
}

void
log_blank_controls(char *text)
{
	for (; *text != '\0'; text++)
		if (iscntrl((unsigned char)*text))
			*text = ' ';
}

void
log_node_event(struct net *n, const char *event, const struct node *node,
    char *detail)
{
	char text[2 * NETCTL_NAME_MAX];

	log_blank_controls(detail);
	(void)snprintf(text, sizeof(text), "%s %s", event, node->name);
	log_verb_as_comment(n, event, text, detail, NULL);
}

void
log_note(struct net *n, const char *ev, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	add(n, true, ev, text, NULL, NULL);
}

void
log_decision(struct net *n, const struct decision *d)
{
	struct decision *more;
	size_t cap;

	if (n->log->decisions_cnt == LOG_DECISIONS_MAX) {
		n->log->decisions_lost++;
		return;
	}
	if (n->log->decisions_cnt == n->log->decisions_cap) {
		cap = n->log->decisions_cap == 0 ? 256 :
		    n->log->decisions_cap * 2;
		more = reallocarray(n->log->decisions, cap, sizeof(*more));
		if (more == NULL) {
			n->log->decisions_lost++;
			return;
		}
		n->log->decisions = more;
		n->log->decisions_cap = cap;
	}
	n->log->decisions[n->log->decisions_cnt++] = *d;
}

int
log_open(struct net *n, FILE *const files[2], bool json)
{
	if ((n->log = malloc(sizeof(*n->log))) == NULL)
		return -1;
	*n->log = (struct log){ .files = { files[0], files[1] }, .json = json };
	return 0;
}

void
log_free(struct net *n)
{
	if (n->log == NULL)
		return;
	for (size_t i = 0; i < n->log->cnt; i++)
		line_release(&n->log->lines[i]);
	free(n->log->lines);
	free(n->log->decisions);
	free(n->log);
}
