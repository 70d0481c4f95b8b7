/* connect: create a queue's handle, and connect it to a server. */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/base/random.h"
#include "lib/queue/nats/wire/failover.h"

#define TIMEOUT_DEFAULT_S	30

/*
 * Return a random number of twelve hexadecimal digits.  It is kept short,
 * because the server hashes and copies it for each message.
 */
static uint64_t
make_random_token(void)
{
	return random64() >> 16 | UINT64_C(1) << 47;
}

static int
set_stream_and_api_names(struct jet *q, const char *name)
{
	const char *domain = getenv("NATS_JS_DOMAIN");

	if (!jet_escape_token(q->name, sizeof(q->name) - 1, name, strlen(name)))
		return fail_with_errno(ENAMETOOLONG);
	snprintf(q->stream, sizeof(q->stream), "dsqueue-%s", q->name);
	snprintf(q->side_stream, sizeof(q->side_stream), "dsqaside-%s",
	    q->name);
	if (domain == NULL)
		domain = "";
	q->has_domain = *domain != '\0';
	if (strpbrk(domain, ".*> \t\r\n") != NULL ||
	    snprintf(q->api_prefix, sizeof(q->api_prefix), "$JS.%s%sAPI",
	    domain, *domain == '\0' ? "" : ".") >= (int)sizeof(q->api_prefix))
		return queue_fail(EINVAL,
		    "NATS_JS_DOMAIN: not a valid JetStream domain name");
	return 0;
}

static bool
should_queue_arrival(void *arg, struct received *received)
{
	struct jet *q = arg;
	const struct jet_listener *listener = q->listener;

	if (failover_intercept_answer(q, received))
		return false;
	return listener == NULL || listener->filter(listener->arg, received);
}

/* Warn about the environment once for each process, not for each connection. */
static bool
is_first_warning(const struct jet *q, enum jet_warning kind)
{
	static atomic_uint warned;

	return q->warn != NULL && (atomic_fetch_or(&warned, kind) & kind) == 0;
}

static void
read_timeout_from_env(struct jet *q)
{
	const char *text = getenv_nonempty("DSQUEUE_TIMEOUT");

	if (text != NULL && num_duration(text, &q->timeout_ns) == 0)
		return;
	q->timeout_ns = TIMEOUT_DEFAULT_S * NUM_NS_PER_S;
	if (text != NULL && is_first_warning(q, JET_WARN_TIMEOUT))
		jet_warn_once(q, JET_WARN_TIMEOUT,
		    "DSQUEUE_TIMEOUT=%.40s is not a "
		    "duration such as 90s or 5m; using %ds", text,
		    TIMEOUT_DEFAULT_S);
}

/*
 * Other NATS clients turn TLS on for these variables, so users may expect it.
 */
static void
warn_if_unencrypted(struct jet *q)
{
	const char *name = "NATS_CA";

	if (getenv_nonempty(name) == NULL)
		name = "NATS_CERT";
	if (getenv_nonempty(name) == NULL ||
	    connection_is_encrypted(q->connection))
		return;
	if (is_first_warning(q, JET_WARN_UNENCRYPTED))
		jet_warn_once(q, JET_WARN_UNENCRYPTED,
		    "%s is set, but the connection is "
		    "not encrypted, so passwords and messages travel in clear; "
		    "use tls:// to require TLS", name);
}

struct jet *
jet_connect(const char *path, queue_warn_fn warn, const void *warn_arg)
{
	struct jet *q = malloc(sizeof(*q));
	const char *name;
	const char *prefix = strstr(path, "://") != NULL ? "" :
	    getenv("DSQUEUE_AT");
	struct buf address = { 0 }, servers = { 0 };
	char subject[48];

	if (q == NULL)
		return NULL;
	*q = (struct jet){ .nonce = make_random_token(), .patience = MONO_NEVER,
	    .warn = warn, .warn_arg = warn_arg };
	TAILQ_INIT(&q->calls.open);
	read_timeout_from_env(q);
	snprintf(q->inbox, sizeof(q->inbox), "_INBOX.%" PRIx64 ".",
	    make_random_token());
	snprintf(subject, sizeof(subject), "%s>", q->inbox);
	if (buf_printf(&address, "%s%s", prefix, path) == -1 ||
	    jet_split_address((char *)address.data, &servers, &name) == -1 ||
	    set_stream_and_api_names(q, name) == -1 ||
	    connection_open(&q->connection, (char *)servers.data, q->timeout_ns,
	    should_queue_arrival, q) == -1 ||
	    connection_subscribe(q->connection, subject) == -1 ||
	    failover_start(q, (char *)servers.data) == -1) {
		jet_disconnect(q);
		q = NULL;
	} else {
		warn_if_unencrypted(q);
	}
	buf_release(&address);
	buf_release(&servers);
	return q;
}

void
jet_disconnect(struct jet *q)
{
	int saved = errno;

	failover_stop(q);
	if (q->connection != NULL)
		connection_close(q->connection);
	json_object_put(q->config);
	json_object_put(q->answer);
	buf_release(&q->body);
	free(q->fetched);
	free(q->backlogs);
	free(q);
	errno = saved;
}
