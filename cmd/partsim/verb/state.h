/* state: how far a net and its scenario have come. */
#ifndef CMD_PARTSIM_VERB_STATE_H
#define CMD_PARTSIM_VERB_STATE_H

enum link_state {
	LINK_RUNNING,			/* a scenario is under way */
	LINK_IDLE,			/* no scenario, or it ended well */
	LINK_FAILED,			/* a line failed: see link_failure() */
	LINK_QUIT			/* quit was asked for */
};

#endif /* CMD_PARTSIM_VERB_STATE_H */
