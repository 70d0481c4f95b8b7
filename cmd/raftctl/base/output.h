/* output: print results as framed records or as JSON.  Errors are fatal. */
#ifndef CMD_RAFTCTL_BASE_OUTPUT_H
#define CMD_RAFTCTL_BASE_OUTPUT_H

#include <hiredis.h>

#include "options.h"
#include "lib/base/buf.h"
#include "lib/json/json.h"

_Noreturn void	ctl_stdout_failed(void);
void	ctl_must(int rc);		/* not 0: out of memory, and the end */
void	ctl_record(const struct options *opt, const struct buf *record);
/* Add a column of a line, see column_escape.h; exact in every other framing. */
void	ctl_column(const struct options *opt, struct buf *line,
    const redisReply *r, bool last);
void	ctl_flush(void);
/* Also notice a reader that has gone, although there may be nothing to say. */
void	ctl_flush_stream(void);
/* Start an object.  It must be written before the next one is started. */
struct json_writer	*ctl_json(void);
void	ctl_json_bytes(struct json_writer *o, const char *name,
	    const redisReply *r);
void	ctl_json_text(struct json_writer *o, const char *name,
	    const char *text);
/* Write the object as a record, or as a line whatever was asked for. */
void	ctl_json_record(const struct options *opt, struct json_writer *o);
void	ctl_json_line(struct json_writer *o);

#endif /* CMD_RAFTCTL_BASE_OUTPUT_H */
