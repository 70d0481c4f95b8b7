/*
 * fuzz_stub: CRC-32C that is always 0, so that bytes behind a checksum can be
 * changed and are still read; syncs and spare blocks that cost nothing.  hash64
 * is as it was, it also finds things in tables: what it protects a fuzzer seals.
 */

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include "lib/base/crc.h"

uint32_t
crc32c(const void *data, size_t len)
{
	(void)data;
	(void)len;
	return 0;
}

uint32_t
crc32c_extend(uint32_t before, const void *data, size_t len)
{
	(void)before;
	return crc32c(data, len);
}

uint32_t
crc_position_hash(uint64_t seed, uint64_t pos, uint64_t seq)
{
	(void)seed;
	(void)pos;
	(void)seq;
	return 0;
}

uint64_t
hash64(const void *data, size_t len, uint64_t seed)
{
	return XXH3_64bits_withSeed(data, len, seed);
}

int
fsync(int fd)
{
	(void)fd;
	return 0;
}

int
fdatasync(int fd)
{
	(void)fd;
	return 0;
}

/* Only ever asked for blocks behind the end of a file. */
int
fallocate(int fd, int mode, off_t off, off_t len)
{
	(void)fd;
	(void)mode;
	(void)off;
	(void)len;
	return 0;
}
