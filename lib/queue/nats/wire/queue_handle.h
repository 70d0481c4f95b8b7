/*
 * state: an open queue on a server.
 *
 * It holds the connection and what is known of the stream.  Producer and
 * consumer keep their own state, in verbs/push.c and consume/.
 *
 * Threads: one thread at a time talks to the server, and owns a struct jet.
 *          Others use only line, the names, the atomic members, and what never
 *          changes in set.
 */
#ifndef LIB_QUEUE_NATS_WIRE_QUEUE_HANDLE_H
#define LIB_QUEUE_NATS_WIRE_QUEUE_HANDLE_H

#include <sys/queue.h>

#include <stdatomic.h>

#include "connection.h"
#include "lib/base/buf.h"
#include "lib/queue/ops.h"

#define JET_PARTS_MAX	ATTR_PARTITIONS_MAX
#define JET_GROUPS_MAX	16U
#define JET_NAME_MAX	200U		/* a stream's name, encoded, with its NUL */
#define JET_SUBJECT_MAX	512U
#define JET_WORD_MAX	128U		/* of a key or an id, encoded */

struct json_object;

struct jet_setting {			/* what a stream's description keeps */
	char id[33];
	uint64_t parts;			/* of keys; unkeyed messages have their own */
	uint64_t ack_wait_ns;
	uint64_t tries;			/* The members above are fixed. */
	uint64_t max_bytes;		/* see jet_room_for() */
	uint64_t closed, paused;
	uint64_t others[ATTR_ALL];	/* Attributes without a field above. */
	uint64_t made;			/* its consumers are there */
	char groups[JET_GROUPS_MAX][QUEUE_NAME_MAX + 1];
	size_t groups_cnt;
};

struct jet_reply {			/* what a message's reply subject says */
	const char *subject;
	uint64_t delivered, seq, pending;
	uint64_t consumer_seq;		/* The number of this delivery. */
	int64_t ts_ns;
	unsigned int part;
};

struct jet_listener {			/* gets all that answers no question */
	void *arg;
	line_arrived arrived;		/* sees each message first */
	void	(*receive)(void *arg, struct line_msg *m);	/* frees it */
	/* Works without waiting, during jet_ask(); returns its next time. */
	struct mono (*step)(void *arg);
};

struct jet_calls {			/* belongs to request.c */
	TAILQ_HEAD(askings, asking) open;
	uint32_t last;			/* the number of the newest call */
	int64_t trip_ns;		/* the running mean of a round trip */
	unsigned int slowed;		/* how often the window was halved */
	struct mono alive_at;		/* when a pong or a message last came */
	bool gave_up;			/* no answer has come since we did */
	/* For the scout: the oldest last progress of an open call, or 0. */
	_Atomic int64_t stalled_since_ns;
};

struct jet {
	struct queue_kind kind;
	enum queue_mode mode;
	struct line *line;
	struct scout *scout;
	atomic_bool must_stay;		/* The scout may not move the line. */
	atomic_bool is_clustered;	/* The stream is in a cluster. */
	atomic_bool has_good_answer;	/* belongs to probe.c */
	char inbox[40];			/* "_INBOX.XXXXXXXX." */
	char name[JET_NAME_MAX];	/* encoded */
	char stream[JET_NAME_MAX + 16];
	char aside[JET_NAME_MAX + 16];	/* the stream of the dead and of notes */
	char api[80];			/* "$JS.API", or that of a domain */
	bool has_domain;
	unsigned int warned;		/* bits of enum jet_warning */
	queue_slow warn;
	const void *warn_arg;
	int64_t silence_ns;		/* how long a server may be gone */
	struct mono patience;		/* see queue_patience() */
	struct jet_calls calls;
	const struct jet_listener *_Atomic listener;	/* or NULL */
	struct json_object *answer;	/* the last one of the API */
	bool repeated;			/* it was asked again */

	/* The stream, as it was at read_at. */
	struct mono read_at;
	bool stale;			/* the server says it has changed */
	struct json_object *config;
	struct jet_setting set;
	uint64_t messages, bytes, first_seq, last_seq, consumers;
	int64_t first_ns;
	unsigned int replicas;
	bool per_key;			/* there is a max-per-key */
	unsigned int version;		/* 9: 2.9, 10: 2.10, 11: later */
	char fs[48];			/* "nats-file-3" */

	/* The server's consumers of one group, as backlog.c last saw them. */
	_Atomic uint32_t group;		/* 0 before the first look */
	struct jet_part *parts;		/* 0: without a key, then 1 to set.parts */
	unsigned int parts_cnt;
	bool has_due_notes;		/* We stored some since our sweep. */

	/* For messages on their way out and in. */
	uint64_t nonce;			/* makes our ids ours */
	struct buf body;		/* of a struct jet_out */
	char key[JET_SUBJECT_MAX], id[JET_SUBJECT_MAX];	/* given out last */
	char *found;			/* of a message that was looked at */

	/* Each of these is NULL until it is needed. */
	struct jet_producer *producer;
	struct jet_taker *taker;
	struct jet_letters *letters;	/* the numbers of dead letters */
	struct jet_browser *browser;
	int64_t pause_ns;		/* between two looks of queue_wait() */
};

static inline struct jet *
jet_of(struct queue *q)
{
	return (struct jet *)(void *)q;
}

static inline struct mono
sooner(struct mono a, struct mono b)
{
	return a.ns < b.ns ? a : b;
}

#endif /* LIB_QUEUE_NATS_WIRE_QUEUE_HANDLE_H */
