/* finding: collect and format the operations and sentences of a proof. */

#include "finding.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"

/*
 * A value is cut off after this many bytes in a sentence, or in an operation.
 */
#define VALUE_MAX	40
#define OP_VALUE_MAX	100

static struct finding_text
convert_buf_to_text(struct finding *finding, int rc, struct buf *buf)
{
	struct finding_text text = { "" };

	finding->out_of_memory |= rc == -1;
	if (buf->len > 0)
		(void)snprintf(text.text, sizeof(text.text), "%.*s",
		    (int)buf->len, buf->data);
	buf_release(buf);
	return text;
}

struct finding_text
finding_format_value(struct finding *finding, uint32_t id)
{
	struct buf buf = { 0 };

	return convert_buf_to_text(finding,
	    op_print(finding->history->values, id, VALUE_MAX, &buf), &buf);
}

struct finding_text
finding_format_op_lines(struct finding *finding, uint32_t op)
{
	struct buf buf = { 0 };

	return convert_buf_to_text(finding,
	    op_print_line_numbers(finding->history, op, ", ", &buf), &buf);
}

struct finding_text
finding_op_label(const struct finding *finding, size_t n)
{
	size_t first = finding->history->has_faults ? 'P' : 'A';
	size_t letters_cnt = 'Z' - first + 1;
	struct finding_text text = { { (char)(first + n % letters_cnt) } };

	if (n >= letters_cnt)
		(void)snprintf(text.text + 1, sizeof(text.text) - 1, "%zu",
		    n / letters_cnt);
	return text;
}

struct finding_op *
finding_add_op(struct finding *finding, uint32_t op)
{
	size_t n = finding->shown_cnt;
	struct finding_op *shown;

	if (array_room(&finding->shown, n, &finding->shown_cap,
	    sizeof(*shown)) == -1) {
		finding->out_of_memory = true;
		return NULL;
	}
	shown = &finding->shown[finding->shown_cnt++];
	*shown = (struct finding_op){ .op = op };
	(void)strlcpy(shown->name, finding_op_label(finding, n).text,
	    sizeof(shown->name));
	return shown;
}

void
finding_add_described_op(struct finding *finding, uint32_t op)
{
	struct finding_op *shown = finding_add_op(finding, op);

	if (shown != NULL && op_describe(finding->history, op, &finding->focus,
	    OP_VALUE_MAX, &shown->text) == -1)
		finding->out_of_memory = true;
}

void
finding_printf(struct finding *finding, struct buf *to, const char *format, ...)
{
	char line[FINDING_LINE_MAX];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(line, sizeof(line), format, ap);
	va_end(ap);
	finding->out_of_memory |= buf_put_str(to, line) == -1;
}

int
finding_refuse_op(struct finding *finding, uint32_t op, const char *reason)
{
	finding->bad_op = op;
	finding->reason = reason;
	errno = EBADMSG;
	return -1;
}

int
finding_fail_if_out_of_memory(const struct finding *finding)
{
	if (!finding->out_of_memory)
		return 0;
	errno = ENOMEM;
	return -1;
}

void
finding_release(struct finding *finding)
{
	for (size_t i = 0; i < finding->shown_cnt; i++)
		buf_release(&finding->shown[i].text);
	free(finding->shown);
	free(finding->order);
	free(finding->items.is_lost);
	buf_release(&finding->words);
	*finding = (struct finding){ .history = finding->history };
}
