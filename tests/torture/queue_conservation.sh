#!/usr/bin/env bash
# queue_conservation.sh: drawn lines meet drawn faults, and every message must be
# handled or still in a queue.  Then drawn changes of mind come between two runs.
#
# Environment: DSUTILS_BIN, SEED, TIME in seconds (600), and NATS_BIN.

set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
PATH=$(cd "${DSUTILS_BIN:-$here/../../build/bin}" && pwd):$PATH
seed=${SEED:-$RANDOM} seconds=${TIME:-600} pins=() failed=0
log=$(mktemp)
trap 'rm -f "$log"' EXIT

partsim run --hosts -n 1 true || pins+=('fault=^powercut')
command -v raftnode >/dev/null || pins+=('destination=^propose')
unshare -rm mount -t tmpfs small "$here" || pins+=('destination=^full-disk')
if [[ $(qpush nats:// 2>&1 </dev/null) == *libnats* ]]; then
	pins+=('queue=^nats')
else
	: "${NATS_BIN:=$("$here/../support/peers.sh" nats-server)/nats-server}"
	export NATS_BIN
fi

play() {	# seconds kind [pin ...]
	python3 -B "$here/../queue/conservation/main.py" -s "$seed" -n 1000000 \
	    -t "$@" | tee -a "$log" || failed=1
}

play $((seconds * 4 / 5)) faults "${pins[@]}"
play $((seconds / 5)) changes
echo "$(grep '^[0-9]* trials' "$log" | paste -sd /)${pins[*]:+; only ${pins[*]}}"
exit "$failed"
