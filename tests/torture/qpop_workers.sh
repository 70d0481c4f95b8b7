#!/usr/bin/env bash
# qpop_workers.sh: keyed jobs while workers and qpop are killed at random.  Each job
# ends done or dead, each key stays in order, and no two jobs of a key overlap.
#
# Environment: DSUTILS_BIN, SEED, TIME (60); JOBS (3000 a second, at most 100000).

set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
PATH=$(cd "${DSUTILS_BIN:-$here/../../build/bin}" && pwd):$PATH
seed=${SEED:-$RANDOM} jobs=$((${TIME:-60} * 3000)) kills=0 pids=()
jobs=${JOBS:-$((jobs < 100000 ? jobs : 100000))}
RANDOM=$seed
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || :; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir keys

consumer() {
	qpop -fJq -P 2 -r 3 -B 1ms --worker q /usr/bin/python3 \
	    "$here/qpop_workers.py" "$seed" 2>>err &
	pids[$1]=$!
}

seq "$jobs" | awk '{ print $1 % 50 }' | qpush -F 1 q
qctl close q
consumer 0
consumer 1
# Kills follow the progress, so that a busy machine gets as many as an idle one.
next=$jobs
while left=$(qdepth q); [ "$left" -gt 0 ]; do
	sleep 0.2
	[ "$left" -lt "$next" ] || [ -z "$(jobs -rp)" ] || continue
	next=$((left - RANDOM % 3000))
	victim=$((RANDOM % 2)) kills=$((kills + 1))
	kill -KILL "${pids[victim]}" || :
	wait "${pids[victim]}" || :
	consumer "$victim"
done 2>/dev/null
wait
qctl verify q
qctl dead ls q | awk '{ print $1, "dead" }' >dead || :
awk -v jobs="$jobs" -v kills="$kills" -v again="JOBS=$jobs SEED=$seed $0" '
    FNR == 1 { last = 0 }
    $1 < last || $2 == "overlap" { print FILENAME ": " $0 " after " last; bad++ }
    $2 == "done" || $2 == "dead" { over[$1] }
    { last = $1; count[$2]++ }
    END {
	for (seq = 0; seq < jobs; seq++)
		bad += !(seq in over)
	if (bad)
		print "again: " again
	printf "%d jobs, %d tries, %d dead, qpop killed %d times: %d wrong\n",
	    jobs, count["begin"], count["dead"], kills, bad
	exit bad > 0
    }' dead keys/*
