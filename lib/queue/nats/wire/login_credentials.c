/*
 * login_credentials: decode %XX in a password, and derive the public key of an
 * NKey.
 *
 * libnats signs with the seed, but must be given the public key.  Both are base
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

#define CRC16_XMODEM	0x1021		/* The polynomial. */
#define SEED_LEN	58U
#define ED25519		1087		/* OpenSSL's EVP_PKEY_ED25519 */

static const char base32_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/* Use the OpenSSL that libnats has loaded, so that we need not link it. */
static bool
derive_public_key(void *lib, const unsigned char *secret, unsigned char *public)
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
login_read_public_key(void *lib, const char *path, char key[LOGIN_NKEY_LEN + 1])
{
	unsigned char seed[37] = { 0 }, raw[36] = { ('U' - 'A') << 3 };
	FILE *file = fopen(path, "re");
	char word[64];
	unsigned int crc = 0;
	bool found = false;

	if (file == NULL)
		return queue_fail(EACCES, "NATS_NKEY: %s", strerror(errno));
	while (!found && fscanf(file, "%63s", word) == 1)
		found = strncmp(word, "SU", 2) == 0 &&
		    strspn(word, base32_digits) == SEED_LEN;
	(void)fclose(file);
	/* Decode the seed from base 32. */
	for (unsigned int bit = 0; found && bit < 5 * SEED_LEN; bit++)
		if ((strchrnul(base32_digits, word[bit / 5]) - base32_digits) &
		    (16 >> bit % 5))
			seed[bit / 8] |= (unsigned char)(128 >> bit % 8);
	if (!found || !derive_public_key(lib, seed + 2, raw + 1))
		return queue_fail(EACCES, "NATS_NKEY: no usable seed (the "
		    "private key of a user) was found");
	/* Append the CRC of the prefix and the public key. */
	for (unsigned int bit = 0; bit < 8 * 33; bit++)
		crc = crc << 1 ^ ((crc >> 15 ^ raw[bit / 8] >> (7 - bit % 8)) &
		    1) * CRC16_XMODEM;
	le_put16(raw + 33, (uint16_t)crc);
	/* Encode the result in base 32. */
	for (unsigned int bit = 0; bit < 5 * LOGIN_NKEY_LEN; bit += 5)
		key[bit / 5] = base32_digits[(raw[bit / 8] << 8 |
		    raw[bit / 8 + 1]) >> (11 - bit % 8) & 31];
	key[LOGIN_NKEY_LEN] = '\0';
	return 0;
}

/* Escape quotes and backslashes too: libnats copies the login into JSON. */
void
login_decode_escapes(char *url)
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
		if (c != '\0')		/* A NUL would cut off the host. */
			*url++ = c;
	}
	memmove(url, p, strlen(p) + 1);
}
