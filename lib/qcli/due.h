/*
 * due: a point in time at which a message may be delivered, as users write it.
 *
 * Forms:   a time of day, the next one (18:30); a day and a time
 *          (2026-12-24T08:00, or all of RFC 3339); seconds since the epoch
 *          (@1798099200).  Times without a zone are local.
 * Summer:  a time that the clocks show twice means the first one; a time that
 *          they skip means one that is later by what they skip.
 */
#ifndef LIB_QCLI_DUE_H
#define LIB_QCLI_DUE_H

#include <stdint.h>

/* Into nanoseconds since the epoch: 0, or -1 with EINVAL: none of these. */
int	due_parse(const char *text, int64_t now_ns, int64_t *due_ns);
/* The same without a bare time of day, for times that may be past. */
int	due_date(const char *text, int64_t *ns);

#endif /* LIB_QCLI_DUE_H */
