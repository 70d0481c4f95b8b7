/* name_encoding: escape names, keys and ids for NATS, and split addresses. */

#include "wire.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"

static bool
is_plain_byte(unsigned char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	    (c >= '0' && c <= '9') || c == '-' || c == '_';
}

bool
jet_escape_token(char *out, size_t max, const void *data, size_t len)
{
	const unsigned char *bytes = data;
	size_t out_len = 0, i = 0;

	for (; i < len && out_len + (is_plain_byte(bytes[i]) ? 1 : 3) <= max;
	    i++) {
		if (is_plain_byte(bytes[i]))
			out[out_len++] = (char)bytes[i];
		else
			out_len += (size_t)snprintf(out + out_len, 4, "=%02X",
			    bytes[i]);
	}
	(void)stpcpy(out + out_len, len == 0 ? "=" : "");
	if (i < len)
		snprintf(out, max + 1, "==%016" PRIx64 "%016" PRIx64,
		    hash64(data, len, 1), hash64(data, len, 2));
	return i == len;
}

const char *
jet_unescape_token(char *out, size_t max, const char *word, size_t *len)
{
	const char *p = strcmp(word, "=") == 0 ? "" : word;
	size_t out_len = 0;

	for (; *p != '\0' && out_len < max; p += *p == '=' ? 3 : 1) {
		if (*p == '=' && strspn(p + 1, "0123456789ABCDEF") < 2)
			break;
		out[out_len++] = (char)(*p != '=' ? *p :
		    strtol((char[]){ p[1], p[2], 0 }, NULL, 16));
	}
	*len = *p == '\0' ? out_len : strlen(word);
	return *p == '\0' ? out : word;
}

/* This avoids printf(3), which would take a tenth of the time of a push. */
char *
jet_format_hex(char *out, uint64_t value)
{
	static const char digits[] = "0123456789abcdef";
	int shift = value == 0 ? 0 : 60 - __builtin_clzll(value) / 4 * 4;

	for (; shift >= 0; shift -= 4)
		*out++ = digits[value >> shift & 15];
	*out = '\0';
	return out;
}

/* Find the slash after the list of servers, skipping the "://" of each. */
static const char *
find_end_of_servers(const char *p)
{
	while ((p = strchr(p, '/')) != NULL && p[1] == '/' && p[-1] == ':')
		p += 2;
	return p;
}

int
jet_split_address(const char *path, struct buf *servers, const char **name)
{
	const char *host = strstr(path, "://") + strlen("://");
	const char *slash = find_end_of_servers(host),
	    *defaults = getenv("NATS_URL");
	const char *rest;

	if (slash == NULL || slash[1] == '\0')
		return queue_fail(EINVAL, "the name is missing: "
		    "nats://host/name");
	if (defaults == NULL || *defaults == '\0')
		defaults = "localhost:4222";
	defaults += strspn(defaults, ", ");
	/* Keep the address's own scheme, so that tls:// covers all servers. */
	rest = defaults + strcspn(defaults, ":,");
	rest = strncmp(rest, "://", 3) == 0 ? rest + 3 : defaults;
	*name = slash + 1;
	if (slash != host)
		return buf_printf(servers, "%.*s", (int)(slash - path), path);
	if (strncasecmp(defaults, "tls://", 6) == 0)
		return buf_printf(servers, "%s", defaults);
	return buf_printf(servers, "%.*s%s", (int)(host - path), path, rest);
}
