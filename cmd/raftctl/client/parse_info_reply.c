/* parse_info_reply: parse the "name:value" lines of a reply to INFO. */

#include "parse_info_reply.h"

#include <string.h>

#include "lib/base/num.h"
#include "lib/raft/cluster_file.h"

const char *
info_get_field(const char *info, const char *name, char *buffer,
    size_t buffer_size)
{
	size_t name_len = strlen(name), value_len;
	const char *cursor = info;

	buffer[0] = '\0';
	while (cursor != NULL && *cursor != '\0') {
		if (strncmp(cursor, name, name_len) == 0 &&
		    cursor[name_len] == ':') {
			cursor += name_len + 1;
			value_len = strcspn(cursor, "\r\n");
			if (value_len >= buffer_size)
				value_len = buffer_size - 1;
			memcpy(buffer, cursor, value_len);
			buffer[value_len] = '\0';
			return buffer;
		}
		if ((cursor = strchr(cursor, '\n')) != NULL)
			cursor++;
	}
	return buffer;
}

uint64_t
info_get_number(const char *info, const char *name)
{
	char buffer[32];
	uint64_t n;

	return num_u64(info_get_field(info, name, buffer, sizeof(buffer)), 0,
	    UINT64_MAX, &n) == 0 ? n : 0;
}

bool
info_field_equals(const char *info, const char *name, const char *value)
{
	char buffer[128];

	return strcmp(info_get_field(info, name, buffer, sizeof(buffer)),
	    value) == 0;
}

size_t
info_collect_member_ids(const char *info, uint64_t ids[], size_t cnt,
    size_t max)
{
	char list[1024], *rest = list, *member;
	uint64_t id;
	size_t i;

	(void)info_get_field(info, "members", list, sizeof(list));
	while ((member = strsep(&rest, ",")) != NULL) {
		member[strcspn(member, "=")] = '\0';
		if (cluster_parse_id(member, &id) == -1)
			continue;
		for (i = 0; i < cnt && ids[i] != id; i++)
			;
		if (i == cnt && cnt < max)
			ids[cnt++] = id;
	}
	return cnt;
}
