/*
 * frame: find the ends of lines, length-prefixed messages and RESP values.
 *
 * A search resumes where it stopped, so a message that arrives byte by byte
 * costs no more than one that arrives whole.
 */

#include "frame.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>

#define RESP_NULL	(-1)
#define RESP_INVALID	(-2)
#define RESP_DIGITS_MAX	10
#define RESP_LINE_MAX	65536

static ssize_t
fail_with(int errnum)
{
	errno = errnum;
	return -1;
}

static ssize_t
measure_line(struct frame_scan *scan, const unsigned char *data, size_t len)
{
	const unsigned char *newline;

	if (len > FRAME_LEN_MAX)
		len = FRAME_LEN_MAX;
	newline = memchr(data + scan->at, '\n', len - scan->at);
	scan->at = len;
	if (newline != NULL)
		return newline - data + 1;
	return len == FRAME_LEN_MAX ? fail_with(EMSGSIZE) : 0;
}

static ssize_t
measure_length_prefixed(const unsigned char *data, size_t len,
    bool is_big_endian)
{
	uint32_t body;

	if (len < 4)
		return 0;
	body = is_big_endian ? (uint32_t)data[0] << 24 |
	    (uint32_t)data[1] << 16 | (uint32_t)data[2] << 8 | data[3] :
	    (uint32_t)data[3] << 24 | (uint32_t)data[2] << 16 |
	    (uint32_t)data[1] << 8 | data[0];
	if (body > FRAME_LEN_MAX - 4)
		return fail_with(EMSGSIZE);
	return len >= (size_t)body + 4 ? (ssize_t)body + 4 : 0;
}

/* --- RESP -------------------------------------------------------------- */

/* Return the number in a header line, RESP_NULL or RESP_INVALID. */
static int64_t
parse_resp_length(const unsigned char *digits, size_t len)
{
	int64_t number = 0;

	if (len == 2 && digits[0] == '-' && digits[1] == '1')
		return RESP_NULL;
	if (len == 0 || len > RESP_DIGITS_MAX)
		return RESP_INVALID;
	for (size_t i = 0; i < len; i++) {
		if (!isdigit(digits[i]))
			return RESP_INVALID;
		number = number * 10 + (digits[i] - '0');
	}
	return number;
}

/*
 * Move *at past one item, and set *children to the number of its nested items.
 * Return 1, 0 if the item is incomplete, or -1 on error.
 */
static int
skip_resp_item(const unsigned char *data, size_t len, size_t *at,
    int64_t *children)
{
	const unsigned char *newline;
	size_t head, end;
	int64_t number;

	*children = 0;
	if (*at >= len)
		return 0;
	newline = memchr(data + *at, '\n', len - *at);
	if (newline == NULL)
		return len - *at > RESP_LINE_MAX ? (int)fail_with(EBADMSG) : 0;
	head = (size_t)(newline - (data + *at));
	if (head == 0 || newline[-1] != '\r') {
		/* An inline command may end with a bare newline. */
		if (head > 0 && strchr("$=*~>%|:+-", data[*at]) != NULL)
			return (int)fail_with(EBADMSG);
		*at += head + 1;
		return 1;
	}
	switch (data[*at]) {
	case '$': case '=': case '!':
		number = parse_resp_length(data + *at + 1, head - 2);
		if (number == RESP_INVALID || number > (int64_t)FRAME_LEN_MAX)
			return (int)fail_with(number == RESP_INVALID ? EBADMSG :
			    EMSGSIZE);
		if (number == RESP_NULL) {
			*at += head + 1;
			return 1;
		}
		end = *at + head + 1 + (size_t)number;
		if (len < end + 2)
			/* The next call parses the header again. */
			return 0;
		if (data[end] != '\r' || data[end + 1] != '\n')
			return (int)fail_with(EBADMSG);
		*at = end + 2;
		return 1;
	case '*': case '~': case '>': case '%': case '|':
		number = parse_resp_length(data + *at + 1, head - 2);
		if (number == RESP_INVALID || number > (int64_t)FRAME_LEN_MAX)
			return (int)fail_with(number == RESP_INVALID ? EBADMSG :
			    EMSGSIZE);
		*children = number <= 0 ? 0 : number;
		if (data[*at] == '%' || data[*at] == '|')
			*children *= 2;
		if (data[*at] == '|')
			/*
			 * Attributes are followed by the value that they
			 * describe.
			 */
			++*children;
		*at += head + 1;
		return 1;
	default:
		*at += head + 1;
		return 1;
	}
}

static ssize_t
measure_resp(struct frame_scan *scan, const unsigned char *data, size_t len)
{
	int64_t children;
	int rc;

	if (scan->depth == 0) {
		scan->depth = 1;
		scan->left[0] = 1;
	}
	while (scan->depth > 0) {
		if ((rc = skip_resp_item(data, len, &scan->at,
		    &children)) <= 0) {
			if (rc == 0 && len >= FRAME_LEN_MAX)
				return fail_with(EMSGSIZE);
			return rc;
		}
		scan->left[scan->depth - 1]--;
		if (children > 0) {
			if (scan->depth == FRAME_DEPTH_MAX)
				return fail_with(EBADMSG);
			scan->left[scan->depth++] = children;
		}
		while (scan->depth > 0 && scan->left[scan->depth - 1] == 0)
			scan->depth--;
	}
	return (ssize_t)scan->at;
}

ssize_t
frame_find_end(enum netctl_frame kind, struct frame_scan *scan,
    const unsigned char *data, size_t len)
{
	ssize_t rc = 0;

	if (len == 0)
		return 0;
	switch (kind) {
	case NETCTL_LINE:
		rc = measure_line(scan, data, len);
		break;
	case NETCTL_U32BE:
		rc = measure_length_prefixed(data, len, true);
		break;
	case NETCTL_U32LE:
		rc = measure_length_prefixed(data, len, false);
		break;
	case NETCTL_RESP:
		rc = measure_resp(scan, data, len);
		break;
	case NETCTL_RAW:
		return fail_with(EBADMSG);
	}
	if (rc > 0)
		memset(scan, 0, sizeof(*scan));
	return rc;
}

/* --- corruption -------------------------------------------------------- */

static int
flip_bit(unsigned char *data, size_t from, size_t to, uint64_t pick, bool text)
{
	unsigned char *byte, bit;

	if (from >= to) {
		errno = ENOMSG;
		return -1;
	}
	byte = data + from + pick % (to - from);
	bit = (unsigned char)(1U << (pick >> 32) % 8);
	/* In a line of text, the flipped bit must not create a line break. */
	if (text && ((*byte ^ bit) == '\n' || (*byte ^ bit) == '\r'))
		bit = bit == 1 ? 2 : 1;
	*byte ^= bit;
	return 0;
}

/* Flip a bit in one of the message's bulk strings, which pick selects. */
static int
corrupt_resp(unsigned char *data, size_t len, uint64_t pick)
{
	size_t at = 0, from, found_from = 0, found_to = 0, seen = 0;
	int64_t children, number;
	const unsigned char *newline;

	while (at < len) {
		from = at;
		if (skip_resp_item(data, len, &at, &children) != 1)
			break;
		if (data[from] != '$' ||
		    (newline = memchr(data + from, '\n', len - from)) == NULL)
			continue;
		number = parse_resp_length(data + from + 1,
		    (size_t)(newline - (data + from)) - 2);
		/* Reservoir sampling gives each string the same chance. */
		if (number > 0 && (pick >> 8) % ++seen == 0) {
			found_from = (size_t)(newline - data) + 1;
			found_to = found_from + (size_t)number;
		}
	}
	return flip_bit(data, found_from, found_to, pick, false);
}

int
frame_corrupt(enum netctl_frame kind, unsigned char *data, size_t len,
    uint64_t pick)
{
	switch (kind) {
	case NETCTL_LINE:
		if (len > 0 && data[len - 1] == '\n')
			len--;
		if (len > 0 && data[len - 1] == '\r')
			len--;
		return flip_bit(data, 0, len, pick, true);
	case NETCTL_U32BE: case NETCTL_U32LE:
		return flip_bit(data, 4, len, pick, false);
	case NETCTL_RESP:
		return corrupt_resp(data, len, pick);
	case NETCTL_RAW:
		break;
	}
	errno = ENOMSG;
	return -1;
}
