/*
 * login: decode what libnats does not: %XX in a password, and a user's NKey.
 *
 * libnats signs with the seed, but wants to be told the public key.  Both are base
 * 32 of a prefix (two bytes in a seed, one in a key), 32 bytes of Ed25519 and a
 * CRC-16/XMODEM.
 */

#include "connection.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/queue/ops.h"

#define SEED_LEN	58U
#define ED25519		1087		/* OpenSSL's EVP_PKEY_ED25519 */

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/* With the OpenSSL that libnats has loaded. */
static bool
derive(void *lib, const unsigned char *secret, unsigned char *public)
{
	void *(*make)(int, void *, const unsigned char *, size_t), *pair;
	int (*get)(void *, unsigned char *, size_t *), rc;
	void (*release)(void *);
	size_t len = 32;

	*(void **)&make = dlsym(lib, "EVP_PKEY_new_raw_private_key");
	*(void **)&get = dlsym(lib, "EVP_PKEY_get_raw_public_key");
	*(void **)&release = dlsym(lib, "EVP_PKEY_free");
	if (make == NULL || get == NULL || release == NULL ||
	    (pair = make(ED25519, NULL, secret, len)) == NULL)
		return false;
	rc = get(pair, public, &len);
	release(pair);
	return rc == 1;
}

int
line_nkey(void *lib, const char *path, char key[LINE_NKEY_LEN + 1])
{
	unsigned char seed[37] = { 0 }, raw[36] = { ('U' - 'A') << 3 };
	FILE *f = fopen(path, "re");
	char word[64];
	unsigned int crc = 0;
	bool found = false;

	if (f == NULL)
		return queue_fail(EACCES, "NATS_NKEY: %s", strerror(errno));
	while (!found && fscanf(f, "%63s", word) == 1)
		found = strncmp(word, "SU", 2) == 0 &&
		    strspn(word, digits) == SEED_LEN;
	(void)fclose(f);
	for (unsigned int bit = 0; found && bit < 5 * SEED_LEN; bit++)
		if ((strchrnul(digits, word[bit / 5]) - digits) & (16 >> bit % 5))
			seed[bit / 8] |= (unsigned char)(128 >> bit % 8);
	if (!found || !derive(lib, seed + 2, raw + 1))
		return queue_fail(EACCES, "NATS_NKEY: no usable seed (the "
		    "private key of a user) was found");
	for (unsigned int bit = 0; bit < 8 * 33; bit++)
		crc = crc << 1 ^
		    ((crc >> 15 ^ raw[bit / 8] >> (7 - bit % 8)) & 1) * 0x1021;
	le_put16(raw + 33, (uint16_t)crc);
	for (unsigned int bit = 0; bit < 5 * LINE_NKEY_LEN; bit += 5)
		key[bit / 5] = digits[(raw[bit / 8] << 8 | raw[bit / 8 + 1]) >>
		    (11 - bit % 8) & 31];
	key[LINE_NKEY_LEN] = '\0';
	return 0;
}

/* The library puts the result into JSON without escaping it. */
void
line_decode_login(char *url)
{
	const char *p = url, *end = strrchr(url, '@');

	for (; end != NULL && p < end; p++) {
		char c = *p;

		if (c == '%' && strspn(p + 1, "0123456789abcdefABCDEF") >= 2) {
			c = (char)strtol((char[]){ p[1], p[2], 0 }, NULL, 16);
			p += 2;
			if (c == '"' || c == '\\')
				*url++ = '\\';
		}
		if (c != '\0')		/* it would cut off the host */
			*url++ = c;
	}
	memmove(url, p, strlen(p) + 1);
}
