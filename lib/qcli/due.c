/* due: see due.h. */

#include "due.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

#include "lib/base/num.h"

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
from_time(time_t t, int64_t fraction_ns, int64_t *ns)
{
	return __builtin_mul_overflow((int64_t)t, NUM_NS_PER_S, ns) ||
	    __builtin_add_overflow(*ns, fraction_ns, ns) ? bad() : 0;
}

/* Read "18:30", "18:30:05" or "18:30:05.25"; returns the rest, or NULL. */
static const char *
time_of_day(const char *p, struct tm *tm, int64_t *fraction_ns)
{
	int64_t digit = NUM_NS_PER_S / 10;

	tm->tm_sec = 0;
	*fraction_ns = 0;
	if ((p = strptime(p, "%H:%M", tm)) == NULL || *p != ':' ||
	    (p = strptime(p, ":%S", tm)) == NULL || (*p != '.' && *p != ','))
		return p;
	if (*++p < '0' || *p > '9')
		return NULL;
	for (; *p >= '0' && *p <= '9'; p++, digit /= 10)
		*fraction_ns += (*p - '0') * digit;
	return p;
}

int
due_date(const char *text, int64_t *ns)
{
	struct tm tm = { 0 }, day, zone = { 0 };
	int64_t fraction_ns;
	const char *p;

	if (text[0] == '@' && text[1 + strspn(text + 1, "0123456789.")] == '\0')
		return num_duration(text + 1, ns);
	p = strptime(text, "%Y-%m-%d", &tm);
	day = tm;
	(void)timegm(&day);		/* turns November 31 into December 1 */
	if (p == NULL || day.tm_mday != tm.tm_mday || strspn(p, "Tt ") != 1 ||
	    (p = time_of_day(p + 1, &tm, &fraction_ns)) == NULL)
		return bad();
	if (*p == '\0')
		return from_time(local(&tm), fraction_ns, ns);
	if (strcmp(p, "z") != 0 && (*p == ' ' ||
	    (p = strptime(p, "%z", &zone)) == NULL || *p != '\0'))
		return bad();
	return from_time(timegm(&tm) - zone.tm_gmtoff, fraction_ns, ns);
}

int
due_parse(const char *text, int64_t now_ns, int64_t *due_ns)
{
	time_t now = (time_t)(now_ns / NUM_NS_PER_S);
	int64_t fraction_ns;
	const char *end;
	struct tm tm;

	if (due_date(text, due_ns) == 0)
		return *due_ns < 0 ? bad() : 0;
	if (localtime_r(&now, &tm) == NULL ||
	    (end = time_of_day(text, &tm, &fraction_ns)) == NULL || *end != '\0')
		return bad();
	if (local(&tm) <= now)
		tm.tm_mday++;
	return from_time(local(&tm), fraction_ns, due_ns);
}
