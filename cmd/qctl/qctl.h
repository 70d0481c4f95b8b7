/* qctl: the options, verbs and helpers that the files of qctl(1) share. */
#ifndef CMD_QCTL_QCTL_H
#define CMD_QCTL_QCTL_H

#include <regex.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/cli/record_framing.h"
#include "lib/qcli/msgjson.h"
#include "lib/queue/admin.h"

/* Long options without a letter. */
enum {
	OPT_DEAD = 256, OPT_FORCE, OPT_FORCE_FS,
};

struct options {
	/* The verb's name, such as "dead ls". */
	const char *verb;
	const char *group, *key, *id, *match;
	struct frame frame;
	uint64_t count;			/* The value of -n, or 0. */
	/* The enum queue_state bits of -S, or 0. */
	unsigned int states;
	int64_t due_ns;			/* The time of day given to -D, or 0. */
	/* The durations of -D, -l and -W.  Each is -1 if it was not given. */
	int64_t delay_ns, lease_ns, wait_ns;
	bool all, json, quiet, verbose;
	bool dead, force, force_fs;
};

/* A verb gets its operands in argv, and returns the exit status. */
typedef int (*verb_run)(const struct options *options, int argc, char *argv[]);

int	qctl_ack(const struct options *options, int argc, char *argv[]);
int	qctl_cancel(const struct options *options, int argc, char *argv[]);
int	qctl_close(const struct options *options, int argc, char *argv[]);
int	qctl_compact(const struct options *options, int argc, char *argv[]);
int	qctl_create(const struct options *options, int argc, char *argv[]);
int	qctl_dead_ls(const struct options *options, int argc, char *argv[]);
int	qctl_dead_peek(const struct options *options, int argc, char *argv[]);
int	qctl_dead_requeue(const struct options *options, int argc,
	    char *argv[]);
int	qctl_dead_rm(const struct options *options, int argc, char *argv[]);
int	qctl_dump(const struct options *options, int argc, char *argv[]);
int	qctl_extend(const struct options *options, int argc, char *argv[]);
int	qctl_group_add(const struct options *options, int argc, char *argv[]);
int	qctl_group_ls(const struct options *options, int argc, char *argv[]);
int	qctl_group_reset(const struct options *options, int argc, char *argv[]);
int	qctl_group_rm(const struct options *options, int argc, char *argv[]);
int	qctl_info(const struct options *options, int argc, char *argv[]);
int	qctl_snooze(const struct options *options, int argc, char *argv[]);
int	qctl_kick(const struct options *options, int argc, char *argv[]);
int	qctl_ls(const struct options *options, int argc, char *argv[]);
int	qctl_move(const struct options *options, int argc, char *argv[]);
int	qctl_nack(const struct options *options, int argc, char *argv[]);
int	qctl_open(const struct options *options, int argc, char *argv[]);
int	qctl_peek(const struct options *options, int argc, char *argv[]);
int	qctl_purge(const struct options *options, int argc, char *argv[]);
int	qctl_repair(const struct options *options, int argc, char *argv[]);
int	qctl_rm(const struct options *options, int argc, char *argv[]);
int	qctl_set(const struct options *options, int argc, char *argv[]);
int	qctl_verify(const struct options *options, int argc, char *argv[]);
int	qctl_wait(const struct options *options, int argc, char *argv[]);

/* --- open_queue.c ---------------------------------------------------- */

/* Open the queue, or exit with an error message. */
struct queue *open_queue(const char *path, enum queue_mode mode);

/* Look up a group, or "main" if name is NULL.  Exit if it does not exist. */
uint32_t find_group_or_exit(struct queue *q, const char *path,
	    const char *name);

/*
 * Report the errno of a failed queue operation, and exit.  `what` may be NULL.
 */
_Noreturn void	exit_with_queue_error(const char *path, const char *what);

/* --- selection.c ----------------------------------------------------- */

/*
 * Turn a list such as "ready,in-flight" into bits.  Return 0 if it is invalid.
 */
unsigned int	states_parse(const char *text);
const char	*state_name(enum queue_state state);

/* peek and dump show these states by default, and ls adds the dead letters. */
#define UNFINISHED	(QUEUE_READY | QUEUE_IN_FLIGHT | QUEUE_DELAYED)

/* The filter that the options -k, -i and -m describe. */
struct selection {
	const struct options *options;
	const struct queue *q;
	regex_t regex;
	bool has_regex;
};

void	selection_init(struct selection *selection,
	    const struct options *options, const struct queue *q);
void	selection_release(struct selection *selection);
bool	selection_matches(const struct selection *selection,
	    const struct queue_message *message);

/* The sequence numbers among the operands, sorted and without repeats. */
struct seqs {
	uint64_t *seq;
	size_t cnt;			/* 0 selects all messages. */
};

void	seqs_parse(struct seqs *seqs, int argc, char *argv[]);
void	seqs_release(struct seqs *seqs);

/*
 * Return how many messages to show: the count of -n if it is given, all with -a
 * or sequence numbers, and otherwise default_limit.
 */
uint64_t	choose_output_limit(const struct options *options,
	    const struct seqs *seqs, uint64_t default_limit);

/* --- walk_messages.c ------------------------------------------------- */

/* The state for reporting the damaged messages that a listing has to omit. */
struct damage {
	struct queue *q;
	const char *path;
	const uint32_t *groups;
	size_t groups_cnt;
	unsigned int states;		/* Only these states are reported. */
	/*
	 * These words complete the warning "message 7 is damaged and not ...".
	 */
	const char *where;
	uint64_t next;			/* All lower numbers are checked. */
	bool found_any;
};

/*
 * Report the damaged messages before message seq, which the listing has
 * reached.  At the end of the queue, pass UINT64_MAX.
 */
void	report_damage_before(struct damage *damage, uint64_t seq);

/*
 * An iterator over the selected messages of a group.  It visits those of seqs,
 * or else all in the states of -S or in default_states, and reports damaged
 * ones.  walk_next() returns false at the end.  A message is valid until the
 * next call on the queue.
 */
struct walk {
	struct queue *q;
	const char *path;
	uint32_t group;
	unsigned int states;
	const struct seqs *seqs;
	size_t at;			/* The next index into seqs. */
	uint64_t pos;			/* The position for queue_browse(). */
	struct selection selection;
	struct damage damage;
	bool found_any;
};

void	walk_init(struct walk *walk, const struct options *options,
	    struct queue *q, const char *path, uint32_t group,
	    const struct seqs *seqs, unsigned int default_states);
bool	walk_next(struct walk *walk, struct queue_message *message,
	    enum queue_state *state);
void	walk_release(struct walk *walk);
/*
 * Return the exit status: 1 if no message was found or one was damaged, else 0.
 */
int	walk_exit_status(const struct walk *walk);

/* --- output.c -------------------------------------------------------- */

/* Print one column of a listing, escaped as column_escape.h describes. */
void	print_escaped_cell(const void *data, size_t len, bool last);

/*
 * Output the payload in the chosen framing.  All these functions exit on error.
 */
void	put_record(const struct options *options,
	    const struct queue_message *message);

/*
 * Start an empty object, or one with the members of a message.  There is only
 * one writer, so an object must be put before the next one is started.
 */
struct json_writer *start_json(void);
struct json_writer *start_message_json(const struct queue *q,
	    const struct queue_message *message);

/* Output the object as a line, or in the framing that the options ask for. */
void	put_json(struct json_writer *writer);
void	put_json_record(const struct options *options,
	    struct json_writer *writer);

/* Write the buffered output, and exit if that fails. */
void	flush_output(void);

/* --- holder_processes.c ---------------------------------------------- */

/* At most this many processes are listed for one message. */
#define HOLDERS_MAX	32

struct holder {
	pid_t pid;
	char name[32];			/* The name in /proc/PID/comm. */
};

struct hold_info {
	struct queue_hold hold;
	/* The consumer, its command, and the command's children. */
	struct holder who[HOLDERS_MAX];
	size_t cnt;
	/* The number of processes whose descriptors we may not inspect. */
	size_t unseen;
	/* The time at which the message was taken, or 0 if unknown. */
	int64_t since_ns;
};

/* Find the lease or processes that hold a message.  Return false if none do. */
bool	find_hold_info(struct queue *q, const char *path, uint32_t group,
	    uint64_t seq, struct hold_info *held);
void	add_hold_to_json(struct json_writer *json,
	    const struct hold_info *held);

#endif /* CMD_QCTL_QCTL_H */
