/* fault_table: print the table of injected faults, and format times of day. */

#include <sys/param.h>

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "inside.h"
#include "lib/base/num.h"

#define VICTIMS_HEADING	"victims"
#define UNDONE_INDENT	14	/* This is the width of the time column. */

struct time_text
format_time_of_day(const struct report *report, int64_t at, bool with_date)
{
	struct time_text result = { "" };
	char seconds[32], zone[8] = "";
	struct tm local;
	int64_t wall_ns;
	time_t wall_s;

	if (report->experiment != NULL)
		wall_ns = at + report->experiment->to_wall_ns;
	else if (!report->faults->has_wall ||
	    __builtin_add_overflow(at, report->faults->to_wall_ns, &wall_ns))
		return result;
	wall_s = wall_ns / NUM_NS_PER_S;
	if (wall_ns < 0 || localtime_r(&wall_s, &local) == NULL)
		return result;
	if (with_date) {
		(void)strftime(seconds, sizeof(seconds), "%FT%T", &local);
		(void)strftime(zone, sizeof(zone), "%z", &local);
	} else {
		(void)strftime(seconds, sizeof(seconds), "%T", &local);
	}
	(void)snprintf(result.text, sizeof(result.text), "%s.%03d%s", seconds,
	    (int)(wall_ns % NUM_NS_PER_S / NUM_NS_PER_MS), zone);
	return result;
}

static int
measure_victims_column(size_t victims_len)
{
	return (int)MAX(victims_len, strlen(VICTIMS_HEADING));
}

void
fault_table_print_heading(size_t victims_len, FILE *out)
{
	fprintf(out, "time          fault     %-*s  lasted  writes: victims  "
	    "others  recovery\n", measure_victims_column(victims_len),
	    VICTIMS_HEADING);
}

void
fault_table_print_row(const struct report *report,
    const struct injection *injection, size_t victims_len, FILE *out)
{
	char recovery[24] = "none";

	if (injection->recovery_ns == INJECTION_INTERRUPTED)
		(void)strlcpy(recovery, "unknown", sizeof(recovery));
	else if (injection->recovery_ns != INJECTION_NOT_RECOVERED)
		(void)snprintf(recovery, sizeof(recovery), "%.1fs",
		    (double)injection->recovery_ns / 1e9);
	fprintf(out,
	    "%s  %-8s  %-*s  %5.1fs  %15" PRIu64 "  %6" PRIu64 "  %8s\n",
	    format_time_of_day(report, injection->at, false).text,
	    injection->fault, measure_victims_column(victims_len),
	    injection->victims, (double)injection->lasted_ns / 1e9,
	    injection->victim_writes, injection->other_writes, recovery);
}

void
fault_table_print_damaged_files(const struct injection *injection, FILE *out)
{
	const char *line = injection->undone;

	while (line != NULL && *line != '\0') {
		size_t len = strcspn(line, "\n");

		fprintf(out, "%*s%.*s\n", UNDONE_INDENT, "", (int)len, line);
		line += len;
		line += strspn(line, "\n");
	}
}

static void
print_table(const struct report *report, bool with_files, FILE *out)
{
	const struct injection *injections = report->experiment->injections;
	size_t cnt = report->experiment->injections_cnt, victims_len = 0;

	if (cnt == 0)
		return;
	for (size_t i = 0; i < cnt; i++)
		victims_len = MAX(victims_len, strlen(injections[i].victims));
	fault_table_print_heading(victims_len, out);
	for (size_t i = 0; i < cnt; i++) {
		fault_table_print_row(report, &injections[i], victims_len, out);
		if (with_files)
			fault_table_print_damaged_files(&injections[i], out);
	}
}

void
fault_table_print(const struct report *report, FILE *out)
{
	print_table(report, false, out);
}

void
fault_table_print_with_files(const struct report *report, FILE *out)
{
	print_table(report, true, out);
}
