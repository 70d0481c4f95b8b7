#!/usr/bin/env bash
# depth.sh: print what "qdepth -f" draws while a queue fills and drains.
# dsutils-queues(7) shows a run with LC_ALL=C.

set -euo pipefail

PATH=${DSUTILS_BIN:-$(cd "$(dirname "$0")" && pwd)/../../build/bin}:$PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

qctl create numbers
for _ in $(seq 10); do seq 30; sleep 1; done | qpush numbers &
qpop -u -f -n 300 numbers | while read -r _; do sleep 0.1; done &
script -qc 'stty cols 66; timeout --foreground 31 qdepth -f numbers' \
    /dev/null </dev/null >screen
wait
perl -pe 's/\e\[\d*[A-Z]//g; s/ *\r//' screen | grep . | tail -n 5
