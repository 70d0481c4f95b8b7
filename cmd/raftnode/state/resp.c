/* resp: parse and encode the requests and replies of Redis's protocol. */

#include "resp.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/num.h"

#define NUMBER_LINE_MAX	32	/* The longest "*COUNT" or "$LENGTH" line. */
#define EMPTY_ARG_LEN	6		/* An empty argument is "$0\r\n\r\n". */

/*
 * Parse the line at pos: a type byte, a signed decimal number, and CRLF.  Set
 * *next to the position after the line.
 */
static int
read_number(const unsigned char *data, size_t len, size_t pos, int64_t *v,
    size_t *next)
{
	size_t i, end;
	int64_t n = 0;
	bool minus = false;

	for (end = pos; end < len && data[end] != '\r'; end++)
		if (end - pos >= NUMBER_LINE_MAX)
			return -1;
	if (end + 1 >= len)
		return 0;
	if (data[end + 1] != '\n')
		return -1;
	i = pos + 1;
	if (i < end && data[i] == '-') {
		minus = true;
		i++;
	}
	if (i == end)
		return -1;
	for (; i < end; i++) {
		if (data[i] < '0' || data[i] > '9' ||
		    __builtin_mul_overflow(n, 10, &n) ||
		    __builtin_add_overflow(n, minus ? '0' - data[i] :
		    data[i] - '0', &n))
			return -1;
	}
	*v = n;
	*next = end + 2;
	return 1;
}

static int
fail_malformed(struct resp_request *request, const char *why)
{
	request->why = why;
	errno = EBADMSG;
	return -1;
}

static int
fail_too_big(struct resp_request *request, const char *why)
{
	request->too_big = true;
	return fail_malformed(request, why);
}

int
resp_parse_array(const struct resp_arg *input, size_t arg_max,
    struct resp_arg *argv, size_t argv_max, struct resp_request *request)
{
	const unsigned char *data = input->data;
	size_t len = input->len;
	size_t pos, i;
	int64_t n, bytes;
	int rc;

	request->too_big = false;
	if ((rc = read_number(data, len, 0, &n, &pos)) <= 0)
		return rc == 0 ?
		    0 : fail_malformed(request, "invalid multibulk length");
	if (n > (int64_t)argv_max)
		return fail_too_big(request, "too many arguments");
	if (n < 0)
		n = 0;
	for (i = 0; i < (size_t)n; i++) {
		if (pos == len)
			return 0;
		if (data[pos] != '$')
			return fail_malformed(request, "expected '$'");
		if ((rc = read_number(data, len, pos, &bytes, &pos)) <= 0)
			return rc == 0 ?
			    0 : fail_malformed(request, "invalid bulk length");
		if (bytes < 0)
			return fail_malformed(request, "invalid bulk length");
		if ((uint64_t)bytes > arg_max)
			return fail_too_big(request, "invalid bulk length");
		if (len - pos < (size_t)bytes + 2)
			return 0;
		argv[i].data = data + pos;
		argv[i].len = (size_t)bytes;
		pos += (size_t)bytes;
		if (data[pos] != '\r' || data[pos + 1] != '\n')
			return fail_malformed(request,
			    "expected CRLF behind a bulk string");
		pos += 2;
	}
	request->argc = (size_t)n;
	request->used = pos;
	return 1;
}

/* Step over the line "*COUNT" or "$LENGTH" at *pos. */
static int
skip_header(struct resp_skip *skip, const unsigned char *data, size_t len,
    size_t *pos)
{
	bool first = skip->size == 0;
	int64_t number;
	int rc;

	if (data[*pos] != (first ? '*' : '$'))
		return -1;
	rc = read_number(data, len, *pos, &number, pos);
	if (rc != 1)
		return rc;
	if (number < 0 || (uint64_t)number > RESP_SKIP_MAX)
		return -1;
	if (first) {
		skip->args_left = (uint64_t)number;
		skip->size = skip->args_left * EMPTY_ARG_LEN;
	} else {
		skip->args_left--;
		skip->args_begun++;
		skip->bytes_left = (uint64_t)number + 2;
		skip->size += (uint64_t)number;
	}
	return skip->size > RESP_SKIP_MAX ? -1 : 1;
}

static void
save_skipped_command_name(struct resp_skip *skip, const unsigned char *data,
    size_t len)
{
	for (size_t i = 0; i < len && skip->name_len < sizeof(skip->name); i++)
		skip->name[skip->name_len++] = data[i];
}

/* Step over the bytes of an argument, or over one byte of its CRLF. */
static int
skip_bytes(struct resp_skip *skip, const unsigned char *data, size_t len,
    size_t *pos)
{
	uint64_t step = 1;

	if (skip->bytes_left > 2)
		step = skip->bytes_left - 2;
	else if (data[*pos] != (skip->bytes_left == 2 ? '\r' : '\n'))
		return -1;
	if (step > len - *pos)
		step = len - *pos;
	if (skip->args_begun == 1 && skip->bytes_left > 2)
		save_skipped_command_name(skip, data + *pos, step);
	*pos += step;
	skip->bytes_left -= step;
	return 1;
}

int
resp_skip(struct resp_skip *skip, const unsigned char *data, size_t len,
    size_t *used)
{
	int rc;

	for (*used = 0; *used < len;) {
		if (skip->bytes_left == 0)
			rc = skip_header(skip, data, len, used);
		else
			rc = skip_bytes(skip, data, len, used);
		if (rc == -1)
			errno = EBADMSG;
		if (rc != 1 || (skip->args_left == 0 && skip->bytes_left == 0))
			return rc;
	}
	return 0;
}

static int
parse_hex_digit(unsigned char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	if (c >= 'a' && c <= 'f')
		return c - 'a' + 10;
	if (c >= 'A' && c <= 'F')
		return c - 'A' + 10;
	return -1;
}

/* Decode the escape after a backslash, and set *consumed to its length. */
static unsigned char
decode_escape(const unsigned char *p, size_t left, size_t *consumed)
{
	*consumed = 1;
	switch (p[0]) {
	case 'n':
		return '\n';
	case 'r':
		return '\r';
	case 't':
		return '\t';
	case 'b':
		return '\b';
	case 'a':
		return '\a';
	case 'x':
		if (left >= 3 && parse_hex_digit(p[1]) >= 0 &&
		    parse_hex_digit(p[2]) >= 0) {
			*consumed = 3;
			return (unsigned char)(parse_hex_digit(p[1]) * 16 +
			    parse_hex_digit(p[2]));
		}
		return 'x';
	default:
		return p[0];
	}
}

/*
 * Parse the word at *from, and unquote it in place.  Return false if a quote is
 * not closed, or is followed by something other than a blank.
 */
static bool
parse_inline_word(unsigned char *line, size_t end, size_t *from,
    struct resp_arg *arg)
{
	size_t in = *from, out = in, consumed;
	unsigned char quote = 0;

	arg->data = line + out;
	for (; in < end; in++) {
		if (quote == 0 && (line[in] == ' ' || line[in] == '\t'))
			break;
		if (quote == 0 && (line[in] == '"' || line[in] == '\'')) {
			quote = line[in];
		} else if (quote != 0 && line[in] == quote) {
			if (in + 1 < end && line[in + 1] != ' ' &&
			    line[in + 1] != '\t')
				return false;
			quote = 0;
		} else if (line[in] == '\\' && in + 1 < end && quote == '"') {
			line[out++] = decode_escape(line + in + 1, end - in - 1,
			    &consumed);
			in += consumed;
		} else if (line[in] == '\\' && in + 1 < end &&
		    quote == '\'' && line[in + 1] == '\'') {
			line[out++] = '\'';
			in++;
		} else {
			line[out++] = line[in];
		}
	}
	arg->len = (size_t)(line + out - arg->data);
	*from = in;
	return quote == 0;
}

static int
read_inline(unsigned char *data, size_t len, size_t arg_max,
    struct resp_request *request)
{
	const unsigned char *nl;
	size_t end, pos = 0;

	nl = memchr(data, '\n', len < RESP_INLINE_MAX ? len : RESP_INLINE_MAX);
	if (nl == NULL) {
		if (len >= RESP_INLINE_MAX)
			return fail_malformed(request,
			    "too big inline request");
		return 0;
	}
	end = (size_t)(nl - data);
	request->used = end + 1;
	request->argc = 0;
	if (end > 0 && data[end - 1] == '\r')
		end--;
	for (;;) {
		while (pos < end && (data[pos] == ' ' || data[pos] == '\t'))
			pos++;
		if (pos == end)
			return 1;
		if (request->argc == RESP_ARGS_MAX)
			return fail_malformed(request, "too many arguments");
		if (!parse_inline_word(data, end, &pos,
		    &request->argv[request->argc]))
			return fail_malformed(request,
			    "unbalanced quotes in request");
		if (request->argv[request->argc].len > arg_max)
			return fail_malformed(request, "invalid bulk length");
		request->argc++;
	}
}

int
resp_parse_request(unsigned char *data, size_t len, size_t arg_max,
    struct resp_request *request)
{
	request->used = request->argc = 0;
	request->why = NULL;
	request->too_big = false;
	if (len == 0)
		return 0;
	if (data[0] == '*')
		return resp_parse_array(&(struct resp_arg){ data, len },
		    arg_max, request->argv, RESP_ARGS_MAX, request);
	return read_inline(data, len, arg_max, request);
}

bool
resp_take_request(struct resp_arg *rest, struct resp_request *request)
{
	if (rest->len == 0 || rest->data[0] != '*' ||
	    resp_parse_array(rest, RESP_REPLY_MAX, request->argv, RESP_ARGS_MAX,
	    request) != 1 || request->argc == 0)
		return false;
	rest->data += request->used;
	rest->len -= request->used;
	return true;
}

int
resp_take_element(struct resp_arg *rest, int64_t *number, struct resp_arg *text)
{
	const unsigned char *p = rest->data, *nl;
	size_t used;

	*number = 0;
	*text = (struct resp_arg){ p, 0 };
	if (rest->len < 3 || (nl = memchr(p + 2, '\n', rest->len - 2)) == NULL)
		return 0;
	used = (size_t)(nl - p) + 1;
	if (*p == '+' || *p == '-')
		*text = (struct resp_arg){ p + 1, used - 3 };
	else if (read_number(p, rest->len, 0, number, &used) != 1)
		return 0;
	if (*p == '$' && *number >= 0) {
		if ((uint64_t)*number + 2 > rest->len - used)
			return 0;
		*text = (struct resp_arg){ p + used, (size_t)*number };
		used += text->len + 2;
	}
	*rest = (struct resp_arg){ p + used, rest->len - used };
	return *p;
}

size_t
resp_convert_to_v3(unsigned char *data, size_t len)
{
	struct resp_arg rest = { data, len }, part = rest, text;
	size_t done = 0;
	int64_t number;
	int type;

	for (; (type = resp_take_element(&rest, &number, &text)) != 0;
	    part = rest) {
		part.len -= rest.len;
		if (type != ':' && number < 0)
			part = resp_str_arg("_\r\n");
		memmove(data + done, part.data, part.len);
		done += part.len;
	}
	return done;
}

int
resp_measure_reply(const unsigned char *data, size_t len, size_t *used)
{
	uint64_t pending = 1;	/* values still to come */
	size_t pos = 0;
	const unsigned char *nl;
	int64_t n;
	int rc;

	/* Nesting needs no stack: an array adds its elements to pending. */
	for (; pending > 0; pending--) {
		if (pos == len)
			return 0;
		switch (data[pos]) {
		case '+':
		case '-':
			nl = memchr(data + pos, '\n', len - pos);
			if (nl == NULL)
				return 0;
			pos = (size_t)(nl - data) + 1;
			break;
		case ':':
		case '$':
		case '*':
			rc = read_number(data, len, pos, &n, used);
			if (rc == 0)
				return 0;
			if (rc == -1)
				goto bad;
			if (data[pos] == '*') {
				if (n > (int64_t)RESP_REPLY_MAX)
					goto bad;
				pending += n > 0 ? (uint64_t)n : 0;
				if (pending > RESP_REPLY_MAX)
					goto bad;
			} else if (data[pos] == '$' && n >= 0) {
				if (n > (int64_t)RESP_REPLY_MAX)
					goto bad;
				if (len - *used < (size_t)n + 2)
					return 0;
				*used += (size_t)n + 2;
			}
			pos = *used;
			break;
		default:
			goto bad;
		}
	}
	*used = pos;
	return 1;
bad:
	errno = EBADMSG;
	return -1;
}

int
resp_int(struct buf *buf, int64_t v)
{
	unsigned char text[24];
	size_t i = sizeof(text);
	uint64_t u = v < 0 ? -(uint64_t)v : (uint64_t)v;

	text[--i] = '\n';
	text[--i] = '\r';
	do
		text[--i] = (unsigned char)('0' + u % 10);
	while ((u /= 10) > 0);
	if (v < 0)
		text[--i] = '-';
	text[--i] = ':';
	return buf_put(buf, text + i, sizeof(text) - i);
}

static int
put_length_line(struct buf *buf, unsigned char kind, size_t n)
{
	size_t at = buf->len;

	if (resp_int(buf, (int64_t)n) == -1)
		return -1;
	buf->data[at] = kind;
	return 0;
}

int
resp_bulk(struct buf *buf, const void *data, size_t len)
{
	size_t at = buf->len;

	if (put_length_line(buf, '$', len) == -1 ||
	    buf_put(buf, data, len) == -1 || buf_put(buf, "\r\n", 2) == -1) {
		buf->len = at;
		return -1;
	}
	return 0;
}

int
resp_array(struct buf *buf, size_t count)
{
	return put_length_line(buf, '*', count);
}

int
resp_nil(struct buf *buf)
{
	return buf_put(buf, "$-1\r\n", 5);
}

int
resp_put_argv(struct buf *buf, const struct resp_arg *argv, size_t argc)
{
	int rc = resp_array(buf, argc);

	for (size_t i = 0; i < argc; i++)
		rc |= resp_bulk(buf, argv[i].data, argv[i].len);
	return rc;
}

struct resp_arg
resp_str_arg(const char *text)
{
	return (struct resp_arg){ (const unsigned char *)text, strlen(text) };
}

struct resp_arg
resp_int_arg(char storage[24], int64_t v)
{
	(void)snprintf(storage, 24, "%lld", (long long)v);
	return resp_str_arg(storage);
}

bool
resp_parse_number(const struct resp_arg *arg, uint64_t max, uint64_t *v)
{
	char text[24];

	if (arg->len >= sizeof(text))
		return false;
	memcpy(text, arg->data, arg->len);
	text[arg->len] = '\0';
	return num_u64(text, 0, max, v) == 0;
}
