/* content_id: make the ids of --resume by hashing and counting messages. */

#include "content_id.h"

#include <sys/param.h>

#include <sha2.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/num.h"

#define HASH_LEN	16U
#define CAPACITY_MIN	1024U

struct content_count {
	unsigned char hash[HASH_LEN];
	uint64_t count;		/* The count is 0 in a free entry. */
};

/* Return the entry of this hash, or the free one in which it belongs. */
static struct content_count *
find_entry(struct content_count *entries, size_t capacity,
    const unsigned char *hash)
{
	size_t index = le_get64(hash) & (capacity - 1);

	while (entries[index].count != 0 &&
	    memcmp(entries[index].hash, hash, HASH_LEN) != 0)
		index = (index + 1) & (capacity - 1);
	return &entries[index];
}

static int
grow_table(struct content_ids *ids)
{
	size_t capacity = MAX(2 * ids->capacity, CAPACITY_MIN);
	struct content_count *entries = calloc(capacity, sizeof(*entries));

	if (entries == NULL)
		return -1;
	for (size_t i = 0; i < ids->capacity; i++) {
		const struct content_count *old = &ids->entries[i];

		if (old->count != 0)
			*find_entry(entries, capacity, old->hash) = *old;
	}
	free(ids->entries);
	ids->entries = entries;
	ids->capacity = capacity;
	return 0;
}

/*
 * Hash the salt, the key and the payload.  A NUL marks unambiguously where the
 * payload begins, because a key cannot contain one.
 */
static void
hash_message(const char *salt, const struct queue_message *message,
    bool with_key, unsigned char hash[SHA256_DIGEST_LENGTH])
{
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)salt, strlen(salt));
	if (with_key && message->key != NULL) {
		SHA256Update(&context, (const uint8_t *)"k", 1);
		SHA256Update(&context, message->key, message->key_len);
	}
	SHA256Update(&context, (const uint8_t *)"", 1);
	SHA256Update(&context, message->payload, message->payload_len);
	SHA256Final(hash, &context);
}

static size_t
format_id(const struct content_count *entry, char *id)
{
	static const char digits[] = "0123456789abcdef";
	size_t len = 0;

	for (size_t i = 0; i < HASH_LEN; i++) {
		id[len++] = digits[entry->hash[i] / 16];
		id[len++] = digits[entry->hash[i] % 16];
	}
	id[len++] = '-';
	return len + num_format_u64(entry->count, id + len);
}

int
content_id_assign(struct content_ids *ids, const struct queue *queue,
    struct queue_message *message, bool with_key)
{
	unsigned char hash[SHA256_DIGEST_LENGTH];
	struct content_count *entry;

	if (ids->used >= ids->capacity / 4 * 3 &&
	    grow_table(ids) == -1)
		return -1;
	hash_message(queue_id(queue), message, with_key, hash);
	entry = find_entry(ids->entries, ids->capacity, hash);
	if (entry->count == 0) {
		memcpy(entry->hash, hash, HASH_LEN);
		ids->used++;
	}
	entry->count++;
	message->id = ids->id;
	message->id_len = format_id(entry, ids->id);
	return 0;
}

void
content_id_release(struct content_ids *ids)
{
	free(ids->entries);
	*ids = (struct content_ids){ .entries = NULL };
}
