#!/usr/bin/env bash
# raft_locks.sh: the lock of Redis libraries (SET NX, then a script) on raftnode, beside
# the Mutex of etcd.  Three nodes each, plain TCP everywhere, and clients in Go.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
bench 'raftnode raftctl'
use_etcd
each=${EACH:-$(full 2 0.5)}
export RAFT_DIR=$work/raft

build_go locks raft_locks.go

ports 13
at() { echo "127.0.0.1:$((port + $1))"; }
raftctl -q init --plain "n1=tcp:$(at 4)" "n2=tcp:$(at 5)" "n3=tcp:$(at 6)"
for i in 1 2 3; do
	start 'grep -qsx ready "$log"' raftnode -q -C raft -i $i -m main -a "tcp:$(at $i)"
	node_pids+=("$started")
	start true etcd --name e$i --data-dir etcd$i \
	    --{listen,advertise}-client-urls="http://$(at $((6 + i)))" \
	    --{listen,initial-advertise}-peer-urls="http://$(at $((9 + i)))" \
	    --initial-cluster "e1=http://$(at 10),e2=http://$(at 11),e3=http://$(at 12)"
	etcd_pids+=("$started")
done
leader=0
until [[ $(curl -s "http://$(at $((7 + leader)))/metrics") = *'server_is_leader 1'* ]]; do
	leader=$(((leader + 1) % 3))
	sleep 0.1
done
until [[ $(printf 'INFO\r\n' | socat - UNIX:raft/n1/client) = *level:2* ]]; do sleep 0.1; done
raftctl -q -W 30 transfer n1

take_locks() {	# redis or etcd, offset of the port, clients, the servers' pids
	local before rate pairs
	before=$(cpu_us "${@:4}")
	read -r rate pairs < <(./locks "$1" "$(at "$2")" "$3" "${each}s")
	note_cpu ".cpu.$1.$3" "$before" "$pairs" "${@:4}"
	echo "$rate"
}

# clients; 0 at the leader, 1 at a follower
ours() { take_locks redis $((1 + $2)) "$1" "${node_pids[@]}"; }
etcd_() { take_locks etcd $((7 + (leader + $2) % 3)) "$1" "${etcd_pids[@]}"; }

about 'Clients take and free locks on three nodes: on raftnode as Redis' \
    'libraries do, and on etcd with its Mutex, which also keeps waiters in order.' \
    'Each client has a lock of its own.'
heading 'lock and unlock, pairs/s'
versus '1 client; etcd' '>= 2' 'ours 1 0' 'etcd_ 1 0'
versus '16 clients' '>= 3' 'ours 16 0' 'etcd_ 16 0'
versus '64 clients' '>= 3' 'ours 64 0' 'etcd_ 64 0'
versus '64 clients at a follower' '>= 3' 'ours 64 1' 'etcd_ 64 1'

about 'The processor time of all three servers, without that of the clients.'
heading "servers' processor time, us a pair"
tell '1 client; etcd' - .cpu.{redis,etcd}.1
tell '16 clients' - .cpu.{redis,etcd}.16
