/* hist: detect the format of a history and call its reader. */

#include "hist.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

/* At least this many bytes are read to detect the format. */
#define DETECT_LEN		(64U << 10)

static const char *const format_names[] = {
	[HIST_AUTO] = "auto", [HIST_EDN] = "edn", [HIST_LOG] = "log",
	[HIST_TXT] = "txt", [HIST_JSON] = "json", [HIST_TSV] = "tsv",
};

const char *
hist_format_name(enum hist_format format)
{
	return format_names[format];
}

int
hist_format_parse(const char *name, enum hist_format *format)
{
	for (size_t i = 0; i < sizeof(format_names) / sizeof(format_names[0]);
	    i++)
		if (strcmp(name, format_names[i]) == 0) {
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

/* Does the line begin with a time, a tab, and then a digit or a dash? */
static bool
looks_like_tsv(const char *p, size_t len)
{
	const char *tab = memchr(p, '\t', len);
	int64_t ns;

	return tab != NULL && (size_t)(tab - p) + 1 < len &&
	    (tab[1] == '-' || (tab[1] >= '0' && tab[1] <= '9')) &&
	    hist_parse_time(p, (size_t)(tab - p), &ns) == 0;
}

/*
 * Distinguish JSON from EDN by the first token after the opening brackets: in
 * JSON it is a quoted key.  Return HIST_AUTO if the text is neither.
 */
static enum hist_format
detect_json_or_edn(const char *p, const char *end)
{
	bool is_in_map = false;

	for (; p < end; p++) {
		if (*p == '{')
			is_in_map = true;
		else if (*p == '"')
			return is_in_map ? HIST_JSON : HIST_AUTO;
		else if (*p != '\0' && strchr(":#;(}]", *p) != NULL)
			return HIST_EDN;
		else if (*p != '[' && *p != ',' && !is_space(*p))
			return HIST_AUTO;
	}
	return HIST_EDN;
}

/* Does the # at p begin an EDN tag before a record, and not a TSV comment? */
static bool
looks_like_edn_tag(const char *p, const char *end)
{
	for (p++; p < end && !is_space(*p); p++)
		if (strchr("{[(", *p) != NULL && *p != '\0')
			return true;
	return p < end && p[-1] != '#' &&
	    memchr(p, '{', (size_t)(end - p)) != NULL &&
	    detect_json_or_edn(p, end) == HIST_EDN;
}

/*
 * Return the format of the text, or HIST_AUTO if it is unknown.  The first line
 * usually decides.  But a log can begin with any lines, and TSV with a header.
 */
static enum hist_format
detect_format(const char *p, const char *end)
{
	bool has_header = hist_is_tsv_header(p, (size_t)(end - p));
	bool is_first_line = true, is_second_line = false;

	while (p < end) {
		const char *newline = memchr(p, '\n', (size_t)(end - p));
		const char *start = p,
		    *line_end = newline == NULL ? end : newline;
		size_t at;

		p = newline == NULL ? end : newline + 1;
		while (start < line_end && is_space(*start))
			start++;
		if (start == line_end)
			continue;
		if (is_first_line && (*start == '{' || *start == '['))
			return detect_json_or_edn(start, end);
		if (is_first_line && (*start == '(' || *start == ';'))
			return HIST_EDN;
		if (is_first_line && *start == '#') {
			if (looks_like_edn_tag(start, end))
				return HIST_EDN;
			continue;	/* This is a TSV comment. */
		}
		if ((is_first_line || is_second_line) &&
		    looks_like_tsv(start, (size_t)(line_end - start)))
			return HIST_TSV;
		if (hist_is_event_line(start, (size_t)(line_end - start), &at))
			return at == 0 ? HIST_TXT : HIST_LOG;
		is_second_line = is_first_line;
		is_first_line = false;
	}
	return has_header ? HIST_TSV : HIST_AUTO;
}

/* --- reading ------------------------------------------------------------- */

static int
detect_format_and_read(struct hist_reader *reader)
{
	struct hist_src *src = &reader->src;
	enum hist_format format = reader->conf->format;

	if (hist_fill_buffer(reader, DETECT_LEN) == -1)
		return -1;
	/* UTF-16 begins with a byte order mark, or has a NUL in each pair. */
	if (src->len >= 2 && (memcmp(src->data, "\xff\xfe", 2) == 0 ||
	    memcmp(src->data, "\xfe\xff", 2) == 0 ||
	    (src->data[0] == '\0') != (src->data[1] == '\0')))
		return hist_refuse(reader, 1,
		    "this is UTF-16; convert it to UTF-8 with "
		    "iconv -f UTF-16 -t UTF-8");
	/* Skip the byte order mark of UTF-8. */
	if (src->len >= 3 && memcmp(src->data, "\xef\xbb\xbf", 3) == 0)
		src->pos = 3;
	if (format == HIST_AUTO) {
		format =
		    detect_format(src->data + src->pos, src->data + src->len);
		reader->note->format = format;
		for (size_t i = src->pos; format == HIST_AUTO; i++) {
			if (i == src->len)
				return 0;	/* The input is blank. */
			src->line += src->data[i] == '\n';
			if (!is_space(src->data[i]))
				return hist_refuse(reader, src->line,
				    "not a history in any known format%s",
				    hist_explain_unknown_format( src->data + i,
				    src->len - i));
		}
	}
	reader->note->format = format;
	if (format != HIST_EDN && format != HIST_JSON && src->eof &&
	    src->len > 0 && memchr(src->data, '\n', src->len) == NULL &&
	    memchr(src->data, '\r', src->len - 1) != NULL)
		return hist_refuse(reader, 1,
		    "lines end with CR alone; convert them "
		    "with tr '\\r' '\\n'");
	switch (format) {
	case HIST_AUTO:
		break;
	case HIST_EDN:
		return hist_edn_read(reader);
	case HIST_LOG:
		return hist_read_jepsen_text(reader, false);
	case HIST_TXT:
		return hist_read_jepsen_text(reader, true);
	case HIST_JSON:
		return hist_json_read(reader);
	case HIST_TSV:
		return hist_tsv_read(reader);
	}
	return 0;
}

int
hist_read(int fd, const struct hist_conf *conf, struct op_history *history,
    struct hist_note *note)
{
	struct hist_reader reader =
	    { .conf = conf, .history = history, .note = note };
	int rc = -1, saved_errno;

	*note = (struct hist_note){ .format = conf->format };
	*history = (struct op_history){ 0 };
	reader.src.fd = fd;
	reader.src.line = 1;
	reader.values = history->values = op_values_open();
	if (history->values == NULL)
		return -1;
	rc = detect_format_and_read(&reader);
	if (rc == 0)
		rc = hist_finish_history(&reader);
	saved_errno = errno;
	free(reader.src.data);
	op_numbers_release(&reader.procs);
	free(reader.processes);
	free(reader.timestamps.times);
	free(reader.stack);
	buf_release(&reader.scratch);
	if (rc == -1)
		op_history_release(history);
	errno = saved_errno;
	return rc;
}

int
hist_parse_value(struct op_history *history, enum hist_format format,
    const char *text, uint32_t *id)
{
	struct hist_note note = { 0 };
	struct hist_conf conf = { 0 };
	struct hist_reader reader = { .conf = &conf, .history = history,
	    .note = &note, .values = history->values };
	/* The TSV parser removes escapes in place, so it needs a copy. */
	char *copy = strdup(text);
	size_t len = strlen(text);
	const char *p = copy;
	int rc;

	if (copy == NULL)
		return -1;
	if (format == HIST_TSV) {
		rc = hist_parse_tsv_value(&reader, 1, copy, len, id);
	} else if (format == HIST_JSON) {
		rc = hist_parse_json_value(&reader, copy, len, id);
	} else {
		rc = hist_parse_edn_value(&reader, &p, copy + len, 1, id);
		if (rc == 0 && p != copy + len)
			rc = hist_refuse(&reader, 1, "more than one value");
	}
	free(copy);
	free(reader.stack);
	buf_release(&reader.scratch);
	return rc;
}
