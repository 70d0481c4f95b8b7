/* header: match the column names of -F and -I against the cells of a row. */

#include "header.h"

#include <ctype.h>
#include <locale.h>
#include <string.h>
#include <wctype.h>

#include "lib/base/utf8.h"
#include "lib/field/cell.h"

enum likeness { DIFFERENT, SAME_BUT_CASE, SAME };

struct match {
	enum likeness best;
	size_t count;		/* The number of cells that match this well. */
};

/*
 * Convert to upper case in a fixed locale, so that the user's locale cannot
 * change which column is found.
 */
static wint_t
fold_case(wint_t character)
{
	static locale_t unicode;

	if (character < 0x80)
		return (wint_t)toupper((int)character);
	if (unicode == (locale_t)0)
		unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
	if (unicode == (locale_t)0)
		return character;
	return towupper_l(character, unicode);
}

/* Remove the first character from the cell, and return it. */
static wint_t
take_character(struct cell *cell)
{
	size_t size = utf8_char_len(cell->text, cell->len);
	wint_t character = cell->text[0];

	if (size > 1)
		character &= 0x7fU >> size;
	else
		size = 1;
	for (size_t i = 1; i < size; i++)
		character = character << 6 | (cell->text[i] & 0x3fU);
	cell->text += size;
	cell->len -= size;
	return character;
}

static enum likeness
compare_name(struct cell cell, const char *name)
{
	struct cell wanted = { .text = (const unsigned char *)name,
	    .len = strlen(name) };
	enum likeness likeness = SAME;

	cell_trim(&wanted);
	while (cell.len > 0 && wanted.len > 0) {
		wint_t found = take_character(&cell);
		wint_t expected = take_character(&wanted);

		if (found == expected)
			continue;
		if (fold_case(found) != fold_case(expected))
			return DIFFERENT;
		likeness = SAME_BUT_CASE;
	}
	if (cell.len > 0 || wanted.len > 0)
		return DIFFERENT;
	return likeness;
}

static void
match_cell_against_names(struct header *header, struct cell cell,
    const char *const names[HEADER_NAMES], struct match matches[HEADER_NAMES])
{
	header->width++;
	cell_trim(&cell);
	if (cell.len == 0)
		return;
	header->filled++;
	for (size_t i = 0; i < HEADER_NAMES; i++) {
		enum likeness likeness;

		if (names[i] == NULL)
			continue;
		likeness = compare_name(cell, names[i]);
		if (likeness > matches[i].best) {
			matches[i] = (struct match){ likeness, 1 };
			header->columns[i] = header->width;
		} else if (likeness == matches[i].best) {
			matches[i].count++;
		}
	}
}

int
header_find_columns(struct header *header, const unsigned char *row, size_t len,
    unsigned char separator, const char *const names[HEADER_NAMES])
{
	struct match matches[HEADER_NAMES] = { 0 };
	const unsigned char *end = row + len;
	struct buf scratch = { 0 };
	struct cell cell;

	*header = (struct header){ .separator = separator };
	while (cell_read(&cell, row, end, separator)) {
		if (cell_unquote(&cell, &scratch) == -1) {
			buf_release(&scratch);
			return -1;
		}
		match_cell_against_names(header, cell, names, matches);
		if (cell.stop == end)
			break;
		row = cell.stop + 1;
	}
	buf_release(&scratch);
	for (size_t i = 0; i < HEADER_NAMES; i++) {
		if (names[i] == NULL)
			continue;
		if (matches[i].best == DIFFERENT)
			header->missing = names[i];
		else if (matches[i].count > 1)
			header->repeated = names[i];
	}
	return 0;
}
