#!/bin/bash
# etcd stays linearizable when its leader is cut off.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/etcd.sh
# Needs Debian's etcd-server and etcd-client.
set -eu
await() { until "$@"; do ((SECONDS < 120)) || exit 2; sleep 0.2; done &>/dev/null; }
record() {
	lincheck record -o history -p "c$((++calls))" "$2" k "$3" \
	    etcdctl --endpoints "$1:2379" --command-timeout 2s "${@:4}"
}
put() { record "$1" write "v$calls" put k "v$calls"; }
get() { record "$1" read - get k --print-value-only; }
find_leader() {
	leader=$(etcdctl --endpoints n1:2379,n2:2379,n3:2379 endpoint status |
	    awk -F ', |:' '$6 == "true" { print $1; exit }') && [ "$leader" ]
}

calls=0
for n in n1 n2 n3; do
	partsim exec $n etcd --name $n \
	    --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$n:2380 \
	    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$n:2379 \
	    --initial-cluster n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380 &>$n.log &
done
for n in n1 n2 n3; do await put $n; done
await find_leader

partsim -q isolate "$leader"
put "$leader" &>/dev/null || echo "$leader, cut off, acknowledges no write"
for n in n1 n2 n3; do [ $n = "$leader" ] || await put $n; done
echo "the majority writes"
get "$leader" &>/dev/null || echo "$leader serves no stale read"

partsim -q assert bit
partsim -q heal
for n in n1 n2 n3; do await get $n; done
lincheck history
