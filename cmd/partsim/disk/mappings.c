/* mappings: see mappings.h. */

#include "mappings.h"

#include <sys/param.h>

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct region {
	uint64_t start, end;
	uint64_t offset;
	const char *path;	/* NULL unless it shares a file. */
};

/* A line is like "7f00-7f80 rw-s 00001000 fe:00 1234    /data/file\n". */
static struct region
parse_region(char *line)
{
	struct region region = { 0 };
	char *rest = line;
	const char *permissions;

	line[strcspn(line, "\n")] = '\0';
	region.start = strtoull(strsep(&rest, "-"), NULL, 16);
	if (rest == NULL)
		return region;
	region.end = strtoull(strsep(&rest, " "), NULL, 16);
	permissions = strsep(&rest, " ");
	if (rest == NULL || strchr(permissions, 's') == NULL)
		return region;
	region.offset = strtoull(rest, NULL, 16);
	region.path = strchr(rest, '/');
	return region;
}

int
mappings_visit(pid_t thread, uint64_t start, uint64_t end,
    mapping_visitor *visit, void *arg)
{
	char path[sizeof("/proc/-2147483648/maps")], *line = NULL;
	struct region region = { 0 };
	size_t line_cap = 0;
	bool has_failed;
	FILE *maps;
	int errnum;

	(void)snprintf(path, sizeof(path), "/proc/%d/maps", (int)thread);
	maps = fopen(path, "re");
	if (maps == NULL)
		return -1;
	/* The regions are sorted by their address. */
	while (region.end < end && getline(&line, &line_cap, maps) != -1) {
		uint64_t from, to;

		region = parse_region(line);
		from = MAX(start, region.start);
		to = MIN(end, region.end);
		if (region.path == NULL || from >= to)
			continue;
		visit(arg, &(struct mapping){ .path = region.path,
		    .offset = region.offset + (from - region.start),
		    .len = to - from });
	}
	errnum = errno;
	has_failed = region.end < end && !feof(maps);
	free(line);
	(void)fclose(maps);
	errno = errnum;
	return has_failed ? -1 : 0;
}
