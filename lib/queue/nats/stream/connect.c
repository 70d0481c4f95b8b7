/* connect: a struct jet with its connection; there may be no stream yet. */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/num.h"
#include "lib/random.h"

#define SILENCE_DEFAULT	(30 * NUM_NS_PER_S)

static int
set_name(struct jet *q, const char *name)
{
	struct buf b = { 0 };
	int rc = -1;

	if (jet_encode(&b, name, strlen(name), SIZE_MAX) == 0 &&
	    buf_put_byte(&b, '\0') == 0) {
		rc = 0;
		if (strlcpy(q->name, (char *)b.data, sizeof(q->name)) >=
		    sizeof(q->name)) {
			errno = ENAMETOOLONG;
			rc = -1;
		}
	}
	buf_release(&b);
	snprintf(q->stream, sizeof(q->stream), "dsqueue-%s", q->name);
	snprintf(q->aside, sizeof(q->aside), "dsqaside-%s", q->name);
	return rc;
}

static int
set_api(struct jet *q)
{
	const char *domain = getenv("NATS_JS_DOMAIN");

	if (domain == NULL)
		domain = "";
	if (strpbrk(domain, ".*> \t\r\n") != NULL || snprintf(q->api,
	    sizeof(q->api), "$JS.%s%sAPI", domain, *domain == '\0' ? "" : ".") >=
	    (int)sizeof(q->api))
		return queue_fail(EINVAL, "NATS_JS_DOMAIN: not a domain's name");
	return 0;
}

int
jet_connect(struct jet **qp, const char *path)
{
	struct jet *q = calloc(1, sizeof(*q));
	const char *silence = getenv("DSQUEUE_TIMEOUT");
	char *servers = NULL, *name = NULL, subject[48];
	int rc = -1;

	if (q == NULL)
		return -1;
	(void)pthread_mutex_init(&q->lock, NULL);
	(void)pthread_cond_init(&q->wake, NULL);
	q->patience = MONO_NEVER;
	if (silence == NULL || num_duration(silence, &q->silence_ns) == -1)
		q->silence_ns = SILENCE_DEFAULT;
	q->nonce = random64();
	snprintf(q->inbox, sizeof(q->inbox), "_INBOX.dsq%016" PRIx64 ".",
	    random64());
	snprintf(subject, sizeof(subject), "%s>", q->inbox);
	if (jet_address(path, &servers, &name) == 0 &&
	    set_name(q, name) == 0 && set_api(q) == 0 &&
	    line_open(&q->line, servers, jet_arrived, q) == 0 &&
	    line_listen(q->line, subject) == 0)
		rc = 0;
	free(servers);
	free(name);
	if (rc == 0)
		*qp = q;
	else
		jet_disconnect(q);
	return rc;
}

void
jet_disconnect(struct jet *q)
{
	int saved = errno;

	if (q->line != NULL) {
		jet_no_more(q);
		jet_hold_end(q);
		if (q->waited)
			jet_cancel_requests(q);
		line_close(q->line);
	}
	json_object_put(q->config);
	(void)pthread_mutex_destroy(&q->lock);
	(void)pthread_cond_destroy(&q->wake);
	buf_release(&q->key);
	buf_release(&q->id);
	buf_release(&q->found);
	free(q->ahead);
	free(q->stash);
	free(q->parts);
	free(q->dead);
	free(q);
	errno = saved;
}
