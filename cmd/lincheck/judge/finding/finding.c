/* finding: see finding.h. */

#include "finding.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"

#define VALUE_MAX	40		/* bytes of a value within a sentence */
#define WHOLE_MAX	100		/* and within an operation */

static struct finding_text
take_text(struct finding *f, int rc, struct buf *b)
{
	struct finding_text t = { "" };

	f->out_of_memory |= rc == -1;
	if (b->len > 0)
		(void)snprintf(t.s, sizeof(t.s), "%.*s", (int)b->len, b->data);
	buf_release(b);
	return t;
}

struct finding_text
finding_value(struct finding *f, uint32_t id)
{
	struct buf b = { 0 };

	return take_text(f, op_print(f->h->values, id, VALUE_MAX, &b), &b);
}

struct finding_text
finding_place(struct finding *f, uint32_t op)
{
	struct buf b = { 0 };

	return take_text(f, op_print_place(f->h, op, ", ", &b), &b);
}

struct finding_text
finding_name(const struct finding *f, size_t n)
{
	size_t first = f->h->has_faults ? 'P' : 'A';
	size_t letters_cnt = 'Z' - first + 1;
	struct finding_text t = { { (char)(first + n % letters_cnt) } };

	if (n >= letters_cnt)
		(void)snprintf(t.s + 1, sizeof(t.s) - 1, "%zu",
		    n / letters_cnt);
	return t;
}

struct finding_op *
finding_add(struct finding *f, uint32_t op)
{
	size_t n = f->shown_cnt;
	struct finding_op *o;

	if (array_room(&f->shown, n, &f->shown_cap, sizeof(*o)) == -1) {
		f->out_of_memory = true;
		return NULL;
	}
	o = &f->shown[f->shown_cnt++];
	*o = (struct finding_op){ .op = op };
	(void)strlcpy(o->name, finding_name(f, n).s, sizeof(o->name));
	return o;
}

void
finding_show(struct finding *f, uint32_t op)
{
	struct finding_op *o = finding_add(f, op);

	if (o != NULL &&
	    op_describe(f->h, op, &f->focus, WHOLE_MAX, &o->text) == -1)
		f->out_of_memory = true;
}

void
finding_say(struct finding *f, struct buf *to, const char *format, ...)
{
	char line[FINDING_LINE_MAX];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(line, sizeof(line), format, ap);
	va_end(ap);
	f->out_of_memory |= buf_put_str(to, line) == -1;
}

int
finding_refuse(struct finding *f, uint32_t op, const char *reason)
{
	f->bad_op = op;
	f->reason = reason;
	errno = EBADMSG;
	return -1;
}

int
finding_status(const struct finding *f)
{
	if (!f->out_of_memory)
		return 0;
	errno = ENOMEM;
	return -1;
}

void
finding_release(struct finding *f)
{
	for (size_t i = 0; i < f->shown_cnt; i++)
		buf_release(&f->shown[i].text);
	free(f->shown);
	free(f->order);
	free(f->items.is_lost);
	buf_release(&f->words);
	*f = (struct finding){ .h = f->h };
}
