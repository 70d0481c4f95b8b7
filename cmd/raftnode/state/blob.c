/* blob: immutable byte strings with a reference count, and allocation. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

void *
fsm_alloc(struct fsm *f, size_t size)
{
	void *p = calloc(1, size);

	if (p == NULL)
		f->failed = true;
	return p;
}

struct blob *
blob_new(struct fsm *f, const void *data, size_t len)
{
	struct blob *b = malloc(sizeof(*b) + len);

	if (b == NULL) {
		f->failed = true;
		return NULL;
	}
	b->refs = 1;
	b->len = (uint32_t)len;
	if (len > 0)
		memcpy(b->data, data, len);
	return b;
}

struct blob *
blob_ref(struct blob *b)
{
	b->refs++;
	return b;
}

void
blob_drop(struct blob *b)
{
	if (b != NULL && --b->refs == 0)
		free(b);
}

int
blob_cmp(const struct blob *a, const struct blob *b)
{
	int c = memcmp(a->data, b->data, a->len < b->len ? a->len : b->len);

	if (c != 0)
		return c;
	return a->len < b->len ? -1 : a->len > b->len;
}
