/* strikes: the rows of the nemesis, and times of day. */

#include <sys/param.h>

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "inside.h"
#include "lib/base/num.h"

#define VICTIMS_HEADING	"victims"
#define UNDONE_INDENT	14		/* the width of the time */

struct time_text
time_of_day(const struct report *p, int64_t at, bool with_date)
{
	struct time_text result = { "" };
	char seconds[32], zone[8] = "";
	struct tm local;
	int64_t wall_ns;
	time_t wall_s;

	if (p->experiment != NULL)
		wall_ns = at + p->experiment->to_wall_ns;
	else if (!p->faults->has_wall ||
	    __builtin_add_overflow(at, p->faults->to_wall_ns, &wall_ns))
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
width_of_victims(size_t victims_len)
{
	return (int)MAX(victims_len, strlen(VICTIMS_HEADING));
}

void
fault_table_print_heading(size_t victims_len, FILE *out)
{
	fprintf(out, "time          fault     %-*s  lasted  writes: victims  "
	    "others  recovery\n", width_of_victims(victims_len),
	    VICTIMS_HEADING);
}

void
fault_table_print_row(const struct report *p, const struct injection *injection,
    size_t victims_len, FILE *out)
{
	char recovery[24] = "none";

	if (injection->recovery_ns == INJECTION_INTERRUPTED)
		(void)strlcpy(recovery, "unknown", sizeof(recovery));
	else if (injection->recovery_ns != INJECTION_NOT_RECOVERED)
		(void)snprintf(recovery, sizeof(recovery), "%.1fs",
		    (double)injection->recovery_ns / 1e9);
	fprintf(out,
	    "%s  %-8s  %-*s  %5.1fs  %15" PRIu64 "  %6" PRIu64 "  %8s\n",
	    time_of_day(p, injection->at, false).text, injection->fault,
	    width_of_victims(victims_len), injection->victims,
	    (double)injection->lasted_ns / 1e9, injection->victim_writes,
	    injection->other_writes, recovery);
}

void
fault_table_print_undone(const struct injection *injection, FILE *out)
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
print_table(const struct report *p, bool with_files, FILE *out)
{
	const struct injection *injections = p->experiment->injections;
	size_t cnt = p->experiment->injections_cnt, victims_len = 0;

	if (cnt == 0)
		return;
	for (size_t i = 0; i < cnt; i++)
		victims_len = MAX(victims_len, strlen(injections[i].victims));
	fault_table_print_heading(victims_len, out);
	for (size_t i = 0; i < cnt; i++) {
		fault_table_print_row(p, &injections[i], victims_len, out);
		if (with_files)
			fault_table_print_undone(&injections[i], out);
	}
}

void
fault_table_print(const struct report *p, FILE *out)
{
	print_table(p, false, out);
}

void
fault_table_print_with_files(const struct report *p, FILE *out)
{
	print_table(p, true, out);
}
