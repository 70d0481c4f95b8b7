/* info: parse the "name:value" lines of a reply to INFO. */

#include "info.h"

#include <string.h>

#include "lib/base/num.h"
#include "lib/raft/cluster_file.h"

const char *
info_field(const char *info, const char *name, char *room, size_t room_len)
{
	size_t len = strlen(name), n;
	const char *p = info;

	room[0] = '\0';
	while (p != NULL && *p != '\0') {
		if (strncmp(p, name, len) == 0 && p[len] == ':') {
			p += len + 1;
			n = strcspn(p, "\r\n");
			if (n >= room_len)
				n = room_len - 1;
			memcpy(room, p, n);
			room[n] = '\0';
			return room;
		}
		if ((p = strchr(p, '\n')) != NULL)
			p++;
	}
	return room;
}

uint64_t
info_number(const char *info, const char *name)
{
	char room[32];
	uint64_t n;

	return num_u64(info_field(info, name, room, sizeof(room)), 0,
	    UINT64_MAX, &n) == 0 ? n : 0;
}

bool
info_is(const char *info, const char *name, const char *value)
{
	char room[128];

	return strcmp(info_field(info, name, room, sizeof(room)), value) == 0;
}

size_t
info_members(const char *info, uint64_t ids[], size_t cnt, size_t max)
{
	char list[1024], *rest = list, *one;
	uint64_t id;
	size_t i;

	(void)info_field(info, "members", list, sizeof(list));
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
