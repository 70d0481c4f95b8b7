/* net_state: how far a net and its scenario have come. */
#ifndef CMD_PARTSIM_VERB_NET_STATE_H
#define CMD_PARTSIM_VERB_NET_STATE_H

enum net_state {
	NET_RUNNING,			/* a scenario is under way */
	NET_IDLE,			/* no scenario, or it ended well */
	NET_FAILED,			/* a line failed: see net_failure() */
	NET_QUIT			/* quit was asked for */
};

#endif /* CMD_PARTSIM_VERB_NET_STATE_H */
