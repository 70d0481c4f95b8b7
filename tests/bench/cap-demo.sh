#!/usr/bin/env bash
# cap-demo.sh: how long a run takes, and whether pacelc finds the delays; SEED.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench cap-demo
seed=${SEED:-1}
runs=1

run() { cap-demo -s "$seed" || [ $? -le 2 ]; }
demo() { seconds run; }
heading 'a default run'
figure 'seconds' '<= 30' demo

# How often an operation waits for the way to another replica: what pacelc
# measures, and what the algorithm says.
columns 'one-way delays in a' measured expected 'rest, ms'
cap-demo pacelc -J -s "$seed" --delays "$(full 0,5ms,10ms,20ms,50ms 0,20ms)" \
    >pacelc || [ $? -eq 2 ]	# no line for some level: its rows are left out
jq -r 'select(.type == "fit" and .b != null) |
    [.operation, .b, .expected, .a_ms] | @tsv' pacelc |
    while IFS=$'\t' read -r what b expected a; do
	row "$what" "$b" "$expected" "$a"
    done
