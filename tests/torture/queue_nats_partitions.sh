#!/usr/bin/env bash
# queue_nats_partitions.sh: all tests of tests/queue/nats_partitions.bats, on NATS
# 2.10 and on the newest version at once.  That takes about seven minutes, so a
# TIME below 300 seconds leaves out the long tests.

set -euo pipefail
cd "$(dirname "$0")/../.."
mkdir -p build/ports
[ "${TIME:-600}" -lt 300 ] || export TORTURE=1
export SLOW=1 TEST_LIMIT=900 PORT_CLAIMS=$PWD/build/ports NATS_BIN

try_suite() {
	NATS_BIN=$(tests/support/peers.sh -s "$1" nats-server)/nats-server
	tests/support/tap.sh tests/queue/nats_partitions.bats | sed "s/^/$1: /"
}

status=0
try_suite trixie &
try_suite sid || status=1
wait $! || status=1
[ $status != 0 ] || echo 'clients found the majority on both versions'
exit $status
