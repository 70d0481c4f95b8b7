/* qctl: what its parts share; see qctl(1). */
#ifndef CMD_QCTL_QCTL_H
#define CMD_QCTL_QCTL_H

#include <regex.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/cli/frame.h"
#include "lib/qcli/msgjson.h"
#include "lib/queue/admin.h"

/* Long options without a letter. */
enum {
	OPT_DEAD = 256, OPT_FORCE, OPT_FORCE_FS,
};

struct options {
	const char *verb;		/* "dead ls": for messages */
	const char *group, *key, *id, *match;
	struct frame frame;
	uint64_t count;			/* 0: not given */
	unsigned int states;		/* enum queue_state, 0: not given */
	int64_t due_ns;			/* wall clock; 0: not given */
	int64_t delay_ns, lease_ns, wait_ns;	/* -1: not given */
	bool all, json, quiet, verbose;
	bool dead, force, force_fs;
};

/* argv: what follows the options, the queue first. */
typedef int (*verb_run)(const struct options *o, int argc, char *argv[]);

int	qctl_ack(const struct options *o, int argc, char *argv[]);
int	qctl_cancel(const struct options *o, int argc, char *argv[]);
int	qctl_close(const struct options *o, int argc, char *argv[]);
int	qctl_compact(const struct options *o, int argc, char *argv[]);
int	qctl_create(const struct options *o, int argc, char *argv[]);
int	qctl_dead_ls(const struct options *o, int argc, char *argv[]);
int	qctl_dead_peek(const struct options *o, int argc, char *argv[]);
int	qctl_dead_requeue(const struct options *o, int argc, char *argv[]);
int	qctl_dead_rm(const struct options *o, int argc, char *argv[]);
int	qctl_dump(const struct options *o, int argc, char *argv[]);
int	qctl_extend(const struct options *o, int argc, char *argv[]);
int	qctl_group_add(const struct options *o, int argc, char *argv[]);
int	qctl_group_ls(const struct options *o, int argc, char *argv[]);
int	qctl_group_reset(const struct options *o, int argc, char *argv[]);
int	qctl_group_rm(const struct options *o, int argc, char *argv[]);
int	qctl_info(const struct options *o, int argc, char *argv[]);
int	qctl_snooze(const struct options *o, int argc, char *argv[]);
int	qctl_kick(const struct options *o, int argc, char *argv[]);
int	qctl_ls(const struct options *o, int argc, char *argv[]);
int	qctl_move(const struct options *o, int argc, char *argv[]);
int	qctl_nack(const struct options *o, int argc, char *argv[]);
int	qctl_open(const struct options *o, int argc, char *argv[]);
int	qctl_peek(const struct options *o, int argc, char *argv[]);
int	qctl_purge(const struct options *o, int argc, char *argv[]);
int	qctl_repair(const struct options *o, int argc, char *argv[]);
int	qctl_rm(const struct options *o, int argc, char *argv[]);
int	qctl_set(const struct options *o, int argc, char *argv[]);
int	qctl_verify(const struct options *o, int argc, char *argv[]);
int	qctl_wait(const struct options *o, int argc, char *argv[]);

/* --- open_queue.c ---------------------------------------------------- */

/* Open or die with the right status and words. */
struct queue *open_queue(const char *path, enum queue_mode mode);

/* The group of that name, "main" for NULL; dies if there is none. */
uint32_t group_number(struct queue *q, const char *path, const char *name);

/* Die of errno, which came from an operation on the queue. */
_Noreturn void	die(const char *path, const char *what);

/* --- selection.c ----------------------------------------------------- */

/* "ready,in-flight" to bits; 0: not such a list. */
unsigned int	states_parse(const char *text);
const char	*state_name(enum queue_state state);

/* What peek, ls and dump show if not told otherwise. */
#define UNFINISHED	(QUEUE_READY | QUEUE_IN_FLIGHT | QUEUE_DELAYED)

/* Of the messages, those that -k, -i and -m ask for. */
struct selection {
	const struct options *o;
	const struct queue *q;
	regex_t regex;
	bool has_regex;
};

void	selection_init(struct selection *s, const struct options *o,
	    const struct queue *q);
void	selection_release(struct selection *s);
bool	selected(const struct selection *s, const struct queue_message *m);

/* Sequence numbers given as operands, ascending, each once. */
struct seqs {
	uint64_t *seq;
	size_t cnt;			/* 0: none given, any will do */
};

void	seqs_parse(struct seqs *s, int argc, char *argv[]);
void	seqs_release(struct seqs *s);

/* -n, or all with -a and with numbers, or else the usual. */
uint64_t	shown_at_most(const struct options *o, const struct seqs *seqs,
	    uint64_t usual);

/* --- walk_messages.c ------------------------------------------------- */

/* What a walk in ascending order leaves out because it cannot be read. */
struct damage {
	struct queue *q;
	const char *path;
	const uint32_t *groups;
	size_t groups_cnt;
	unsigned int states;		/* that the walk shows */
	const char *where;		/* "in the dump" */
	uint64_t next;			/* all before it were looked at */
	bool any;
};

/*
 * The walk has come to message seq, or to the end (UINT64_MAX): report what is
 * missing before it.
 */
void	damage_pass(struct damage *d, uint64_t seq);

/*
 * Through the messages of a group that the options ask for: those of seqs, or
 * all in the states of -S, or else in the usual ones.  walk_next() is false at
 * the end; m points into q.  Damaged messages are reported.
 */
struct walk {
	struct queue *q;
	const char *path;
	uint32_t group;
	unsigned int states;
	const struct seqs *seqs;
	size_t at;			/* in seqs, or else */
	uint64_t pos;			/* in the queue */
	struct selection sel;
	struct damage damage;
	bool any;			/* walk_next() has returned one */
};

void	walk_init(struct walk *w, const struct options *o, struct queue *q,
	    const char *path, uint32_t group, const struct seqs *seqs,
	    unsigned int usual);
bool	walk_next(struct walk *w, struct queue_message *m,
	    enum queue_state *state);
void	walk_release(struct walk *w);
/* 0; or 1: nothing was found, or something was damaged. */
int	walk_status(const struct walk *w);

/* --- output.c -------------------------------------------------------- */

/* A column of a listing on stdout; see column_escape.h. */
void	put_column(const void *data, size_t len, bool last);

/* The message's payload, framed; dies on ENOMEM, as all here do. */
void	put_record(const struct options *o, const struct queue_message *m);

/*
 * Start an empty object, or one with the members of a message.  There is only
 * one writer, so an object must be put before the next one is started.
 */
struct json_writer *start_json(void);
struct json_writer *start_message_json(const struct queue *q,
	    const struct queue_message *m);

/* Output the object as a line, or in the framing that the options ask for. */
void	put_json(struct json_writer *writer);
void	put_json_record(const struct options *o, struct json_writer *writer);

/* Write what was put, and die if that fails; at the end, and now and then. */
void	flush_output(void);

/* --- holders.c ------------------------------------------------------- */

#define HOLDERS_MAX	32		/* of a message, that are told */

struct holder {
	pid_t pid;
	char name[32];			/* as the kernel knows it */
};

struct held {
	struct queue_hold hold;
	struct holder who[HOLDERS_MAX];	/* the consumer, its command, ... */
	size_t cnt;
	size_t unseen;			/* processes that we may not look into */
	int64_t since_ns;		/* wall clock; 0: not known */
};

/* How a message is held; false: it is not in flight. */
bool	held_look(struct queue *q, const char *path, uint32_t group,
	    uint64_t seq, struct held *h);
void	held_json(struct json_writer *j, const struct held *h);

#endif /* CMD_QCTL_QCTL_H */
