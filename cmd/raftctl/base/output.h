/* output: print results as framed records or as JSON.  Errors are fatal. */
#ifndef CMD_RAFTCTL_BASE_OUTPUT_H
#define CMD_RAFTCTL_BASE_OUTPUT_H

#include <hiredis.h>

#include "options.h"
#include "lib/base/buf.h"
#include "lib/json/json.h"

/* Die of SIGPIPE if errno is EPIPE.  Otherwise report errno, and exit. */
_Noreturn void	ctl_exit_on_stdout_error(void);

/* Exit if a function that allocates memory has returned anything but 0. */
void	ctl_check_alloc(int rc);

/* Print one record in the framing that the user has chosen. */
void	ctl_print_record(const struct options *opt, const struct buf *record);

/*
 * Append the text of a reply to a record.  If records are lines, escape the
 * text so that it cannot forge a line or a column.
 */
void	ctl_append_field(const struct options *opt, struct buf *line,
    const redisReply *reply, bool last);

void	ctl_flush_stdout(void);

/* Flush stdout, and die if its reader has gone, even if nothing was printed. */
void	ctl_flush_or_die_if_no_reader(void);

/* Start a JSON object.  It must be printed before the next one is started. */
struct json_writer	*ctl_json_begin(void);
void	ctl_json_add_reply_text(struct json_writer *json, const char *name,
	    const redisReply *reply);
void	ctl_json_add_text(struct json_writer *json, const char *name,
	    const char *text);

/* Print the JSON object in the framing that the user has chosen. */
void	ctl_json_print_record(const struct options *opt,
    struct json_writer *json);

/* Print the JSON object, followed by a newline. */
void	ctl_json_print_line(struct json_writer *json);

#endif /* CMD_RAFTCTL_BASE_OUTPUT_H */
