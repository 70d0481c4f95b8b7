/* blob: immutable byte strings with a reference count, and allocation. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

void *
fsm_alloc(struct fsm *fsm, size_t size)
{
	void *p = calloc(1, size);

	if (p == NULL)
		fsm->failed = true;
	return p;
}

struct blob *
blob_new(struct fsm *fsm, const void *data, size_t len)
{
	struct blob *blob = malloc(sizeof(*blob) + len);

	if (blob == NULL) {
		fsm->failed = true;
		return NULL;
	}
	blob->refs = 1;
	blob->len = (uint32_t)len;
	if (len > 0)
		memcpy(blob->data, data, len);
	return blob;
}

struct blob *
blob_ref(struct blob *blob)
{
	blob->refs++;
	return blob;
}

void
blob_unref(struct blob *blob)
{
	if (blob != NULL && --blob->refs == 0)
		free(blob);
}

int
blob_cmp(const struct blob *a, const struct blob *b)
{
	int c = memcmp(a->data, b->data, a->len < b->len ? a->len : b->len);

	if (c != 0)
		return c;
	return a->len < b->len ? -1 : a->len > b->len;
}
