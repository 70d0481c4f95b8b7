/* hist: detect the format of a history and call its reader. */

#include "hist.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

#define PEEK		(64U << 10)	/* bytes that decide the format */

static const char *const names[] = {
	[HIST_AUTO] = "auto", [HIST_EDN] = "edn", [HIST_LOG] = "log",
	[HIST_TXT] = "txt", [HIST_JSON] = "json", [HIST_TSV] = "tsv",
};

const char *
hist_format_name(enum hist_format format)
{
	return names[format];
}

int
hist_format_parse(const char *name, enum hist_format *format)
{
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(name, names[i]) == 0) {
			*format = (enum hist_format)i;
			return 0;
		}
	errno = EINVAL;
	return -1;
}

/* --- the format ---------------------------------------------------------- */

static bool
is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* A time and a tab, and behind it another or a dash. */
static bool
looks_tsv(const char *p, size_t len)
{
	const char *tab = memchr(p, '\t', len);
	int64_t ns;

	return tab != NULL && (size_t)(tab - p) + 1 < len &&
	    (tab[1] == '-' || (tab[1] >= '0' && tab[1] <= '9')) &&
	    hist_time(p, (size_t)(tab - p), &ns) == 0;
}

/* p is at { or [ of the first form: JSON has a string or nothing behind {. */
static enum hist_format
looks_nested(const char *p, const char *e)
{
	bool map = false;

	for (; p < e; p++) {
		if (*p == '{')
			map = true;
		else if (*p == '"')
			return map ? HIST_JSON : HIST_AUTO;
		else if (*p != '\0' && strchr(":#;(}]", *p) != NULL)
			return HIST_EDN;
		else if (*p != '[' && *p != ',' && !is_space(*p))
			return HIST_AUTO;
	}
	return HIST_EDN;
}

/* A # begins an EDN tag when a symbol and a bracket follow at once. */
static bool
looks_tag(const char *p, const char *e)
{
	for (p++; p < e && !is_space(*p); p++)
		if (strchr("{[(", *p) != NULL && *p != '\0')
			return true;
	return p < e && p[-1] != '#' && memchr(p, '{', (size_t)(e - p)) != NULL
	    && looks_nested(p, e) == HIST_EDN;
}

/*
 * Only the first line may tell, but for log text, which can begin with anything,
 * and interval lines, which may have a title.
 */
static enum hist_format
detect(const char *p, const char *e)
{
	bool header = hist_tsv_title(p, (size_t)(e - p));
	bool txt = true, title = false;

	while (p < e) {
		const char *nl = memchr(p, '\n', (size_t)(e - p));
		const char *q = p, *end = nl == NULL ? e : nl;
		size_t at;

		p = nl == NULL ? e : nl + 1;
		while (q < end && is_space(*q))
			q++;
		if (q == end)
			continue;
		if (txt && (*q == '{' || *q == '['))
			return looks_nested(q, e);
		if (txt && (*q == '(' || *q == ';'))
			return HIST_EDN;
		if (txt && *q == '#') {
			if (looks_tag(q, e))
				return HIST_EDN;
			continue;	/* a comment of interval lines */
		}
		if ((txt || title) && looks_tsv(q, (size_t)(end - q)))
			return HIST_TSV;
		if (hist_text_match(q, (size_t)(end - q), &at))
			return at == 0 ? HIST_TXT : HIST_LOG;
		title = txt;
		txt = false;
	}
	return header ? HIST_TSV : HIST_AUTO;
}

/* --- all of it ----------------------------------------------------------- */

static int
read_all(struct hist_reader *r)
{
	struct hist_src *s = &r->src;
	enum hist_format format = r->conf->format;

	if (hist_fill(r, PEEK) == -1)
		return -1;
	if (s->len >= 2 && (memcmp(s->data, "\xff\xfe", 2) == 0 ||
	    memcmp(s->data, "\xfe\xff", 2) == 0 ||
	    (s->data[0] == '\0') != (s->data[1] == '\0')))
		return hist_bad(r, 1, "this is UTF-16; convert it to UTF-8 with "
		    "iconv -f UTF-16 -t UTF-8");
	if (s->len >= 3 && memcmp(s->data, "\xef\xbb\xbf", 3) == 0)
		s->pos = 3;
	if (format == HIST_AUTO) {
		format = detect(s->data + s->pos, s->data + s->len);
		r->note->format = format;
		for (size_t i = s->pos; format == HIST_AUTO; i++) {
			if (i == s->len)
				return 0;	/* blank: no operations */
			s->line += s->data[i] == '\n';
			if (!is_space(s->data[i]))
				return hist_bad(r, s->line, "not a history in "
				    "any known format%s", hist_text_cause(
				    s->data + i, s->len - i));
		}
	}
	r->note->format = format;
	if (format != HIST_EDN && format != HIST_JSON && s->eof &&
	    s->len > 0 && memchr(s->data, '\n', s->len) == NULL &&
	    memchr(s->data, '\r', s->len - 1) != NULL)
		return hist_bad(r, 1, "lines end with CR alone; convert them "
		    "with tr '\\r' '\\n'");
	switch (format) {
	case HIST_AUTO:
		break;
	case HIST_EDN:
		return hist_edn_read(r);
	case HIST_LOG:
		return hist_text_read(r, false);
	case HIST_TXT:
		return hist_text_read(r, true);
	case HIST_JSON:
		return hist_json_read(r);
	case HIST_TSV:
		return hist_tsv_read(r);
	}
	return 0;
}

int
hist_read(int fd, const struct hist_conf *conf, struct op_history *h,
    struct hist_note *note)
{
	struct hist_reader r = { .conf = conf, .h = h, .note = note };
	int rc = -1, saved;

	*note = (struct hist_note){ .format = conf->format };
	*h = (struct op_history){ 0 };
	r.src.fd = fd;
	r.src.line = 1;
	r.v = h->values = op_values_open();
	if (h->values == NULL)
		return -1;
	rc = read_all(&r);
	if (rc == 0)
		rc = hist_finish(&r);
	saved = errno;
	free(r.src.data);
	op_numbers_release(&r.procs);
	free(r.seats);
	free(r.times.at);
	free(r.stack);
	buf_release(&r.scratch);
	if (rc == -1)
		op_history_release(h);
	errno = saved;
	return rc;
}

int
hist_value(struct op_history *h, enum hist_format format, const char *text,
    uint32_t *id)
{
	struct hist_note note = { 0 };
	struct hist_conf conf = { 0 };
	struct hist_reader r = { .conf = &conf, .h = h, .note = &note,
	    .v = h->values };
	char *copy = strdup(text);	/* escapes are undone in place */
	size_t len = strlen(text);
	const char *p = copy;
	int rc;

	if (copy == NULL)
		return -1;
	if (format == HIST_TSV) {
		rc = hist_tsv_value(&r, 1, copy, len, id);
	} else if (format == HIST_JSON) {
		rc = hist_json_value(&r, copy, len, id);
	} else {
		rc = hist_edn_value(&r, &p, copy + len, 1, id);
		if (rc == 0 && p != copy + len)
			rc = hist_bad(&r, 1, "more than one value");
	}
	free(copy);
	free(r.stack);
	buf_release(&r.scratch);
	return rc;
}
