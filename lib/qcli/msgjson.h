/*
 * msgjson: a message as one JSON object on a line, as qpop -J, qctl peek -J
 * and qctl dump write it and qpush -J reads it.
 *
 * Source:  RFC 8259; RFC 3339; RFC 4648 section 4; described in qpop(1).
 * Layout:  {"seq":7,"ts":"2026-11-23T10:00:00.000000000Z","key":"k",
 *          "id":"...","attempt":1,"payload":"..."}
 *          seq, attempt  numbers; they are written, but not imported
 *          ts            when it was pushed: UTC, always nine decimals
 *          due           the earliest delivery, if the message is delayed
 *          key           absent without a key; "" is the empty key
 *          id            the user's, or the default one, which is not imported
 *          id_given      true for a user's id that looks like a default id;
 *                        false if a later message has the id, which is then not
 *                        imported
 *          payload       the bytes, where they are UTF-8
 *          Bytes that are not UTF-8 are written in base64, as payload_b64,
 *          key_b64 or id_b64.  The reader ignores unknown members.
 * Errors:  as each function says.
 * Threads: one struct msgjson per thread.
 */
#ifndef LIB_QCLI_MSGJSON_H
#define LIB_QCLI_MSGJSON_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/cli/record_framing.h"
#include "lib/json/json.h"
#include "lib/queue/queue.h"

#define MSGJSON_TIME_MAX	40U	/* The size of a time, with its NUL. */

/* Start the JSON object of a message.  The caller may add further members. */
void	msgjson_start(struct json_writer *writer, const struct queue *q,
	    const struct queue_message *message);

/* Add a time of the wall clock, formatted as by msgjson_format_time(). */
void	msgjson_add_time(struct json_writer *writer, const char *name,
	    int64_t ns);

/*
 * Close the writer's object and append it to out as one record.  With
 * FRAME_WHOLE, a newline ends it.  Fail with ENOMEM, or with EMSGSIZE if the
 * object is too long for the framing.
 */
int	msgjson_finish(struct json_writer *writer, const struct frame *how,
	    struct buf *out);

/*
 * Format a time of the wall clock as RFC 3339 with nine decimals.  Return buf.
 */
char	*msgjson_format_time(int64_t ns, char buf[MSGJSON_TIME_MAX]);

/* --- reading --------------------------------------------------------- */

/* Buffers for the members that have to be decoded.  They start zeroed. */
struct msgjson {
	struct buf payload, key, id, time;
};

void	msgjson_release(struct msgjson *scratch);

/*
 * Parse one object into a message's payload, key, id, ts_ns and due_ns; an
 * absent time becomes 0.  The message points into text or scratch until the
 * next call.  Fail with ENOMEM, or with EILSEQ and a description of the mistake
 * in *why.
 */
int	msgjson_parse(struct msgjson *scratch, const void *text, size_t len,
	    struct queue_message *message, const char **why);

#endif /* LIB_QCLI_MSGJSON_H */
