#!/usr/bin/env bash
# redis_locks.sh: eight processes of redis-py contend for one Lock for TIME seconds (60),
# while partsim cuts off and kills the leader.  Two must never hold it within a lease.
# STORE=redis does the same to Redis with Sentinel, every write synced.
#
# The servers are on n1 to n3, and the clients on n4 to n6, each beside one server.

set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
store=${STORE:-raftnode}
if [ "${1-}" != inside ]; then
	PATH=${DSUTILS_BIN:-$root/build/bin}:$PATH
	PATH+=:$("$root/tests/support/peers.sh" redis-server redis-tools)
	command -v raftnode >/dev/null || { echo 'no raftnode, skipped'; exit 0; }
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	cd "$work"
	partsim -q run --hosts -n 6 "$root/tests/torture/redis_locks.sh" inside
	exit
fi

await() {
	local limit=$((SECONDS + 90))
	until "$@" &>/dev/null; do
		((SECONDS < limit)) || { tail ./*.log; echo "in vain: $*"; exit 1; }
		sleep 0.2
	done
}
says() { redis-cli -h "n$2" -p "${3:-6379}" info | grep "$1"; }
on() { partsim exec "n$1" "${@:2}" 2>>"n$1.log" & disown; }

start() {
	if [ "$store" = raftnode ]; then
		on "$1" raftnode -C "n$1" -i "$1" -a tcp:0.0.0.0:6379 -m main
	else
		on "$1" redis-server "n$1/conf"
		on "$1" redis-server "n$1/sentinel" --sentinel
	fi >>"n$1.log"
}

mkdir n{1,2,3}
if [ "$store" = raftnode ]; then
	port=6379 ready=level:2 leads=role:leader
	raftctl -q -C new init n1=tcp:10.77.0.1:7001 n2=tcp:10.77.0.2:7001 n3=tcp:10.77.0.3:7001
	for i in 1 2 3; do mv new/n$i n$i/; done
else
	port=26379 ready=slaves=2,sentinels=3 leads=connected_slaves:2
	for i in 1 2 3; do
		printf '%s\n' "dir n$i" 'protected-mode no' 'appendonly yes' \
		    'appendfsync always' 'repl-diskless-sync-delay 0' >n$i/conf
		[ $i = 1 ] || echo 'replicaof 10.77.0.1 6379' >>n$i/conf
		printf 'sentinel %s\n' 'monitor main 10.77.0.1 6379 2' \
		    'down-after-milliseconds main 1000' 'failover-timeout main 2000' >n$i/sentinel
	done
fi
for i in 1 2 3; do start $i; done
for i in 1 2 3; do await says $ready $i $port; done
for i in {0..7}; do
	on $((i % 3 + 4)) /usr/bin/python3 "$root/tests/torture/redis_locks.py" $port \
	    n$((i % 3 + 1)) n$(((i + 1) % 3 + 1)) n$(((i + 2) % 3 + 1)) >>holds
done

find_leader() { for leader in 1 2 3; do says $leads $leader && return; done; }
more_than() { [ "$(wc -l <holds)" -gt "$1" ]; }
progress() { await more_than $(($(wc -l <holds) + 10)); }

progress
end=$((SECONDS + ${TIME:-60}))
for ((faults = 0; faults < 2 || SECONDS < end; faults++)); do
	await find_leader
	if ((faults % 2 == 0)); then
		for i in {1..6}; do
			((i % 3 == leader % 3)) ||
			    printf 'cut n%d n%d\n' $i "$leader" $i $((leader + 3))
		done | partsim -q
		sleep 5		# longer than a failover and a lease
		progress
		partsim -q assert bit
		partsim -q heal
	else
		partsim -q kill "n$leader"
		progress
		start "$leader"
	fi
done
sort -g holds | awk -v head="$store: $faults faults" '
    $1 < until { twice++ }
    $2 > until { until = $2 }
    END { printf "%s, %d holds, %d beside another\n", head, NR, twice; exit twice > 0 }'
