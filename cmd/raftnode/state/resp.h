/*
 * resp: Redis's protocol, version 2: requests in, replies framed.
 *
 * Source:  https://redis.io/docs/reference/protocol-spec; inline commands as
 *          redis-server's sdssplitargs() reads them.
 * Layout:  a request is *N CRLF and N times $LEN CRLF BYTES CRLF, or one line
 *          of words; see raft-wire(5).
 * Errors:  readers: 1 got it, 0 more bytes are needed, -1 with EBADMSG: this
 *          is no RESP, the connection cannot go on.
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
#define RESP_SKIP_MAX	(UINT64_C(513) << 20)	/* Redis takes values of 512M */

struct resp_arg {
	const unsigned char *data;
	size_t len;
};

struct resp_request {
	size_t used;		/* bytes of input this request took */
	size_t argc;		/* 0: an empty line or *0; nothing to answer */
	struct resp_arg argv[RESP_ARGS_MAX];
	const char *why;	/* after -1, a phrase for the error reply */
	bool too_big;		/* after -1: it may be valid, but is too long */
};

/*
 * Read one request from the front of data.  Quoted words of an inline request
 * are unescaped in place, so data is changed, but not when 0 is returned.
 * arg_max: no argument may be longer.
 */
int	resp_read(unsigned char *data, size_t len, size_t arg_max,
	    struct resp_request *r);

/* The same for an array of up to argv_max arguments; r->argv is not used. */
int	resp_read_into(const struct resp_arg *input, size_t arg_max,
	    struct resp_arg *argv, size_t argv_max, struct resp_request *r);

/* How far a request has been skipped.  It begins as zeros. */
struct resp_skip {
	uint64_t args_left;	/* that have not begun */
	uint64_t bytes_left;	/* of the present argument, with its CRLF */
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

/* Take a request in the form of an array from the front of *rest; false: there is none. */
bool	resp_next(struct resp_arg *rest, struct resp_request *r);

/*
 * Take the next part from the front of a reply, and return its first byte, or 0 at the
 * end.  *number is that of : $ and *, whose elements follow; *text is that of + - and $.
 */
int	resp_part(struct resp_arg *rest, int64_t *number, struct resp_arg *text);

/* Turn a whole reply into version 3, where nil is shorter.  Returns the new length. */
size_t	resp_upgrade(unsigned char *data, size_t len);

/* How many bytes the first reply in data takes: *used, when 1 is returned. */
int	resp_frame(const unsigned char *data, size_t len, size_t *used);

/* Is the argument this word, in any case?  Each request is compared with many. */
static inline bool
resp_is(const struct resp_arg *arg, const char *text)
{
	return (arg->len == 0 || (arg->data[0] | ' ') == (text[0] | ' ')) &&
	    strlen(text) == arg->len &&
	    strncasecmp((const char *)arg->data, text, arg->len) == 0;
}

/* Is it a decimal number up to max? */
bool	resp_number(const struct resp_arg *arg, uint64_t max, uint64_t *v);

/* Append to a reply or a request: 0, or -1 with ENOMEM. */
int	resp_int(struct buf *b, int64_t v);
int	resp_bulk(struct buf *b, const void *data, size_t len);
int	resp_array(struct buf *b, size_t count);
int	resp_nil(struct buf *b);
int	resp_command(struct buf *b, const struct resp_arg *argv, size_t argc);

/* Arguments from a string, and from a number that is written into room. */
struct resp_arg	resp_word(const char *text);
struct resp_arg	resp_decimal(char room[24], int64_t v);

#endif /* CMD_RAFTNODE_STATE_RESP_H */
