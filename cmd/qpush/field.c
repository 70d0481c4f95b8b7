/*
 * field: the part of a record that is its key or its id; see qpush(1).
 *
 * Tables come as spreadsheets and other systems save them: with a byte order
 * mark at their start, with a carriage return before each newline, and with
 * quotes around a field that holds the separator.
 */

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "qpush.h"
#include "lib/base/exits.h"

#define SAMPLE_MAX	30U

/* The record without what belongs to the file rather than to it. */
static void
strip(const struct maker *m, const unsigned char **p,
    const unsigned char **end)
{
	if (m->records == 0)
		*p += cell_measure_mark(*p, (size_t)(*end - *p));
	if (m->lines && *end > *p && (*end)[-1] == '\r')
		(*end)--;
}

int
field_from_cell(struct cell *cell, struct field_value *part, struct failure *f)
{
	if (cell_unquote(cell, &part->text) == -1)
		return fail_errno(f, "cannot extract the field", errno);
	part->at = cell->text;
	part->len = cell->len;
	return 0;
}

/* Tables that spreadsheets also save, but that have no lines for us. */
static int
check_table(const struct maker *m, unsigned char sep, const unsigned char *p,
    size_t len, struct failure *f)
{
	if (m->records > 0 || !m->lines || !field_is_quotable(sep) || len < 2)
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

/* Turn any result but FIELD_MISSING into 0, or into -1 and a failure. */
static int
check_picked(const struct maker *m, enum field_result result,
    const struct field_value *value, struct failure *f)
{
	if (result == FIELD_NO_MEMORY)
		return fail_errno(f, "cannot extract the field", ENOMEM);
	if (result != FIELD_OPEN_QUOTE)
		return 0;
	return fail_record(f, m, "a field begins with a quote that is not "
	    "closed: %.*s", (int)MIN(value->len, SAMPLE_MAX),
	    (const char *)value->at);
}

int
field_take(const struct maker *m, const struct field *field, const void *data,
    size_t len, struct field_value *part, struct failure *f)
{
	const unsigned char *p = data, *end = p + len;
	enum field_result result;

	strip(m, &p, &end);
	if (check_table(m, field->sep, data, len, f) == -1)
		return -1;
	result = field_pick_number(field, p, end, part);
	if (result == FIELD_MISSING)
		return fail_record(f, m, "there is no field %" PRIu64,
		    field->number);
	return check_picked(m, result, part, f);
}

int
field_split(const struct maker *m, const void *data, size_t len,
    struct field_value *part, size_t *rest, struct failure *f)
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
		enum field_result result = field_pick_first(
		    (unsigned char)*o->key_delim, p, end, &stop, part);

		if (check_picked(m, result, part, f) == -1)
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
