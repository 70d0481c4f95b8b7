/*
 * resp: Redis's protocol, version 2: parse and encode requests and replies.
 *
 * Source:  https://redis.io/docs/reference/protocol-spec; inline commands as
 *          redis-server's sdssplitargs() reads them.
 * Layout:  a request is *N CRLF and N times $LEN CRLF BYTES CRLF, or one line
 *          of words; see raft-wire(5).
 * Errors:  A reader returns 1 on success, 0 if it needs more bytes, and -1
 *          with EBADMSG for invalid input, which must end the connection.
 * Memory:  nothing is allocated; arguments point into the caller's bytes.
 * Cost:    a call looks at each argument once, not at its bytes, so a caller
 *          that asks again after every read stays cheap.
 */
#ifndef CMD_RAFTNODE_STATE_RESP_H
#define CMD_RAFTNODE_STATE_RESP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "lib/base/buf.h"

#define RESP_ARGS_MAX	1024		/* arguments of one request */
#define RESP_INLINE_MAX	65536		/* bytes of an inline request */
#define RESP_REPLY_MAX	(UINT64_C(512) << 20)
/* This is just above Redis's limit of 512 MiB for a value. */
#define RESP_SKIP_MAX	(UINT64_C(513) << 20)

struct resp_arg {
	const unsigned char *data;
	size_t len;
};

struct resp_request {
	size_t used;		/* bytes of input this request took */
	size_t argc;	/* 0 for an empty request, which gets no reply. */
	struct resp_arg argv[RESP_ARGS_MAX];
	const char *why;	/* On error, the text for the reply. */
	bool too_big;		/* On error: the request exceeds a limit. */
};

/*
 * Parse one request at the start of data.  No argument may exceed arg_max
 * bytes.  Quoted words of an inline request are unescaped in place, unless the
 * result is 0.
 */
int	resp_parse_request(unsigned char *data, size_t len, size_t arg_max,
	    struct resp_request *request);

/*
 * Parse a request in array form into the caller's argv, which has space for
 * argv_max arguments.  request->argv is not used.
 */
int	resp_parse_array(const struct resp_arg *input, size_t arg_max,
	    struct resp_arg *argv, size_t argv_max,
	    struct resp_request *request);

/* How far a request has been skipped.  It begins as zeros. */
struct resp_skip {
	uint64_t args_left;	/* The number of arguments not yet begun. */
	uint64_t bytes_left;	/* The rest of this argument, with CRLF. */
	uint64_t size;		/* the request has at least so many bytes */
	uint64_t args_begun;
	unsigned char name[16];	/* the beginning of the first argument */
	size_t name_len;
};

/*
 * Step over a request in the form of an array, as its parts arrive.  *used
 * bytes are not needed again.  Beyond RESP_SKIP_MAX bytes the result is -1.
 */
int	resp_skip(struct resp_skip *skip, const unsigned char *data, size_t len,
	    size_t *used);

/* Consume one request in array form.  Return false if *rest has none. */
bool	resp_take_request(struct resp_arg *rest, struct resp_request *request);

/*
 * Consume the next element of a reply, and return its type byte, or 0 at the
 * end.  *number gets an integer, or the length of a bulk string or an array.
 * *text gets the content of a status, an error or a bulk string.
 */
int	resp_take_element(struct resp_arg *rest, int64_t *number,
	    struct resp_arg *text);

/*
 * Convert a reply to RESP3 in place; only nil differs.  Return the new length.
 */
size_t	resp_convert_to_v3(unsigned char *data, size_t len);

/* Set *used to the length of the first reply in data, if it is complete. */
int	resp_measure_reply(const unsigned char *data, size_t len, size_t *used);

/* Compare an argument with a word, ignoring case.  This is a hot path. */
static inline bool
resp_is(const struct resp_arg *arg, const char *text)
{
	return (arg->len == 0 || (arg->data[0] | ' ') == (text[0] | ' ')) &&
	    strlen(text) == arg->len &&
	    strncasecmp((const char *)arg->data, text, arg->len) == 0;
}

/* Parse a decimal number.  Return false if it is invalid or exceeds max. */
bool	resp_parse_number(const struct resp_arg *arg, uint64_t max,
	    uint64_t *v);

/* These append one RESP value, and return 0, or -1 with ENOMEM. */
int	resp_int(struct buf *buf, int64_t v);
int	resp_bulk(struct buf *buf, const void *data, size_t len);
int	resp_array(struct buf *buf, size_t count);
int	resp_nil(struct buf *buf);
int	resp_put_argv(struct buf *buf, const struct resp_arg *argv,
	    size_t argc);

/* Make an argument from a string, or from a number formatted into storage. */
struct resp_arg	resp_str_arg(const char *text);
struct resp_arg	resp_int_arg(char storage[24], int64_t v);

#endif /* CMD_RAFTNODE_STATE_RESP_H */
