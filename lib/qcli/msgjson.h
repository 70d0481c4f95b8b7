/*
 * msgjson: a message as one JSON object on a line, as qpop -J, qctl peek -J
 * and qctl dump write it and qpush -J reads it.
 *
 * Source:  RFC 8259; RFC 3339; RFC 4648 section 4; described in qpop(1).
 * Layout:  {"seq":7,"ts":"2026-11-23T10:00:00.000000000Z","key":"k",
 *          "id":"...","attempt":1,"payload":"..."}
 *          seq, attempt  numbers; told, not taken over when read
 *          ts            when it was pushed: UTC, always nine decimals
 *          due           not delivered before; only of a delayed message
 *          key           absent: no key; "" is the empty key
 *          id            the user's, or the default one, which is not taken
 *                        over when read
 *          id_given      true: it is the user's, though it looks like the other;
 *                        false: a later message has it, it is not taken over
 *          payload       the bytes, where they are UTF-8
 *          For what is not UTF-8, base64 stands in payload_b64, key_b64 or
 *          id_b64 instead.  Reading passes over members it does not know.
 * Errors:  as each function says.
 * Threads: one struct msgjson per thread.
 */
#ifndef LIB_QCLI_MSGJSON_H
#define LIB_QCLI_MSGJSON_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/cli/frame.h"
#include "lib/json/json.h"
#include "lib/queue/queue.h"

#define MSGJSON_TIME_MAX	40U	/* a time, with its NUL */

/* Start the object of m.  The caller may add members of its own. */
void	msgjson_start(struct json_writer *writer, const struct queue *q,
	    const struct queue_message *m);

/* Add wall clock nanoseconds, spelt as by msgjson_time(). */
void	msgjson_add_time(struct json_writer *writer, const char *name,
	    int64_t ns);

/*
 * Close the writer's object and append it to out as one record.  With
 * FRAME_WHOLE, a newline ends it.  ENOMEM; EMSGSIZE: too long for its frame.
 */
int	msgjson_finish(struct json_writer *writer, const struct frame *how,
	    struct buf *out);

/* Wall clock nanoseconds as RFC 3339 with nine decimals; returns buf. */
char	*msgjson_time(int64_t ns, char buf[MSGJSON_TIME_MAX]);

/* --- reading --------------------------------------------------------- */

/* Room for members that have to be decoded.  It starts zeroed. */
struct msgjson {
	struct buf payload, key, id, time;
};

void	msgjson_release(struct msgjson *j);

/*
 * Read one object.  m gets payload, key, id, ts_ns and due_ns (0: not said),
 * and points into text or j until the next call.
 * EILSEQ: not such an object, *why says what is wrong; ENOMEM.
 */
int	msgjson_get(struct msgjson *j, const void *text, size_t len,
	    struct queue_message *m, const char **why);

#endif /* LIB_QCLI_MSGJSON_H */
