/*
 * queue_handle: struct jet, the state of an open queue on a NATS server.
 *
 * It holds the connection and the last known state of the stream.  Pushing and
 * taking keep their own state, in verbs/push.c and consume/.
 *
 * One thread at a time talks to the server, and owns the struct jet.  Other
 * threads use only the connection, the names, the atomic members, and the
 * settings that never change.
 */
#ifndef LIB_QUEUE_NATS_WIRE_QUEUE_HANDLE_H
#define LIB_QUEUE_NATS_WIRE_QUEUE_HANDLE_H

#include <sys/queue.h>

#include <stdatomic.h>

#include "connection.h"
#include "known_server_bugs.h"
#include "lib/base/buf.h"
#include "lib/queue/ops.h"

#define JET_PARTS_MAX	ATTR_PARTITIONS_MAX
#define JET_GROUPS_MAX	16U
/* Bytes in an encoded name, with NUL. */
#define JET_NAME_MAX	200U
#define JET_SUBJECT_MAX	512U
#define JET_WORD_MAX	128U		/* Bytes in an encoded key or id. */

struct json_object;

/* The settings that are stored as text in the stream's description. */
struct jet_settings {
	char id[33];
	uint64_t partitions;		/* Partitions for messages with keys. */
	uint64_t ack_wait_ns;
	/* The members above never change; see copy_settings_sparing_fixed(). */

	uint64_t tries;
	uint64_t max_bytes;		/* See jet_deduct_message_size(). */
	uint64_t closed, paused;
	uint64_t others[ATTR_ALL];	/* Attributes without a field above. */
	uint64_t is_created;		/* The queue's creation is complete. */
	char groups[JET_GROUPS_MAX][QUEUE_NAME_MAX + 1];
	size_t groups_cnt;
};

/* The facts about a delivery, which the server encodes in its reply subject. */
struct jet_delivery {
	const char *ack_subject;
	uint64_t deliveries, seq, pending;
	uint64_t consumer_seq;	/* It counts the consumer's deliveries. */
	int64_t ts_ns;		/* When the server stored the message. */
	unsigned int part;	/* Its partition, or 0 without a key. */
};

/* A listener receives the messages that answer no call, such as deliveries. */
struct jet_listener {
	void *arg;
	connection_filter filter;	/* This sees each message first. */
	/* This function must free the message. */
	void	(*receive)(void *arg, struct received *received);
	/*
	 * jet_call_run() calls this between its waits.  It must not block, and
	 * returns the time when it wants to be called again.
	 */
	struct mono (*step)(void *arg);
};

/* The state that request_retry.c shares among all calls. */
struct jet_calls {
	TAILQ_HEAD(call_trackers, call_tracker) open;
	uint32_t last_number;	/* The number of the newest call. */
	int64_t trip_ns;	/* The running mean of a round trip. */
	unsigned int halvings;	/* How often the send window was halved. */
	struct mono alive_at;	/* When a pong or a message last came. */
	/* A call has timed out, and no answer has come since. */
	bool gave_up;
	/*
	 * failover.c reads this: the time since which the slowest open call has
	 * made no progress, or 0 if no call is open.
	 */
	_Atomic int64_t stalled_since_ns;
};

struct jet {
	struct queue_kind kind;
	enum queue_mode mode;
	struct connection *connection;
	struct failover *failover;
	atomic_bool forbids_failover;
	atomic_bool is_clustered;	/* The stream is in a cluster. */
	atomic_bool has_probe_passed;	/* health_probe.c owns this. */
	char inbox[40];		/* The prefix of our reply subjects. */
	char name[JET_NAME_MAX];	/* The queue's name, encoded. */
	char stream[JET_NAME_MAX + 16];
	/* The name of the stream of dead letters and notes. */
	char side_stream[JET_NAME_MAX + 16];
	char api_prefix[80];	/* "$JS.API" or "$JS.DOMAIN.API". */
	bool has_domain;
	unsigned int warned;	/* The jet_warning bits already shown. */
	queue_warn_fn warn;
	const void *warn_arg;
	int64_t timeout_ns;	/* The value of DSQUEUE_TIMEOUT. */
	struct mono patience;	/* The deadline of queue_set_deadline(). */
	struct jet_calls calls;
	/* The listener is NULL until the first take. */
	const struct jet_listener *_Atomic listener;
	struct json_object *answer;	/* The API's last answer, parsed. */
	bool was_resent;	/* The last call resent a request. */

	/* These members describe the message stream as it was at read_at. */
	struct mono read_at;
	bool is_stale;		/* The stream may have changed since. */
	struct json_object *config;
	struct jet_settings settings;
	uint64_t messages, bytes, first_seq, last_seq, consumers;
	int64_t first_ns;	/* When its oldest message was stored. */
	unsigned int replicas;
	bool has_key_limit;	/* The attribute max-per-key is set. */
	unsigned int version;	/* The server's enum jet_version. */
	char storage_name[48];	/* For qctl info, as in "nats-file-3". */

	/*
	 * The server's consumers of one group, as consumer_backlog.c last saw
	 * them.
	 */
	_Atomic uint32_t group;	/* This is 0 before the first survey. */
	struct jet_backlog *backlogs;	/* The index is the partition. */
	unsigned int backlogs_cnt;
	/* We have stored due notes since we last swept the side stream. */
	bool has_due_notes;
	/*
	 * The last result of due_notes_build_exists_call(), and when it
	 * expires.
	 */
	bool doubts_first_deliveries;
	struct mono detect_due_notes_at;

	/* These members serve to encode and decode messages. */
	uint64_t nonce;		/* It makes our generated ids unique. */
	struct buf body;	/* The body of a struct jet_outgoing. */
	/* The key and id of the message that was decoded last. */
	char key[JET_SUBJECT_MAX], id[JET_SUBJECT_MAX];
	char *fetched;		/* The bytes of the message read last. */

	/* Each of these is NULL until it is needed. */
	struct jet_producer *producer;
	struct jet_taker *taker;
	/* The numbers of the dead letters of each group. */
	struct jet_dead_list *dead_lists;
	struct jet_browser *browser;
	int64_t poll_ns;	/* The polling interval of queue_wait(). */
};

static inline struct jet *
jet_from_queue(struct queue *q)
{
	return (struct jet *)(void *)q;
}

static inline struct mono
pick_earlier(struct mono a, struct mono b)
{
	return a.ns < b.ns ? a : b;
}

#endif /* LIB_QUEUE_NATS_WIRE_QUEUE_HANDLE_H */
