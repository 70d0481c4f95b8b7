#!/bin/bash
# NATS JetStream acknowledges messages before it syncs them, and loses them when
# all three replicas lose power (status 1).  With the operand "kill", it loses none.
# NATS 2.15 ends with no verdict (status 2): each replica keeps a Raft snapshot but not
# its messages, and waits for a leader to send them.  Use nats-blackout.sh there.
# Needs Debian's nats-server and python3.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/nats-powercut.sh [kill]
set -eu
fault=${1-powercut} client=${0%/*}/nats-client.py

for n in n1 n2 n3; do
	partsim disk $n $n
	partsim start $n nats-server --name $n --jetstream --store_dir $n \
	    --cluster_name test --cluster nats://$n:6222 \
	    --routes nats://n1:6222,nats://n2:6222,nats://n3:6222
done
partsim -q wait port all 4222
# Create a stream with three replicas, as soon as the cluster has a leader.
until "$client" n1 3 2>create.log; do ((SECONDS < 90)) || exit 2; sleep 0.5; done
partsim -q sync all	# Otherwise even the definition of the stream would be lost.
lincheck run set -n n1,n2,n3 --nemesis "$fault" -P 3 -r 60 -o "nats-$fault.tsv" \
    --fault-limit 2m --settle 20s --report run.html "$client" '{node}'
