/* net_state: the states of a net and its scenario. */
#ifndef CMD_PARTSIM_VERB_NET_STATE_H
#define CMD_PARTSIM_VERB_NET_STATE_H

enum net_state {
	NET_RUNNING,			/* A scenario is running. */
	/* There is no scenario, or it succeeded. */
	NET_IDLE,
	/* A line failed; see net_scenario_failure(). */
	NET_FAILED,
	NET_QUIT			/* The verb quit was received. */
};

#endif /* CMD_PARTSIM_VERB_NET_STATE_H */
