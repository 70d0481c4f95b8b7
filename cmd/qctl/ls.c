/*
 * ls: print a line for each message.  On a terminal the columns are aligned and
 * long lines are cut.  Elsewhere tabs separate the columns.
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

/* A line shows this many bytes of a message, or more on a wider terminal. */
#define PREVIEW_BYTES	80U
/* This width applies if the terminal does not report its own. */
#define DEFAULT_WIDTH		80U
#define DEFAULT_STATES		(UNFINISHED | QUEUE_DEAD)

static const struct {
	const char *name;
	int width;			/* Only a terminal gets padding. */
} columns[] = {
	{ "SEQ", 6 }, { "STATE", 9 }, { "AGE", 5 }, { "TRIES", 5 },
	{ "KEY", 6 }, { "CONSUMER", 14 }, { "SINCE", 5 }, { "MESSAGE", 0 },
};

#define LAST_COLUMN	(sizeof(columns) / sizeof(columns[0]) - 1)

struct listing {
	const char *path;
	struct queue *q;
	uint32_t group;
	/* The terminal's width, or 0 if none. */
	size_t width;
	struct buf line;
	size_t column;
	int64_t now_ns;
};

static void
exit_if_out_of_memory(int rc)
{
	if (rc == -1)
		err(EX_OSERR, NULL);
}

/* Return the screen width of the next character, and set *len to its bytes. */
static size_t
measure_character_width(const unsigned char *text, size_t left, size_t *len)
{
	mbstate_t state = { 0 };
	wchar_t c;
	int width = 1;

	*len = utf8_char_len(text, left);
	if (*len > 1 && mbrtowc(&c, (const char *)text, *len, &state) == *len)
		width = wcwidth(c);
	if (*len == 0)
		*len = 1;
	return width < 0 ? 1 : (size_t)width;
}

static void
print_line(struct listing *listing)
{
	size_t end = 0, used = 0, len;

	while (end < listing->line.len) {
		used += measure_character_width(listing->line.data + end,
		    listing->line.len - end, &len);
		if (listing->width != 0 && used > listing->width)
			break;
		end += len;
	}
	(void)fwrite(listing->line.data, 1, end, stdout);
	putchar('\n');
	listing->line.len = listing->column = 0;
}

static void
append_cell(struct listing *listing, const void *data, size_t len)
{
	size_t from = listing->line.len;
	int width = columns[listing->column].width;

	/*
	 * On a terminal even the last column escapes tabs, to keep its width.
	 */
	exit_if_out_of_memory(column_put_escaped(&listing->line, data, len,
	    listing->column == LAST_COLUMN && listing->width == 0));
	if (listing->column++ == LAST_COLUMN)
		return;
	if (listing->width == 0) {
		exit_if_out_of_memory(buf_put_byte(&listing->line, '\t'));
		return;
	}
	do
		exit_if_out_of_memory(buf_put_byte(&listing->line, ' '));
	while (listing->line.len - from <= (size_t)width);
}

static void
append_text_cell(struct listing *listing, const char *text)
{
	append_cell(listing, text, strlen(text));
}

static void
append_age_cell(struct listing *listing, int64_t since_ns)
{
	int64_t ns = listing->now_ns - since_ns;
	char text[24];

	append_text_cell(listing, since_ns == 0 ? "-" : num_format_duration(ns <
	    0 ? 0 : ns / NUM_NS_PER_S * NUM_NS_PER_S, text, sizeof(text)));
}

/*
 * Prefer the command that works on the message to its qpop.  May return NULL.
 */
static const struct holder *
choose_process_to_show(const struct hold_info *held)
{
	for (size_t i = 0; i < held->cnt; i++)
		if (strcmp(held->who[i].name, "qpop") != 0)
			return &held->who[i];
	return held->cnt > 0 ? &held->who[0] : NULL;
}

/* Show the process or lease that holds the message, or else when it is due. */
static void
append_holder_or_due_cell(struct listing *listing,
    const struct queue_message *message, enum queue_state state,
    const struct hold_info *held)
{
	const struct holder *process = held == NULL ? NULL :
	    choose_process_to_show(held);
	int64_t left_ns = queue_due_left(listing->q, message->ready_ns);
	char text[24];
	struct buf column = { 0 };

	if (held != NULL && held->hold.lease_left_ns >= 0)
		exit_if_out_of_memory(buf_printf(&column, "lease for %s",
		    num_format_duration(held->hold.lease_left_ns /
		    NUM_NS_PER_S * NUM_NS_PER_S, text, sizeof(text))));
	if (process != NULL)
		exit_if_out_of_memory(buf_printf(&column, "%s[%ld]",
		    process->name, (long)process->pid));
	if (state == QUEUE_DELAYED && left_ns > 0)
		exit_if_out_of_memory(buf_printf(&column, "due in %s",
		    num_format_duration(left_ns / NUM_NS_PER_S * NUM_NS_PER_S,
		    text, sizeof(text))));
	if (column.len == 0)
		exit_if_out_of_memory(buf_put_byte(&column,
		    state == QUEUE_IN_FLIGHT ? '?' : '-'));
	append_cell(listing, column.data, column.len);
	buf_release(&column);
}

static void
print_message_row(struct listing *listing, const struct queue_message *message,
    enum queue_state state)
{
	size_t limit = listing->width > PREVIEW_BYTES ? listing->width :
	    PREVIEW_BYTES;
	struct hold_info found, *held = NULL;
	char text[24];

	if (state == QUEUE_IN_FLIGHT && find_hold_info(listing->q,
	    listing->path, listing->group, message->seq, &found))
		held = &found;
	(void)snprintf(text, sizeof(text), "%" PRIu64, message->seq);
	append_text_cell(listing, text);
	append_text_cell(listing, state_name(state));
	append_age_cell(listing, message->ts_ns);
	(void)snprintf(text, sizeof(text), "%" PRIu32,
	    message->attempt - (state != QUEUE_IN_FLIGHT));
	append_text_cell(listing, text);
	append_cell(listing, message->key == NULL ? "-" : message->key,
	    message->key == NULL ? 1 : message->key_len);
	append_holder_or_due_cell(listing, message, state, held);
	append_age_cell(listing, held == NULL ? 0 : held->since_ns);
	append_cell(listing, message->payload,
	    message->payload_len < limit ? message->payload_len : limit);
	print_line(listing);
}

static void
list_message_as_json(struct listing *listing,
    const struct queue_message *message, enum queue_state state)
{
	struct json_writer *json = start_message_json(listing->q, message);
	struct hold_info held;

	json_add_text(json, "state", state_name(state));
	if (state == QUEUE_DELAYED)
		msgjson_add_time(json, "ready_at", message->ready_ns);
	if (state == QUEUE_IN_FLIGHT && find_hold_info(listing->q,
	    listing->path, listing->group, message->seq, &held))
		add_hold_to_json(json, &held);
	put_json(json);
}

static void
print_heading_on_terminal(struct listing *listing)
{
	struct winsize size;

	if (!isatty(STDOUT_FILENO))
		return;
	(void)setlocale(LC_CTYPE, "");
	listing->width = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == -1 ||
	    size.ws_col == 0 ? DEFAULT_WIDTH : size.ws_col;
	for (size_t i = 0; i <= LAST_COLUMN; i++)
		append_text_cell(listing, columns[i].name);
	print_line(listing);
}

int
qctl_ls(const struct options *options, int argc, char *argv[])
{
	struct listing listing = { .path = argv[0], .now_ns = wall_now_ns() };
	uint64_t shown = 0, limit;
	struct queue_message message;
	enum queue_state state;
	struct queue_limits limits;
	struct seqs seqs;
	struct walk walk;
	int status;

	seqs_parse(&seqs, argc - 1, argv + 1);
	limit = choose_output_limit(options, &seqs, UINT64_MAX);
	listing.q = open_queue(argv[0], QUEUE_READ);
	listing.group = find_group_or_exit(listing.q, argv[0], options->group);
	walk_init(&walk, options, listing.q, argv[0], listing.group, &seqs,
	    DEFAULT_STATES);
	for (; shown < limit && walk_next(&walk, &message, &state); shown++) {
		if (shown == 0 && !options->json)
			print_heading_on_terminal(&listing);
		(options->json ? list_message_as_json :
		    print_message_row)(&listing, &message, state);
	}
	flush_output();
	queue_limits(listing.q, &limits);
	if (limits.paused)
		warnx("%s: the queue is paused; \"qctl set %s paused=no\" "
		    "resumes it", listing.path, quote_path(listing.path));
	buf_release(&listing.line);
	status = walk_exit_status(&walk);
	walk_release(&walk);
	seqs_release(&seqs);
	queue_close(listing.q);
	return status;
}
