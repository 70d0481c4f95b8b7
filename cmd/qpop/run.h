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

#include "qpop.h"

struct taken {				/* a message a command has */
	uint64_t seq;
	uint32_t attempt;
};

enum slot_state {
	SLOT_FREE,
	SLOT_RUNS,
	SLOT_ENDED,			/* its output is still to be passed on */
};

struct slot {
	unsigned int no;		/* from 1 */
	enum slot_state state;
	pid_t pid;
	bool foreground;		/* it shares our process group */
	int status;			/* of wait(2) */
	struct queue_claim *claim;
	struct taken *taken;		/* what the command has, */
	size_t cnt, cap;
	struct taken *spare;		/* and what is put back unread */
	size_t spare_cnt, spare_cap;
	struct mono alarm;		/* of -T: the next step */
	bool told;			/* TERM was sent by -T */
	int *rest;			/* then: pidfds of what it had started */
	size_t rest_cnt;
	bool put_back;			/* a second signal was passed on */
	bool lost;			/* its output could not be passed on */
	const char *refused;		/* why it cannot be an argument */
	int err_fd;			/* its stderr, a file; -1 */
	off_t err_at;			/* up to here it is copied */
	off_t err_kept;			/* from here it is still stored */
	int fate_fd;			/* its descriptor 3, a file; -1 */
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
	/* relay.c */
	bool relayed;			/* stdout goes through us */
	bool out_gone;			/* its reader went away */
	bool out_polled;		/* we wait until it takes more */
	struct slot *out_owner;		/* whose line is half written */
	struct buf out;
	uint64_t out_put, out_done;	/* bytes that went into out, and out */
};

/* The epoll entries that are no slot's pipe; a slot has its number. */
enum { WATCH_SIGNALS = 0, WATCH_STDOUT = QPOP_JOBS_MAX + 1 };

/* --- spawn.c --------------------------------------------------------- */

/*
 * Find the command's file before any message is taken.  Returns EX_OK, or
 * EX_NOTFOUND or EX_CANNOTRUN after a message to the user.
 */
int	spawn_init(struct run *r);
void	spawn_release(struct run *r);

/*
 * Read the claim's messages and start the command with them.  s->taken is set in
 * any case.  Returns EX_OK, or
 * EX_NO: all messages of the claim are damaged;
 * EX_DATAERR: the message cannot be an argument, s->refused says why;
 * EX_NOTFOUND, EX_CANNOTRUN: the command cannot be started;
 * another status: the queue or the system failed.
 * The last two have been reported to the user.
 */
int	spawn(struct run *r, struct slot *s);

/* Close what belongs to one run of the slot's command. */
void	spawn_done(struct slot *s);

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
/* The message cannot be an argument: make it a dead letter. */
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
