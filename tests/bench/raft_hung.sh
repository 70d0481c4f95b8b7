#!/usr/bin/env bash
# raft_hung.sh: what a hung node costs a script, raftctl beside etcdctl.  Each
# put is a process of its own that is given the addresses of all three nodes,
# over plain TCP.  Both clusters have 50 ms for a heartbeat and 300 ms for an
# election, and both clients wait 5 s, which is their default.  SIGSTOP hangs
# a node.  Each turn has a new cluster.  PUTS (50) is the length of a series.
#
# The cluster's own failover is the time until a survivor says that it leads.
# etcdctl does not repeat a put that a follower has passed to the hung leader,
# so it is run again until it succeeds.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
bench 'raftnode raftctl' redis-tools
use_etcd
puts=${PUTS:-$(full 50 10)}

# --- the two stores; node K serves clients at $port + K ----------------------

list_addresses() {	# scheme
	printf "${1}127.0.0.1:%s\n" $((port + 1)) $((port + 2)) $((port + 3)) |
	    paste -sd ,
}

start_raftnode() {
	local i members=()
	for i in 1 2 3; do members+=("n$i=tcp:127.0.0.1:$((port + 3 + i))"); done
	raftctl -C data init --plain "${members[@]}"
	for i in 1 2 3; do
		start true raftnode -C data -i $i -a tcp:127.0.0.1:$((port + i))
		node_pid[i]=$started
	done
	put=(raftctl -q -C "$(list_addresses tcp:)" put k v)
}

start_etcd() {
	local i all='' peer=http://127.0.0.1
	for i in 1 2 3; do all+=${all:+,}e$i=$peer:$((port + 3 + i)); done
	for i in 1 2 3; do
		start true etcd --name e$i --data-dir data/$i \
		    --initial-cluster "$all" \
		    --heartbeat-interval 50 --election-timeout 300 \
		    --{listen,initial-advertise}-peer-urls=$peer:$((port + 3 + i)) \
		    --{listen,advertise}-client-urls=$peer:$((port + i))
		node_pid[i]=$started
	done
	put=(etcdctl --endpoints "$(list_addresses http://)" put k v)
}

raftnode_leads() { [[ $(redis-cli -p $((port + $1)) info) = *serving:1* ]]; }

etcd_leads() {
	[[ $(curl -s 127.0.0.1:$((port + $1))/metrics) = *'server_is_leader 1'* ]]
}

# Sets $leader to one of these nodes.
await_leader() {
	while :; do
		for leader; do ! "${store}_leads" "$leader" || return 0; done
		sleep 0.01
	done 2>/dev/null
}

put_until_done() { until "${put[@]}"; do sleep 0.01; done >/dev/null 2>&1; }

# Sets $leader, and $followers.
start_cluster() {
	rm -rf data
	ports 7
	"start_$store"
	put_until_done
	sleep 1
	await_leader 1 2 3
	followers=($((leader % 3 + 1)) $(((leader + 1) % 3 + 1)))
}

# A node that is still stopped would not end.
hang() {
	kill -STOP "${node_pid[$1]}"
	trap 'kill -CONT "${node_pid[@]}"; stop' EXIT
}

# --- what is measured --------------------------------------------------------

slowest_put() {
	local i
	for ((i = 0; i < puts; i++)); do seconds put_until_done; done |
	    sort -g | tail -n 1
}

# Notes the difference; a measurement prints no negative number.
note_excess() {	# file, seconds, seconds without the fault
	awk -v a="$2" -v b="$3" 'BEGIN { print (a > b ? a - b : 0) }' >>"$1"
}

beside_hung_follower() {
	local healthy hung
	start_cluster
	healthy=$(slowest_put)
	hang "${followers[0]}"
	hung=$(slowest_put)
	echo "$healthy" >>"$store.healthy"
	note_excess "$store.follower_excess" "$hung" "$healthy"
	echo "$hung"
}

beside_hung_leader() {
	local first
	start_cluster
	hang "$leader"
	seconds await_leader "${followers[@]}" >failover &
	first=$(seconds put_until_done)
	wait $!
	cat failover >>"$store.failover"
	note_excess "$store.leader_excess" "$first" "$(<failover)"
	echo "$first"
}

for ((run = 0; run < runs; run++)); do
	for store in raftnode etcd; do
		measure $store.follower beside_hung_follower
		measure $store.leader beside_hung_leader
	done
done

about 'raftctl beside etcdctl, one process for each put. Each is given all' \
    'three nodes, which have an election timeout of 300 ms. SIGSTOP hangs' \
    'a node.'
heading 'seconds for a put beside a hung node'
tell "slowest of $puts, no node hangs" - {raftnode,etcd}.healthy
tell "slowest of $puts, a follower hangs" '<= 1' {raftnode,etcd}.follower
tell 'ours beyond the slowest when none hangs' '<= 0.3' raftnode.follower_excess
tell 'the leader hangs: until another one leads' - {raftnode,etcd}.failover
tell 'the leader hangs: the first put' '<= 1' {raftnode,etcd}.leader
tell 'ours beyond the failover' '<= 0.3' raftnode.leader_excess
