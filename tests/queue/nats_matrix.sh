#!/usr/bin/env bash
# nats_matrix.sh [SUITE ...]: the tests of queues on NATS with the server of each
# Debian suite, alone and as a cluster of three.  Prints a table; the output of the
# tests is kept in build/nats.

set -euo pipefail
cd "$(dirname "$0")/../.."
[ $# -gt 0 ] || set -- bookworm trixie sid
mkdir -p build/nats/log build/ports
export NATS_BIN CPU_LOG=$PWD/build/nats/log PORT_CLAIMS=$PWD/build/ports
status=0

# row SERVERS [TEST ...]
row() {
	local log=build/nats/$suite-$1 test rc=0
	for test in tests/queue/{nats{,_shared_server,_same,_workers,_cancel},move}.bats \
	    tests/queue/again_on_nats.sh "${@:2}"; do
		tests/support/tap.sh "$test" || rc=1
	done >"$log" 2>&1
	awk -v name="$("$NATS_BIN" -v)" -v servers="$1" '
	    /^ok .*# skip/ { skipped++; next }
	    /^ok / { passed++ }
	    /^not ok/ { failed++ }
	    END { printf "%-22s %7d %7d %7d %7d\n", name, servers, passed, failed,
		skipped }' "$log"
	return $rc
}

printf '%-22s %7s %7s %7s %7s\n' version servers passed failed skipped
for suite; do
	NATS_BIN=$(tests/support/peers.sh -s "$suite" nats-server)/nats-server
	NATS_CLUSTER=1 row 3 &
	SLOW=1 row 1 tests/queue/nats_{aged,failures}.bats \
	    tests/released/nats.bats || status=1
	wait $! || status=1
done
exit $status
