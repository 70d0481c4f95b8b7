/* inside: the interface between sink.c and each kind of sink. */
#ifndef CMD_QPOP_SINK_INSIDE_H
#define CMD_QPOP_SINK_INSIDE_H

#include "sink.h"

enum sink_kind { SINK_PLAIN, SINK_UNBUFFERED, SINK_FILE, SINK_INTO,
	    SINK_QPUSH };

/* The state that all kinds of sink share. */
struct sink {
	struct sink_options options;
	enum sink_kind kind;
	mode_t stdout_type;	/* S_IFREG, S_IFIFO, ...; 0 with --into. */
	uint64_t written;	/* Bytes that the output has taken. */
	bool is_in_message;	/* A message's output is partly written. */
	bool has_abandoned_record;
	bool is_broken;
	uint64_t highest_mark, highest_safe_mark;
	bool watches_reader;
	uint64_t messages_cnt;	/* See sink_count_messages(). */
	bool is_interrupted;
	bool has_given_up;
	bool has_lost_reader;
	int status;		/* See sink_error(). */
};

/*
 * Each member implements the function of sink.h with the same name.  All except
 * poll_safe_mark may be NULL.
 */
struct sink_operations {
	void (*open)(struct sink *sink);
	void (*close)(struct sink *sink);
	uint64_t (*count_wanted_messages)(struct sink *sink);
	void (*set_output_forecast)(struct sink *sink,
	    enum sink_forecast forecast);
	enum sink_turn (*ask_to_write)(struct sink *sink,
	    const struct sink_piece *piece, uint64_t *admitted_len);
	bool (*needs_one_more_message)(void);
	void (*end_messages)(struct sink *sink, size_t messages_cnt);
	uint64_t (*mark_output_end)(struct sink *sink,
	    const struct sink_output *output);
	void (*step)(struct sink *sink);
	void (*poll_safe_mark)(struct sink *sink, struct chain_link *link,
	    struct sink_progress *progress);
	bool (*has_unread_output)(const struct sink *sink);
	void (*request_commit)(struct sink *sink);
	struct mono (*deadline)(const struct sink *sink, bool marks_wait);
	void (*interrupt)(struct sink *sink);
};

extern const struct sink_limits limits_of_kinds[];

extern const struct sink_operations plain_operations;
extern const struct sink_operations unbuffered_operations;
extern const struct sink_operations file_operations;
extern const struct sink_operations qpush_operations;

#endif /* CMD_QPOP_SINK_INSIDE_H */
