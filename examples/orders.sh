#!/bin/bash
# A queue takes orders while a Raft cluster is partitioned.  The elected worker
# loses its lease, and its standby finishes the backlog.  The status is 1 if an
# order is missing.  In an empty directory:
#	raftctl run /path/to/orders.sh
set -eu
: "${PARTSIM_NET:?run this under raftctl run}"

# A job may run twice, so it must be idempotent, as a put is.  The fence makes
# the cluster refuse the late write of a worker that has been replaced.
record_order() {	# worker order
	raftctl -q put -F "$RAFT_LOCK_NAME:$RAFT_LOCK_TOKEN" "order/$2" "$1"
}
export -f record_order

# With -r 0, no outage is long enough to turn an order into a dead letter.
work() {	# worker
	raftctl -q -W 1h elect -t 3s -m "$1" clerk \
	    qpop -q -f -r 0 -x orders bash -c 'record_order "$@"' job "$1"
}

qctl create orders
seq 1 10 | qpush orders
work ann & ann=$!
qctl wait -W 1m orders
echo "healthy: $(qdepth orders) queued"
until work bob; do sleep 1; done &

partsim -q partition n1 n2 n3
seq 11 20 | qpush orders
echo "partitioned: $(qdepth orders) queued"
wait $ann || echo "ann has lost the lease (status $?)"
seq 21 30 | qpush orders
echo "still partitioned: $(qdepth orders) queued"

partsim -q heal
qctl close orders
wait
raftctl -q -W 1m list order/ >recorded
echo "healed: $(qdepth orders) queued, $(wc -l <recorded) in the cluster"
xargs -n 1 raftctl -q -W 1m get <recorded | sort | uniq -c
diff <(seq -f order/%g 30) <(sort -V recorded)
