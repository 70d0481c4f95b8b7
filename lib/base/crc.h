/*
 * crc: CRC-32C of bytes, tied to the place where they are stored.
 *
 * Source:  RFC 3720, appendix B.4 (Castagnoli); computed by ISA-L.
 * Place:   the stored word is
 *          crc32c(bytes) ^ crc_position_hash(seed, pos, seq), so
 *          bytes that were once right elsewhere do not validate here, and the
 *          costly half can be computed before the place is known.
 */
#ifndef LIB_BASE_CRC_H
#define LIB_BASE_CRC_H

#include <stddef.h>
#include <stdint.h>

uint32_t	crc32c(const void *data, size_t len);
/* Continue the checksum "before" over len further bytes. */
uint32_t	crc32c_extend(uint32_t before, const void *data, size_t len);
/* Hash the position and number of a record, to be mixed into its checksum. */
uint32_t	crc_position_hash(uint64_t seed, uint64_t pos, uint64_t seq);

/*
 * Return the 64-bit XXH3 (https://xxhash.com), for hash tables and entry tags.
 */
uint64_t	hash64(const void *data, size_t len, uint64_t seed);

#endif /* LIB_BASE_CRC_H */
