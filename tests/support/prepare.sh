#!/usr/bin/env bash
# prepare.sh: fetch the peers and build the releases that tests use.  A test would
# do that itself, but then others wait for it, and seem to hang.

set -euo pipefail
cd "$(dirname "$0")"

fetch_peers() {
	./peers.sh curl dnsmasq-base etcd-client etcd-server libfaketime \
	    nats-server postgresql prometheus redis-server redis-tools serf socat \
	    tcpdump openssh-server
	./peers.sh -s trixie nats-server
	[ -z "${TORTURE-}" ] || ./peers.sh -s sid nats-server
}

fetch_peers &
# Without the history the status is 66, and the tests of releases are skipped.
for commit in 034b959 4c5dfa6 a312f990 1f7ee995 f2cfd2c6 55564379 1c58fe43 \
    f2e134f8; do
	./release.sh "$commit" qpush qpop qdepth qctl raftnode raftctl || [ $? -eq 66 ]
done
wait "$!"
