/* info: parse the "name:value" lines of a reply to INFO. */

#include "info.h"

#include <string.h>

#include "lib/base/num.h"
#include "lib/raft/cluster_file.h"

const char *
info_get_field(const char *info, const char *name, char *buffer,
    size_t buffer_size)
{
	size_t len = strlen(name), n;
	const char *p = info;

	buffer[0] = '\0';
	while (p != NULL && *p != '\0') {
		if (strncmp(p, name, len) == 0 && p[len] == ':') {
			p += len + 1;
			n = strcspn(p, "\r\n");
			if (n >= buffer_size)
				n = buffer_size - 1;
			memcpy(buffer, p, n);
			buffer[n] = '\0';
			return buffer;
		}
		if ((p = strchr(p, '\n')) != NULL)
			p++;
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
info_add_members(const char *info, uint64_t ids[], size_t cnt, size_t max)
{
	char list[1024], *rest = list, *one;
	uint64_t id;
	size_t i;

	(void)info_get_field(info, "members", list, sizeof(list));
	while ((one = strsep(&rest, ",")) != NULL) {
		one[strcspn(one, "=")] = '\0';
		if (cluster_parse_id(one, &id) == -1)
			continue;
		for (i = 0; i < cnt && ids[i] != id; i++)
			;
		if (i == cnt && cnt < max)
			ids[cnt++] = id;
	}
	return cnt;
}
