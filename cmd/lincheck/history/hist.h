/*
 * hist: read the history of operations that clients of a store recorded.
 *
 * Source:  lincheck-history(5).  Jepsen's history.edn, log text and
 *          history.txt, JSON with the same fields, and interval lines.
 * Events:  an invocation is paired with the completion of its process; the
 *          order of events in the file is their order.  What has no completion
 *          is indeterminate.  The nemesis and functions that no model knows are
 *          skipped and counted.
 * Errors:  0, or -1 with errno; EBADMSG: the input is not a history, and the
 *          note says where and why.
 * Memory:  a record (a line, a map) may have HIST_RECORD_MAX bytes; the file
 *          as a whole may be larger than memory, its operations not.
 */
#ifndef CMD_LINCHECK_HISTORY_HIST_H
#define CMD_LINCHECK_HISTORY_HIST_H

#include <stdbool.h>
#include <stdint.h>

#include "op.h"

#define HIST_RECORD_MAX	(64U << 20)	/* bytes */
#define HIST_UNKNOWN_MAX 8		/* unknown functions that are named */
/* In a history, this text and then a time mark the end of the load. */
#define HIST_FINAL_COMMENT "# lincheck run: final reads begin at "

enum hist_format {
	HIST_AUTO,
	HIST_EDN,			/* maps, in a vector or not */
	HIST_LOG,			/* Jepsen log text; others skipped */
	HIST_TXT,			/* process type f value error */
	HIST_JSON,			/* objects, in an array or not */
	HIST_TSV,			/* intervals, eight fields */
};

enum hist_choice { HIST_DETECT, HIST_YES, HIST_NO };

struct hist_conf {
	enum hist_format format;
	enum hist_choice independent;	/* values are [key value] */
	bool reuse;		/* an open operation whose process goes on is
				 * indeterminate; else EBADMSG */
	bool bank;		/* even a transfer without values moves money */
};

struct hist_note {
	enum hist_format format;	/* what it was read as */
	uint64_t line;			/* of the error */
	char text[240];			/* the error in words */
	uint64_t dropped;	/* line of a last record cut off, or 0 */
	bool lost_op;			/* that was a whole operation */
	uint64_t nemesis;		/* records of it, skipped */
	uint64_t unknown;		/* records of unknown functions, too */
	uint32_t unknown_f[HIST_UNKNOWN_MAX];	/* their names, as values */
	size_t unknown_cnt;
	bool unknown_op;	/* one had a value */
	uint64_t steps_back;	/* first line whose time was overruled */
	uint64_t twice;			/* lines that repeat another, skipped */
	uint64_t twice_line;		/* the first of these */
};

/*
 * Read everything from fd.  *h is filled only on success and goes to
 * op_history_release().  Nothing to read is a history without operations.
 */
int	hist_read(int fd, const struct hist_conf *conf, struct op_history *h,
	    struct hist_note *note);

/* A value as the format spells it, for initial values: 0, -1 EBADMSG. */
int	hist_value(struct op_history *h, enum hist_format format,
	    const char *text, uint32_t *id);

/* The format's name, and back: -1 EINVAL. */
const char *hist_format_name(enum hist_format format);
int	hist_format_parse(const char *name, enum hist_format *format);

/*
 * A time of an interval line, a decimal number of seconds or an integer of at
 * least 15 digits in nanoseconds: 0, -1.
 */
int	hist_time(const char *text, size_t len, int64_t *ns);

/*
 * One field of an interval line: \t \n \r \0 \\ and, for a field that is "-"
 * alone, \-.  nil is written as a bare "-".
 */
int	hist_escape(struct buf *out, const char *text, size_t len);

#endif /* CMD_LINCHECK_HISTORY_HIST_H */
