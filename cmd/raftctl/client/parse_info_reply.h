/* parse_info_reply: read fields from a node's reply to INFO. */
#ifndef CMD_RAFTCTL_CLIENT_PARSE_INFO_REPLY_H
#define CMD_RAFTCTL_CLIENT_PARSE_INFO_REPLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Copy a field's value to buffer, and return buffer.  A missing field is "". */
const char	*info_get_field(const char *info, const char *name,
    char *buffer, size_t buffer_size);

/* Return the value of a numeric field, or 0 if it is missing or no number. */
uint64_t info_get_number(const char *info, const char *name);

bool	info_field_equals(const char *info, const char *name,
    const char *value);

/* Add the members that are not yet among the cnt ids.  Return the new count. */
size_t	info_collect_member_ids(const char *info, uint64_t ids[], size_t cnt,
    size_t max);

#endif /* CMD_RAFTCTL_CLIENT_PARSE_INFO_REPLY_H */
