/* name: bytes of users as names of the server, and back. */

#include "wire.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/crc.h"

static bool
plain(unsigned char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	    (c >= '0' && c <= '9') || c == '-' || c == '_';
}

static int
digit(char c)
{
	static const char digits[] = "0123456789ABCDEF";
	const char *p = c == '\0' ? NULL : strchr(digits, c);

	return p == NULL ? -1 : (int)(p - digits);
}

int
jet_encode(struct buf *out, const void *data, size_t len, size_t max)
{
	static const char digits[] = "0123456789ABCDEF";
	const unsigned char *p = data;
	size_t begin = out->len;
	unsigned char code[3] = "=";
	int rc = len == 0 ? buf_put_byte(out, '=') : 0;

	for (size_t i = 0; i < len && rc == 0 && out->len - begin <= max;
	    i++) {
		code[1] = (unsigned char)digits[p[i] >> 4];
		code[2] = (unsigned char)digits[p[i] & 15];
		rc = plain(p[i]) ? buf_put_byte(out, p[i]) :
		    buf_put(out, code, sizeof(code));
	}
	if (rc == -1 || out->len - begin <= max)
		return rc;
	out->len = begin;
	return buf_printf(out, "==%016" PRIx64 "%016" PRIx64,
	    hash64(data, len, 1), hash64(data, len, 2));
}

int
jet_decode(struct buf *out, const char *word, size_t len)
{
	int high, low;

	out->len = 0;
	if (buf_reserve(out, len + 1) == -1)
		return -1;
	if (len == 1 && word[0] == '=')
		return 1;
	for (size_t i = 0; i < len; i++) {
		if (word[i] != '=') {
			out->data[out->len++] = (unsigned char)word[i];
			continue;
		}
		if (len - i < 3 || (high = digit(word[i + 1])) == -1 ||
		    (low = digit(word[i + 2])) == -1)
			return 0;
		out->data[out->len++] = (unsigned char)(high << 4 | low);
		i += 2;
	}
	return 1;
}

/* printf(3) would take a tenth of the time of a push. */
char *
jet_hex(char *p, uint64_t v)
{
	static const char digits[] = "0123456789abcdef";
	int shift = v == 0 ? 0 : 60 - __builtin_clzll(v) / 4 * 4;

	for (; shift >= 0; shift -= 4)
		*p++ = digits[v >> shift & 15];
	*p = '\0';
	return p;
}

/* The slash that ends the servers; each may begin with a scheme of its own. */
static const char *
end_of_servers(const char *p)
{
	while ((p = strchr(p, '/')) != NULL && p[1] == '/' && p[-1] == ':')
		p += 2;
	return p;
}

static int
split(const char *path, char **servers, char **name)
{
	const char *host = strstr(path, "://") + strlen("://");
	const char *slash = end_of_servers(host), *usual = getenv("NATS_URL");
	const char *rest;

	if (slash == NULL || slash[1] == '\0')
		return queue_fail(EINVAL, "the name is missing: "
		    "nats://host/name");
	if (usual == NULL || *usual == '\0')
		usual = "localhost:4222";
	usual += strspn(usual, ", ");
	/* The scheme of the address stays first: tls:// holds for all servers. */
	rest = usual + strcspn(usual, ":,");
	rest = strncmp(rest, "://", 3) == 0 ? rest + 3 : usual;
	if (slash != host)
		*servers = strndup(path, (size_t)(slash - path));
	else if (strncasecmp(usual, "tls://", 6) == 0)
		*servers = strdup(usual);
	else if (asprintf(servers, "%.*s%s", (int)(host - path), path,
	    rest) == -1)
		*servers = NULL;
	*name = strdup(slash + 1);
	if (*servers != NULL && *name != NULL)
		return 0;
	free(*servers);
	free(*name);
	*servers = *name = NULL;
	errno = ENOMEM;
	return -1;
}

int
jet_address(const char *path, char **servers, char **name)
{
	const char *at = getenv("DSQUEUE_AT");
	char *whole;
	int rc;

	if (strstr(path, "://") != NULL)
		return split(path, servers, name);
	if (at == NULL || asprintf(&whole, "%s%s", at, path) == -1) {
		errno = ENOMEM;
		return -1;
	}
	rc = split(whole, servers, name);
	free(whole);
	return rc;
}
