/*
 * epoll_events: the one epoll set on which qpop sleeps while commands run.
 *
 * An event only sets a flag.  The owner of the flag clears it, and does the
 * work in the next turn of the loop.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_QPOP_IO_EPOLL_EVENTS_H
#define CMD_QPOP_IO_EPOLL_EVENTS_H

#include <sys/epoll.h>

#include <stdbool.h>

#include "lib/base/clock.h"

int	events_open(void);
void	events_close(void);

/* This descriptor is readable while an event is pending. */
int	events_fd(void);

/* Set *flag whenever fd has one of these events.  A second call is harmless. */
int	events_watch(int fd, uint32_t events, bool *flag);
void	events_unwatch(int fd);

/* Make a pipe whose reading end does not block, and sets *flag for new data. */
int	events_make_pipe(int *read_fd, int *write_fd, bool *flag);

/* Is the writing end of this pipe open anywhere?  read_fd may be -1. */
bool	pipe_has_writer(int read_fd);

/* Sleep until there is an event or the deadline passes, and set the flags. */
void	events_wait(struct mono deadline);

/* Both close *fd unless it is -1, and set it to -1. */
void	close_watched_fd(int *fd);
void	close_if_open(int *fd);

#endif /* CMD_QPOP_IO_EPOLL_EVENTS_H */
