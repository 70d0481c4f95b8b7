/* delivery: allocate, bundle and split the messages that qpop has taken. */

#include "delivery.h"

#include <sys/param.h>

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/base/utf8.h"

#define SHOWN_MAX		48U	/* A warning shows this many bytes. */
#define BUNDLED_PAYLOAD_MAX	4096U
#define BUNDLE_BYTES_MAX	32768U
#define LENGTH_BYTES		sizeof(uint16_t)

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
	delivery->messages_cnt = 1;
	return delivery;
}

/* Copy a part of a message to room, and return the end of the copy. */
static void *
copy_message_part(const void **part, size_t len, void *room)
{
	const void *original = *part;

	if (original == NULL)
		return room;
	*part = room;
	return mempcpy(room, original, len);
}

void
delivery_copy_message_bytes(struct delivery *delivery)
{
	struct queue_message *message = &delivery->message;
	size_t len = message->payload_len + message->key_len + message->id_len;
	void *room = delivery->small;

	if (len > sizeof(delivery->small)) {
		room = malloc(len);
		if (room == NULL)
			err(EX_OSERR, NULL);
		delivery->bytes = room;
	}
	room = copy_message_part(&message->payload, message->payload_len, room);
	room = copy_message_part(&message->key, message->key_len, room);
	(void)copy_message_part(&message->id, message->id_len, room);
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

const char *
delivery_preview_payload(const struct delivery *delivery, const char *start,
    size_t whole)
{
	static char text[SHOWN_MAX + sizeof(": ...")];
	size_t most = MIN(whole, SHOWN_MAX), len = 0;

	if (whole == 0 || !isatty(STDERR_FILENO))
		return "";
	if (start == NULL)
		start = delivery->small;
	while (len < most && start[len] != '\n' && start[len] != '\0') {
		size_t size = utf8_char_len(start + len, most - len);

		if (size == 0)
			break;
		len += size;
	}
	(void)snprintf(text, sizeof(text), ": %.*s%s", (int)len, start,
	    len < whole ? "..." : "");
	return text;
}

void
delivery_mark_refused(struct delivery *delivery, const char *reason)
{
	delivery->facts.process.cause = END_REFUSED;
	(void)strlcpy(delivery->reason, reason, sizeof(delivery->reason));
}

void
delivery_move_to_list(struct delivery *delivery, struct deliveries *from,
    struct deliveries *to)
{
	TAILQ_REMOVE(from, delivery, link);
	TAILQ_INSERT_TAIL(to, delivery, link);
}

void
delivery_free(struct delivery *delivery)
{
	free(delivery->bytes);
	buf_release(&delivery->bundled);
	free(delivery->long_reason);
	free(delivery->output);
	if (keeps_spares)
		TAILQ_INSERT_TAIL(&spares, delivery, link);
	else
		free(delivery);
}

size_t
deliveries_count_messages(const struct deliveries *list)
{
	const struct delivery *delivery;
	size_t cnt = 0;

	TAILQ_FOREACH(delivery, list, link)
		cnt += delivery->messages_cnt;
	return cnt;
}

/* --- bundles -------------------------------------------------------------- */

bool
delivery_try_add_message(struct delivery *delivery,
    const struct queue_message *message)
{
	const struct queue_message *first = &delivery->message;
	struct buf *bundled = &delivery->bundled;
	size_t len = message->payload_len;
	unsigned char *room;

	if (message->seq != first->seq + delivery->messages_cnt ||
	    message->epoch != first->epoch)
		return false;
	if (message->attempt > 1 || first->attempt > 1)
		return false;
	if (len > BUNDLED_PAYLOAD_MAX ||
	    bundled->len + LENGTH_BYTES + len > BUNDLE_BYTES_MAX)
		return false;
	if (buf_reserve(bundled, LENGTH_BYTES + len) == -1)
		err(EX_OSERR, NULL);
	room = bundled->data + bundled->len;
	le_put16(room, (uint16_t)len);
	if (len > 0)
		memmove(room + LENGTH_BYTES, message->payload, len);
	bundled->len += LENGTH_BYTES + len;
	delivery->messages_cnt++;
	return true;
}

bool
delivery_next_payload(const struct delivery *delivery,
    struct payload_cursor *cursor)
{
	if (cursor->read_cnt == delivery->messages_cnt)
		return false;
	if (cursor->read_cnt == 0) {
		cursor->data = delivery->message.payload;
		cursor->len = delivery->message.payload_len;
	} else {
		const unsigned char *next =
		    delivery->bundled.data + cursor->next_offset;

		cursor->data = next + LENGTH_BYTES;
		cursor->len = le_get16(next);
		cursor->next_offset += LENGTH_BYTES + cursor->len;
	}
	cursor->read_cnt++;
	return true;
}

size_t
delivery_measure_payloads(const struct delivery *delivery)
{
	size_t lengths = (delivery->messages_cnt - 1) * LENGTH_BYTES;

	return delivery->message.payload_len + delivery->bundled.len - lengths;
}

static struct delivery *
unbundle_next_message(const struct delivery *previous,
    const struct payload_cursor *payload)
{
	struct delivery *delivery = delivery_make();

	delivery->source = previous->source;
	delivery->batch = previous->batch;
	delivery->message = (struct queue_message){
		.payload = payload->data,
		.payload_len = payload->len,
		.seq = previous->message.seq + 1,
		.epoch = previous->message.epoch,
		.attempt = previous->message.attempt,
	};
	delivery->facts = previous->facts;
	delivery->snooze = previous->snooze;
	delivery->end = previous->end;
	delivery->due_ns = previous->due_ns;
	delivery->printed = previous->printed;
	delivery_copy_message_bytes(delivery);
	return delivery;
}

void
delivery_unbundle(struct delivery *delivery, struct deliveries *list)
{
	struct payload_cursor payload = { .read_cnt = 1 };
	struct delivery *last = delivery;

	while (delivery_next_payload(delivery, &payload)) {
		struct delivery *next = unbundle_next_message(last, &payload);

		TAILQ_INSERT_AFTER(list, last, next, link);
		last = next;
	}
	delivery->messages_cnt = 1;
	buf_release(&delivery->bundled);
}

void
deliveries_unbundle(struct deliveries *list)
{
	struct delivery *delivery, *next = NULL;

	TAILQ_FOREACH_SAFE(delivery, list, link, next)
		delivery_unbundle(delivery, list);
}
