/* raftctl: what its files share. */
#ifndef CMD_RAFTCTL_RAFTCTL_H
#define CMD_RAFTCTL_RAFTCTL_H

#include <hiredis/hiredis.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/clock.h"
#include "lib/frame.h"
#include "lib/opt.h"
#include "lib/raft/cluster.h"

#define CTL_ARGS_MAX	1000
#define CTL_NODES_MAX	1000	/* directories, also of former members */
#define CTL_SOON_NS	INT64_C(2000000000)	/* before the end: no warning */
#define CTL_NO_MEMBERS	"no node that answers has the list of members yet"

/* A way into the cluster. */
struct door {
	uint64_t id;		/* 0: not known */
	char address[CLUSTER_ADDRESS_MAX];	/* "": its socket in dir */
	bool inner;		/* the address is that for other nodes */
};

struct ctl {
	const char *dir;	/* or tcp:HOST:PORT,... */
	uint64_t id;		/* -i: only this node; 0: any */
	const char *consistency, *password_file;
	int64_t wait_ns, try_ns;	/* in all; for one answer */
	int64_t sure_ns;	/* longer, when a write may be done; 0 with -W */
	bool quiet, verbose;

	/* options of verbs */
	const char *fence, *old_value, *value, *lost;
	int64_t ttl_ns;		/* 0: none */
	uint64_t rev, count;
	int busy_status;
	bool has_rev, absent, follow, longer, json, yes, hold;
	struct frame how;	/* of records, read or written */

	/* the connection */
	redisContext *ctx;
	bool fresh;		/* it may go to another cluster than the last one */
	char at[CLUSTER_ADDRESS_MAX];	/* where it goes, for messages */
	int refused;		/* a node does not take us: the status; 0 */
	char refusal[CLUSTER_ADDRESS_MAX + 512];	/* and why */
	bool begun;		/* a part is done: a failure is 79 */
	bool again;		/* what was answered had been sent before */
	uint64_t nodes[CTL_NODES_MAX];	/* that have a directory here */
	size_t nodes_cnt;
	struct door *doors;	/* the near ones first */
	size_t doors_cnt, next_door;
	size_t doors_tried;	/* in vain, for this request */
	char error[256];	/* the last one that a node answered to it */
	struct cluster home;	/* of a node here */
	void (*undo)(struct ctl *c);	/* before the end, if nothing was done */
	char client[48];
	uint64_t seq;
};

struct words {
	const char *v[CTL_ARGS_MAX];
	size_t len[CTL_ARGS_MAX];
	int cnt;
};

void	words_add(struct words *w, const char *text);
void	words_add_bytes(struct words *w, const void *data, size_t len);
void	words_add_int(struct words *w, char *room, size_t room_len, int64_t v);

/* door.c */
void	ctl_find_directories(struct ctl *c);	/* dir/nK, whatever is in them */
void	ctl_find_nodes(struct ctl *c);	/* the same without those that are retired */
void	ctl_find_doors(struct ctl *c);	/* these, and those on other machines */
bool	ctl_is_here(const struct ctl *c, uint64_t id);
/* Was its directory copied to another machine, and left here too? */
bool	ctl_is_left(const struct ctl *c, const struct cluster *cl);
bool	ctl_is_away(const struct ctl *c);	/* dir is a list of addresses */
/* Exit if raftnode would refuse the log in dir, given this cluster file. */
void	ctl_check_log(const char *dir, const struct cluster *cl);

/* conn.c */
bool	ctl_connect(struct ctl *c, const struct door *d, int64_t timeout_ns);
/* To the socket of a node that is here, whatever -c says; false: see errno. */
bool	ctl_connect_here(struct ctl *c, uint64_t id, int64_t timeout_ns);
redisReply	*ctl_heard(struct ctl *c, redisReply *r);	/* notes a refusal */
void	ctl_refused(const struct ctl *c);	/* end, if we were */
const char	*ctl_nobody(const struct ctl *c);	/* of all that may be asked */
void	ctl_begin(struct ctl *c);	/* a request, before its first try */
/* Why its tries have failed; the text is good until the next call. */
const char	*ctl_reason(const struct ctl *c);
/* Print that reason once, when it is due. */
void	ctl_tell_retry(const struct ctl *c, struct mono *due,
	    struct mono deadline);
void	ctl_drop(struct ctl *c);
void	ctl_rotate(struct ctl *c);

/*
 * One try, on any node: a reply, or NULL: nobody answered, or not in time, and the
 * next node's turn has come.
 * *maybe is set when the request may have reached somebody.  If it is set before,
 * or a part is done, the program does not end when all nodes refuse to talk to us.
 */
redisReply	*ctl_try(struct ctl *c, const struct words *w,
		    struct mono deadline, int64_t timeout_ns, bool *maybe);

/* The same request as one that is carried out once, however often it is sent. */
void	ctl_once(struct ctl *c, const struct words *w, struct words *once,
	    char seq[24]);

/*
 * Until it is answered or -W is over; then the program ends with 69, or with 79
 * when a write may have happened.  An error that is an answer is returned.
 */
redisReply	*ctl_read(struct ctl *c, const struct words *w);
redisReply	*ctl_write(struct ctl *c, const struct words *w);
redisReply	*ctl_change(struct ctl *c, const struct words *w);	/* members */

/* End the program if this is an error, with the status it stands for. */
void	ctl_check(const redisReply *r);

/*
 * The same if it is not of this type, or has too few elements: what we do not
 * understand does not mean no.  ctl_some() is false if there is none (nil).
 */
void	ctl_expect(const redisReply *r, int type, size_t elements);
bool	ctl_some(const redisReply *r, int type, size_t elements);
bool	ctl_error_is(const redisReply *r, const char *code);
void	ctl_nap(void);

/*
 * signal.c: a verb that works in parts ends after one of them, and says how much is
 * done: tell is called at every end of the program.  Then it dies of the signal.
 */
void	ctl_tell(void (*tell)(void));
void	ctl_stop_if_caught(void);
void	ctl_await_input(int fd);	/* or stop */

/* Without that, they end us at once, also as process 1 of a container. */
void	ctl_be_mortal(void);

/* The steps of it: note a signal; which one came, or 0; hold them back. */
void	ctl_catch(void);
int	ctl_caught(void);
void	ctl_block(sigset_t *before);

/*
 * node.c: what one node says to a command of INFO or SNAPSHOT: over its socket
 * if it is here, else through a node that answers.  NULL, and *why is a word
 * for it.
 */
redisReply	*ctl_node(struct ctl *c, uint64_t id, int64_t timeout_ns,
		    const char *command, const char **why);

/* Has the node hung up because it has too many clients?  r may be NULL. */
bool	ctl_is_crowded(const redisReply *r);

extern const char	node_down[];	/* it is here, and refuses */
extern const char	node_silent[];	/* down, hung or cut off */
extern const char	node_older[];	/* it is too old to say more */
extern const char	node_unasked[];	/* those that answer are too old to ask it */

/* The value of "name:" in the text of INFO; "" if it is not there. */
const char	*info_field(const char *info, const char *name, char *room,
		    size_t room_len);
uint64_t info_number(const char *info, const char *name);	/* or 0 */
bool	info_is(const char *info, const char *name, const char *value);

/* Add the members that this text names to ids; how many there are now. */
size_t	info_members(const char *info, uint64_t ids[], size_t cnt, size_t max);

/* The same, from the first node that knows them, or else the cluster file. */
size_t	ctl_members(struct ctl *c, uint64_t ids[], size_t cnt, size_t max);

/*
 * view.c: all nodes that answer or may be members; their number.  *ids stays
 * valid.  Ends the program if those that answer know no members.
 */
size_t	ctl_all_nodes(struct ctl *c, const uint64_t **ids);

/* out.c: the record in the framing that was asked for */
struct json_object;
_Noreturn void	ctl_stdout_failed(void);
extern const struct opt_set	*ctl_set;	/* the verb's, for ctl_usage() */
_Noreturn void	ctl_usage(void);
void	ctl_must(int rc);		/* not 0: out of memory, and the end */
void	ctl_record(const struct ctl *c, const struct buf *record);
/* Add a column of a line, see column.h; exact in every other framing. */
void	ctl_column(const struct ctl *c, struct buf *line, const redisReply *r,
	    bool last);
void	ctl_flush(void);
struct json_object	*ctl_json(void);
void	ctl_json_int(struct json_object *o, const char *name, int64_t v);
void	ctl_json_bytes(struct json_object *o, const char *name,
	    const redisReply *r);
void	ctl_json_text(struct json_object *o, const char *name,
	    const char *text);
/* Write it, and free it: as a record, or as a line whatever was asked for. */
void	ctl_json_record(const struct ctl *c, struct json_object *o);
void	ctl_json_line(struct json_object *o);

/* the verbs: operands without the verb itself; an exit status */
int	ctl_get(struct ctl *c, int argc, char *argv[]);
int	ctl_put(struct ctl *c, int argc, char *argv[]);
int	ctl_cas(struct ctl *c, int argc, char *argv[]);
int	ctl_del(struct ctl *c, int argc, char *argv[]);
int	ctl_list(struct ctl *c, int argc, char *argv[]);
int	ctl_watch(struct ctl *c, int argc, char *argv[]);
int	ctl_propose(struct ctl *c, int argc, char *argv[]);
int	ctl_tail(struct ctl *c, int argc, char *argv[]);
int	ctl_follow(struct ctl *c, int argc, char *argv[]);	/* or ctl_watch() */
int	ctl_dump(struct ctl *c, int argc, char *argv[]);
int	ctl_load(struct ctl *c, int argc, char *argv[]);
int	ctl_lock(struct ctl *c, int argc, char *argv[]);
int	ctl_unlock(struct ctl *c, int argc, char *argv[]);
int	ctl_elect(struct ctl *c, int argc, char *argv[]);
int	ctl_init(struct ctl *c, int argc, char *argv[]);
int	ctl_status(struct ctl *c, int argc, char *argv[]);
int	ctl_wait(struct ctl *c, int argc, char *argv[]);
int	ctl_member(struct ctl *c, int argc, char *argv[]);
int	ctl_transfer(struct ctl *c, int argc, char *argv[]);
int	ctl_snapshot(struct ctl *c, int argc, char *argv[]);
int	ctl_recover(struct ctl *c, int argc, char *argv[]);

/*
 * stream.c: changes of keys that begin so, from a revision on: an array of the
 * revision to go on from and the changes, none if a second brought none; or an
 * error of the node, such as COMPACTED.  NULL: the cluster was made again, and this
 * revision is another one.
 */
redisReply	*ctl_changes(struct ctl *c, const char *prefix, int64_t from,
		    int64_t max);
/* The number that a command answers, or that stands there in its array. */
int64_t	ctl_number(struct ctl *c, const char *command, size_t element);
/*
 * Does the connection lead to the cluster that we know?  Asks only on a fresh one.
 * Without an answer this is true, and the connection stays fresh.
 */
bool	ctl_same_cluster(struct ctl *c);

/* renew.c: the renewal of a lock's lease. */
#define RENEW_OPEN_MAX	4

struct renewal {
	struct ctl *ctl;
	const char *name, *owner;
	int64_t token, ttl_ns;
	int64_t sent_ns;	/* when the last confirmed request was sent */
	struct request {
		redisContext *ctx;
		size_t door;
		int64_t sent_ns;
	} open[RENEW_OPEN_MAX];	/* not answered yet, the oldest first */
	size_t open_cnt;
};

enum renew_result { RENEW_DONE, RENEW_OPEN, RENEW_LOST };

/* Ask one more node, and wait at most within_ns for any of those asked. */
enum renew_result	renew_try(struct renewal *r, int64_t within_ns);

/*
 * guard.c: run a command while a lease is good.  Another process
 * renews it, with a copy of the renewal.  Signals stay blocked.
 */
struct lease;
struct lease	*lease_new(void);
bool	lease_lost(const struct lease *l);
bool	lease_interrupted(const struct lease *l);	/* by ^C */
bool	lease_empty(const struct lease *l);	/* nothing of it runs */
int	lease_run(struct lease *l, char *argv[], struct renewal *r);

#endif /* CMD_RAFTCTL_RAFTCTL_H */
