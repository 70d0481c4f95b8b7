/* stream: read and change a queue's two streams, and their consumers. */
#ifndef LIB_QUEUE_NATS_STREAM_STREAM_H
#define LIB_QUEUE_NATS_STREAM_STREAM_H

#include "lib/queue/nats/wire/wire.h"

/* Declare jet_NAME, which implements queue_NAME for queue_jet_ops. */
#define JET_OP(name)	__typeof__(queue_##name) jet_##name

/* --- attributes.c --------------------------------------------------------- */

/* Apply a NULL-terminated list of "name=value" to a queue being created. */
int	jet_apply_attributes(struct jet *q, const char *const *given);
/* Set the defaults, with a new queue id and no groups. */
void	jet_init_settings(struct jet_settings *settings);
/* Set q->settings from the description in a stream's configuration. */
int	jet_parse_description(struct jet *q, struct json_object *config);
/* Write q->settings into the description in q->config. */
int	jet_format_description(struct jet *q);
/* Send q->settings and q->config to the server. */
int	jet_save_settings(struct jet *q, bool sets_replicas);
/* Set max_bytes in q->config for max-bytes, if the account demands it. */
int	jet_set_max_bytes_if_required(struct jet *q);
/* Fetch the stream's state and settings into q. */
int	jet_fetch_state(struct jet *q);
void	jet_get_cached_limits(struct jet *q, struct queue_limits *limits);
/* Call jet_fetch_state() if the state is stale, or a second old. */
int	jet_fetch_state_if_stale(struct jet *q);
/*
 * Subtract the message's size from *room, which starts as jet_get_bytes_left().
 * Fail with EAGAIN if it does not fit now, and with EMSGSIZE if it never will.
 *
 * Producers enforce max-bytes themselves, because NATS 2.9 accepts a message
 * that almost fits, and drops older ones for it.
 */
int	jet_deduct_message_size(const struct jet *q,
	    const struct jet_publication *publication, uint64_t *room);
/* Return the bytes that the server counts for this message. */
uint64_t jet_get_stored_size(const struct jet_publication *publication);
/* Return the room below max-bytes, or UINT64_MAX if there is no limit. */
uint64_t jet_get_bytes_left(const struct jet *q);
/*
 * Check whether somebody has configured the stream so that it loses messages.
 * If so, repair it, or without repair fail with ENOTSUP.
 */
int	jet_check_or_fix_stream_config(struct jet *q, bool repair);
/* Convert a server's timestamp to nanoseconds.  Return 0 if it is invalid. */
int64_t	jet_parse_time(const char *text);

int	jet_get_attribute(struct queue *queue, enum attr which,
	    uint64_t *value);
int	jet_set_attribute(struct queue *queue, struct attr_setting setting);
int	jet_check_attribute(struct queue *queue, struct attr_setting setting);

/* --- stored_messages.c ---------------------------------------------------- */

/* The body of STREAM.MSG.DELETE; its argument is the message's number. */
#define JET_DELETE_FORMAT	"{\"seq\":%" PRIu64 ",\"no_erase\":true}"

/* The server's confirmation of a published message. */
struct jet_publish_ack {
	uint64_t seq;		/* Its number, or 0 if it is not stored. */
	bool duplicate;		/* seq names an earlier one with its id. */
};

/* Parse the answer to a published message, and return an enum jet_result. */
int	jet_parse_publish_ack(struct jet *q, const char *stream,
	    struct received *received, struct jet_publish_ack *ack);
/*
 * Publish a message, and wait until it is stored.  See struct jet_call for
 * changes_data.
 */
int	jet_store_message(struct jet *q, struct jet_publication *publication,
	    bool changes_data);

/*
 * Fetch the first message from seq on whose subject matches the filter, or with
 * "" exactly message seq.  Return 1, 0 if there is none, or -1 on error.  The
 * result points into q until the next fetch.
 */
int	jet_fetch_message(struct jet *q, uint64_t seq, const char *filter,
	    struct jet_raw_message *raw);
/* Like jet_fetch_message(), for a subject's last record in the side stream. */
int	jet_fetch_from_side_stream(struct jet *q, const char *subject,
	    struct jet_raw_message *raw);
/* Unpack the message in q->answer, as jet_fetch_message() does. */
int	jet_unpack_message(struct jet *q, struct jet_raw_message *raw);
/* Request the message with this number, without waiting for the answer. */
int	jet_request_message(struct jet *q, uint64_t seq, const char *reply);
/*
 * Return a list for connection_send() of the headers that another client gave a
 * fetched message, followed by ours.  The caller frees it.  Afterwards
 * jet_get_header() no longer finds the other client's headers.
 */
const char **jet_merge_headers(struct jet_raw_message *raw,
	    const char *const *ours);
/*
 * Call visit, unless it is NULL, for each subject that matches the filter.  The
 * member "total" of q->answer then has their number.
 */
int	jet_visit_subjects(struct jet *q, const char *stream,
	    const char *filter, int (*visit)(void *arg, const char *subject),
	    void *arg);
int	jet_fetch_last_side_seq(struct jet *q, uint64_t *seq);

/*
 * Remove the messages that match the filter and have a number below end; "" and
 * 0 select all.  Set *cnt to the number removed.  If the answer with that
 * number was lost, *cnt keeps the caller's estimate.
 */
int	jet_purge_matching(struct jet *q, const char *stream,
	    const char *filter, uint64_t end, uint64_t *cnt);

/* --- consumer_setup.c ------------------------------------------------ */

/* Some partitions of a group, each of which has its own consumer. */
struct jet_partition_list {
	uint32_t group;
	unsigned int part[JET_PARTS_MAX + 1];
	size_t cnt;
};

/* Write "STREAM.GROUP-PART" to path, and return the part after the dot. */
const char *jet_format_consumer_name(const struct jet *q, uint32_t group,
	    unsigned int part, char path[JET_SUBJECT_MAX]);
/*
 * Does the consumer deliver every message of its partition, with its payload,
 * and for keys one at a time?
 */
bool	jet_is_consumer_config_safe(const struct jet *q, unsigned int part,
	    struct json_object *config);
/*
 * If an operator's setting keeps the consumer from delivering, return a phrase
 * such as "is paused".  Otherwise return NULL.
 */
const char *jet_explain_halted_consumer(unsigned int part,
	    struct json_object *info);
/*
 * Return 1 if the partition has a message with a number from first to last, 0
 * if it has none, and -1 on error.
 */
int	jet_has_message_in_range(struct jet *q, unsigned int part,
	    uint64_t first, uint64_t last);
/*
 * Return 1 if the stream still has a message that the partition's consumer has
 * delivered, 0 if it has none, and -1 on error.
 */
int	jet_still_stores_delivered(struct jet *q, unsigned int part);
/*
 * Request the partition's first message from this number on, without waiting.
 */
int	jet_request_first_message(struct jet *q, unsigned int part,
	    uint64_t first, const char *reply);
int	jet_create_consumers(struct jet *q, struct jet_partition_list *parts);
/*
 * Delete a consumer, create it again with its settings, and return 1.  No other
 * function deletes consumers.  The argument unused counts its messages in
 * flight that we hold and will not use.
 *
 * Return 0 if the consumer must stay: the queue has several groups, or the
 * consumer is halted, has another worker's message in flight, or has moved
 * since the last survey.  Settings that hide messages are corrected even then.
 */
int	jet_replace_consumer(struct jet *q, unsigned int part, uint64_t unused);

/* --- consumer_backlog.c ---------------------------------------------- */

/* The state of one partition's consumer, as the server reports it. */
struct jet_backlog {
	uint64_t pending;	/* Messages that it has not delivered. */
	uint64_t in_flight;	/* Delivered, but not acknowledged. */
	/* The highest message number delivered. */
	uint64_t last_delivered;
	uint64_t ack_floor;	/* Messages up to here are acknowledged. */
	uint64_t waiting;	/* Pull requests that wait for a message. */
	bool is_misconfigured;	/* Its settings hide messages. */
	bool paused;		/* An operator has paused the consumer. */
	const char *halt_reason;	/* See jet_explain_halted_consumer(). */
	uint64_t batch_max, bytes_max;	/* The limits of one pull request. */
	int64_t wait_ns;	/* The longest wait of a pull request. */
	bool is_outdated;	/* See jet_fetch_backlogs_until_work(). */
};

/*
 * Fetch the state of all the group's consumers into q->backlogs.  Repair
 * missing and misconfigured ones, unless the queue is open only for reading.
 */
int	jet_fetch_backlogs(struct jet *q, uint32_t group);

/* A test of whether the caller has work to do. */
struct jet_work_test {
	/* This function may read q->backlogs. */
	bool	(*exists)(void *arg);
	void *arg;
};
/*
 * Like jet_fetch_backlogs(), but stop waiting for consumers without a leader
 * as soon as other work exists.  Return 1 then, and mark their backlogs as
 * outdated.
 */
int	jet_fetch_backlogs_until_work(struct jet *q, uint32_t group,
	    const struct jet_work_test *work);

/*
 * After a crash, a consumer may wait for ever for the acknowledgement of a
 * message that is gone, which blocks a partition of keys.  Stop counting such
 * messages, and repair the consumer if we may change the queue.  Return 1 if a
 * consumer was repaired, 0 if none was, and -1 on error.
 */
int	jet_correct_in_flight_counts(struct jet *q);
/*
 * Before NATS 2.11, a consumer in a cluster can skip a message when its leader
 * changes, and the next acknowledgement removes that message.  Return 1 if this
 * delivery has overtaken a message and must not be used; the consumer is then
 * replaced if possible.  Return 0 if it has not, and -1 on error.  finished is
 * the last number that we acknowledged in the partition, or 0.
 */
int	jet_check_for_skipped_message(struct jet *q,
	    const struct jet_delivery *delivery, uint64_t finished);
bool	jet_server_may_skip_messages(const struct jet *q, unsigned int part);
/* Is this a subject that none of our consumers reads? */
bool	jet_subject_has_no_consumer(const struct jet *q, const char *subject);
/* Count the pending and in-flight messages of the last survey. */
uint64_t jet_sum_backlogs(const struct jet *q);

/* --- dead_letter_store.c --------------------------------------------- */

/* A dead letter's subject.  The arguments are q->name, group and number. */
#define JET_DEAD_FORMAT	"dsqaside.%s.dead.%" PRIu32 ".%" PRIu64

int	jet_fetch_dead_letter(struct jet *q, uint32_t group, uint64_t seq,
	    struct jet_raw_message *raw);
/* Fetch the message of a delivery.  Fail with ESTALE if it is gone. */
int	jet_fetch_delivered_message(struct jet *q,
	    const struct jet_delivery *delivery, struct jet_raw_message *raw);
/* Copy a message to the dead letters.  Fail with ESTALE if it is gone. */
int	jet_store_dead_letter(struct jet *q,
	    const struct jet_delivery *delivery, uint32_t tries,
	    const struct queue_disposition *disposition);

/* --- connect.c ------------------------------------------------------- */

/* Connect, but do not read the stream yet.  warn may be NULL. */
struct jet *jet_connect(const char *path, queue_warn_fn warn,
	    const void *warn_arg);
/* Close the connection and free q, without changing errno. */
void	jet_disconnect(struct jet *q);

#endif /* LIB_QUEUE_NATS_STREAM_STREAM_H */
