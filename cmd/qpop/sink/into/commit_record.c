/* commit_record: track, encode and parse what the file of --into contains. */

#include "commit_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

#define FORMAT_VERSION	1U
#define CRC_LINE	"crc %08" PRIx32 "\n"
#define CRC_LINE_LEN	13U
#define SEQ_MAX		(UINT64_MAX - 1)

void
commit_record_release(struct commit_record *record)
{
	free(record->ranges);
	*record = (struct commit_record){ .ranges = NULL };
}

/* --- the messages --------------------------------------------------------- */

static bool
ends_before(const struct committed_range *range, uint64_t epoch, uint64_t seq)
{
	if (range->epoch != epoch)
		return range->epoch < epoch;
	return range->last < seq;
}

static size_t
count_ranges_before(const struct commit_record *record, uint64_t epoch,
    uint64_t seq)
{
	size_t low = 0, high = record->ranges_cnt;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (ends_before(&record->ranges[middle], epoch, seq))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool
is_in_range(const struct commit_record *record, size_t at, uint32_t epoch,
    uint64_t seq)
{
	return at < record->ranges_cnt && record->ranges[at].epoch == epoch &&
	    record->ranges[at].first <= seq;
}

bool
commit_record_has_message(const struct commit_record *record, uint32_t epoch,
    uint64_t seq)
{
	size_t at = count_ranges_before(record, epoch, seq);

	return is_in_range(record, at, epoch, seq);
}

static int
insert_range(struct commit_record *record, size_t at,
    struct committed_range range)
{
	if (array_room(&record->ranges, record->ranges_cnt, &record->ranges_cap,
	    sizeof(range)) == -1)
		return -1;
	memmove(&record->ranges[at + 1], &record->ranges[at],
	    (record->ranges_cnt - at) * sizeof(range));
	record->ranges[at] = range;
	record->ranges_cnt++;
	return 0;
}

int
commit_record_add(struct commit_record *record, uint32_t epoch, uint64_t seq)
{
	size_t at = count_ranges_before(record, epoch, seq);
	struct committed_range single = { epoch, seq, seq };

	if (is_in_range(record, at, epoch, seq))
		return 0;
	if (at == 0 || record->ranges[at - 1].epoch != epoch ||
	    record->ranges[at - 1].last + 1 != seq)
		return insert_range(record, at, single);
	record->ranges[at - 1].last = seq;
	return 0;
}

/* --- the text ------------------------------------------------------------- */

static int
fail_with(int errnum)
{
	errno = errnum;
	return -1;
}

int
commit_record_encode(const struct commit_record *record, struct buf *text)
{
	if (buf_printf(text, "qpop-into %u\nqueue %s\ngroup %s\nclosed %d\n"
	    "length %" PRIu64 "\ncontent %" PRIu32 "\nmodified %" PRIu64 "\n",
	    FORMAT_VERSION, record->queue_id, record->group, record->closed,
	    record->length, record->content_crc, record->modified_ns) == -1)
		return -1;
	for (size_t i = 0; i < record->ranges_cnt; i++) {
		const struct committed_range *range = &record->ranges[i];

		if (buf_printf(text, "messages %" PRIu64 " %" PRIu64 " %" PRIu64
		    "\n", range->epoch, range->first, range->last) == -1)
			return -1;
	}
	if (text->len + CRC_LINE_LEN > COMMIT_RECORD_TEXT_MAX)
		return fail_with(EFBIG);
	return buf_printf(text, CRC_LINE, crc32c(text->data, text->len));
}

/* Consume the line "name value", and return the value; or return NULL. */
static char *
read_value(char **rest, const char *name)
{
	char *line = strsep(rest, "\n");
	const char *found = strsep(&line, " ");

	if (*rest == NULL || found == NULL || strcmp(found, name) != 0)
		return NULL;
	return line;
}

static bool
parse_number(const char *word, uint64_t max, uint64_t *number)
{
	return word != NULL && num_u64(word, 0, max, number) == 0;
}

static bool
read_number(char **rest, const char *name, uint64_t max, uint64_t *number)
{
	return parse_number(read_value(rest, name), max, number);
}

static bool
read_text(char **rest, const char *name, char *text, size_t size)
{
	const char *value = read_value(rest, name);

	return value != NULL && strlcpy(text, value, size) < size;
}

static int
read_range(struct commit_record *record, char **rest)
{
	char *words = read_value(rest, "messages");
	size_t cnt = record->ranges_cnt;
	struct committed_range range;

	if (!parse_number(strsep(&words, " "), UINT32_MAX, &range.epoch) ||
	    !parse_number(strsep(&words, " "), SEQ_MAX, &range.first) ||
	    !parse_number(words, SEQ_MAX, &range.last) ||
	    range.last < range.first ||
	    count_ranges_before(record, range.epoch, range.first) != cnt)
		return fail_with(EBADMSG);
	return insert_range(record, cnt, range);
}

static int
parse_record_lines(struct commit_record *record, char *rest)
{
	uint64_t version, closed, content_crc;

	if (!read_number(&rest, "qpop-into", UINT32_MAX, &version))
		return fail_with(EBADMSG);
	if (version != FORMAT_VERSION)
		return fail_with(EPROTONOSUPPORT);
	if (!read_text(&rest, "queue", record->queue_id, QUEUE_ID_MAX) ||
	    !read_text(&rest, "group", record->group, sizeof(record->group)) ||
	    !read_number(&rest, "closed", 1, &closed) ||
	    !read_number(&rest, "length", INT64_MAX, &record->length) ||
	    !read_number(&rest, "content", UINT32_MAX, &content_crc) ||
	    !read_number(&rest, "modified", UINT64_MAX, &record->modified_ns))
		return fail_with(EBADMSG);
	record->closed = closed == 1;
	record->content_crc = (uint32_t)content_crc;
	while (rest != NULL && *rest != '\0')
		if (read_range(record, &rest) == -1)
			return -1;
	return 0;
}

int
commit_record_decode(struct commit_record *record, const void *text, size_t len)
{
	char crc_line[CRC_LINE_LEN + 1], *lines;
	int rc;

	if (len < CRC_LINE_LEN || memchr(text, '\0', len) != NULL)
		return fail_with(EBADMSG);
	len -= CRC_LINE_LEN;
	(void)snprintf(crc_line, sizeof(crc_line), CRC_LINE, crc32c(text, len));
	if (memcmp((const char *)text + len, crc_line, CRC_LINE_LEN) != 0)
		return fail_with(EBADMSG);
	lines = strndup(text, len);
	if (lines == NULL)
		return -1;
	rc = parse_record_lines(record, lines);
	free(lines);
	return rc;
}
