/* netlog: keep the log of a net of partsim, which is lost when the net ends. */
#ifndef CMD_LINCHECK_RUN_NETLOG_H
#define CMD_LINCHECK_RUN_NETLOG_H

/* Copy the log of the net in this directory to path: 0, or -1 with errno. */
int	netlog_save(const char *net, const char *path);

#endif /* CMD_LINCHECK_RUN_NETLOG_H */
