/*
 * faults: read the log of partsim, and convert its times to those of a
 * history.
 *
 * The first comment of the log says when the net began, both on the monotonic
 * clock and since the epoch.  The history uses the one that is nearer.
 */

#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "lib/json.h"
#include "faults.h"

struct log {
	struct faults *faults;
	size_t cap;
	int64_t clock, wall;		/* when the net began; -1: not said */
};

static int64_t
time_after(const char *text, const char *word)
{
	const char *p = strstr(text, word);
	int64_t ns;

	if (p == NULL)
		return -1;
	p += strlen(word);
	return hist_time(p, strcspn(p, " "), &ns) == -1 ? -1 : ns;
}

static void
take(struct log *l, int64_t at, const char *text)
{
	struct faults *f = l->faults;

	if (strncmp(text, "partsim ", 8) == 0) {
		l->clock = time_after(text, "clock=");
		l->wall = time_after(text, "wall=");
	}
	if (!spans_add_verb(&f->spans, at, text))
		return;
	if (f->cnt == l->cap) {
		l->cap = l->cap * 2 + 16;
		f->f = reallocarray(f->f, l->cap, sizeof(*f->f));
		if (f->f == NULL)
			err(EX_OSERR, NULL);
	}
	f->f[f->cnt] = (struct fault_event){ at, strdup(text) };
	if (f->f[f->cnt++].text == NULL)
		err(EX_OSERR, NULL);
}

static bool
read_json_line(struct log *l, const char *line)
{
	struct json_value event, time, text;
	struct buf decoded = { 0 };
	const char *why;
	int64_t at;

	if (json_parse(line, strlen(line), &event, &why) == -1)
		return false;
	time = json_find_member(&event, "t");
	text = json_find_member(&event, "text");
	if (!json_is_set(&time) || !json_is_set(&text) ||
	    hist_time(time.text, time.len, &at) == -1)
		return false;
	if (json_to_text(&text, &decoded) == NULL)
		err(EX_OSERR, NULL);
	take(l, at, (const char *)decoded.data);
	buf_release(&decoded);
	return true;
}

/* "at 3.201 cut n1 n3 # conns=2", "# at ..." or the same as JSON. */
static bool
read_line(struct log *l, char *line)
{
	int64_t at;
	size_t len;
	bool comment;

	if (*line == '{')
		return read_json_line(l, line);
	comment = *line == '#';
	if (comment)
		line += 1 + strspn(line + 1, " ");
	if (strncmp(line, "at ", 3) != 0)
		return comment || *line == '\0';
	line += 3;
	len = strcspn(line, " ");
	if (hist_time(line, len, &at) == -1 || line[len] == '\0')
		return false;
	line += len + 1;
	line[strcspn(line, "#")] = '\0';
	for (len = strlen(line); len > 0 && line[len - 1] == ' '; len--)
		line[len - 1] = '\0';
	take(l, at, line);
	return true;
}

static int64_t
distance(int64_t a, int64_t b)
{
	return a < 0 ? INT64_MAX : a < b ? b - a : a - b;
}

void
faults_read(const char *path, const struct op_history *h,
    struct faults *faults)
{
	struct log l = { .faults = faults, .clock = -1,
	    .wall = -1 };
	char *line = NULL;
	size_t cap = 0, number = 0;
	int64_t start;
	ssize_t len;
	FILE *f;

	if (h->cnt == 0)
		return;
	if (!h->timed)
		errx(EX_USAGE, "--faults: this history has no times; record "
		    "intervals");
	f = fopen(path, "re");
	if (f == NULL)
		err(exit_status(errno), "%s", path);
	while ((len = getline(&line, &cap, f)) != -1) {
		number++;
		if (len > 0 && line[len - 1] == '\n')
			line[len - 1] = '\0';
		if (!read_line(&l, line))
			errx(EX_DATAERR, "%s: line %zu: not a line of "
			    "partsim's log", path, number);
	}
	if (!feof(f))
		err(EX_IOERR, "%s", path);
	free(line);
	(void)fclose(f);
	start = distance(l.clock, h->ops[0].call) <
	    distance(l.wall, h->ops[0].call) ? l.clock : l.wall;
	if (start < 0)
		errx(EX_DATAERR, "%s: does not say when the net began: no "
		    "\"clock=\" in its first line", path);
	for (size_t i = 0; i < faults->cnt; i++)
		faults->f[i].at += start;
	spans_finish(&faults->spans, start);
	faults->known = true;
}

void
faults_release(struct faults *faults)
{
	for (size_t i = 0; i < faults->cnt; i++)
		free(faults->f[i].text);
	free(faults->f);
	spans_release(&faults->spans);
	*faults = (struct faults){ 0 };
}
