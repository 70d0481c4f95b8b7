/* connect: a struct jet with its connection; there may be no stream yet. */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/base/random.h"
#include "lib/queue/nats/wire/failover.h"

#define SILENCE_DEFAULT_S	30

/* Twelve hexadecimal digits: the server hashes and copies them for each message. */
static uint64_t
random_word(void)
{
	return random64() >> 16 | UINT64_C(1) << 47;
}

static int
set_names(struct jet *q, const char *name)
{
	const char *domain = getenv("NATS_JS_DOMAIN");

	if (!jet_encode(q->name, sizeof(q->name) - 1, name, strlen(name)))
		return fail_with(ENAMETOOLONG);
	snprintf(q->stream, sizeof(q->stream), "dsqueue-%s", q->name);
	snprintf(q->aside, sizeof(q->aside), "dsqaside-%s", q->name);
	if (domain == NULL)
		domain = "";
	q->has_domain = *domain != '\0';
	if (strpbrk(domain, ".*> \t\r\n") != NULL || snprintf(q->api,
	    sizeof(q->api), "$JS.%s%sAPI", domain, *domain == '\0' ? "" : ".") >=
	    (int)sizeof(q->api))
		return queue_fail(EINVAL,
		    "NATS_JS_DOMAIN: not a valid JetStream domain name");
	return 0;
}

static bool
tell_listener(void *arg, struct line_msg *m)
{
	struct jet *q = arg;
	const struct jet_listener *listener = q->listener;

	if (scout_note_answer(q, m))
		return false;
	return listener == NULL || listener->arrived(listener->arg, m);
}

/* A process may connect many times, but it has only one environment. */
static bool
is_first_warning(const struct jet *q, enum jet_warning kind)
{
	static atomic_uint warned;

	return q->warn != NULL && (atomic_fetch_or(&warned, kind) & kind) == 0;
}

static void
read_timeout(struct jet *q)
{
	const char *text = line_variable("DSQUEUE_TIMEOUT");

	if (text != NULL && num_duration(text, &q->silence_ns) == 0)
		return;
	q->silence_ns = SILENCE_DEFAULT_S * NUM_NS_PER_S;
	if (text != NULL && is_first_warning(q, JET_WARN_TIMEOUT))
		jet_warn(q, JET_WARN_TIMEOUT, "DSQUEUE_TIMEOUT=%.40s is not a "
		    "duration such as 90s or 5m; using %ds", text,
		    SILENCE_DEFAULT_S);
}

/* Other clients of NATS take these variables for a demand for TLS. */
static void
warn_if_unencrypted(struct jet *q)
{
	const char *name = "NATS_CA";

	if (line_variable(name) == NULL)
		name = "NATS_CERT";
	if (line_variable(name) == NULL || line_is_encrypted(q->line))
		return;
	if (is_first_warning(q, JET_WARN_CLEAR))
		jet_warn(q, JET_WARN_CLEAR, "%s is set, but the connection is "
		    "not encrypted, so passwords and messages travel in clear; "
		    "use tls:// to require TLS", name);
}

struct jet *
jet_connect(const char *path, queue_slow warn, const void *warn_arg)
{
	struct jet *q = malloc(sizeof(*q));
	const char *name;
	const char *at = strstr(path, "://") != NULL ? "" : getenv("DSQUEUE_AT");
	struct buf address = { 0 }, servers = { 0 };
	char subject[48];

	if (q == NULL)
		return NULL;
	*q = (struct jet){ .nonce = random_word(), .patience = MONO_NEVER,
	    .warn = warn, .warn_arg = warn_arg };
	TAILQ_INIT(&q->calls.open);
	read_timeout(q);
	snprintf(q->inbox, sizeof(q->inbox), "_INBOX.%" PRIx64 ".", random_word());
	snprintf(subject, sizeof(subject), "%s>", q->inbox);
	if (buf_printf(&address, "%s%s", at, path) == -1 ||
	    jet_address((char *)address.data, &servers, &name) == -1 ||
	    set_names(q, name) == -1 ||
	    line_open(&q->line, (char *)servers.data, q->silence_ns,
	    tell_listener, q) == -1 ||
	    line_listen(q->line, subject) == -1 ||
	    scout_start(q, (char *)servers.data) == -1) {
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

	scout_stop(q);
	if (q->line != NULL)
		line_close(q->line);
	json_object_put(q->config);
	json_object_put(q->answer);
	buf_release(&q->body);
	free(q->found);
	free(q->parts);
	free(q);
	errno = saved;
}
