#!/usr/bin/env bash
# queue_aged.sh: the test of growth for every shape of aged queue, and the
# figures of qdepth beside their model, with one seed after the other.
#
# Environment: DSUTILS_BIN, SEED, TIME (60; 0 is one round), and SIZE, the
# messages in the history of the smaller queue (10000).

set -euo pipefail
tests=$(cd "$(dirname "$0")/.." && pwd)
PATH=$(cd "${DSUTILS_BIN:-$tests/../build/bin}" && pwd):$PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
shapes=(scattered mixed stuck)
drawn_shapes=(backlogs "${shapes[@]}")

for ((seed = ${SEED:-1}; ; seed++)); do
	echo "seed $seed, ${shapes[seed % 3]}"
	mkdir -p "$work/round/drawn"
	cd "$work/round/drawn"
	"$tests/queue/growth.py" --draw 20 "${drawn_shapes[seed % 4]}" \
	    "${SIZE:-10000}" "$seed"
	cd ..
	"$tests/queue/growth.py" "${shapes[seed % 3]}" "${SIZE:-10000}" "$seed"
	"$tests/queue/figures.py" "$seed" 200 | tail -n 2
	cd ..
	rm -r round
	[ "$SECONDS" -lt "${TIME:-60}" ] || break
done
echo 'no work has doubled, and all figures agree'
