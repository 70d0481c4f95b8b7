/* due_parse: parse dates and times of day into nanoseconds since the epoch. */

#include "due_parse.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

#include "lib/base/num.h"

/*
 * Convert a local time, assuming that daylight saving time is or is not in
 * force.  Return false if no such time exists.
 */
static bool
convert_with_dst(const struct tm *wanted, int isdst, time_t *seconds)
{
	struct tm tm = *wanted;

	tm.tm_isdst = isdst;
	*seconds = mktime(&tm);
	return tm.tm_hour == wanted->tm_hour && tm.tm_min == wanted->tm_min;
}

static time_t
convert_local_time(const struct tm *tm)
{
	time_t winter, summer;
	bool in_winter = convert_with_dst(tm, 0, &winter),
	    in_summer = convert_with_dst(tm, 1, &summer);

	if (in_winter != in_summer)
		return in_winter ? winter : summer;
	/*
	 * Take the earlier time if both exist, and the later if neither does.
	 */
	return (winter < summer) == in_winter ? winter : summer;
}

static int
fail_invalid(void)
{
	errno = EINVAL;
	return -1;
}

static int
convert_to_ns(time_t seconds, int64_t fraction_ns, int64_t *ns)
{
	return __builtin_mul_overflow((int64_t)seconds, NUM_NS_PER_S, ns) ||
	    __builtin_add_overflow(*ns, fraction_ns, ns) ? fail_invalid() : 0;
}

/* Parse "18:30", "18:30:05" or "18:30:05.25".  Return the rest, or NULL. */
static const char *
parse_time_of_day(const char *p, struct tm *tm, int64_t *fraction_ns)
{
	int64_t digit_ns = NUM_NS_PER_S / 10;

	tm->tm_sec = 0;
	*fraction_ns = 0;
	if ((p = strptime(p, "%H:%M", tm)) == NULL || *p != ':' ||
	    (p = strptime(p, ":%S", tm)) == NULL || (*p != '.' && *p != ','))
		return p;
	if (*++p < '0' || *p > '9')
		return NULL;
	for (; *p >= '0' && *p <= '9'; p++, digit_ns /= 10)
		*fraction_ns += (*p - '0') * digit_ns;
	return p;
}

int
due_parse_date(const char *text, int64_t *ns)
{
	struct tm tm = { 0 }, day, zone = { 0 };
	int64_t fraction_ns;
	const char *p;

	if (text[0] == '@' && text[1 + strspn(text + 1, "0123456789.")] == '\0')
		return num_duration(text + 1, ns);
	p = strptime(text, "%Y-%m-%d", &tm);
	day = tm;
	/* This normalizes a day such as November 31, which is then refused. */
	(void)timegm(&day);
	if (p == NULL || day.tm_mday != tm.tm_mday || strspn(p, "Tt ") != 1 ||
	    (p = parse_time_of_day(p + 1, &tm, &fraction_ns)) == NULL)
		return fail_invalid();
	if (*p == '\0')
		return convert_to_ns(convert_local_time(&tm), fraction_ns, ns);
	if (strcmp(p, "z") != 0 && (*p == ' ' ||
	    (p = strptime(p, "%z", &zone)) == NULL || *p != '\0'))
		return fail_invalid();
	return convert_to_ns(timegm(&tm) - zone.tm_gmtoff, fraction_ns, ns);
}

int
due_parse(const char *text, int64_t now_ns, int64_t *due_ns)
{
	time_t now = (time_t)(now_ns / NUM_NS_PER_S);
	int64_t fraction_ns;
	const char *end;
	struct tm tm;

	if (due_parse_date(text, due_ns) == 0)
		return *due_ns < 0 ? fail_invalid() : 0;
	if (localtime_r(&now, &tm) == NULL ||
	    (end = parse_time_of_day(text, &tm, &fraction_ns)) == NULL ||
	    *end != '\0')
		return fail_invalid();
	if (convert_local_time(&tm) <= now)
		tm.tm_mday++;
	return convert_to_ns(convert_local_time(&tm), fraction_ns, due_ns);
}
