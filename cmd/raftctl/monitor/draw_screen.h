/*
 * draw_screen: draw the timelines, the logs, the quorum and the last events on
 * the terminal.  No terminal mode is changed, so any signal may end the
 * program, and the last picture stays.
 */
#ifndef CMD_RAFTCTL_MONITOR_DRAW_SCREEN_H
#define CMD_RAFTCTL_MONITOR_DRAW_SCREEN_H

#include "report_events.h"

/* Scroll earlier output out of the way. */
void	screen_scroll_old_output_away(void);
void	screen_draw(const struct samples *samples, const struct events *events);

#endif /* CMD_RAFTCTL_MONITOR_DRAW_SCREEN_H */
