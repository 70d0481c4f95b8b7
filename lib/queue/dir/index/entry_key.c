/*
 * entry_key: build and parse the keys of index entries.
 *
 * A key is a table's letter and big-endian fields, so keys sort by their
 * numbers.
 */

#include <endian.h>
#include <string.h>

#include "index.h"

void
ikey_init(struct ikey *key, unsigned char table)
{
	key->bytes[0] = table;
	key->len = 1;
}

static void
append_big_endian(struct ikey *key, uint64_t field, unsigned int size)
{
	field = htobe64(field << (64 - 8 * size));
	memcpy(key->bytes + key->len, &field, size);
	key->len += size;
}

static uint64_t
read_big_endian(const struct ikey *key, size_t offset, unsigned int size)
{
	uint64_t field = 0;

	while (size-- > 0 && offset < key->len)
		field = field << 8 | key->bytes[offset++];
	return field;
}

void
ikey_append_u16(struct ikey *key, unsigned int field)
{
	append_big_endian(key, field, 2);
}

void
ikey_append_u32(struct ikey *key, uint32_t field)
{
	append_big_endian(key, field, 4);
}

void
ikey_append_u64(struct ikey *key, uint64_t field)
{
	append_big_endian(key, field, 8);
}

void
ikey_append_bytes(struct ikey *key, const void *bytes, size_t len)
{
	memcpy(key->bytes + key->len, bytes, len);
	key->len += len;
}

uint64_t
ikey_get64(const struct ikey *key, size_t offset)
{
	return read_big_endian(key, offset, 8);
}

uint32_t
ikey_get32(const struct ikey *key, size_t offset)
{
	return (uint32_t)read_big_endian(key, offset, 4);
}

unsigned int
ikey_get16(const struct ikey *key, size_t offset)
{
	return (unsigned int)read_big_endian(key, offset, 2);
}

void
ikey_make_successor(struct ikey *key)
{
	key->bytes[key->len++] = 0;
}
