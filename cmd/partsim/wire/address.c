/* address: tcp:127.0.0.1:7001 and unix:path, read and written. */

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"

static int
inet_parse(char *host, const char *port_text, struct address *a)
{
	struct sockaddr_in *in = (struct sockaddr_in *)&a->sa;
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&a->sa;
	size_t len = strlen(host);
	uint64_t port;

	if (num_u64(port_text, 0, 65535, &port) == -1)
		return -1;
	if (strcmp(host, "localhost") == 0)
		(void)strlcpy(host, "127.0.0.1", len + 1);
	if (inet_pton(AF_INET, host, &in->sin_addr) == 1) {
		in->sin_family = AF_INET;
		in->sin_port = htons((uint16_t)port);
		a->sa_len = sizeof(*in);
		return 0;
	}
	if (len > 2 && host[0] == '[' && host[len - 1] == ']') {
		host[len - 1] = '\0';
		host++;
	}
	if (inet_pton(AF_INET6, host, &in6->sin6_addr) == 1) {
		in6->sin6_family = AF_INET6;
		in6->sin6_port = htons((uint16_t)port);
		a->sa_len = sizeof(*in6);
		return 0;
	}
	errno = EINVAL;
	return -1;
}

int
address_parse(const char *text, struct address *a)
{
	char host[64];
	const char *colon;

	memset(a, 0, sizeof(*a));
	if (strncmp(text, "unix:", 5) == 0 && text[5] != '\0')
		return (a->path = strdup(text + 5)) == NULL ? -1 : 0;
	if (strncmp(text, "tcp:", 4) == 0) {
		a->tcp = true;
		text += 4;
		colon = strrchr(text, ':');
		if (colon != NULL && colon != text &&
		    (size_t)(colon - text) < sizeof(host)) {
			memcpy(host, text, (size_t)(colon - text));
			host[colon - text] = '\0';
			return inet_parse(host, colon + 1, a);
		}
	}
	errno = EINVAL;
	return -1;
}

int
address_format(const struct address *a, char *buf, size_t len)
{
	const struct sockaddr_in *in = (const void *)&a->sa;
	const struct sockaddr_in6 *in6 = (const void *)&a->sa;
	char host[INET6_ADDRSTRLEN] = "?";
	bool six = a->sa.ss_family == AF_INET6;
	int n;

	if (!a->tcp) {
		n = snprintf(buf, len, "unix:%s", a->path);
	} else {
		(void)inet_ntop(a->sa.ss_family, six ?
		    (const void *)&in6->sin6_addr : &in->sin_addr, host,
		    sizeof(host));
		n = snprintf(buf, len, six ? "tcp:[%s]:%u" : "tcp:%s:%u", host,
		    ntohs(six ? in6->sin6_port : in->sin_port));
	}
	return n < 0 || (size_t)n >= len ? -1 : 0;
}

/* One form for both families: IPv4 is mapped into IPv6. */
static struct sockaddr_in6
mapped(const struct address *a)
{
	struct sockaddr_in6 in6;
	struct sockaddr_in in;

	memcpy(&in6, &a->sa, sizeof(in6));
	if (a->sa.ss_family == AF_INET) {
		memcpy(&in, &a->sa, sizeof(in));
		in6 = (struct sockaddr_in6){ .sin6_port = in.sin_port };
		in6.sin6_addr.s6_addr32[2] = htonl(0xffff);
		in6.sin6_addr.s6_addr32[3] = in.sin_addr.s_addr;
	}
	return in6;
}

static bool
is_any(const struct in6_addr *host)
{
	return IN6_IS_ADDR_UNSPECIFIED(host) ||
	    (IN6_IS_ADDR_V4MAPPED(host) && host->s6_addr32[3] == 0);
}

/* Only an address of this machine can be bound. */
static bool
is_here(const struct address *a)
{
	struct sockaddr_in6 sa;
	bool here;
	int fd;

	if ((fd = socket(a->sa.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0)) == -1)
		return false;
	memcpy(&sa, &a->sa, sizeof(sa));
	sa.sin6_port = 0;		/* sin_port is at the same place */
	here = bind(fd, (struct sockaddr *)&sa, a->sa_len) == 0;
	close(fd);
	return here;
}

bool
address_reaches(const struct address *to, const struct address *listen)
{
	struct sockaddr_in6 x = mapped(to), y = mapped(listen);
	bool four = IN6_IS_ADDR_V4MAPPED(&x.sin6_addr);

	if (x.sin6_port != y.sin6_port)
		return false;
	if (is_any(&y.sin6_addr))
		return (four || !IN6_IS_ADDR_V4MAPPED(&y.sin6_addr)) &&
		    is_here(to);
	if (is_any(&x.sin6_addr))	/* which calls the loopback address */
		x.sin6_addr.s6_addr32[3] = htonl(four ? INADDR_LOOPBACK : 1);
	return IN6_ARE_ADDR_EQUAL(&x.sin6_addr, &y.sin6_addr);
}

void
address_release(struct address *a)
{
	free(a->path);
	a->path = NULL;
}

void
address_unmap(struct sockaddr_storage *sa)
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
