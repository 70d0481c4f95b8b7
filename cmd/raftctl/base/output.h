/* output: print results as framed records or as JSON.  Errors are fatal. */
#ifndef CMD_RAFTCTL_BASE_OUTPUT_H
#define CMD_RAFTCTL_BASE_OUTPUT_H

#include <hiredis.h>

#include "options.h"
#include "lib/base/buf.h"
#include "lib/json/json.h"

_Noreturn void	ctl_exit_on_stdout_error(void);
void	ctl_check_alloc(int rc);		/* not 0: out of memory, and the end */
void	ctl_print_record(const struct options *opt, const struct buf *record);
/* Add a column of a line, see column_escape.h; exact in every other framing. */
void	ctl_add_column(const struct options *opt, struct buf *line,
    const redisReply *reply, bool last);
void	ctl_flush_stdout(void);
/* Also notice a reader that has gone, although there may be nothing to say. */
void	ctl_flush_and_check_reader(void);
/* Start an object.  It must be written before the next one is started. */
struct json_writer	*ctl_json_begin(void);
void	ctl_json_add_reply(struct json_writer *json, const char *name,
	    const redisReply *reply);
void	ctl_json_add_text(struct json_writer *json, const char *name,
	    const char *text);
/* Write the object as a record, or as a line whatever was asked for. */
void	ctl_json_print_record(const struct options *opt,
    struct json_writer *json);
void	ctl_json_print_line(struct json_writer *json);

#endif /* CMD_RAFTCTL_BASE_OUTPUT_H */
