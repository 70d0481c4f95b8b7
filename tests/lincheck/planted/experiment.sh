#!/usr/bin/env bash
# Attack store.py with all faults.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/experiment.sh register|set [bug]
set -eu
here=${0%/*} workload=$1
shift

for n in n1 n2 n3; do
	partsim -q disk $n $n
	partsim start $n python3 -S "$here/store.py" $n $n "$@"
done
lincheck run "$workload" -n n1,n2,n3 --nemesis all --report run.html \
    "$here/client.sh" '{node}' "$workload"
