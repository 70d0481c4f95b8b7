/*
 * libnats: load the library, and read its errors and messages.
 *
 * libnats needs OpenSSL, which takes longer to load than a whole push to a
 * directory.  So we open it with dlopen() only for the first connection.  We
 * use only its core, whose types are opaque, so that any version will do.
 */

#include "libnats.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "connection.h"
#include "lib/queue/ops.h"

/* Attempts to parse a message's headers. */
#define PARSES_MAX	16
#define NO_ATEXIT	0x80000U	/* OPENSSL_INIT_NO_ATEXIT */
#define CLASS_SSL	0		/* CRYPTO_EX_INDEX_SSL */

#define STRING(x)	#x
#define SONAME(major, minor)	"libnats.so." STRING(major) "." STRING(minor)

struct libnats nats;
_Thread_local bool libnats_began_tls;

static void
record_tls_started(void *ssl, void *data, void *all_data, int index,
    long number, void *arg)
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
install_tls_start_hook(void *lib)
{
	int (*new_index)(int class, long number, void *arg,
	    __typeof__(record_tls_started) *on_new, void *on_copy,
	    void *on_free);

	*(void **)&new_index = dlsym(lib, "CRYPTO_get_ex_new_index");
	if (new_index == NULL)		/* The library was built without TLS. */
		return 0;
	if (new_index(CLASS_SSL, 0, NULL, record_tls_started, NULL, NULL) == -1)
		return fail_with_errno(ENOMEM);
	return 0;
}

int
libnats_load(void)
{
	static const char soname[] = SONAME(NATS_VERSION_MAJOR,
	    NATS_VERSION_MINOR);
	int (*init_crypto)(uint64_t options, const void *settings);
	void *library;

	if (nats.handle != NULL)
		return 0;
	library = dlopen(soname, RTLD_LAZY | RTLD_LOCAL);
	if (library == NULL)
		library = dlopen("libnats.so", RTLD_LAZY | RTLD_LOCAL);
	if (library == NULL)
		return queue_fail(ENOTSUP, "cannot load %s; Debian has it in "
		    "the package libnats%d.%d", soname, NATS_VERSION_MAJOR,
		    NATS_VERSION_MINOR);
#define FIND(name)							\
	if ((*(void **)&nats.name = dlsym(library, #name)) == NULL)	\
		return queue_fail(ENOTSUP,				\
		    "the library %s lacks the function %s", soname, #name);
	FUNCTIONS(FIND)
	/*
	 * At the exit, OpenSSL would free what a thread of libnats still uses.
	 */
	if ((*(void **)&init_crypto =
	    dlsym(library, "OPENSSL_init_crypto")) != NULL)
		(void)init_crypto(NO_ATEXIT, NULL);
	if (install_tls_start_hook(library) == -1)
		return -1;
	nats.handle = library;
	return 0;
}

int
libnats_status_to_errno(natsStatus status)
{
	switch (status) {
	case NATS_CONNECTION_AUTH_FAILED:
	case NATS_NOT_PERMITTED:
		return EACCES;
	case NATS_MAX_PAYLOAD:
		return EMSGSIZE;
	case NATS_NO_MEMORY:
	case NATS_SYS_ERROR:		/* A thread could not be started. */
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

/* --- received messages ---------------------------------------------------- */

const char *
received_get_subject(struct received *received)
{
	return nats.natsMsg_GetSubject((natsMsg *)received);
}

const char *
received_get_reply(struct received *received)
{
	const char *reply = nats.natsMsg_GetReply((natsMsg *)received);

	return reply == NULL ? "" : reply;
}

const void *
received_get_data(struct received *received, size_t *len)
{
	*len = (size_t)nats.natsMsg_GetDataLength((natsMsg *)received);
	return nats.natsMsg_GetData((natsMsg *)received);
}

/*
 * libnats 3.4 takes the line after an empty header for its value.  If there is
 * no such line it fails, but keeps what it has parsed and goes on at the next
 * call.
 */
const char *
received_get_header(struct received *received, const char *name)
{
	const char **names = NULL, *value = NULL, *other_value;
	natsStatus status = NATS_PROTOCOL_ERROR;
	size_t len = strlen(name);
	int cnt = 0;

	for (int n = 0; n < PARSES_MAX && status != NATS_OK &&
	    status != NATS_NOT_FOUND; n++)
		status =
		    nats.natsMsgHeader_Get((natsMsg *)received, name, &value);
	if (status == NATS_NOT_FOUND)
		(void)nats.natsMsgHeader_Keys((natsMsg *)received, &names,
		    &cnt);
	for (int i = 0; i < cnt; i++)
		if (nats.natsMsgHeader_Get((natsMsg *)received, names[i],
		    &other_value) == NATS_OK &&
		    strncmp(other_value, name, len) == 0 &&
		    other_value[len] == ':')
			value = other_value + len + 1 +
			    (other_value[len + 1] == ' ');
	free(names);
	return value;
}

void
received_free(struct received *received)
{
	nats.natsMsg_Destroy((natsMsg *)received);
}
