#!/usr/bin/env bash
# queue_nats.sh: a queue at NATS servers that are killed and cut off, case by
# case until TIME seconds (600) are over, and with ten minutes more all of the
# queue's tests at a server.  In two cases a server is paused, killed and started
# again at random (SEED) while COUNT (100000) messages pass.  NATS_BIN names a
# server of another version than Debian's; crashes in a cluster need 2.11 or later.

set -euo pipefail

here=$(cd "$(dirname "$0")/../queue" && pwd)
time=${TIME:-600} end=$((SECONDS + ${TIME:-600})) cases=0
export TORTURE=1 TEST_LIMIT=${TEST_LIMIT:-600}
mapfile -t titles < <(sed -n 's/^@test "\(nats: .*\)" {$/\1/p' \
    "$here/nats_failures.bats" | grep 'at random\|three servers\|majority')
for title in "${titles[@]}"; do
	[ "$SECONDS" -lt "$end" ] || break
	BATS_FILTER="^$title\$" "$here/../support/tap.sh" "$here/nats_failures.bats"
	cases=$((cases + 1))
done
[ "$time" -lt 1200 ] || "$here/again_on_nats.sh" all
echo "$cases of ${#titles[@]} cases: nothing lost, in order"
