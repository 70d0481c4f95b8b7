/* fields: see fields.h. */

#include "fields.h"

#include <err.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

#define AT(noun, member)	offsetof(struct noun, member)

const char *const verdict_names[] = {
	[INCONCLUSIVE] = "inconclusive",
	[BEHAVED_CP] = "behaved CP in this run",
	[BEHAVED_AP] = "behaved AP in this run",
	[BEHAVED_NEITHER] = "behaved neither CP nor AP in this run",
	[NOT_ASKED] = "not asked",
};

const char *const guarantee_names[GUARANTEES] = { "read your writes",
    "monotonic reads", "monotonic writes", "writes follow reads" };

const char *
show_ms(int64_t ns, char buf[24])
{
	if (ns < 0)
		(void)snprintf(buf, 24, "-");
	else if (ns < 100 * NUM_NS_PER_MS)
		(void)snprintf(buf, 24, "%.1fms", (double)ns / 1e6);
	else if (ns < 10 * NUM_NS_PER_S)
		(void)snprintf(buf, 24, "%.0fms", (double)ns / 1e6);
	else
		(void)snprintf(buf, 24, "%.1fs", (double)ns / 1e9);
	return buf;
}
const struct field cell_fields[] = {
	{ "tried", "tried", AT(cell, tried), 6, BOTH, false },
	{ "ok", "ok", AT(cell, ok), 6, BOTH, false },
	{ "refused", "refused", AT(cell, refused), 7, BOTH, false },
	{ "unknown", "unknown", AT(cell, unknown), 7, BOTH, false },
	{ "late", NULL, AT(cell, late), 0, 0, false },
	{ "p50_ms", "p50", AT(cell, p50), 7, BOTH, true },
	{ "p99_ms", "p99", AT(cell, p99), 7, BOTH, true },
	{ "refuse_p50_ms", NULL, AT(cell, refuse50), 0, 0, true },
	{ "reads", NULL, AT(cell, reads), 0, 0, false },
	{ "stale", "stale", AT(cell, stale), 7, BOTH, false },
	{ "stale_max_ms", NULL, AT(cell, stale_max_ns), 0, 0, true },
	{ "stale_max_versions", NULL, AT(cell, stale_max_k), 0, 0, false },
	{ NULL, NULL, 0, 0, 0, false }
};

/* What became of a write only our own replicas tell. */
const struct field fate_fields[] = {
	{ "acked", "acked", AT(fate, acked), 6, BOTH, false },
	{ "current", "current", AT(fate, current), 7, OURS, false },
	{ "overwritten", "overwritten", AT(fate, replaced), 11, OURS, false },
	{ "lost_read", "lost read", AT(fate, lost_read), 10, OURS, false },
	{ "lost_unread", "lost unread", AT(fate, lost_unread), 11, OURS,
	    false },
	{ "unmeasured", NULL, AT(fate, unmeasured), 0, OURS, false },
	{ "refused", "refused", AT(fate, refused), 7, OTHERS, false },
	{ "unknown", "unknown", AT(fate, unknown), 7, BOTH, false },
	{ "appeared", "came", AT(fate, appeared), 5, BOTH, false },
	{ "revived", NULL, AT(fate, revived), 0, 0, false },
	{ "undone", NULL, AT(fate, undone), 0, OURS, false },
	{ "overtaken", NULL, AT(fate, overtaken), 0, OURS, false },
	{ "unexpected", NULL, AT(fate, unexpected), 0, 0, false },
	{ NULL, NULL, 0, 0, 0, false }
};

const struct field rmw_fields[] = {
	{ "acked", NULL, AT(rmw, acked), 0, 0, false },
	{ "unknown", NULL, AT(rmw, unknown), 0, 0, false },
	{ "present", NULL, AT(rmw, present), 0, 0, false },
	{ "lost", NULL, AT(rmw, lost), 0, 0, false },
	{ NULL, NULL, 0, 0, 0, false }
};

static unsigned int
count_of(const struct field *f, const void *of)
{
	return *(const unsigned int *)(const void *)((const char *)of + f->at);
}

static int64_t
time_of(const struct field *f, const void *of)
{
	return *(const int64_t *)(const void *)((const char *)of + f->at);
}

const char *
fate_name(const struct recording *r, int class, int level, char buf[32])
{
	bool both = class == MIXED_KEYS ||
	    (class == STRONG_KEYS && r->o->weak_writer);

	(void)snprintf(buf, 32, "%s%s%s", class_names[class],
	    both ? ", " : "", both ? level_names[level] : "");
	return buf;
}

/* --- columns ------------------------------------------------------------- */

void
fields_head(FILE *f, const struct field *fields, int shown, bool html)
{
	for (; fields->name != NULL; fields++) {
		if (fields->head == NULL || (fields->shown & shown) == 0)
			continue;
		if (html)
			fprintf(f, "<th>%s", fields->head);
		else
			fprintf(f, " %*s", fields->width, fields->head);
	}
}

void
fields_row(FILE *f, const struct field *fields, int shown, bool html,
    const void *of)
{
	char text[24];

	for (; fields->name != NULL; fields++) {
		if (fields->head == NULL || (fields->shown & shown) == 0)
			continue;
		if (fields->time)
			(void)show_ms(time_of(fields, of), text);
		else
			(void)snprintf(text, sizeof(text), "%u",
			    count_of(fields, of));
		if (html)
			fprintf(f, "<td>%s", text);
		else
			fprintf(f, " %*s", fields->width, text);
	}
}

/* --- JSON ---------------------------------------------------------------- */

struct json_writer *
start_json_line(const char *type)
{
	static struct json_writer writer;

	json_start(&writer);
	json_add_text(&writer, "type", type);
	return &writer;
}

void
add_decimal(struct json_writer *o, const char *name, double value)
{
	json_add_real(o, name, value, 4);
}

void
add_ms(struct json_writer *o, const char *name, int64_t ns)
{
	if (ns < 0)
		json_add_null(o, name);
	else
		add_decimal(o, name, (double)ns / 1e6);
}

void
add_fields(struct json_writer *o, const struct field *fields, int whose,
    const void *of)
{
	for (; fields->name != NULL; fields++)
		if (fields->shown == OURS && whose == OTHERS)
			json_add_null(o, fields->name);
		else if (fields->time)
			add_ms(o, fields->name, time_of(fields, of));
		else
			json_add_uint(o, fields->name, count_of(fields, of));
}

void
print_json_line(struct json_writer *o)
{
	if (json_finish(o) == -1)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < o->text.len; i++) {
		/* Scripts may rely on the released spelling "n3\/n1,n2". */
		if (o->text.data[i] == '/')
			putchar('\\');
		putchar(o->text.data[i]);
	}
	putchar('\n');
}
