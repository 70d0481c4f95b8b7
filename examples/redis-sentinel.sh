#!/bin/bash
# Redis with Sentinel loses the writes that a cut-off primary acknowledges.
# Needs Debian's redis-server, and exits with 1.  With the operand "driver", the
# clients ask for the primary; that needs python3-redis.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/redis-sentinel.sh [driver]
set -eu
client=(--settle 10s "${0%/*}/redis-client.sh")
# These clients start slowly.  They never stall, so the limit must outlast a failover.
[ "${1-}" != driver ] || client=(-P 3 -T 30s --fault-limit 15s "${0%/*}/redis-driver.py")
await() { until redis-cli -h "${@:2}" | grep -q "$1"; do ((SECONDS < 120)); sleep 0.2; done; }
for n in n1 n2 n3; do
	partsim start $n redis-server --dbfilename $n.rdb --protected-mode no --repl-diskless-sync-delay 0
done
partsim -q wait port all 6379
for n in n2 n3; do await OK $n replicaof 10.77.0.1 6379; await link_status:up $n info; done
for n in n1 n2 n3; do
	printf 'sentinel %s\n' 'monitor db 10.77.0.1 6379 2' \
	    'down-after-milliseconds db 3000' 'failover-timeout db 3000' >$n.conf
	partsim start $n redis-server $n.conf --sentinel
done
partsim -q wait port all 26379
for n in n1 n2 n3; do await slaves=2,sentinels=3 $n -p 26379 info; done
lincheck run set -n n1,n2,n3 --nemesis isolate --report run.html \
    -o "redis-sentinel${1:+-$1}.tsv" "${client[@]}" '{node}'
