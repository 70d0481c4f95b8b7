/* due_test: times as users write them, in a zone with summer time. */

#include "lib/qcli/due_parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "tap.h"

#define S	INT64_C(1000000000)

/* 2026-12-22 17:00 in Berlin. */
#define NOW	(INT64_C(1797955200) * S)

static int64_t
due(const char *text, int64_t now_ns)
{
	int64_t ns;

	if (due_parse(text, now_ns, &ns) == -1)
		return errno == EINVAL ? -1 : -2;
	return ns / S;
}

int
main(void)
{
	static const char *const bad[] = { "", "soon", "5m", "25:00", "18:30x",
	    "18", "@", "@x", "@1h", "2026-12-24", "2026-13-01T08:00",
	    "2026-11-31T08:00", "2026-12-24T08:00Zx", "1960-01-01T00:00" };

	(void)setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
	tzset();
	is_int(due("18:30", NOW), 1797960600, "a time of day: today");
	is_int(due("16:59", NOW), 1798041540, "or else tomorrow");
	is_int(due("17:00", NOW), 1798041600, "this minute has begun");
	is_int(due("2026-12-24T08:00", NOW), 1798095600, "a day and a time");
	is_int(due("2026-12-24T08:00:05", NOW), 1798095605, "with seconds");
	is_int(due("2026-07-01T08:00", NOW), 1782885600, "in summer");
	is_int(due("2026-12-24T07:00:00Z", NOW), 1798095600, "in UTC");
	is_int(due("2026-12-24 09:00:00.5+02:00", NOW), 1798095600,
	    "with a zone, as date --rfc-3339 prints it");
	is_int(due("@1798095600", NOW), 1798095600, "since the epoch");
	/* 2026-03-29: from 02:00 to 03:00; 2026-10-25: back from 03:00. */
	is_int(due("2026-03-29T02:30", NOW), 1774747800,
	    "a time that is skipped: as much later");
	is_int(due("2026-10-25T02:30", NOW), 1792888200,
	    "a time that comes twice: the first");
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		is_int(due(bad[i], NOW), -1, "\"%s\" is none", bad[i]);
	(void)setenv("TZ", "UTC", 1);
	tzset();
	is_int(due("18:30", NOW), 1797964200, "without summer time");
	return tap_end();
}
