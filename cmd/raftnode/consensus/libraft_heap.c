/*
 * libraft_heap: an allocator for libraft that exits when memory runs out.
 * After a failed allocation libraft often skips a write or a file and
 * continues.  It would then store later entries under the wrong indexes.
 */

#include <stdlib.h>

#include "inside.h"

static void *
die_if_null(void *p, size_t len)
{
	if (p == NULL && len > 0)
		node_die(EX_OSERR, "out of memory");
	return p;
}

static void *
malloc_or_die(void *data, size_t len)
{
	(void)data;
	return die_if_null(malloc(len), len);
}

static void *
calloc_or_die(void *data, size_t cnt, size_t len)
{
	(void)data;
	return die_if_null(calloc(cnt, len), cnt == 0 ? 0 : len);
}

static void *
realloc_or_die(void *data, void *p, size_t len)
{
	(void)data;
	return die_if_null(realloc(p, len), len);
}

static void *
aligned_alloc_or_die(void *data, size_t alignment, size_t len)
{
	(void)data;
	return die_if_null(aligned_alloc(alignment, len), len);
}

static void
on_free(void *data, void *p)
{
	(void)data;
	free(p);
}

static void
on_aligned_free(void *data, size_t alignment, void *p)
{
	(void)alignment;
	on_free(data, p);
}

void
heap_install_allocator(void)
{
	static struct raft_heap heap = {
		.malloc = malloc_or_die,
		.calloc = calloc_or_die,
		.realloc = realloc_or_die,
		.aligned_alloc = aligned_alloc_or_die,
		.free = on_free,
		.aligned_free = on_aligned_free,
	};

	raft_heap_set(&heap);
}
