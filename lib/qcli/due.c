/* due: see due.h. */

#include "due.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

#include "lib/num.h"

/* The local time as if summer time was or was not in force; does it exist? */
static bool
when(const struct tm *wanted, int isdst, time_t *t)
{
	struct tm tm = *wanted;

	tm.tm_isdst = isdst;
	*t = mktime(&tm);
	return tm.tm_hour == wanted->tm_hour && tm.tm_min == wanted->tm_min;
}

static time_t
local(const struct tm *tm)
{
	time_t winter, summer;
	bool in_winter = when(tm, 0, &winter), in_summer = when(tm, 1, &summer);

	if (in_winter != in_summer)
		return in_winter ? winter : summer;
	return (winter < summer) == in_winter ? winter : summer;
}

static int
bad(void)
{
	errno = EINVAL;
	return -1;
}

static int
from_time(time_t t, int64_t *ns)
{
	if (t >= 0 && !__builtin_mul_overflow((int64_t)t, NUM_NS_PER_S, ns))
		return 0;
	return bad();
}

static bool
read_as(const char *text, const char *format, struct tm *tm)
{
	const char *end = strptime(text, format, tm);

	return end != NULL && *end == '\0';
}

int
due_parse(const char *text, int64_t now_ns, int64_t *due_ns)
{
	time_t now = (time_t)(now_ns / NUM_NS_PER_S), t;
	struct tm tm = { .tm_sec = 0 }, day;

	if (text[0] == '@' && text[1 + strspn(text + 1, "0123456789.")] == '\0')
		return num_duration(text + 1, due_ns);
	if (read_as(text, "%Y-%m-%dT%H:%M", &tm) ||
	    read_as(text, "%Y-%m-%dT%H:%M:%S", &tm)) {
		t = local(&tm);
		/* Not the 31st of a month that has 30 days. */
		return localtime_r(&t, &day) == NULL ||
		    day.tm_mday != tm.tm_mday ? bad() : from_time(t, due_ns);
	}
	if (localtime_r(&now, &tm) == NULL || !read_as(text, "%H:%M", &tm))
		return bad();
	tm.tm_sec = 0;
	if ((t = local(&tm)) <= now) {
		tm.tm_mday++;
		t = local(&tm);
	}
	return from_time(t, due_ns);
}
