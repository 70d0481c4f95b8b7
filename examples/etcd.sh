#!/bin/bash
# etcd stays linearizable under all faults, or those in $FAULTS.  With the operand
# "serializable", the clients ask for such reads, and get stale values (status 1).
# Needs Debian's etcd-server and python3.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/etcd.sh [serializable]
set -eu

for n in n1 n2 n3; do
	partsim -q disk $n $n
	partsim start $n etcd --name $n --data-dir $n/data \
	    --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$n:2380 \
	    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$n:2379 \
	    --initial-cluster n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
done
lincheck run register -n n1,n2,n3 --nemesis "${FAULTS-all}" -r 60 --report run.html \
    -o "etcd-${1-linearizable}-reads.tsv" "${0%/*}/etcd-client.py" '{node}' "$@"
