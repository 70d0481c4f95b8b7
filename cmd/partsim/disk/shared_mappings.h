/*
 * shared_mappings: find the files that are mapped shared in a range of memory.
 *
 * Source:  /proc/pid/maps in proc(5); PROCMAP_QUERY in <linux/fs.h>.
 */
#ifndef CMD_PARTSIM_DISK_SHARED_MAPPINGS_H
#define CMD_PARTSIM_DISK_SHARED_MAPPINGS_H

#include <sys/types.h>

#include <stdint.h>

/* The part of a file that is mapped within the range. */
struct mapping {
	const char *path;	/* It may end with " (deleted)". */
	uint64_t offset, len;
};

typedef void mapping_visitor(void *arg, const struct mapping *mapping);

/* The range ends just before end.  Return 0, or -1 with errno. */
int	mappings_visit(pid_t thread, uint64_t start, uint64_t end,
	    mapping_visitor *visit, void *arg);

#endif /* CMD_PARTSIM_DISK_SHARED_MAPPINGS_H */
