/*
 * trust_store: load the peer keys and the certificate, and rate-limit refusal
 * logs.
 */

#include "trust_store.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/raft/cluster_file.h"
#include "lib/service/log.h"

#define QUIET_NS	INT64_C(10000000000)
/* At most this many causes are logged within QUIET_NS. */
#define CAUSES_MAX	32

static struct keys keys;
static bool has_certificate;
static const char *why_not_plain;	/* NULL if plain peers are allowed */

static void
report_load_error(bool first, int status, const char *why)
{
	char quoted[1024];

	if (first)
		errx(status, "%s", why);
	log_error("reload_failed why=%s",
	    log_quote(why, quoted, sizeof(quoted)));
}

void
trust_forbid_plain(const char *why)
{
	why_not_plain = why;
}

bool
trust_load(const char *dir, uint64_t id, const struct tls_files *files)
{
	bool first = keys.cnt == 0, good = true;
	struct keys before = keys;
	char why[PATH_MAX];

	if (keys_read(dir, id, &keys) == -1 ||
	    (keys.has_file && keys_mark_required(dir, id) == -1)) {
		int status = errno == ENOKEY || errno == EBADMSG ? EX_CONFIG :
		    exit_status(errno);

		(void)snprintf(why, sizeof(why),
		    "%s/n%" PRIu64 "/data/" CLUSTER_KEYS ": %s", dir, id,
		    keys_strerror(errno));
		report_load_error(first, status, why);
		good = false;
	}
	if (why_not_plain != NULL && trust_allows_plain_peers()) {
		report_load_error(first, EX_CONFIG, why_not_plain);
		keys = before;
		good = false;
	}
	has_certificate = files->cert != NULL;
	if (has_certificate && tls_load_certificates(files, true) == -1) {
		report_load_error(first, EX_CONFIG, tls_last_error());
		good = false;
	}
	/* Only warn, because the cluster still needs this node's vote. */
	if (has_certificate && tls_get_expiry() <= time(NULL))
		log_warn("certificate_expired file=%s",
		    log_quote(files->cert, why, sizeof(why)));
	return good;
}

const struct keys *
trust_get_keys(void)
{
	return &keys;
}

bool
trust_allows_plain_peers(void)
{
	return keys_find(&keys, KEYS_PLAIN) != NULL;
}

bool
trust_allows_plain_clients(void)
{
	return !has_certificate;
}

void
trust_log_refusal(const char *event, const char *why, const char *address)
{
	static struct cause {
		char text[256];
		struct mono until;
	} causes[CAUSES_MAX];
	struct cause now = { .until = mono_after(QUIET_NS) }, *spare = NULL;
	char quoted[200];

	(void)snprintf(now.text, sizeof(now.text), "%s why=%s", event,
	    log_quote(why, quoted, sizeof(quoted)));
	for (struct cause *c = causes; c < causes + CAUSES_MAX; c++) {
		if (mono_passed(c->until))
			spare = c;
		else if (strcmp(c->text, now.text) == 0)
			return;
	}
	if (spare == NULL)
		return;
	*spare = now;
	log_warn("%s%s%s", now.text, address[0] != '\0' ? " address=" : "",
	    address);
}
