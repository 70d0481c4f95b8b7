/*
 * libnats: load the library, and read its errors and messages.
 *
 * libnats brings OpenSSL with it, which takes longer to load than a push to a
 * directory takes in all: it is opened when the first server is to be spoken
 * to, and its functions are found by name.  Only its core is used, whose types
 * are opaque, so that any version of it will do.
 */

#include "libnats.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "connection.h"
#include "lib/queue/ops.h"

#define PARSES_MAX	16		/* of one message's headers */
#define NO_ATEXIT	0x80000U	/* OPENSSL_INIT_NO_ATEXIT */
#define CLASS_SSL	0		/* CRYPTO_EX_INDEX_SSL */

#define STRING(x)	#x
#define SONAME(major, minor)	"libnats.so." STRING(major) "." STRING(minor)

struct libnats nats;
_Thread_local bool libnats_began_tls;

static void
on_new_ssl(void *ssl, void *data, void *all_data, int index, long number,
    void *arg)
{
	(void)ssl;
	(void)data;
	(void)all_data;
	(void)index;
	(void)number;
	(void)arg;
	libnats_began_tls = true;
}

/* Have each SSL_new() call us; see CRYPTO_get_ex_new_index(3ssl). */
static int
watch_for_tls(void *lib)
{
	int (*new_index)(int class, long number, void *arg,
	    __typeof__(on_new_ssl) *on_new, void *on_copy, void *on_free);

	*(void **)&new_index = dlsym(lib, "CRYPTO_get_ex_new_index");
	if (new_index == NULL)		/* The library was built without TLS. */
		return 0;
	if (new_index(CLASS_SSL, 0, NULL, on_new_ssl, NULL, NULL) == -1)
		return fail_with(ENOMEM);
	return 0;
}

int
libnats_load(void)
{
	static const char soname[] = SONAME(NATS_VERSION_MAJOR,
	    NATS_VERSION_MINOR);
	int (*init_crypto)(uint64_t options, const void *settings);
	void *h;

	if (nats.handle != NULL)
		return 0;
	h = dlopen(soname, RTLD_LAZY | RTLD_LOCAL);
	if (h == NULL)
		h = dlopen("libnats.so", RTLD_LAZY | RTLD_LOCAL);
	if (h == NULL)
		return queue_fail(ENOTSUP, "cannot load %s; Debian has it in "
		    "the package libnats%d.%d", soname, NATS_VERSION_MAJOR,
		    NATS_VERSION_MINOR);
#define FIND(name)							\
	if ((*(void **)&nats.name = dlsym(h, #name)) == NULL)		\
		return queue_fail(ENOTSUP,				\
		    "the library %s lacks the function %s", soname, #name);
	FUNCTIONS(FIND)
	/* At the exit, OpenSSL would free what a thread of libnats still uses. */
	if ((*(void **)&init_crypto = dlsym(h, "OPENSSL_init_crypto")) != NULL)
		(void)init_crypto(NO_ATEXIT, NULL);
	if (watch_for_tls(h) == -1)
		return -1;
	nats.handle = h;
	return 0;
}

int
libnats_errno(natsStatus s)
{
	switch (s) {
	case NATS_CONNECTION_AUTH_FAILED:
	case NATS_NOT_PERMITTED:
		return EACCES;
	case NATS_MAX_PAYLOAD:
		return EMSGSIZE;
	case NATS_NO_MEMORY:
	case NATS_SYS_ERROR:		/* no thread */
		return ENOMEM;
	case NATS_INVALID_ARG:
	case NATS_ADDRESS_MISSING:
		return EINVAL;
	case NATS_INSUFFICIENT_BUFFER:
	case NATS_CONNECTION_DISCONNECTED:
	case NATS_STALE_CONNECTION:
	case NATS_IO_ERROR:
		return ENOTCONN;
	default:
		return ECONNREFUSED;
	}
}

/* --- what came ----------------------------------------------------------- */

const char *
line_subject(struct line_msg *m)
{
	return nats.natsMsg_GetSubject((natsMsg *)m);
}

const char *
line_reply(struct line_msg *m)
{
	const char *reply = nats.natsMsg_GetReply((natsMsg *)m);

	return reply == NULL ? "" : reply;
}

const void *
line_data(struct line_msg *m, size_t *len)
{
	*len = (size_t)nats.natsMsg_GetDataLength((natsMsg *)m);
	return nats.natsMsg_GetData((natsMsg *)m);
}

/*
 * libnats 3.4 takes the line after an empty header for its value.  If there is no
 * such line it fails, but keeps what it has parsed and goes on at the next call.
 */
const char *
line_header(struct line_msg *m, const char *name)
{
	const char **names = NULL, *value = NULL, *p;
	natsStatus s = NATS_PROTOCOL_ERROR;
	size_t len = strlen(name);
	int cnt = 0;

	for (int n = 0; n < PARSES_MAX && s != NATS_OK && s != NATS_NOT_FOUND; n++)
		s = nats.natsMsgHeader_Get((natsMsg *)m, name, &value);
	if (s == NATS_NOT_FOUND)
		(void)nats.natsMsgHeader_Keys((natsMsg *)m, &names, &cnt);
	for (int i = 0; i < cnt; i++)
		if (nats.natsMsgHeader_Get((natsMsg *)m, names[i], &p) == NATS_OK &&
		    strncmp(p, name, len) == 0 && p[len] == ':')
			value = p + len + 1 + (p[len + 1] == ' ');
	free(names);
	return value;
}

void
line_free(struct line_msg *m)
{
	nats.natsMsg_Destroy((natsMsg *)m);
}
