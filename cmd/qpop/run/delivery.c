/* delivery: see delivery.h. */

#include "delivery.h"

#include <sys/param.h>

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"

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
	void *room = malloc(m->payload_len + m->key_len + m->id_len + 1);

	if (room == NULL)
		err(EX_OSERR, NULL);
	delivery->bytes = room;
	room = relocate_part(&m->payload, m->payload_len, room);
	room = relocate_part(&m->key, m->key_len, room);
	(void)relocate_part(&m->id, m->id_len, room);
}

void
delivery_drop_bytes(struct delivery *delivery)
{
	if (delivery->message.payload != NULL)
		memcpy(delivery->sample, delivery->message.payload,
		    MIN(delivery->message.payload_len, DELIVERY_SAMPLE_MAX));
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
