/*
 * shared_mappings: read a thread's shared file mappings from /proc, for
 * msync(2).
 */

#include "shared_mappings.h"

#include <sys/ioctl.h>
#include <sys/param.h>

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* This is struct procmap_query, which Linux has since 6.11. */
struct query {
	uint64_t size, flags, address;
	uint64_t start, end, permissions, page_len, offset, inode;
	uint32_t major, minor, name_len, build_id_len;
	uint64_t name, build_id;
};

#define IOCTL_QUERY	_IOWR('f', 17, struct query)
#define QUERY_SHARED	0x08U
#define QUERY_OR_NEXT	0x10U
#define QUERY_FILE	0x20U

struct reader {
	FILE *maps;
	char *line;
	size_t line_cap;
	char name[PATH_MAX];
};

struct region {
	uint64_t start, end;
	uint64_t offset;
	const char *path;	/* NULL unless it shares a file. */
};

/* A line is like "7f00-7f80 rw-s 00001000 fe:00 1234    /data/file\n". */
static struct region
parse_maps_line(char *line)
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

/*
 * Find the first shared file mapping that ends after address, in the text of
 * /proc.  Return 1 if there is one, 0 if not, and -1 on error.
 */
static int
scan_maps_for_region(struct reader *reader, uint64_t address,
    struct region *region)
{
	while (getline(&reader->line, &reader->line_cap, reader->maps) != -1) {
		*region = parse_maps_line(reader->line);
		if (region->path != NULL && region->end > address)
			return 1;
	}
	return feof(reader->maps) ? 0 : -1;
}

/*
 * Like scan_maps_for_region(), but try an ioctl first, because reading the text
 * can take as long as a quick msync.
 */
static int
find_next_shared_region(struct reader *reader, uint64_t address,
    struct region *region)
{
	struct query query = { .size = sizeof(query), .address = address,
	    .flags = QUERY_SHARED | QUERY_FILE | QUERY_OR_NEXT,
	    .name = (uintptr_t)reader->name, .name_len = sizeof(reader->name) };

	if (ioctl(fileno(reader->maps), IOCTL_QUERY, &query) == -1)
		return scan_maps_for_region(reader, address, region);
	*region = (struct region){ .start = query.start, .end = query.end,
	    .offset = query.offset, .path = reader->name };
	return 1;
}

int
mappings_visit(pid_t thread, uint64_t start, uint64_t end,
    mapping_visitor *visit, void *arg)
{
	char path[sizeof("/proc/-2147483648/maps")];
	struct reader reader = { 0 };
	struct region region;
	int found = 0, errnum;

	(void)snprintf(path, sizeof(path), "/proc/%d/maps", (int)thread);
	reader.maps = fopen(path, "re");
	if (reader.maps == NULL)
		return -1;
	while (start < end) {
		found = find_next_shared_region(&reader, start, &region);
		if (found != 1 || region.start >= end)
			break;
		start = MAX(start, region.start);
		visit(arg, &(struct mapping){ .path = region.path,
		    .offset = region.offset + (start - region.start),
		    .len = MIN(end, region.end) - start });
		start = region.end;
	}
	errnum = errno;
	free(reader.line);
	(void)fclose(reader.maps);
	errno = errnum;
	return found == -1 ? -1 : 0;
}
