/*
 * op_and_values: operations of a history and the values they carry.
 *
 * Values:  interned, so that two are equal exactly when their ids are.  0 is
 *          nil.  The number 5, the string "5" and the keyword :5 are three
 *          values.  A list keeps its order; a map is its keys and values in
 *          turn.  Maps and sets are equal whatever the order of their members.
 * Units:   call and ret are points of one order; an operation precedes another
 *          when its ret is smaller than the other's call, and equal points are
 *          concurrent.  They are nanoseconds in a history with clock times,
 *          else ordinal numbers of events.
 * Errors:  0, or -1 with ENOMEM; EOVERFLOW beyond 2^32 values.
 */
#ifndef CMD_LINCHECK_HISTORY_OP_AND_VALUES_H
#define CMD_LINCHECK_HISTORY_OP_AND_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

#define OP_NIL		0U		/* The value id of nil. */
/* The return time of an operation that may still take effect. */
#define OP_NEVER	INT64_MAX

enum op_kind { OP_KIND_NIL, OP_ATOM, OP_STRING, OP_KEYWORD, OP_LIST, OP_SET,
	OP_MAP };
enum op_class { OP_OK, OP_INFO, OP_FAIL };

/*
 * The functions that the models know.  Synonyms, such as "del" and "delete",
 * share a constant.  OP_NEMESIS is the name of a process, not of a function.
 */
enum op_fn { OP_FN_OTHER, OP_READ, OP_GET, OP_WRITE, OP_PUT, OP_CAS, OP_APPEND,
	OP_DEL, OP_ACQUIRE, OP_RELEASE, OP_ENQUEUE, OP_DEQUEUE, OP_PUSH, OP_POP,
	OP_DRAIN, OP_ADD, OP_REMOVE, OP_TXN, OP_GENERATE, OP_TRANSFER,
	OP_NEMESIS, OP_FN_CNT };

/* Flags for the fields that a record omits.  An explicit nil is not omitted. */
enum { OP_NO_ARG = 1, OP_NO_RESULT = 2 };

struct op {
	/*
	 * The times of invocation and completion.  ret is OP_NEVER for an
	 * indeterminate operation, and may be so for a failed one.
	 */
	int64_t call, ret;
	/* The value ids of the process, function and key, which may be nil. */
	uint32_t proc, f, key;
	/* The value ids from the invocation and from the completion. */
	uint32_t arg, result;
	/* The lines in the input.  ret_line is 0 without a completion. */
	uint32_t call_line, ret_line;
	enum op_class class : 8;
	unsigned int lacks : 8;		/* OP_NO_ARG and OP_NO_RESULT. */
	/* The record is marked as a final read, made after the test. */
	bool final : 1;
};

struct op_values;

struct op_history {
	struct op *ops;			/* Sorted by invocation. */
	size_t cnt, cap;
	/*
	 * The same operations in the order of their timestamps, if that
	 * contradicts the order of the file.  Otherwise this is NULL.
	 */
	struct op *by_time;
	struct op_values *values;
	/* No read before this time is a final read; 0 if it is unknown. */
	int64_t final_from;
	/* Times are nanoseconds, and not the positions of events. */
	bool timed;
	/* The format is TSV, in which even a list is plain text. */
	bool texts;
	/*
	 * Some records share a line, so call_line and ret_line are the numbers
	 * of records instead.
	 */
	bool cites_records;
	/* A log of faults was given, so a proof shows faults too. */
	bool has_faults;
	/* With cites_records, the line that holds all records, or 0. */
	uint32_t only_line;
};

struct op_values *op_values_open(void);
void	op_values_close(struct op_values *values);

/*
 * Find or add a scalar value, and set *id.  Pass a keyword without its colon.
 */
int	op_intern_scalar(struct op_values *values, enum op_kind kind,
	    const char *text, size_t len, uint32_t *id);

/*
 * Find or add a list, set or map, and set *id.  The items are copied, but those
 * of a set or map are first sorted in place.
 */
int	op_intern_compound(struct op_values *values, enum op_kind kind,
	    uint32_t *items, size_t cnt, uint32_t *id);

/* Return the number of values.  Every id is less than this number. */
size_t	op_values_count(const struct op_values *values);
enum op_kind op_kind(const struct op_values *values, uint32_t id);

/*
 * Return the NUL-terminated text of a scalar, or "" for any other value.  The
 * text is valid until the next op_intern_scalar().
 */
const char *op_text(const struct op_values *values, uint32_t id, size_t *len);

/*
 * Return the items of a list, set or map, valid until the next
 * op_intern_compound().
 */
const uint32_t *op_items(const struct op_values *values, uint32_t id,
	    size_t *cnt);

/* Compare two ids, for qsort(3) and bsearch(3). */
int	op_compare_ids(const void *a, const void *b);

/* A mapping of value ids to the dense numbers 0, 1, 2... It begins zeroed. */
struct op_numbers {
	uint32_t *ids;			/* The id that has each number. */
	size_t cnt, cap;
	uint32_t *number;	/* The number of each id plus 1, or 0. */
	size_t number_cnt;
};

/* Set *number to the number of the id.  A new id gets the next free one. */
int	op_assign_dense_index(struct op_numbers *numbers, uint32_t id,
	    uint32_t *number);
void	op_numbers_release(struct op_numbers *numbers);

/* Does the value have this text, whether it is an atom, string or keyword? */
bool	op_text_is(const struct op_values *values, uint32_t id,
	    const char *text);

/* Return "ok", "info" or "fail". */
const char *op_outcome_name(enum op_class class);

/* Return the function that this value names.  The result is cached. */
enum op_fn op_fn(struct op_values *values, uint32_t id);

/*
 * Append text in a form that is safe for a terminal.  Control characters and
 * invalid UTF-8 become \n, \t, \r or \xNN.  After about max bytes, "..."
 * replaces the rest.
 */
int	op_print_text(const char *text, size_t len, bool quoted, size_t max,
	    struct buf *out);

/* Append a value in EDN's syntax, escaped and cut as by op_print_text(). */
int	op_print(const struct op_values *values, uint32_t id, size_t max,
	    struct buf *out);

/*
 * Append the position of an operation in the input, such as "line 3" or "lines
 * 3 and 4".  The text "between" separates the two numbers.
 */
int	op_print_line_numbers(const struct op_history *history, uint32_t op,
	    const char *between, struct buf *out);

/*
 * The position that a proof is about, within the long result of a read.  A
 * zeroed struct means that there is no such position.
 */
struct op_focus {
	uint32_t op;			/* An index into the history. */
	uint32_t list;			/* The list that the read returned. */
	size_t at;		/* This many items precede the position. */
};

/*
 * Append an operation as "write x 3" or "read x -> 3", with each value cut at
 * max bytes.  If focus refers to this operation, a long result is quoted around
 * that position.  focus may be NULL.
 */
int	op_describe(const struct op_history *history, uint32_t op,
	    const struct op_focus *focus, size_t max, struct buf *out);

/* Append an operation as "lines 3 and 4: read x -> 1 by process 2". */
int	op_describe_with_line(const struct op_history *history, uint32_t op,
	    struct buf *out);
int	op_describe_with_focus(const struct op_history *history, uint32_t op,
	    const struct op_focus *focus, struct buf *out);

/* Free the operations and the table of values. */
void	op_history_release(struct op_history *history);

#endif /* CMD_LINCHECK_HISTORY_OP_AND_VALUES_H */
