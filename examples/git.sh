#!/bin/bash
# git commits by renaming a new ref over the old one.  Even with core.fsync=all, it does
# not sync that rename, so a power cut can undo the last commit (status 1).
# With the operand sync, the client syncs the directories too, and loses nothing.
# Needs git 2.36 and socat.  In an empty directory:
#	partsim run --hosts -n 1 /path/to/git.sh [sync]
set -eu
export CLIENT=${0%/*}/git-client.sh SETTING=${1-alone}
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
export GIT_DIR=$PWD/data/.git GIT_WORK_TREE=$PWD/data

partsim disk --strict n1 data	# Without --strict, a rename always survives.
git init -q -b main
git config core.fsync all
git config user.name lincheck
git config user.email lincheck@example.org
# As in sqlite.sh, the client runs on the node.  A power cut leaves git's locks behind.
partsim start n1 sh -c 'find data -name "*.lock" -delete; exec "$@"' sh \
    socat tcp-listen:7000,fork,reuseaddr system:'exec \"$CLIENT\" $SETTING 3>&1'
partsim -q wait port n1 7000
lincheck run set -n n1 --nemesis powercut -P 1 -r 20 -T 2s --settle 4s \
    -o "git-core.fsync-all-$SETTING.tsv" --report run.html \
    sh -c 'exec socat - tcp:{node}:7000 >&3'
