/*
 * nats_login: bytes as a server's URL, as a password, and as a file with a seed.
 * Decoding never changes the host, and undoes encoding.  Nothing connects.
 *
 * Words:   lib/queue/nats/wire/login_credentials.c
 */

#include <dlfcn.h>
#include <errno.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/buf.h"
#include "lib/queue/nats/wire/connection.h"

static void
as_url(const char *text)
{
	const char *host = strrchr(text, '@'), *after;
	char *url = strdup(text);

	must(url != NULL);
	login_decode_escapes(url);
	after = host == NULL ? url : strrchr(url, '@');
	must(after != NULL && strcmp(after, host == NULL ? text : host) == 0);
	free(url);
}

static void
as_password(const char *text)
{
	struct buf url = { 0 };
	const char *got;

	for (const char *p = text; *p != '\0'; p++)
		must(buf_printf(&url, "%%%02x", (unsigned char)*p) == 0);
	must(buf_put(&url, "@h", sizeof("@h")) == 0);
	login_decode_escapes((char *)url.data);
	for (got = (char *)url.data; *text != '\0'; text++) {
		if (*text == '"' || *text == '\\')
			must(*got++ == '\\');
		must(*got++ == *text);
	}
	must(strcmp(got, "@h") == 0);
	buf_release(&url);
}

static void
as_seed(const uint8_t *data, size_t size)
{
	static void *lib;
	char key[LOGIN_NKEY_LEN + 1];
	FILE *f = fopen("seed", "we");

	must(f != NULL && fwrite(data, 1, size, f) == size);
	must(fclose(f) == 0);
	must(lib != NULL || (lib = dlopen("libnats.so", RTLD_LAZY)) != NULL);
	if (login_read_public_key(lib, "seed", key) == 0)
		must(key[0] == 'U' && strlen(key) == LOGIN_NKEY_LEN);
	else
		must(errno == EACCES);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = calloc(1, size + 1);

	must(text != NULL);
	memcpy(text, data, size);
	as_url(text);
	as_password(text);
	as_seed(data, size);
	free(text);
	return 0;
}
