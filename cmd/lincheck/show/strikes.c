/* strikes: the rows of the nemesis, and times of day. */

#include <sys/param.h>

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "inside.h"
#include "lib/num.h"

#define VICTIMS_HEADING	"victims"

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

void
strikes_print(const struct report *p, FILE *out)
{
	const struct experiment *experiment = p->experiment;
	int width = (int)strlen(VICTIMS_HEADING);

	if (experiment->strikes_cnt == 0)
		return;
	for (size_t i = 0; i < experiment->strikes_cnt; i++)
		width = MAX(width, (int)strlen(experiment->strikes[i].victims));
	fprintf(out, "time          fault     %-*s  lasted  writes: victims  "
	    "others  recovery\n", width, VICTIMS_HEADING);
	for (size_t i = 0; i < experiment->strikes_cnt; i++) {
		const struct strike *strike = &experiment->strikes[i];

		fprintf(out, "%s  %-8s  %-*s  %5.1fs  %15" PRIu64 "  %6" PRIu64,
		    time_of_day(p, strike->at, false).text, strike->fault,
		    width, strike->victims, (double)strike->lasted_ns / 1e9,
		    strike->victim_writes, strike->other_writes);
		if (strike->recovery_ns == STRIKE_NOT_RECOVERED)
			fprintf(out, "  %8s\n", "none");
		else
			fprintf(out, "  %7.1fs\n",
			    (double)strike->recovery_ns / 1e9);
	}
}
