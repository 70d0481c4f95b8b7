/*
 * field: the part of a record that is its key or its id; see qpush(1).
 *
 * Tables come as spreadsheets and other systems save them: with a byte order
 * mark at their start, with a carriage return before each newline, and with
 * quotes around a field that holds the separator.
 */

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/exits.h"
#include "qpush.h"

/* The record without what belongs to the file rather than to it. */
static void
strip(const struct maker *m, const unsigned char **p,
    const unsigned char **end)
{
	static const unsigned char mark[] = { 0xef, 0xbb, 0xbf };

	if (m->records == 0 && (size_t)(*end - *p) >= sizeof(mark) &&
	    memcmp(*p, mark, sizeof(mark)) == 0)
		*p += sizeof(mark);
	if (m->lines && *end > *p && (*end)[-1] == '\r')
		(*end)--;
}

/* Where the quotes that begin at p close, or NULL. */
static const unsigned char *
closing(const unsigned char *p, const unsigned char *end)
{
	while ((p = memchr(p + 1, '"', (size_t)(end - p - 1))) != NULL &&
	    p + 1 < end && p[1] == '"')
		p++;
	return p;
}

/* The text between the quotes, "" as ". */
static int
unquote(struct part *part, const unsigned char *p, const unsigned char *end,
    struct failure *f)
{
	const unsigned char *quote = memchr(p, '"', (size_t)(end - p));

	part->at = p;
	part->len = (size_t)(end - p);
	if (quote == NULL)
		return 0;
	part->text.len = 0;
	for (; quote != NULL; quote = memchr(p, '"', (size_t)(end - p))) {
		if (buf_put(&part->text, p, (size_t)(quote + 1 - p)) == -1)
			return fail_errno(f, "field", errno);
		p = quote + 2;
	}
	if (buf_put(&part->text, p, (size_t)(end - p)) == -1)
		return fail_errno(f, "field", errno);
	part->at = part->text.data;
	part->len = part->text.len;
	return 0;
}

/* May a field be quoted?  Spreadsheets do it with these separators. */
static bool
quotable(unsigned char sep)
{
	return sep == ',' || sep == ';' || sep == '\t';
}

/* Tables that spreadsheets also save, but that have no lines for us. */
static int
check_table(const struct maker *m, unsigned char sep, const unsigned char *p,
    size_t len, struct failure *f)
{
	if (m->records > 0 || !m->lines || !quotable(sep) || len < 2)
		return 0;
	if ((p[0] == 0xff && p[1] == 0xfe) || (p[0] == 0xfe && p[1] == 0xff))
		return fail(f, EX_DATAERR, "record 1: the table is in UTF-16; "
		    "convert it with iconv -f UTF-16 -t UTF-8");
	if (m->unended && memchr(p, '\r', len - 1) != NULL)
		return fail(f, EX_DATAERR, "record 1: the lines of the table end "
		    "with a carriage return alone; convert it with "
		    "tr '\\r' '\\n'");
	return 0;
}

/*
 * Where the field at p ends: *stop.  *quote: where its quotes close, or NULL if
 * it has none.  Quotes with something between them and the separator are part of
 * the text, and a separator between them is, too.
 */
static int
bounds(const struct maker *m, unsigned char sep, const unsigned char *p,
    const unsigned char *end, const unsigned char **stop,
    const unsigned char **quote, struct failure *f)
{
	const unsigned char *from = p;

	*quote = NULL;
	if (p < end && *p == '"' && quotable(sep)) {
		if ((*quote = closing(p, end)) == NULL)
			return fail(f, EX_DATAERR, "record %" PRIu64 ": a "
			    "field begins with a quote that is not closed: "
			    "%.*s", m->records + 1, end - p < 30 ?
			    (int)(end - p) : 30, (const char *)p);
		from = *quote + 1;
	}
	if ((*stop = memchr(from, sep, (size_t)(end - from))) == NULL)
		*stop = end;
	if (*stop != from)
		*quote = NULL;
	return 0;
}

/* The field at p, up to its separator, *stop. */
static int
separated(const struct maker *m, unsigned char sep, const unsigned char *p,
    const unsigned char *end, const unsigned char **stop, struct part *part,
    struct failure *f)
{
	const unsigned char *quote;

	if (bounds(m, sep, p, end, stop, &quote, f) == -1)
		return -1;
	if (quote != NULL)
		return unquote(part, p + 1, quote, f);
	part->at = p;
	part->len = (size_t)(*stop - p);
	return 0;
}

/*
 * Quotes that are still open at the end of the record: the field goes on in the
 * next one, which is then no row of the table.
 */
static int
check_rest(const struct maker *m, unsigned char sep, const unsigned char *p,
    const unsigned char *end, struct failure *f)
{
	const unsigned char *quote;

	if (!quotable(sep))
		return 0;
	while (p < end && memchr(p, '"', (size_t)(end - p)) != NULL) {
		if (bounds(m, sep, p + 1, end, &p, &quote, f) == -1)
			return -1;
	}
	return 0;
}

static int
absent(const struct maker *m, const struct field *field, struct failure *f)
{
	return fail(f, EX_DATAERR, "record %" PRIu64 ": there is no field %"
	    PRIu64, m->records + 1, field->number);
}

/* As awk(1) counts fields. */
static int
between_blanks(const struct maker *m, const struct field *field,
    const unsigned char *p, const unsigned char *end, struct part *part,
    struct failure *f)
{
	for (uint64_t n = 1;; n++) {
		while (p < end && (*p == ' ' || *p == '\t'))
			p++;
		if (p == end)
			return absent(m, field, f);
		part->at = p;
		while (p < end && *p != ' ' && *p != '\t')
			p++;
		if (n == field->number) {
			part->len = (size_t)(p - part->at);
			return 0;
		}
	}
}

int
field_take(const struct maker *m, const struct field *field, const void *data,
    size_t len, struct part *part, struct failure *f)
{
	const unsigned char *p = data, *end = p + len, *stop = end;

	strip(m, &p, &end);
	if (field->blanks)
		return between_blanks(m, field, p, end, part, f);
	if (check_table(m, field->sep, data, len, f) == -1)
		return -1;
	for (uint64_t n = 1;; n++) {
		if (separated(m, field->sep, p, end, &stop, part, f) == -1)
			return -1;
		if (n == field->number)
			return check_rest(m, field->sep, stop, end, f);
		if (stop == end)
			return absent(m, field, f);
		p = stop + 1;
	}
}

int
field_split(const struct maker *m, const void *data, size_t len,
    struct part *part, size_t *rest, struct failure *f)
{
	const struct options *o = m->o;
	const unsigned char *p = data, *end = p + len, *stop = end;

	*rest = 0;
	if (o->key_delim_len == 1 && check_table(m,
	    (unsigned char)*o->key_delim, data, len, f) == -1)
		return -1;
	if (memmem(data, len, o->key_delim, o->key_delim_len) == NULL)
		return 0;
	strip(m, &p, &end);
	end = (const unsigned char *)data + len;
	if (o->key_delim_len == 1) {
		if (separated(m, (unsigned char)*o->key_delim, p, end, &stop,
		    part, f) == -1)
			return -1;
	} else {
		stop = memmem(p, (size_t)(end - p), o->key_delim,
		    o->key_delim_len);
		part->at = p;
		part->len = (size_t)(stop - p);
	}
	if (stop == end)		/* it is only between quotes */
		return 0;
	*rest = (size_t)(stop - (const unsigned char *)data) +
	    o->key_delim_len;
	return 1;
}
