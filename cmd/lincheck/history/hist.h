/*
 * hist: read the history of operations that clients of a store recorded.
 *
 * Source:  lincheck-history(5).  Jepsen's history.edn, log text and
 *          history.txt, JSON with the same fields, and interval lines.
 * Events:  an invocation is paired with the completion of its process; the
 *          order of events in the file is their order.  An operation without a
 *          completion is indeterminate.  Records of the nemesis, and of
 *          functions that no model knows, are skipped and counted.
 * Errors:  0, or -1 with errno; EBADMSG: the input is not a history, and the
 *          note says where and why.
 * Memory:  a record (a line, a map) may have HIST_RECORD_MAX bytes; the file
 *          may be larger than memory, but its operations must fit.
 */
#ifndef CMD_LINCHECK_HISTORY_HIST_H
#define CMD_LINCHECK_HISTORY_HIST_H

#include <stdbool.h>
#include <stdint.h>

#include "op_and_values.h"

#define HIST_RECORD_MAX	(64U << 20)	/* The longest record, in bytes. */
/* Messages name at most this many unknown functions. */
#define HIST_UNKNOWN_MAX 8
/* In a history, this text and then a time mark the end of the load. */
#define HIST_FINAL_COMMENT "# lincheck run: final reads begin at "

enum hist_format {
	HIST_AUTO,
	HIST_EDN,			/* EDN maps, in a vector or not. */
	HIST_LOG,			/* Jepsen's log, among other lines. */
	HIST_TXT,			/* Jepsen's history.txt. */
	HIST_JSON,			/* JSON objects, in an array or not. */
	HIST_TSV,			/* One operation a line, in 8 fields. */
};

enum hist_choice { HIST_DETECT, HIST_YES, HIST_NO };

struct hist_conf {
	enum hist_format format;
	/* Is each value a [key value] pair, as in jepsen.independent? */
	enum hist_choice independent;
	/*
	 * A process may invoke again before its operation has completed; that
	 * operation is then indeterminate.
	 */
	bool reuse;
	/* The model is "bank", so a transfer counts even without a value. */
	bool bank;
};

/*
 * The reader's report on its input: an error, or the records that it skipped.
 */
struct hist_note {
	enum hist_format format;	/* The given or detected format. */
	uint64_t line;			/* The line that has the error. */
	char text[240];			/* The error message. */
	uint64_t dropped;	/* The line of a truncated last record, or 0. */
	/* The truncated record was a whole operation, and not one event. */
	bool lost_op;
	/* The number of skipped records of the nemesis. */
	uint64_t nemesis;
	/* The number of records that were skipped for an unknown function. */
	uint64_t unknown;
	/* The value ids of the names of the first unknown functions. */
	uint32_t unknown_f[HIST_UNKNOWN_MAX];
	size_t unknown_cnt;
	/* A record with an unknown function had a value. */
	bool unknown_op;
	/* The first line whose timestamp steps back, or 0. */
	uint64_t steps_back;
	/* The number of lines that were skipped as duplicates. */
	uint64_t duplicates;
	uint64_t first_duplicate_line;
};

/*
 * Read a history from fd.  On success, the caller must pass it to
 * op_history_release().  Empty input is a history without operations.
 */
int	hist_read(int fd, const struct hist_conf *conf,
	    struct op_history *history, struct hist_note *note);

/* Parse one value, such as that of --init, in the syntax of the format. */
int	hist_parse_value(struct op_history *history, enum hist_format format,
	    const char *text, uint32_t *id);

/* Convert between a format and its name.  An unknown name gives EINVAL. */
const char *hist_format_name(enum hist_format format);
int	hist_format_parse(const char *name, enum hist_format *format);

/*
 * Parse a time in decimal seconds.  An integer of at least 15 digits counts as
 * nanoseconds.  Return 0, or -1 if the text is not a valid time.
 */
int	hist_parse_time(const char *text, size_t len, int64_t *ns);

/*
 * Append text as a TSV field, with the escapes \t, \n, \r, \0 and \\.  A lone
 * dash becomes \-, because a bare "-" means nil.
 */
int	hist_escape_tsv(struct buf *out, const char *text, size_t len);

#endif /* CMD_LINCHECK_HISTORY_HIST_H */
