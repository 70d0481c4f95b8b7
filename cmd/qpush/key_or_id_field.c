/*
 * key_or_id_field: extract a key or an id from a record, by field number or
 * delimiter.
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

/* Leave out the file's byte order mark and the line's carriage return. */
static void
strip_bom_and_cr(const struct maker *maker, const unsigned char **start,
    const unsigned char **end)
{
	if (maker->records == 0)
		*start += cell_measure_bom(*start, (size_t)(*end - *start));
	if (maker->lines && *end > *start && (*end)[-1] == '\r')
		(*end)--;
}

int
field_from_cell(struct cell *cell, struct field_value *value,
    struct failure *failure)
{
	if (cell_unquote(cell, &value->text) == -1)
		return fail_errno(failure, "cannot extract the field", errno);
	value->at = cell->text;
	value->len = cell->len;
	return 0;
}

/*
 * Refuse a table that cannot be split into lines: one in UTF-16, or one whose
 * lines end with a carriage return alone.
 */
static int
check_table_encoding(const struct maker *maker, unsigned char sep,
    const unsigned char *start, size_t len, struct failure *failure)
{
	if (maker->records > 0 || !maker->lines ||
	    !field_sep_allows_quotes(sep) || len < 2)
		return 0;
	if ((start[0] == 0xff && start[1] == 0xfe) ||
	    (start[0] == 0xfe && start[1] == 0xff))
		return fail(failure, EX_DATAERR, "record 1: the table is in "
		    "UTF-16; convert it with iconv -f UTF-16 -t UTF-8");
	if (maker->lacks_delimiter && memchr(start, '\r', len - 1) != NULL)
		return fail(failure, EX_DATAERR,
		    "record 1: the lines of the table end with a carriage "
		    "return alone; convert it with tr '\\r' '\\n'");
	return 0;
}

/*
 * Fail if picking a field ran out of memory or met an unclosed quote.  The
 * caller handles FIELD_MISSING.
 */
static int
fail_on_extraction_error(const struct maker *maker, enum field_result result,
    const struct field_value *value, struct failure *failure)
{
	if (result == FIELD_NO_MEMORY)
		return fail_errno(failure, "cannot extract the field", ENOMEM);
	if (result != FIELD_OPEN_QUOTE)
		return 0;
	return fail_bad_record(failure, maker,
	    "a field begins with a quote that is not closed: %.*s",
	    (int)MIN(value->len, SAMPLE_MAX), (const char *)value->at);
}

int
field_extract(const struct maker *maker, const struct field *field,
    const void *data, size_t len, struct field_value *value,
    struct failure *failure)
{
	const unsigned char *start = data, *end = start + len;
	enum field_result result;

	strip_bom_and_cr(maker, &start, &end);
	if (check_table_encoding(maker, field->sep, data, len, failure) == -1)
		return -1;
	result = field_pick_by_number(field, start, end, value);
	if (result == FIELD_MISSING)
		return fail_bad_record(failure, maker,
		    "there is no field %" PRIu64, field->number);
	return fail_on_extraction_error(maker, result, value, failure);
}

int
field_split_key(const struct maker *maker, const void *data, size_t len,
    struct field_value *value, size_t *payload_at, struct failure *failure)
{
	const struct options *options = maker->options;
	const unsigned char *start = data, *end = start + len, *stop = end;

	*payload_at = 0;
	if (options->key_delim_len == 1 && check_table_encoding(maker,
	    (unsigned char)*options->key_delim, data, len, failure) == -1)
		return -1;
	if (memmem(data, len, options->key_delim,
	    options->key_delim_len) == NULL)
		return 0;
	strip_bom_and_cr(maker, &start, &end);
	end = (const unsigned char *)data + len;
	if (options->key_delim_len == 1) {
		enum field_result result =
		    field_pick_first((unsigned char)*options->key_delim, start,
		    end, &stop, value);

		if (fail_on_extraction_error(maker, result, value,
		    failure) == -1)
			return -1;
	} else {
		stop = memmem(start, (size_t)(end - start), options->key_delim,
		    options->key_delim_len);
		value->at = start;
		value->len = (size_t)(stop - start);
	}
	if (stop == end)	/* The delimiter occurs only inside quotes. */
		return 0;
	*payload_at = (size_t)(stop - (const unsigned char *)data) +
	    options->key_delim_len;
	return 1;
}
