/*
 * faults: read the log of partsim, and convert its times to those of a
 * history.
 *
 * The first comment of the log says when the net began, both on the monotonic
 * clock and since the epoch.  The history uses the one that is nearer.
 */

#include "faults.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/base/array.h"
#include "lib/json/json.h"
#include "lib/netctl/client.h"

/* The sum of two times of a log must not overflow. */
#define TIME_MAX	(INT64_MAX / 2)
#define SERVERS_MAX	256	/* At most this many commands are kept. */

struct log {
	struct faults *faults;
	/* The net's start on the monotonic clock and the wall clock, or -1. */
	int64_t clock, wall;
};

static bool
parse_time(const char *text, size_t len, int64_t *ns)
{
	return hist_parse_time(text, len, ns) == 0 && *ns < TIME_MAX;
}

/* Return the time that follows this word in the text, or -1. */
static int64_t
parse_time_after_word(const char *text, const char *word)
{
	const char *p = strstr(text, word);
	int64_t ns;

	if (p == NULL)
		return -1;
	p += strlen(word);
	return parse_time(p, strcspn(p, " "), &ns) ? ns : -1;
}

static void
add_event(struct fault_events *events, struct fault_event event)
{
	need(array_room(&events->list, events->cnt, &events->cap,
	    sizeof(event)));
	events->list[events->cnt++] = event;
}

static void
add_fault_event(struct faults *faults, int64_t at, const char *text)
{
	add_event(&faults->verbs, (struct fault_event){ .at = at,
	    .text = need_memory(strdup(text)) });
}

static void __attribute__((format(printf, 4, 5)))
add_problem(struct faults *faults, int64_t at, const char *subject,
    const char *format, ...)
{
	struct fault_event event = { .at = at, .kind = format };
	va_list args;

	va_start(args, format);
	need(vasprintf(&event.text, format, args));
	va_end(args);
	event.subject = need_memory(strdup(subject));
	add_event(&faults->problems, event);
}

static void
add_server_command(struct faults *faults, const char *node, const char *command)
{
	struct fault_events *servers = &faults->servers;

	for (size_t i = 0; i < servers->cnt; i++)
		if (strcmp(servers->list[i].subject, node) == 0 &&
		    strcmp(servers->list[i].text, command) == 0)
			return;
	if (servers->cnt == SERVERS_MAX) {
		faults->has_more_servers = true;
		return;
	}
	add_event(servers, (struct fault_event){
	    .subject = need_memory(strdup(node)),
	    .text = need_memory(strdup(command)) });
}

static void
add_strict_disk_node(struct faults *faults, const char *node)
{
	struct buf *names = &faults->strict_nodes;

	need(buf_printf(names, "%s%s", names->len > 0 ? ", " : "", node));
}

static bool
begins_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void
record_partsim_command(struct faults *faults, int64_t at,
    const struct netctl *verb, const char *result)
{
	uint64_t missed;

	/* A scheduled line is logged again when it is obeyed. */
	if (verb->has_at || verb->every_ns > 0 || verb->repeat > 0)
		return;
	if (verb->verb == NETCTL_SEED && !faults->has_seed) {
		faults->has_seed = verb->has_number;
		faults->seed = verb->number;
	}
	if (spans_apply_command(&faults->spans, at, verb))
		add_fault_event(faults, at, verb->text);
	if (netctl_find_number(result, "missed", &missed))
		add_problem(faults, at, verb->text, "%s: partsim could not "
		    "undo all writes; see partsim-start(1)", verb->text);
}

static void
add_skipped_fault_warning(struct faults *faults, int64_t at, const char *text)
{
	char *victim = need_memory(strndup(text, strcspn(text, ":")));

	add_problem(faults, at, victim, "chaos skipped a fault of %s", victim);
	free(victim);
}

static void
add_replaced_file_warning(struct faults *faults, int64_t at, const char *node,
    const char *file)
{
	add_problem(faults, at, file,
	    "%s replaced %s with unsynced data, and a "
	    "strict power cut restored the old file; a real one can lose both, "
	    "so also run without --strict", node, file);
	faults->problems.list[faults->problems.cnt - 1].concerns_pass = true;
}

/*
 * Record a log entry that casts doubt on the run.  An exit with status 0 does
 * not, because the parent of a daemon exits so at each start.
 */
static void
record_entry_if_problem(struct faults *faults, int64_t at, const char *text,
    const char *result)
{
	const char *rest = strchr(text, ' ');
	uint64_t status = 0;

	if (rest == NULL)
		return;
	rest++;
	(void)netctl_find_number(result, "status", &status);
	if (begins_with(text, "exit ") && status != 0)
		add_problem(faults, at, rest, "a server of %s exited by itself "
		    "with status %ju", rest, (uintmax_t)status);
	else if (begins_with(text, "failed: "))
		add_problem(faults, at, rest, "a fault could not be made: %s",
		    rest);
	else if (begins_with(text, "unused "))
		add_problem(faults, at, rest, "the power cut of %s undid "
		    "nothing: the node never wrote to its disk", rest);
	else if (begins_with(text, "spared "))
		add_problem(faults, at, result, "the power cut of %s could not "
		    "undo %s", rest, result);
	else if (begins_with(text, "replaced "))
		add_replaced_file_warning(faults, at, rest, result);
	else if (strcmp(rest, "left as it is") == 0)
		add_skipped_fault_warning(faults, at, text);
}

static void
record_log_entry(struct log *log, int64_t at, const char *text,
    const char *result)
{
	struct faults *faults = log->faults;
	char error[NETCTL_ERR_MAX];
	struct netctl verb;

	if (begins_with(text, "partsim ")) {
		log->clock = parse_time_after_word(text, "clock=");
		log->wall = parse_time_after_word(text, "wall=");
	} else if (begins_with(text, "start ")) {
		const char *node = text + strlen("start ");

		add_server_command(faults, node, result);
		if (spans_record_server_start(&faults->spans, at, node))
			add_fault_event(faults, at, text);
	} else if (begins_with(text, "strict ")) {
		add_strict_disk_node(faults, text + strlen("strict "));
	} else if (netctl_parse(&verb, text, error) == 1) {
		record_partsim_command(faults, at, &verb, result);
	} else {
		record_entry_if_problem(faults, at, text, result);
	}
}

/* A member that is not set counts as empty. */
static const char *
decode_member(const struct json_value *member, struct buf *decoded)
{
	if (!json_is_set(member))
		return "";
	if (json_to_text(member, decoded) == NULL)
		err(EX_OSERR, NULL);
	return (const char *)decoded->data;
}

static bool
read_json_line(struct log *log, const char *line)
{
	struct json_value event, time, text, result;
	struct buf decoded_text = { 0 }, decoded_result = { 0 };
	const char *why;
	int64_t at;

	if (json_parse(line, strlen(line), &event, &why) == -1)
		return false;
	time = json_find_member(&event, "t");
	text = json_find_member(&event, "text");
	if (!json_is_set(&time) || !json_is_set(&text) ||
	    !parse_time(time.text, time.len, &at))
		return false;
	result = json_find_member(&event, "result");
	record_log_entry(log, at, decode_member(&text, &decoded_text),
	    decode_member(&result, &decoded_result));
	buf_release(&decoded_text);
	buf_release(&decoded_result);
	return true;
}

/*
 * Parse a line such as "at 3.201 cut n1 n3 # conns=2", which may also be a
 * comment or JSON.  Return false if it is malformed.
 */
static bool
parse_log_line(struct log *log, char *line)
{
	int64_t at;
	size_t len;
	const char *result;
	bool comment;

	if (*line == '{')
		return read_json_line(log, line);
	comment = *line == '#';
	if (comment)
		line += 1 + strspn(line + 1, " ");
	if (strncmp(line, "at ", 3) != 0)
		return comment || *line == '\0';
	line += 3;
	len = strcspn(line, " ");
	if (!parse_time(line, len, &at) || line[len] == '\0')
		return false;
	line += len + 1;
	result = strchrnul(line, '#');
	result += strspn(result, "# ");
	line[strcspn(line, "#")] = '\0';
	for (len = strlen(line); len > 0 && line[len - 1] == ' '; len--)
		line[len - 1] = '\0';
	record_log_entry(log, at, line, result);
	return true;
}

/* Return the distance between two times, or INT64_MAX if a is unknown. */
static int64_t
measure_time_difference(int64_t a, int64_t b)
{
	return a < 0 ? INT64_MAX : a < b ? b - a : a - b;
}

void
faults_read_log(const char *path, const struct op_history *history,
    struct faults *faults)
{
	struct log log = { .faults = faults, .clock = -1,
	    .wall = -1 };
	char *line = NULL;
	size_t cap = 0, number = 0;
	int64_t start;
	ssize_t len;
	FILE *file;

	if (history->cnt == 0)
		return;
	if (!history->timed)
		errx(EX_USAGE, "--faults: this history has no times; record "
		    "the start and end time of each operation");
	file = fopen(path, "re");
	if (file == NULL)
		err(exit_status(errno), "%s", path);
	while ((len = getline(&line, &cap, file)) != -1) {
		number++;
		if (len > 0 && line[len - 1] == '\n')
			line[len - 1] = '\0';
		if (!parse_log_line(&log, line))
			errx(EX_DATAERR, "%s: line %zu: not a line of "
			    "partsim's log", path, number);
	}
	if (!feof(file))
		err(EX_IOERR, "%s", path);
	free(line);
	(void)fclose(file);
	start = measure_time_difference(log.clock, history->ops[0].call) <
	    measure_time_difference(log.wall, history->ops[0].call) ?
	    log.clock : log.wall;
	if (start < 0)
		errx(EX_DATAERR, "%s: this log does not say when the net "
		    "began: there is no \"clock=\" in its first line", path);
	for (size_t i = 0; i < faults->verbs.cnt; i++)
		faults->verbs.list[i].at += start;
	for (size_t i = 0; i < faults->problems.cnt; i++)
		faults->problems.list[i].at += start;
	faults->has_wall = log.wall >= 0;
	faults->to_wall_ns = log.wall - start;
	spans_finish(&faults->spans, start);
	faults->known = true;
}

static void
release_events(struct fault_events *events)
{
	for (size_t i = 0; i < events->cnt; i++) {
		free(events->list[i].text);
		free(events->list[i].subject);
	}
	free(events->list);
}

void
faults_release(struct faults *faults)
{
	release_events(&faults->verbs);
	release_events(&faults->problems);
	release_events(&faults->servers);
	buf_release(&faults->strict_nodes);
	spans_release(&faults->spans);
	*faults = (struct faults){ 0 };
}
