/*
 * run: start a trial cluster under partsim(1), and run one command with it; see
 * raftctl-run(1).
 *
 * run.c               the steps in their order, and the command
 * work_dir.c          the cluster's directory
 * start_stop_nodes.c  the net and the nodes, through partsim and raftnode
 * cleaner.c           a process that cleans up, even after kill -9
 *
 * Errors:  all functions of this folder end the program with a message.
 */
#ifndef CMD_RAFTCTL_RUN_RUN_H
#define CMD_RAFTCTL_RUN_RUN_H

#include "cmd/raftctl/base/options.h"

/* This verb needs no client, and opt->dir may be NULL. */
verb_fn	ctl_run;

#endif /* CMD_RAFTCTL_RUN_RUN_H */
