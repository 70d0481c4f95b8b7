#!/bin/bash
# Redis with Sentinel loses an acknowledged write.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/redis-sentinel.sh
# Needs Debian's redis-server.  Exits with 1, the verdict of lincheck.
set -eu
await() { until "$@"; do ((SECONDS < 120)) || exit 2; sleep 0.2; done &>/dev/null; }
says() { redis-cli -h "${@:2}" | grep -q "$1"; }
record() { lincheck record -o history -p "$1" "$2" k "$3" redis-cli -e -h "$1" "${@:4}"; }
primary() { redis-cli -h n2 -p 26379 sentinel get-master-addr-by-name db | head -n 1; }
failed_over() { new=$(primary) && [ "$new" != 10.77.0.1 ]; }

for n in n1 n2 n3; do
	mkdir $n
	partsim exec $n redis-server --dir $n --protected-mode no \
	    --repl-diskless-sync-delay 0 >$n/redis.log &
done
for n in n2 n3; do await says OK $n replicaof 10.77.0.1 6379; done
for n in n2 n3; do await says link_status:up $n info; done
for n in n1 n2 n3; do
	printf 'sentinel %s\n' 'monitor db 10.77.0.1 6379 2' \
	    'down-after-milliseconds db 3000' 'failover-timeout db 5000' >$n/conf
	partsim exec $n redis-server $n/conf --sentinel >$n/sentinel.log &
done
for n in n1 n2 n3; do await says slaves=2,sentinels=3 $n -p 26379 info; done
echo "n1, the primary, stores old: $(record n1 write old set k old)"
for n in n2 n3; do await says old $n get k; done

partsim -q isolate n1
await failed_over
echo "the majority has made $new the primary"
echo "n1, cut off, stores new: $(record n1 write new set k new)"

partsim -q assert bit
partsim -q heal
await says link_status:up n1 info	# now a replica of the new primary
echo "after healing, n1 reads: $(record n1 read - get k)"
lincheck history
