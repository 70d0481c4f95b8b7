/* delivery: see delivery.h. */

#include "delivery.h"

#include <sys/param.h>

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"

/*
 * Freed deliveries are used again, in the same order.  With large batches,
 * malloc(3) and scattered addresses would cost a third of qpop's time.
 */
static struct deliveries spares = TAILQ_HEAD_INITIALIZER(spares);

/* The sanitizer must see each free(3). */
#ifdef __SANITIZE_ADDRESS__
static const bool keeps_spares = false;
#else
static const bool keeps_spares = true;
#endif

struct delivery *
delivery_make(void)
{
	struct delivery *delivery = TAILQ_FIRST(&spares);

	if (delivery != NULL)
		TAILQ_REMOVE(&spares, delivery, link);
	else
		delivery = malloc(sizeof(*delivery));
	if (delivery == NULL)
		err(EX_OSERR, NULL);
	memset(delivery, 0, sizeof(*delivery));
	return delivery;
}

bool
end_spares_message(enum end_reason end)
{
	return end == END_INTERRUPTED || end == END_CANCELLED ||
	    end == END_HOLD_LOST || end == END_OUTPUT_LOST;
}

/* Copy a part of a message to room; returns the room that is left. */
static void *
relocate_part(const void **part, size_t len, void *room)
{
	const void *original = *part;

	if (original == NULL)
		return room;
	*part = room;
	return mempcpy(room, original, len);
}

void
delivery_keep_bytes(struct delivery *delivery)
{
	struct queue_message *m = &delivery->message;
	size_t len = m->payload_len + m->key_len + m->id_len;
	void *room = delivery->small;

	if (len > sizeof(delivery->small)) {
		room = malloc(len);
		if (room == NULL)
			err(EX_OSERR, NULL);
		delivery->bytes = room;
	}
	room = relocate_part(&m->payload, m->payload_len, room);
	room = relocate_part(&m->key, m->key_len, room);
	(void)relocate_part(&m->id, m->id_len, room);
}

void
delivery_drop_bytes(struct delivery *delivery)
{
	const void *payload = delivery->message.payload;

	if (payload != NULL && payload != delivery->small)
		memcpy(delivery->small, payload,
		    MIN(delivery->message.payload_len, DELIVERY_SMALL_MAX));
	free(delivery->bytes);
	delivery->bytes = NULL;
	delivery->message.payload = NULL;
	delivery->message.key = NULL;
	delivery->message.id = NULL;
}

void
delivery_refuse(struct delivery *delivery, const char *reason)
{
	delivery->end = END_REFUSED;
	delivery->status = EX_DATAERR;
	(void)strlcpy(delivery->reason, reason, sizeof(delivery->reason));
}

void
delivery_move(struct delivery *delivery, struct deliveries *from,
    struct deliveries *to)
{
	TAILQ_REMOVE(from, delivery, link);
	TAILQ_INSERT_TAIL(to, delivery, link);
}

void
delivery_free(struct delivery *delivery)
{
	free(delivery->bytes);
	free(delivery->long_reason);
	free(delivery->output);
	if (keeps_spares)
		TAILQ_INSERT_TAIL(&spares, delivery, link);
	else
		free(delivery);
}

size_t
deliveries_count(const struct deliveries *list)
{
	const struct delivery *delivery;
	size_t cnt = 0;

	TAILQ_FOREACH(delivery, list, link)
		cnt++;
	return cnt;
}
