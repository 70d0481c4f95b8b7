/* info: read fields from a node's reply to INFO. */
#ifndef CMD_RAFTCTL_CLIENT_INFO_H
#define CMD_RAFTCTL_CLIENT_INFO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The value of "name:" in the text of INFO; "" if it is not there. */
const char	*info_get_field(const char *info, const char *name,
    char *buffer, size_t buffer_size);
uint64_t info_get_number(const char *info, const char *name);	/* or 0 */
bool	info_field_equals(const char *info, const char *name,
    const char *value);

/* Add the members that this text names to ids; how many there are now. */
size_t	info_add_members(const char *info, uint64_t ids[], size_t cnt,
    size_t max);

#endif /* CMD_RAFTCTL_CLIENT_INFO_H */
