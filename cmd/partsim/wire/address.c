/*
 * address: parse, format and compare addresses, such as tcp:127.0.0.1:7001 and
 * unix:path.
 */

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"

static int
parse_ip_address(char *host, const char *port_text, struct address *address)
{
	struct sockaddr_in *in = (struct sockaddr_in *)&address->sa;
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&address->sa;
	size_t len = strlen(host);
	uint64_t port;

	if (num_u64(port_text, 0, 65535, &port) == -1)
		return -1;
	if (strcmp(host, "localhost") == 0)
		(void)strlcpy(host, "127.0.0.1", len + 1);
	if (inet_pton(AF_INET, host, &in->sin_addr) == 1) {
		in->sin_family = AF_INET;
		in->sin_port = htons((uint16_t)port);
		address->sa_len = sizeof(*in);
		return 0;
	}
	if (len > 2 && host[0] == '[' && host[len - 1] == ']') {
		host[len - 1] = '\0';
		host++;
	}
	if (inet_pton(AF_INET6, host, &in6->sin6_addr) == 1) {
		in6->sin6_family = AF_INET6;
		in6->sin6_port = htons((uint16_t)port);
		address->sa_len = sizeof(*in6);
		return 0;
	}
	errno = EINVAL;
	return -1;
}

int
address_parse(const char *text, struct address *address)
{
	char host[64];
	const char *colon;

	memset(address, 0, sizeof(*address));
	if (strncmp(text, "unix:", 5) == 0 && text[5] != '\0')
		return (address->path = strdup(text + 5)) == NULL ? -1 : 0;
	if (strncmp(text, "tcp:", 4) == 0) {
		address->tcp = true;
		text += 4;
		colon = strrchr(text, ':');
		if (colon != NULL && colon != text &&
		    (size_t)(colon - text) < sizeof(host)) {
			memcpy(host, text, (size_t)(colon - text));
			host[colon - text] = '\0';
			return parse_ip_address(host, colon + 1, address);
		}
	}
	errno = EINVAL;
	return -1;
}

int
address_format(const struct address *address, char *buf, size_t len)
{
	const struct sockaddr_in *in = (const void *)&address->sa;
	const struct sockaddr_in6 *in6 = (const void *)&address->sa;
	char host[INET6_ADDRSTRLEN] = "?";
	bool is_ipv6 = address->sa.ss_family == AF_INET6;
	int written;

	if (!address->tcp) {
		written = snprintf(buf, len, "unix:%s", address->path);
	} else {
		(void)inet_ntop(address->sa.ss_family, is_ipv6 ?
		    (const void *)&in6->sin6_addr : &in->sin_addr, host,
		    sizeof(host));
		written = snprintf(buf, len, is_ipv6 ? "tcp:[%s]:%u" :
		    "tcp:%s:%u", host,
		    ntohs(is_ipv6 ? in6->sin6_port : in->sin_port));
	}
	return written < 0 || (size_t)written >= len ? -1 : 0;
}

/* Return the address as IPv6, so that both families can be compared. */
static struct sockaddr_in6
map_to_ipv6(const struct address *address)
{
	struct sockaddr_in6 in6;
	struct sockaddr_in in;

	memcpy(&in6, &address->sa, sizeof(in6));
	if (address->sa.ss_family == AF_INET) {
		memcpy(&in, &address->sa, sizeof(in));
		in6 = (struct sockaddr_in6){ .sin6_port = in.sin_port };
		in6.sin6_addr.s6_addr32[2] = htonl(0xffff);
		in6.sin6_addr.s6_addr32[3] = in.sin_addr.s_addr;
	}
	return in6;
}

static bool
is_wildcard(const struct in6_addr *host)
{
	return IN6_IS_ADDR_UNSPECIFIED(host) ||
	    (IN6_IS_ADDR_V4MAPPED(host) && host->s6_addr32[3] == 0);
}

/* Only an address of this machine can be bound. */
static bool
is_local_address(const struct address *address)
{
	struct sockaddr_in6 sa;
	bool is_local;
	int fd;

	if ((fd = socket(address->sa.ss_family, SOCK_STREAM | SOCK_CLOEXEC,
	    0)) == -1)
		return false;
	memcpy(&sa, &address->sa, sizeof(sa));
	sa.sin6_port = 0;		/* sin_port has the same offset. */
	is_local = bind(fd, (struct sockaddr *)&sa, address->sa_len) == 0;
	close(fd);
	return is_local;
}

bool
address_reaches(const struct address *to, const struct address *listen)
{
	struct sockaddr_in6 target = map_to_ipv6(to),
	    bound = map_to_ipv6(listen);
	bool is_ipv4 = IN6_IS_ADDR_V4MAPPED(&target.sin6_addr);

	if (target.sin6_port != bound.sin6_port)
		return false;
	if (is_wildcard(&bound.sin6_addr))
		return (is_ipv4 || !IN6_IS_ADDR_V4MAPPED(&bound.sin6_addr)) &&
		    is_local_address(to);
	/* A connection to the wildcard address goes to loopback. */
	if (is_wildcard(&target.sin6_addr))
		target.sin6_addr.s6_addr32[3] = htonl(is_ipv4 ?
		    INADDR_LOOPBACK : 1);
	return IN6_ARE_ADDR_EQUAL(&target.sin6_addr, &bound.sin6_addr);
}

void
address_release(struct address *address)
{
	free(address->path);
	address->path = NULL;
}

void
address_unmap_ipv4(struct sockaddr_storage *sa)
{
	struct sockaddr_in6 in6 = *(const struct sockaddr_in6 *)sa;
	struct sockaddr_in *in = (struct sockaddr_in *)sa;

	if (sa->ss_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr))
		return;
	memset(sa, 0, sizeof(*sa));
	in->sin_family = AF_INET;
	in->sin_port = in6.sin6_port;
	memcpy(&in->sin_addr, in6.sin6_addr.s6_addr + 12, 4);
}
