#!/usr/bin/env bash
# status.sh: print what "raftctl status -f" shows after the leader has been killed.
# README.md has this screen.  It needs tmux.

set -euo pipefail

PATH=${DSUTILS_BIN:-$(cd "$(dirname "$0")" && pwd)/../../build/bin}:$PATH
# shellcheck disable=SC2016
raftctl run -q sh -ec '
    terminal="tmux -f /dev/null -S $RAFT_DIR/tmux"
    $terminal new-session -d -x 80 -y 24 raftctl status -f
    raftctl put color blue
    sleep 6
    partsim -q kill "$(raftctl leader)"
    sleep 5
    $terminal capture-pane -p
    $terminal kill-server'
