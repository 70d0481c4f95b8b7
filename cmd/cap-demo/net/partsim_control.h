/*
 * partsim_control: connect to partsim's control socket, and clean up before
 * leaving.
 */
#ifndef CMD_CAP_DEMO_NET_PARTSIM_CONTROL_H
#define CMD_CAP_DEMO_NET_PARTSIM_CONTROL_H

#include "net.h"

/* Connect to partsim, or exit with an error. */
void	control_open(struct net *net);
/* End our partition of the user's net.  A failure only causes a warning. */
void	control_lift_partition(struct net *net);

#endif /* CMD_CAP_DEMO_NET_PARTSIM_CONTROL_H */
