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
on_malloc(void *data, size_t len)
{
	(void)data;
	return die_if_null(malloc(len), len);
}

static void *
on_calloc(void *data, size_t cnt, size_t len)
{
	(void)data;
	return die_if_null(calloc(cnt, len), cnt == 0 ? 0 : len);
}

static void *
on_realloc(void *data, void *p, size_t len)
{
	(void)data;
	return die_if_null(realloc(p, len), len);
}

static void *
on_aligned_alloc(void *data, size_t alignment, size_t len)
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
heap_init(void)
{
	static struct raft_heap heap = {
		.malloc = on_malloc,
		.calloc = on_calloc,
		.realloc = on_realloc,
		.aligned_alloc = on_aligned_alloc,
		.free = on_free,
		.aligned_free = on_aligned_free,
	};

	raft_heap_set(&heap);
}
