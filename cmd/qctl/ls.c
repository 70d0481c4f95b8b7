/*
 * ls: a line for each message.  On a terminal the columns stand below each other
 * and lines are cut; elsewhere tabs separate them.
 */

#include "qctl.h"

#include <sys/ioctl.h>

#include <err.h>
#include <inttypes.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wchar.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/base/utf8.h"
#include "lib/cli/column_escape.h"
#include "lib/cli/quote.h"

#define BEGINNING	80U		/* bytes of a message, at least */
#define WIDTH		80U		/* if the terminal does not tell */
#define ALL		(UNFINISHED | QUEUE_DEAD)

static const struct {
	const char *name;
	int width;			/* on a terminal */
} columns[] = {
	{ "SEQ", 6 }, { "STATE", 9 }, { "AGE", 5 }, { "TRIES", 5 },
	{ "KEY", 6 }, { "CONSUMER", 14 }, { "SINCE", 5 }, { "MESSAGE", 0 },
};

#define LAST	(sizeof(columns) / sizeof(columns[0]) - 1)

struct listing {
	const char *path;
	struct queue *q;
	uint32_t group;
	size_t width;			/* of the terminal; 0: there is none */
	struct buf line;
	size_t column;
	int64_t now_ns;
};

static void
check(int rc)
{
	if (rc == -1)
		err(EX_OSERR, NULL);
}

/* Columns that a character takes; *len: its bytes. */
static size_t
width_of(const unsigned char *p, size_t left, size_t *len)
{
	mbstate_t state = { 0 };
	wchar_t c;
	int width = 1;

	*len = utf8_next(p, left);
	if (*len > 1 && mbrtowc(&c, (const char *)p, *len, &state) == *len)
		width = wcwidth(c);
	if (*len == 0)
		*len = 1;
	return width < 0 ? 1 : (size_t)width;
}

static void
put_line(struct listing *l)
{
	size_t end = 0, used = 0, len;

	while (end < l->line.len) {
		used += width_of(l->line.data + end, l->line.len - end, &len);
		if (l->width != 0 && used > l->width)
			break;
		end += len;
	}
	(void)fwrite(l->line.data, 1, end, stdout);
	putchar('\n');
	l->line.len = l->column = 0;
}

static void
put(struct listing *l, const void *data, size_t len)
{
	size_t from = l->line.len;
	int width = columns[l->column].width;

	/* On a terminal a tab would move what follows. */
	check(column_put(&l->line, data, len, l->column == LAST &&
	    l->width == 0));
	if (l->column++ == LAST)
		return;
	if (l->width == 0) {
		check(buf_put_byte(&l->line, '\t'));
		return;
	}
	do
		check(buf_put_byte(&l->line, ' '));
	while (l->line.len - from <= (size_t)width);
}

static void
put_text(struct listing *l, const char *text)
{
	put(l, text, strlen(text));
}

static void
put_age(struct listing *l, int64_t since_ns)
{
	int64_t ns = l->now_ns - since_ns;
	char text[24];

	put_text(l, since_ns == 0 ? "-" : num_format_duration(ns < 0 ? 0 :
	    ns / NUM_NS_PER_S * NUM_NS_PER_S, text, sizeof(text)));
}

/* The command that works on it, or else its consumer. */
static const struct holder *
at_work(const struct held *h)
{
	for (size_t i = 0; i < h->cnt; i++)
		if (strcmp(h->who[i].name, "qpop") != 0)
			return &h->who[i];
	return h->cnt > 0 ? &h->who[0] : NULL;
}

/* Who has it, or what it waits for. */
static void
put_consumer(struct listing *l, const struct queue_message *m,
    enum queue_state state, const struct held *h)
{
	const struct holder *who = h == NULL ? NULL : at_work(h);
	int64_t left = queue_due_left(l->q, m->ready_ns);
	char text[24];
	struct buf b = { 0 };

	if (h != NULL && h->hold.lease_left_ns >= 0)
		check(buf_printf(&b, "lease for %s", num_format_duration(
		    h->hold.lease_left_ns / NUM_NS_PER_S * NUM_NS_PER_S, text,
		    sizeof(text))));
	if (who != NULL)
		check(buf_printf(&b, "%s[%ld]", who->name, (long)who->pid));
	if (state == QUEUE_DELAYED && left > 0)
		check(buf_printf(&b, "due in %s", num_format_duration(
		    left / NUM_NS_PER_S * NUM_NS_PER_S, text, sizeof(text))));
	if (b.len == 0)
		check(buf_put_byte(&b, state == QUEUE_IN_FLIGHT ? '?' : '-'));
	put(l, b.data, b.len);
	buf_release(&b);
}

static void
show(struct listing *l, const struct queue_message *m, enum queue_state state)
{
	size_t most = l->width > BEGINNING ? l->width : BEGINNING;
	struct held held, *h = NULL;
	char text[24];

	if (state == QUEUE_IN_FLIGHT &&
	    held_look(l->q, l->path, l->group, m->seq, &held))
		h = &held;
	(void)snprintf(text, sizeof(text), "%" PRIu64, m->seq);
	put_text(l, text);
	put_text(l, state_name(state));
	put_age(l, m->ts_ns);
	(void)snprintf(text, sizeof(text), "%" PRIu32, m->attempt -
	    (state != QUEUE_IN_FLIGHT));
	put_text(l, text);
	put(l, m->key == NULL ? "-" : m->key, m->key == NULL ? 1 : m->key_len);
	put_consumer(l, m, state, h);
	put_age(l, h == NULL ? 0 : h->since_ns);
	put(l, m->payload, m->payload_len < most ? m->payload_len : most);
	put_line(l);
}

static void
show_json(struct listing *l, const struct queue_message *m,
    enum queue_state state)
{
	struct json_writer *j = start_message_json(l->q, m);
	struct held held;

	json_add_text(j, "state", state_name(state));
	if (state == QUEUE_DELAYED)
		msgjson_add_time(j, "ready_at", m->ready_ns);
	if (state == QUEUE_IN_FLIGHT &&
	    held_look(l->q, l->path, l->group, m->seq, &held))
		held_json(j, &held);
	put_json(j);
}

static void
look_at_terminal(struct listing *l)
{
	struct winsize ws;

	if (!isatty(STDOUT_FILENO))
		return;
	(void)setlocale(LC_CTYPE, "");
	l->width = ioctl(STDOUT_FILENO, TIOCGWINSZ, &ws) == -1 ||
	    ws.ws_col == 0 ? WIDTH : ws.ws_col;
	for (size_t i = 0; i <= LAST; i++)
		put_text(l, columns[i].name);
	put_line(l);
}

int
qctl_ls(const struct options *o, int argc, char *argv[])
{
	struct listing l = { .path = argv[0], .now_ns = wall_now_ns() };
	uint64_t shown = 0, most;
	struct queue_message m;
	enum queue_state state;
	struct queue_limits limits;
	struct seqs seqs;
	struct walk w;
	int status;

	seqs_parse(&seqs, argc - 1, argv + 1);
	most = shown_at_most(o, &seqs, UINT64_MAX);
	l.q = open_queue(argv[0], QUEUE_READ);
	l.group = group_number(l.q, argv[0], o->group);
	walk_init(&w, o, l.q, argv[0], l.group, &seqs, ALL);
	for (; shown < most && walk_next(&w, &m, &state); shown++) {
		if (shown == 0 && !o->json)
			look_at_terminal(&l);
		(o->json ? show_json : show)(&l, &m, state);
	}
	flush_output();
	queue_limits(l.q, &limits);
	if (limits.paused)
		warnx("%s: the queue is paused; \"qctl set %s paused=no\" "
		    "resumes it", l.path, quote_path(l.path));
	buf_release(&l.line);
	status = walk_status(&w);
	walk_release(&w);
	seqs_release(&seqs);
	queue_close(l.q);
	return status;
}
