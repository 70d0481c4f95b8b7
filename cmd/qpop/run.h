/*
 * run: what the parts that run commands know of each other.
 *
 * One thread does everything except the syncs: it waits for commands, passes their
 * output on, settles their messages and takes the next ones.  It waits for one epoll
 * descriptor, which queue_wait() watches, too.
 */
#ifndef CMD_QPOP_RUN_H
#define CMD_QPOP_RUN_H

#include <sys/types.h>

#include "answer.h"
#include "lib/child.h"
#include "qpop.h"

struct taken {				/* a message a command has */
	uint64_t seq;
	uint32_t attempt;
};

enum slot_state {
	SLOT_FREE,			/* it may have an idle worker */
	SLOT_RUNS,			/* without messages: its worker is to end */
	SLOT_ENDED,			/* its output is still to be passed on */
};

struct worker {
	int in_fd;			/* the pipe to its stdin; -1 */
	struct buf input;		/* the message, as a record */
	size_t sent;			/* of these bytes, into the pipe */
	struct buf heard;		/* on descriptor 3, not yet judged */
	struct buf line;		/* of the answer */
	struct answer answer;
	bool reads, answered;		/* this process has done so before */
	bool faulty;			/* it broke the protocol */
	struct mono silent_at;		/* then we say what we wait for */
};

#define HEALTH_ENDS	3U		/* so many stop qpop */

struct health {				/* of all workers, since the last answer */
	bool answered;			/* there has been one */
	unsigned int unread;		/* ends in a row before a message was read */
	uint64_t fatal[HEALTH_ENDS - 1];	/* messages on which one ended */
	size_t fatal_cnt;
};

struct slot {
	unsigned int no;		/* from 1 */
	enum slot_state state;
	pid_t pid;			/* 0: none, or waited for */
	bool foreground;		/* it shares our process group */
	int status;			/* of wait(2) */
	struct queue_claim *claim;
	struct taken *taken;		/* what the command has, */
	size_t cnt, cap;
	struct taken *spare;		/* and what is put back unread */
	size_t spare_cnt, spare_cap;
	struct mono alarm;		/* of -T */
	bool late;			/* -T has stopped it */
	bool put_back;			/* a signal or qctl cancel has stopped it */
	bool unanswered;		/* its worker ended instead */
	bool lost;			/* its output could not be passed on */
	const char *refused;		/* why the command cannot be given it */
	struct worker worker;
	/* stop.c */
	struct child_tree tree;
	bool ending;			/* TERM was sent to the tree */
	struct mono kill_at;
	/* results.c */
	int result_dir, result_out;	/* -1 */
	/* relay.c */
	int err_fd;			/* its stderr, a file; -1 */
	off_t err_from;			/* from here it is about this message */
	off_t err_at;			/* up to here it is copied */
	off_t err_kept;			/* from here it is still stored */
	int fate_fd;			/* its descriptor 3: a file, or a pipe; -1 */
	int out_fd, out_in;		/* its stdout, a pipe: ours, its; -1 */
	struct buf line;		/* printed, not yet passed on */
	bool readable;			/* out_fd may have something */
	size_t out_left;		/* of what an ended command printed */
	uint64_t out_at;		/* the end of its last bytes in out */
	uint64_t out_end;		/* passed on once out_done is this */
};

struct run {
	struct consumer *c;
	const struct options *o;
	struct syncer *syncer;
	struct queue_limits limits;
	struct slot *slots;
	unsigned int running;		/* slots not free */
	bool failed;			/* a message failed for good */
	void *failures;			/* failed, and to be tried again: tsearch(3) */
	size_t failures_cnt;
	int epfd, sigfd;
	bool pipe_ignored;		/* SIGPIPE, when we began */
	int sig;			/* the first one that asked us to stop */
	bool typed;			/* it came from the keyboard */
	bool told_terminal;		/* that a command wants it in vain */
	int stop_status;		/* 124, 126, 127: a command stopped us */
	struct mono sync_at;		/* acknowledgements wait for a sync */
	struct mono look_at;		/* for output on stderr */
	bool child_news;		/* SIGCHLD has come */
	bool finished;			/* there is nothing more to wait for */
	/* worker.c */
	struct health health;
	bool told_silence;
	/* results.c */
	int results_fd;			/* -1 */
	mode_t results_mode;
	/* spawn.c */
	char *path;			/* of the command's file */
	char **argv;			/* with -x: with room for the message, */
	struct buf arg;			/* and that; without: as we got them */
	int null_fd;			/* -x: /dev/null; -1: the terminal's */
	bool reads_lines;		/* it may expect a newline: not told yet */
	struct form form;		/* -J */
	char **envp;
	size_t env_cnt;			/* of them, what every command gets */
	struct buf env;
	size_t id_at;			/* in env: the value of Q_ID */
	/* relay.c */
	bool relayed;			/* stdout goes through us */
	bool out_gone;			/* its reader went away */
	bool out_polled;		/* we wait until it takes more */
	struct slot *out_owner;		/* whose line is half written */
	struct buf out;
	uint64_t out_put, out_done;	/* bytes that went into out, and out */
};

/* Entries of epoll: a slot's stdout has its number, its worker that many more. */
enum { WATCH_SIGNALS = 0, WATCH_STDOUT = QPOP_JOBS_MAX + 1, WATCH_WORKER };

/* --- spawn.c --------------------------------------------------------- */

/*
 * Find the command's file before any message is taken.  Returns EX_OK, or
 * EX_NOTFOUND or EX_CANNOTRUN after a message to the user.
 */
int	spawn_init(struct run *r);
void	spawn_release(struct run *r);

/*
 * Read the claim's messages and start the command with them.  s->taken is set in
 * any case.  For a worker, only fill s->worker.input.  Returns EX_OK, or
 * EX_NO: all messages of the claim are damaged;
 * EX_DATAERR: the message cannot be passed, s->refused says why;
 * EX_NOTFOUND, EX_CANNOTRUN: the command cannot be started;
 * another status: the queue or the system failed.
 * The last two have been reported to the user.
 */
int	spawn(struct run *r, struct slot *s);

/* Start a worker with this stdin and descriptor 3; returns as spawn(). */
int	spawn_worker(struct run *r, struct slot *s, int in, int answers);

/* Close what belongs to one run of the slot's command. */
void	spawn_done(struct slot *s);
void	spawn_close(int *fd);		/* unless it is -1, which it is then */

/* --- worker.c -------------------------------------------------------- */

/* Send s->worker.input, to a new worker if need be; returns as spawn(). */
int	worker_send(struct run *r, struct slot *s);
/* Write and read what the pipes allow.  An answer makes the slot SLOT_ENDED. */
void	worker_serve(struct run *r, struct slot *s);
void	worker_look(struct run *r, struct slot *s);	/* now and then */
/* The worker has ended without an answer.  True: it had not read the message. */
bool	worker_lost(struct run *r, struct slot *s);

/* --- signals.c ------------------------------------------------------- */

int	signals_take(struct run *r);	/* make r->sigfd and r->epfd: 0, -1 */
void	signals_read(struct run *r);
/* After SIGCHLD: stop with the command in the foreground, or report another. */
void	signals_follow_stops(struct run *r);

/* --- stop.c ---------------------------------------------------------- */

/* False if the command has ended by itself: then its status counts. */
bool	stop_possible(const struct slot *s);
void	stop_begin(struct slot *s);
/* To be called now and then after that: have all its processes ended? */
bool	stop_over(struct slot *s);

/* --- results.c ------------------------------------------------------- */

void	results_open(struct run *r);	/* or end the program */
/* Before and after a try.  -1: the failure is reported, and qpop stops. */
int	results_begin(const struct run *r, struct slot *s, const char *id);
int	results_end(const struct run *r, const struct slot *s);

/* --- slips.c --------------------------------------------------------- */

/* Warn.  True: the command will skip a message that lacks a newline. */
bool	slips_check(const struct options *o);

/* --- relay.c --------------------------------------------------------- */

void	relay_init(struct run *r);
void	relay_release(struct run *r);
int	relay_slot(struct run *r, struct slot *s);	/* before it runs: 0, -1 */
void	relay_out(struct run *r);	/* move on what there is */
bool	relay_gone(void);		/* has the reader of our stdout gone? */
void	relay_err(struct run *r, struct slot *s);
void	relay_ended(struct slot *s);
/* Has everything that the ended command printed been passed on? */
bool	relay_over(struct run *r, struct slot *s);
/* The last bytes of its stderr, at most QUEUE_OUTPUT_MAX. */
size_t	relay_tail(const struct slot *s, unsigned char *buf);

/* --- fate.c ---------------------------------------------------------- */

/* Settle the messages of a command that has ended, and count them. */
void	fate_settle(struct run *r, struct slot *s);
/* The message cannot be passed: make it a dead letter. */
void	fate_refused(struct run *r, struct slot *s);
/* Put back messages that no command has seen. */
void	fate_put_back(struct run *r, struct slot *s,
	    const struct taken *taken, size_t cnt);
/* For queue_take(): the last try ended with the death of its consumer. */
void	fate_died(void *run, uint64_t seq, uint32_t tries);
/* Has a message failed here that no other consumer has done since? */
bool	fate_in_vain(struct run *r);
void	fate_release(struct run *r);

#endif /* CMD_QPOP_RUN_H */
