#!/bin/bash
# Redis Cluster has three shards here.  The third keeps nothing on disk, and loses
# its items when it is killed (status 1).  With the operand "yes", it keeps them.
# Needs Debian's redis-server.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/redis-cluster.sh [yes]
set -eu
await() { until redis-cli -h "${@:2}" | grep -q "$1"; do ((SECONDS < 120)); sleep 0.2; done; }
declare -A persists=([n1]=yes [n2]=yes [n3]=${1-no})

for n in n1 n2 n3; do
	mkdir -p $n
	partsim start $n redis-server --dir $n --protected-mode no --cluster-enabled yes \
	    --save '' --appendonly "${persists[$n]}" --appendfsync always
done
partsim -q wait port all 6379
redis-cli --cluster create 10.77.0.{1,2,3}:6379 --cluster-yes >create.log
for n in n1 n2 n3; do await cluster_state:ok $n cluster info; done
# A single key would test only one shard.
lincheck run set -n n1,n2,n3 --keys 32 --nemesis kill --settle 10s --report run.html \
    -o "redis-cluster-n3-appendonly-${1-no}.tsv" "${0%/*}/redis-client.sh" '{node}'
