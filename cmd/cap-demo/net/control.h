/* control: the beginning and the end of the connection to partsim. */
#ifndef CMD_CAP_DEMO_NET_CONTROL_H
#define CMD_CAP_DEMO_NET_CONTROL_H

#include "net.h"

void	control_open(struct net *n);	/* or exit */
void	control_lift(struct net *n);	/* our partition; never exits */

#endif /* CMD_CAP_DEMO_NET_CONTROL_H */
