/*
 * format: turn a message into the bytes that qpop prints.
 *
 * A format of -o is compiled into bytes.  A NUL means that the next byte is
 * literal, and any other byte is the letter that followed a "%".
 */

#include "format.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/qcli/msgjson.h"

#define TOKENS	"sSRkKTthpoia"

static int
compile_literal(struct format *format, unsigned char byte)
{
	if (buf_put_byte(&format->code, '\0') == -1)
		return -1;
	return buf_put_byte(&format->code, byte);
}

/* Parse the text after a backslash.  Return its length, or 0 if invalid. */
static size_t
parse_escape(const char *rest, unsigned char *byte)
{
	char text[5] = "\\";
	size_t len = *rest == 'x' ? 3 : 1;

	if (strlen(rest) < len)
		return 0;
	memcpy(text + 1, rest, len);
	text[1 + len] = '\0';
	return num_parse_delimiter(text, byte) == -1 ? 0 : len;
}

static int
compile_format(struct format *format, const char *rest, const char **why)
{
	unsigned char byte;
	size_t len;

	for (; *rest != '\0'; rest++) {
		byte = (unsigned char)*rest;
		if (byte == '%') {
			if (*++rest == '\0' ||
			    strchr(TOKENS "%", *rest) == NULL) {
				*why = "after % stands none of " TOKENS "%";
				return -1;
			}
			if (*rest != '%') {
				if (buf_put_byte(&format->code,
				    (unsigned char)*rest) == -1)
					return -1;
				continue;
			}
		} else if (byte == '\\') {
			if ((len = parse_escape(rest + 1, &byte)) == 0) {
				*why = "after \\ stands none of n t r 0 \\ a "
				    "xHH";
				return -1;
			}
			rest += len;
		}
		if (compile_literal(format, byte) == -1)
			return -1;
	}
	return 0;
}

int
format_init(struct format *format, const struct options *options,
    const struct queue *queue, const char **why)
{
	*format = (struct format){ .options = options, .queue = queue };
	*why = "out of memory";
	if (options->format == NULL)
		return 0;
	return compile_format(format, options->format, why);
}

void
format_release(struct format *format)
{
	buf_release(&format->code);
}

static int
put_id(const struct format *format, struct buf *out,
    const struct queue_message *message)
{
	char id[QUEUE_ID_MAX];

	if (message->id != NULL)
		return buf_put(out, message->id, message->id_len);
	queue_default_id(format->queue, message, id);
	return buf_put_str(out, id);
}

static int
put_binary_length(struct buf *out, size_t len)
{
	uint32_t head;

	if (len > UINT32_MAX) {
		errno = EMSGSIZE;
		return -1;
	}
	head = htobe32((uint32_t)len);
	return buf_put(out, &head, sizeof(head));
}

static int
expand_percent_code(const struct format *format, struct buf *out,
    const struct queue_message *message, unsigned char token)
{
	switch (token) {
	case 's':
		return buf_put(out, message->payload, message->payload_len);
	case 'S':
		return buf_printf(out, "%zu", message->payload_len);
	case 'R':
		return put_binary_length(out, message->payload_len);
	case 'k':
		if (message->key == NULL)
			return 0;
		return buf_put(out, message->key, message->key_len);
	case 'K':
		return message->key == NULL ? buf_put_str(out, "-1") :
		    buf_printf(out, "%zu", message->key_len);
	case 'T':
		return buf_printf(out, "%" PRId64,
		    message->ts_ns / NUM_NS_PER_MS);
	case 't':
		return buf_put_str(out, format->options->path);
	case 'h':
		return 0;		/* Messages have no headers. */
	case 'p':
		return buf_printf(out, "%u", format->options->part);
	case 'o':
		return buf_printf(out, "%" PRIu64, message->seq);
	case 'i':
		return put_id(format, out, message);
	case 'a':
		return buf_printf(out, "%" PRIu32, message->attempt);
	default:
		errno = EINVAL;
		return -1;
	}
}

static int
expand_format(const struct format *format, struct buf *out,
    const struct queue_message *message)
{
	int rc = 0;

	for (size_t i = 0; i < format->code.len && rc == 0; i++) {
		if (format->code.data[i] != '\0')
			rc = expand_percent_code(format, out, message,
			    format->code.data[i]);
		else
			rc = buf_put_byte(out, format->code.data[++i]);
	}
	return rc;
}

static int
put_json(const struct format *format, struct buf *out, const char *receipt,
    const struct queue_message *message)
{
	struct json_writer writer = { 0 };
	int rc;

	msgjson_start(&writer, format->queue, message);
	if (receipt[0] != '\0')
		json_add_bytes(&writer, "receipt", receipt, strlen(receipt));
	rc = msgjson_finish(&writer, &format->options->frame, out);
	json_release(&writer);
	return rc;
}

/*
 * Append one framed record: the receipt and a tab, if there is a receipt, and
 * then the message.  A format of -o supplies its own delimiter.
 */
static int
put_record(const struct format *format, struct buf *out, const char *receipt,
    const struct queue_message *message)
{
	struct frame frame = format->options->frame;
	struct buf record = { 0 };
	int rc = 0;

	if (format->options->format != NULL && frame.kind == FRAME_DELIM)
		frame.kind = FRAME_WHOLE;
	if (receipt[0] != '\0')
		rc = buf_printf(&record, "%s\t", receipt);
	if (rc == 0 && format->options->format != NULL)
		rc = expand_format(format, &record, message);
	else if (rc == 0)
		rc = buf_put(&record, message->payload, message->payload_len);
	if (rc == 0)
		rc = frame_put(&frame, out, record.data, record.len);
	buf_release(&record);
	return rc;
}

int
format_append_message(const struct format *format, struct buf *out,
    const struct queue_claim *claim, const struct queue_message *message)
{
	char receipt[QUEUE_RECEIPT_MAX];

	receipt[0] = '\0';
	if (format->options->lease_ns > 0)
		queue_format_receipt(format->queue, claim, message, receipt);
	if (format->options->json)
		return put_json(format, out, receipt, message);
	if (receipt[0] != '\0' || (format->options->format != NULL &&
	    format->options->frame.kind == FRAME_LENGTH))
		return put_record(format, out, receipt, message);
	if (format->options->format != NULL)
		return expand_format(format, out, message);
	return frame_put(&format->options->frame, out, message->payload,
	    message->payload_len);
}
