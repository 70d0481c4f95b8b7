/*
 * due_parse: parse the time at which a message is due, as users write it.
 *
 * Forms:   a time of day, the next one (18:30); a day and a time
 *          (2026-12-24T08:00, or all of RFC 3339); seconds since the epoch
 *          (@1798099200).  Times without a zone are local.
 * DST:     A time that occurs twice means its first occurrence.  A time that
 *          the clocks skip is moved later by the length of the gap.
 */
#ifndef LIB_QCLI_DUE_PARSE_H
#define LIB_QCLI_DUE_PARSE_H

#include <stdint.h>

/* Convert text to nanoseconds since the epoch.  Return 0, or -1 with EINVAL. */
int	due_parse(const char *text, int64_t now_ns, int64_t *due_ns);
/*
 * Like due_parse(), for times that may be past: a bare time of day is refused.
 */
int	due_parse_date(const char *text, int64_t *ns);

#endif /* LIB_QCLI_DUE_PARSE_H */
