/*
 * log: record the net's actions in memory, within limits, and in its log files.
 * Lines that change the net can be replayed; all others are comments.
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
append_json_string(struct buf *out, const char *text)
{
	struct json_writer writer = { 0 };
	int rc = -1;

	json_add_text(&writer, NULL, text);
	if (!writer.out_of_memory)
		rc = buf_put(out, writer.text.data, writer.text.len);
	json_release(&writer);
	return rc;
}

static int
format_as_text(struct buf *out, const struct log_line *line)
{
	size_t from = out->len;

	if (buf_printf(out, "%sat %" PRId64 ".%03" PRId64 " %s",
	    line->comment ? "# " : "", line->t_ns / NUM_NS_PER_S,
	    line->t_ns / NUM_NS_PER_MS % 1000, line->text) == -1)
		return -1;
	if ((line->result == NULL && line->by == NULL) ||
	    out->len - from >= NETCTL_LINE_MAX)
		return 0;
	if (buf_printf(out, " #%s%s%s%s", line->result != NULL ? " " : "",
	    line->result != NULL ? line->result : "", line->by != NULL ?
	    " by " : "", line->by != NULL ? line->by : "") == -1)
		return -1;
	/* Shorten the comment, so that the line is not too long to replay. */
	if (out->len - from >= NETCTL_LINE_MAX)
		out->len = from + NETCTL_LINE_MAX - 1;
	return 0;
}

static int
format_as_json(struct buf *out, const struct log_line *line)
{
	if (buf_printf(out, "{\"seq\":%" PRIu64 ",\"t\":%" PRId64 ".%06" PRId64
	    ",\"wall\":%" PRId64 ",\"ev\":\"%s\",\"text\":", line->seq,
	    line->t_ns / NUM_NS_PER_S, line->t_ns / NUM_NS_PER_US % 1000000,
	    line->wall_ns, line->ev) == -1 ||
	    append_json_string(out, line->text) == -1)
		return -1;
	if (line->result != NULL && (buf_put_str(out, ",\"result\":") == -1 ||
	    append_json_string(out, line->result) == -1))
		return -1;
	if (line->by != NULL && (buf_put_str(out, ",\"by\":") == -1 ||
	    append_json_string(out, line->by) == -1))
		return -1;
	return buf_printf(out, ",\"seed\":%" PRIu64 "}", line->seed);
}

int
log_format_line(struct buf *out, const struct log_line *line, bool json)
{
	return json ? format_as_json(out, line) : format_as_text(out, line);
}

/* Return false if there was no memory to format the line. */
static bool
write_line(const struct net *net, const struct log_line *line, FILE *to)
{
	struct buf out = { 0 };
	bool whole;

	if (to == NULL)
		return true;
	whole = line->text != NULL &&
	    log_format_line(&out, line, net->log->json) == 0;
	if (whole)
		fprintf(to, "%.*s\n", (int)out.len, (char *)out.data);
	else
		fputs(net->log->json ? "{\"t\":0,\"ev\":\"lost\",\"text\":"
		    "\"no memory for a line\"}\n" :
		    "# no memory for a line\n", to);
	fflush(to);
	buf_release(&out);
	return whole;
}

static void
free_line(struct log_line *line)
{
	free(line->text);
	free(line->result);
	free(line->by);
}

static void
add_line(struct net *net, bool comment, const char *ev, const char *text,
    const char *result, const char *by)
{
	struct log_line line = { .ev = ev, .comment = comment,
	    .seed = net->seed };
	size_t size;

	/*
	 * Lines of the set-up get time 0, so that a replay also runs them
	 * before "ready".
	 */
	loop_now(&net->loop);
	line.t_ns = net->running ? net->loop.now_ns - net->start_ns : 0;
	line.wall_ns = wall_now_ns();
	line.seq = net->log->seq++;
	line.text = strdup(text);
	line.result = result != NULL &&
	    result[0] != '\0' ? strdup(result) : NULL;
	line.by = by != NULL ? strdup(by) : NULL;
	if (net->log->lines == NULL)
		net->log->lines = calloc(LOG_LINES_MAX,
		    sizeof(*net->log->lines));
	if (!write_line(net, &line, net->log->files[0]))
		net->log->gap = true;
	(void)write_line(net, &line, net->log->files[1]);
	/*
	 * Comments may fill only half of the log; the rest is kept for verbs.
	 */
	size = strlen(text) + (result != NULL ? strlen(result) : 0);
	if (net->log->lines == NULL || line.text == NULL ||
	    net->log->cnt >= LOG_LINES_MAX / (comment ? 2 : 1) ||
	    net->log->bytes + size > LOG_BYTES_MAX / (comment ? 2 : 1)) {
		free_line(&line);
		net->log->lost++;
		return;
	}
	net->log->bytes += size;
	net->log->lines[net->log->cnt++] = line;
}

void
log_verb(struct net *net, const char *ev, const char *text,
    const char *result, const char *by)
{
	add_line(net, false, ev, text, result, by);
	trace_verb(net, text);
}

void
log_verb_as_comment(struct net *net, const char *ev, const char *text,
    const char *result, const char *by)
{
	add_line(net, true, ev, text, result, by);
	trace_verb(net, text);
}

void
log_blank_control_chars(char *text)
{
	for (; *text != '\0'; text++)
		if (iscntrl((unsigned char)*text))
			*text = ' ';
}

void
log_node_event(struct net *net, const char *event, const struct node *node,
    char *detail)
{
	char text[2 * NETCTL_NAME_MAX];

	log_blank_control_chars(detail);
	(void)snprintf(text, sizeof(text), "%s %s", event, node->name);
	log_verb_as_comment(net, event, text, detail, NULL);
}

void
log_note(struct net *net, const char *ev, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	add_line(net, true, ev, text, NULL, NULL);
}

void
log_fault_decision(struct net *net, const struct decision *decision)
{
	struct decision *more;
	size_t cap;

	if (net->log->decisions_cnt == LOG_DECISIONS_MAX) {
		net->log->decisions_lost++;
		return;
	}
	if (net->log->decisions_cnt == net->log->decisions_cap) {
		cap = net->log->decisions_cap == 0 ? 256 :
		    net->log->decisions_cap * 2;
		more = reallocarray(net->log->decisions, cap, sizeof(*more));
		if (more == NULL) {
			net->log->decisions_lost++;
			return;
		}
		net->log->decisions = more;
		net->log->decisions_cap = cap;
	}
	net->log->decisions[net->log->decisions_cnt++] = *decision;
}

int
log_open(struct net *net, FILE *const files[2], bool json)
{
	if ((net->log = malloc(sizeof(*net->log))) == NULL)
		return -1;
	*net->log = (struct log){ .files = { files[0], files[1] },
	    .json = json };
	return 0;
}

void
log_free(struct net *net)
{
	if (net->log == NULL)
		return;
	for (size_t i = 0; i < net->log->cnt; i++)
		free_line(&net->log->lines[i]);
	free(net->log->lines);
	free(net->log->decisions);
	free(net->log);
}
