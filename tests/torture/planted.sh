#!/usr/bin/env bash
# planted.sh [bug|correct ...]: does "lincheck run --nemesis all" find the bugs
# of tests/lincheck/planted/store.py, and pass the store without them?
#
# A round tries each bug with the workload register and, if that finds nothing,
# with set.  The correct store runs both.  A run takes one or two minutes, and
# JOBS (4) go side by side.  The correct store must always pass, and all bugs
# but one must be found in four fifths of the ROUNDS.  Without ROUNDS, there is
# only one run, of the correct store.  Results stay in build/torture/planted.

set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
PATH=${DSUTILS_BIN:-$root/build/bin}:$PATH
results=$root/build/torture/planted
workloads=(register set)
[ $# -gt 0 ] || set -- correct local-read follower-read early-ack no-fsync \
    vote-any-log quorum-of-live accept-old-term no-replay

# run_once store workload round: succeeds if it finds a violation.
run_once() {
	local dir=$results/$1.$2.$3 begin=$SECONDS outcome
	mkdir "$dir"
	(cd "$dir" && partsim run --hosts -n 3 \
	    "$root/tests/lincheck/planted/experiment.sh" "$2" "${1#correct}") \
	    >"$dir/output" 2>&1
	case $?:$(grep -c '^verdict: ' "$dir/output") in
	0:1)	outcome=passed ;;
	1:1)	outcome=violation ;;
	2:1)	outcome=unknown ;;
	*)	outcome=error ;;
	esac
	printf '%-16s %-9s round %-2d %-10s %3d s\n' "$@" $outcome \
	    $((SECONDS - begin)) | tee -a "$results/runs"
	[ $outcome = violation ]
}

try_store() {
	local workload
	for workload in "${workloads[@]}"; do
		if run_once "$1" "$workload" "$2" && [ "$1" != correct ]; then
			break
		fi
	done
}

count_runs() {
	grep -c "^$1 .* $2" "$results/runs" || :
}

if [ -z "${ROUNDS-}" ]; then
	ROUNDS=1 workloads=("${workloads[${SEED:-0} % 2]}")
	set -- correct
fi
rm -rf "$results"
mkdir -p "$results"
for round in $(seq "$ROUNDS"); do
	for store; do
		[ "$(jobs -pr | wc -l)" -lt "${JOBS:-4}" ] || wait -n
		try_store "$store" "$round" &
	done
done
wait

bugs=0 missed=0
for store; do
	[ "$store" != correct ] || continue
	found=$(count_runs "$store" violation)
	echo "$store: found in $found of $ROUNDS rounds"
	bugs=$((bugs + 1))
	((5 * found >= 4 * ROUNDS)) || missed=$((missed + 1))
done
passes=$(count_runs correct passed) controls=$(count_runs correct round)
echo "$((bugs - missed)) of $bugs bugs found reliably;" \
    "the correct store passed $passes of $controls runs"
((missed <= 1 && passes == controls))
