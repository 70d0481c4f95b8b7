/* session: the last reply to each client, so that a retry changes nothing. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

static int
session_cmp(const struct session *a, const struct session *b)
{
	return blob_cmp(a->client, b->client);
}

/* cppcheck-suppress unknownMacro */
TREE(session_tree, session, node, session_cmp)

struct session *
session_find(struct fsm *fsm, const void *client, size_t len)
{
	struct session *s = RB_ROOT(&fsm->sessions);
	int c;

	while (s != NULL) {
		size_t n = len < s->client->len ? len : s->client->len;

		if ((c = memcmp(client, s->client->data, n)) == 0)
			c = len < s->client->len ? -1 : len > s->client->len;
		if (c == 0)
			break;
		s = c < 0 ? RB_LEFT(s, node) : RB_RIGHT(s, node);
	}
	return s;
}

bool
fsm_is_request_done(struct fsm *fsm, const void *client, size_t len,
    uint64_t seq)
{
	const struct session *session = len == 0 ?
	    NULL : session_find(fsm, client, len);

	return session != NULL && session->seq >= seq;
}

static void
remove_session(struct fsm *fsm, struct session *session)
{
	(void)RB_REMOVE(session_tree, &fsm->sessions, session);
	TAILQ_REMOVE(&fsm->used, session, used);
	fsm->session_cnt--;
	blob_unref(session->client);
	blob_unref(session->reply);
	free(session);
}

/* This also marks the session as the most recently used one. */
struct session *
session_find_or_create(struct fsm *fsm, const void *client, size_t len)
{
	struct session *session = session_find(fsm, client, len);

	if (session != NULL) {
		TAILQ_REMOVE(&fsm->used, session, used);
	} else {
		if (fsm->session_cnt >= fsm->limits.session_cnt)
			remove_session(fsm, TAILQ_FIRST(&fsm->used));
		if ((session = fsm_alloc(fsm, sizeof(*session))) == NULL)
			return NULL;
		if ((session->client = blob_new(fsm, client, len)) == NULL) {
			free(session);
			return NULL;
		}
		(void)RB_INSERT(session_tree, &fsm->sessions, session);
		fsm->session_cnt++;
	}
	session->used_ms = fsm->clock;
	TAILQ_INSERT_TAIL(&fsm->used, session, used);
	return session;
}

void
session_store_reply(struct fsm *fsm, struct session *session, uint64_t seq,
    const struct buf *reply)
{
	struct blob *blob = blob_new(fsm, reply->data, reply->len);

	if (blob == NULL)
		return;
	blob_unref(session->reply);
	session->reply = blob;
	session->seq = seq;
}

void
session_expire(struct fsm *fsm)
{
	struct session *session;

	while ((session = TAILQ_FIRST(&fsm->used)) != NULL &&
	    fsm->clock - session->used_ms > fsm->limits.session_ms)
		remove_session(fsm, session);
}

void
session_free_all(struct fsm *fsm)
{
	struct session *session;

	/* remove_session() takes it out of the list. */
	while ((session = TAILQ_FIRST(&fsm->used)) != NULL)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
		remove_session(fsm, session);
}

void
session_relink_list(struct fsm *fsm)
{
	struct session *first = TAILQ_FIRST(&fsm->used);

	/* The list still points into the struct from which it was copied. */
	if (first == NULL)
		TAILQ_INIT(&fsm->used);
	else
		first->used.tqe_prev = &fsm->used.tqh_first;
}
