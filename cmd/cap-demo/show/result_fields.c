/*
 * result_fields: the tables of result fields, and their output as text, JSON
 * or HTML.
 */

#include "result_fields.h"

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
format_time(int64_t ns, char buf[24])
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

const struct field op_fields[] = {
	{ "tried", "tried", AT(op_stats, tried), 6, FOR_BOTH, false },
	{ "ok", "ok", AT(op_stats, ok), 6, FOR_BOTH, false },
	{ "refused", "refused", AT(op_stats, refused), 7, FOR_BOTH, false },
	{ "unknown", "unknown", AT(op_stats, unknown), 7, FOR_BOTH, false },
	{ "late", NULL, AT(op_stats, late), 0, 0, false },
	{ "p50_ms", "p50", AT(op_stats, p50), 7, FOR_BOTH, true },
	{ "p99_ms", "p99", AT(op_stats, p99), 7, FOR_BOTH, true },
	{ "refuse_p50_ms", NULL, AT(op_stats, refusal_p50), 0, 0, true },
	{ "reads", NULL, AT(op_stats, reads), 0, 0, false },
	{ "stale", "stale", AT(op_stats, stale), 7, FOR_BOTH, false },
	{ "stale_max_ms", NULL, AT(op_stats, stale_max_ns), 0, 0, true },
	{ "stale_max_versions", NULL, AT(op_stats, stale_max_versions), 0, 0,
	    false },
	{ NULL, NULL, 0, 0, 0, false }
};

/* Only our own replicas reveal whether a write was overwritten or lost. */
const struct field write_fields[] = {
	{ "acked", "acked", AT(write_stats, acked), 6, FOR_BOTH, false },
	{ "current", "current", AT(write_stats, current), 7, FOR_RUN, false },
	{ "overwritten", "overwritten", AT(write_stats, replaced), 11, FOR_RUN,
	    false },
	{ "lost_read", "lost read", AT(write_stats, lost_read), 10, FOR_RUN,
	    false },
	{ "lost_unread", "lost unread", AT(write_stats, lost_unread), 11,
	    FOR_RUN, false },
	{ "unmeasured", NULL, AT(write_stats, unmeasured), 0, FOR_RUN, false },
	{ "refused", "refused", AT(write_stats, refused), 7, FOR_PROBE, false },
	{ "unknown", "unknown", AT(write_stats, unknown), 7, FOR_BOTH, false },
	{ "appeared", "came", AT(write_stats, appeared), 5, FOR_BOTH, false },
	{ "revived", NULL, AT(write_stats, revived), 0, 0, false },
	{ "undone", NULL, AT(write_stats, undone), 0, FOR_RUN, false },
	{ "overtaken", NULL, AT(write_stats, overtaken), 0, FOR_RUN, false },
	{ "unexpected", NULL, AT(write_stats, refused_but_read), 0, 0, false },
	{ NULL, NULL, 0, 0, 0, false }
};

const struct field rmw_fields[] = {
	{ "acked", NULL, AT(rmw_stats, acked), 0, 0, false },
	{ "unknown", NULL, AT(rmw_stats, unknown), 0, 0, false },
	{ "present", NULL, AT(rmw_stats, present), 0, 0, false },
	{ "lost", NULL, AT(rmw_stats, lost), 0, 0, false },
	{ NULL, NULL, 0, 0, 0, false }
};

static unsigned int
get_count_field(const struct field *field, const void *stats)
{
	return *(const unsigned int *)(const void *)((const char *)stats +
	    field->offset);
}

static int64_t
get_time_field(const struct field *field, const void *stats)
{
	return *(const int64_t *)(const void *)((const char *)stats +
	    field->offset);
}

const char *
format_writes_label(const struct recording *recording, int class, int level,
    char buf[32])
{
	bool has_both_levels = class == MIXED_KEYS ||
	    (class == STRONG_KEYS && recording->options->weak_writer);

	(void)snprintf(buf, 32, "%s%s%s", class_names[class],
	    has_both_levels ? ", " : "",
	    has_both_levels ? level_names[level] : "");
	return buf;
}

/* --- columns -------------------------------------------------------------- */

void
fields_print_headings(FILE *out, const struct field *fields, int verbs,
    bool html)
{
	for (; fields->name != NULL; fields++) {
		if (fields->heading == NULL || (fields->verbs & verbs) == 0)
			continue;
		if (html)
			fprintf(out, "<th>%s", fields->heading);
		else
			fprintf(out, " %*s", fields->width, fields->heading);
	}
}

void
fields_print_row(FILE *out, const struct field *fields, int verbs, bool html,
    const void *stats)
{
	char text[24];

	for (; fields->name != NULL; fields++) {
		if (fields->heading == NULL || (fields->verbs & verbs) == 0)
			continue;
		if (fields->is_time)
			(void)format_time(get_time_field(fields, stats), text);
		else
			(void)snprintf(text, sizeof(text), "%u",
			    get_count_field(fields, stats));
		if (html)
			fprintf(out, "<td>%s", text);
		else
			fprintf(out, " %*s", fields->width, text);
	}
}

/* --- JSON ----------------------------------------------------------------- */

struct json_writer *
start_json_line(const char *type)
{
	static struct json_writer writer;

	json_start(&writer);
	json_add_text(&writer, "type", type);
	return &writer;
}

void
add_json_decimal(struct json_writer *json, const char *name, double value)
{
	json_add_real(json, name, value, 4);
}

void
add_json_ms(struct json_writer *json, const char *name, int64_t ns)
{
	if (ns < 0)
		json_add_null(json, name);
	else
		add_json_decimal(json, name, (double)ns / 1e6);
}

void
add_json_fields(struct json_writer *json, const struct field *fields, int verbs,
    const void *stats)
{
	for (; fields->name != NULL; fields++)
		if (fields->verbs == FOR_RUN && verbs == FOR_PROBE)
			json_add_null(json, fields->name);
		else if (fields->is_time)
			add_json_ms(json, fields->name,
			    get_time_field(fields, stats));
		else
			json_add_uint(json, fields->name,
			    get_count_field(fields, stats));
}

void
print_json_line(struct json_writer *json)
{
	if (json_finish(json) == -1)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < json->text.len; i++) {
		/* Scripts may rely on the released spelling "n3\/n1,n2". */
		if (json->text.data[i] == '/')
			putchar('\\');
		putchar(json->text.data[i]);
	}
	putchar('\n');
}
