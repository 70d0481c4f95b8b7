/* name: bytes of users as names of the server, and back. */

#include "wire.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"

static bool
plain(unsigned char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	    (c >= '0' && c <= '9') || c == '-' || c == '_';
}

bool
jet_encode(char *out, size_t max, const void *data, size_t len)
{
	const unsigned char *p = data;
	size_t n = 0, i = 0;

	for (; i < len && n + (plain(p[i]) ? 1 : 3) <= max; i++) {
		if (plain(p[i]))
			out[n++] = (char)p[i];
		else
			n += (size_t)snprintf(out + n, 4, "=%02X", p[i]);
	}
	(void)stpcpy(out + n, len == 0 ? "=" : "");
	if (i < len)
		snprintf(out, max + 1, "==%016" PRIx64 "%016" PRIx64,
		    hash64(data, len, 1), hash64(data, len, 2));
	return i == len;
}

const char *
jet_decode(char *out, size_t max, const char *word, size_t *len)
{
	const char *p = strcmp(word, "=") == 0 ? "" : word;
	size_t n = 0;

	for (; *p != '\0' && n < max; p += *p == '=' ? 3 : 1) {
		if (*p == '=' && strspn(p + 1, "0123456789ABCDEF") < 2)
			break;
		out[n++] = (char)(*p != '=' ? *p :
		    strtol((char[]){ p[1], p[2], 0 }, NULL, 16));
	}
	*len = *p == '\0' ? n : strlen(word);
	return *p == '\0' ? out : word;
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

int
jet_address(const char *path, struct buf *servers, const char **name)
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
	*name = slash + 1;
	if (slash != host)
		return buf_printf(servers, "%.*s", (int)(slash - path), path);
	if (strncasecmp(usual, "tls://", 6) == 0)
		return buf_printf(servers, "%s", usual);
	return buf_printf(servers, "%.*s%s", (int)(host - path), path, rest);
}
