#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# raftnode: restarts, transfers and elections, for clients that never try again.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftnode
load ../support/tls

# n2 leads, and no election begins by itself: one that is needed makes requests fail.
patient_cluster() {	# arguments of raftctl init
	raftctl -q init "$@"
	node_start 1
	node_options=(-e 1m)
	for i in 2 3; do node_start $i; done
	wait_until 30 raftctl -q transfer n2
	node_kill KILL 1
	node_start 1
	wait_until 30 agreed
}

writers() {
	local i sockets=()
	for i; do sockets+=("raft/n$i/client"); done
	spawn_ready "$REPO/tests/support/raft_writers.pl" "${sockets[@]}"
	writers=$spawned
}

writers_content() {
	kill "$writers"
	wait_status 0 "$writers"
}

restart_under_load() {
	writers $(($1 % 3 + 1)) $((($1 + 1) % 3 + 1))
	node_kill TERM "$1"
	wait_status 0 "${node_pid[$1]}"
	node_start "$1"
	writers_content
	wait_until 30 agreed
}

restart_all() {
	for _ in 1 2; do
		restart_under_load "$(other | tr -d n)"
		restart_under_load "$(leader | tr -d n)"
	done
}

@test "raftnode: clients of the other nodes do not notice restarts" {
	patient_cluster -n 3
	restart_all
}

@test "raftnode: nor when the nodes talk over TCP" {
	free_ports 3
	patient_cluster "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	restart_all
}

# A leader that is stopping exits as soon as that connection is closed.  A write
# that was sent on a new one would get no answer.
# bats test_tags=timed
@test "raftnode: a node stays connected to the old leader until it knows the next" {
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -n 3
	raftctl -q init -n 3
	node_options=(--links -e 1m)
	node_start 1 -v
	node_start 2
	node_start 3 -e 300ms
	wait_until 30 raftctl -q transfer n2
	node_kill KILL 3
	node_start 3
	wait_until 30 agreed
	assert_eq "$(cli n1 INCR a)" 1

	partsim -q cut n1 n3
	raftctl -i 2 -W 30 transfer n3
	assert_eq "$(info 1 leader)" n2
	assert_match "$(cli n1 REQ me 1 INCR a)" '^CLUSTERDOWN'
	run -1 grep 'forward_closed to=n2' "${node_err[1]}"

	partsim -q heal
	wait_until 30 grep -q 'forward_closed to=n2' "${node_err[1]}"
	assert_eq "$(cli n1 INCR a)" 2
}

@test "raftnode: no client notices a change of the key" {
	local old new keys
	free_ports 3
	patient_cluster "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	old=$(<raft/n1/data/peer-keys) new=$(openssl rand -hex 32)
	writers 1 2 3
	for keys in "$old $new" "$new $old" "$new"; do
		for i in 1 2 3; do
			tr ' ' '\n' <<<"$keys" >raft/n$i/data/peer-keys
			reload $i
			raftctl -i $i -W 30 put round "$i"
		done
	done
	writers_content
}

# bats test_tags=timed
@test "raftnode: no client notices a transfer, not even the leader's" {
	patient_cluster -n 3
	writers 1 2 3
	for i in 1 3 2; do raftctl -W 30 transfer $i; done
	writers_content
}

# bats test_tags=timed
@test "raftnode: no request fails when the leader is demoted or removed" {
	raftctl -q init -n 4
	node_options=(-e 1250ms)	# requests are held for the longest time
	for i in 1 2 3 4; do node_start $i; done
	wait_until 30 raftctl -q transfer n4
	writers 1 2 4
	raftctl -W 30 member demote n4
	wait_until 30 raftctl -q transfer n3
	raftctl -W 30 member remove n3
	writers_content
}

# bats test_tags=timed
@test "raftnode: the first vote for a node that was restarted is not lost" {
	patient_cluster -n 3
	for i in 1 3 2; do raftctl -W 30 transfer $i; done
	node_kill KILL 1
	node_start 1 -v
	wait_until 30 agreed
	raftctl -W 30 transfer 3
	wait_until 30 grep -q 'recv request vote from server 3' "${node_err[1]}"
}

@test "raftnode: a leader stops even if its successor hangs" {
	patient_cluster -n 3
	for i in 1 3; do node_kill STOP $i; done
	node_kill TERM 2
	wait_status 0 "${node_pid[2]}"
	for i in 1 3; do node_kill KILL $i; done
}

@test "raftnode: a request is held until a leader is elected" {
	raftctl -q init -n 2
	node_start 2
	node_kill STOP 2
	node_start 1 -e 1m
	spawn_request 'INCR a'
	node_kill CONT 2
	wait_status 0
	assert_match "$(tail -n 1 "$spawn_out")" '^:1'
}

# bats test_tags=timed
@test "raftnode: a write that never left is refused as not done" {
	free_ports 3
	patient_cluster "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	node_kill KILL 2
	assert_eq "$(info 1 leader)" n2
	assert_match "$(cli n1 REQ me 1 SET a 1)" '^CLUSTERDOWN'
	node_kill KILL 3
	for i in 2 3; do node_start $i -e 300ms; done
	run -1 raftctl -W 30 get a
}
