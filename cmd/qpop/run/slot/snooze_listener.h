/*
 * snooze_listener: the calls of "qctl snooze" from our jobs; see
 * lib/qpipe/snooze_ticket.h.
 *
 * The state is static, and needs epoll_events.h to be open.  Nothing here
 * blocks.
 */
#ifndef CMD_QPOP_RUN_SLOT_SNOOZE_LISTENER_H
#define CMD_QPOP_RUN_SLOT_SNOOZE_LISTENER_H

#include "lib/qpipe/snooze_ticket.h"

/* If no socket can be made, jobs still run, and their calls fail. */
void	snooze_listener_open(void);
void	snooze_listener_close(void);

/* Return a ticket that no other job of ours has had. */
struct snooze_ticket snooze_listener_issue_ticket(void);

typedef enum snooze_answer snooze_handler(void *arg,
	    const struct snooze_request *request);

/* Answer the requests that have arrived. */
void	snooze_listener_serve(snooze_handler *handle, void *arg);

#endif /* CMD_QPOP_RUN_SLOT_SNOOZE_LISTENER_H */
