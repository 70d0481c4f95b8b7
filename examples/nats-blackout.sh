#!/bin/bash
# NATS JetStream syncs every two minutes, and loses acknowledged messages when all
# three replicas lose power at once (status 1).  The operand sets sync_interval;
# with "always", it loses none.  Needs python3, and nats-server 2.10 or later, as in
# Debian 13.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/nats-blackout.sh [always]
set -eu
client=${0%/*}/nats-client.py

for n in n1 n2 n3; do
	echo "jetstream { store_dir: $n ${1:+, sync_interval: $1} }" >$n.conf
	partsim disk $n $n
	partsim start $n nats-server --name $n --config $n.conf \
	    --cluster_name test --cluster nats://$n:6222 \
	    --routes nats://n1:6222,nats://n2:6222,nats://n3:6222
done
partsim -q wait port all 4222
# Create a stream with three replicas, as soon as the cluster has a leader.
until "$client" n1 3 2>create.log; do ((SECONDS < 90)) || exit 2; sleep 0.5; done
partsim -q sync all	# Otherwise even the definition of the stream could be lost.

mkfifo ready
lincheck run set -n n1,n2,n3 -P 3 -r 60 --time 20s --settle 20s --report run.html \
    -o "nats-sync-interval-${1:-default}.tsv" --ready-fd 4 "$client" '{node}' 4>ready &
read -r <ready || exit 2
sleep 3
partsim -q powercut all
partsim -q restart all
wait $!
