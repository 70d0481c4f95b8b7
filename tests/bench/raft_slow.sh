#!/usr/bin/env bash
# raft_slow.sh: three nodes on slow disks and on narrow links, beside etcd.
# Both use plain TCP between hosts of partsim, 50 ms for a heartbeat and 300 ms
# for an election.  Each trial has a new cluster; one that takes more than 15 s
# counts as 15 s.  strace delays the syncs.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
bench 'raftnode raftctl partsim'
if ! partsim run --hosts -n 1 true; then
	echo 'no namespaces: skipped'
	exit 0
fi
use_etcd
export PARTSIM_NET=$work/net
sync_us=250000
compile slow.so raft_slow_append.c -shared -fPIC -DDELAY_US=$sync_us -ldl
slowly=(strace -D -f --seccomp-bpf -qq -o /dev/null -e 'trace=fsync,fdatasync'
    -e "inject=fsync,fdatasync:delay_exit=$sync_us" -E "LD_PRELOAD=$work/slow.so")

start_raftnode() {	# number, a command to run it with
	[ -d data ] || raftctl -q -C data init --plain n1=tcp:10.77.0.1:7001 \
	    n2=tcp:10.77.0.2:7001 n3=tcp:10.77.0.3:7001
	start true partsim exec "n$1" "${@:2}" raftnode -C data -i "$1" \
	    -a tcp:0.0.0.0:6379
}

start_etcd() {
	local at=http://10.77.0
	start true partsim exec "n$1" "${@:2}" etcd --name "e$1" \
	    --data-dir "data/$1" --heartbeat-interval 50 --election-timeout 300 \
	    --initial-cluster "e1=$at.1:7001,e2=$at.2:7001,e3=$at.3:7001" \
	    --{listen,initial-advertise}-peer-urls="$at.$1:7001" \
	    --{listen,advertise}-client-urls="$at.$1:6379"
}

# A single slow node is ready long after the others have elected a leader.
start_cluster() {	# raftnode or etcd, how many nodes have a slow disk
	local i
	rm -rf net data
	start 'grep -qsx ready "$log"' partsim up --hosts -n 3
	for i in 1 2 3; do
		if [ $i -le "$2" ]; then
			"start_$1" $i "${slowly[@]}"
		else
			"start_$1" $i
		fi
	done
}

client() { partsim exec '?' python3 "$root/tests/bench/raft_failover.py" "$@"; }

failover() {
	start_cluster "$@"
	client "$1"
}

long_put() {
	local i
	start_cluster "$1" 0
	for i in 1 2 3; do
		partsim -q delay n$i n$((i % 3 + 1)) 10ms
		partsim -q rate n$i n$((i % 3 + 1)) 10mbit
	done
	client --put 1000000 "$1"
}

about "The time from the loss of the leader to the next write when a sync takes" \
    '250 ms, and for one put through a follower when the nodes are linked with' \
    '10 Mbit/s and a round trip of 20 ms. etcd has the same timeouts.' \
    'The client is that of raft_failover.sh, with the same limit of 15 s.'
heading 'seconds on slow disks and narrow links'
versus 'failover, one slow follower; etcd' '<= 1.5' \
    'failover raftnode 1' 'failover etcd 1'
versus 'failover, all disks slow; etcd' '<= 1.5' \
    'failover raftnode 3' 'failover etcd 3'
versus 'a put of 1 MB at 10 Mbit/s; etcd' '<= 1.5' \
    'long_put raftnode' 'long_put etcd'
