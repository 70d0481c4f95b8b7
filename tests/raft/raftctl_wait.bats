#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl wait: for a cluster that does not exist yet, and for all members.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

# bats test_tags=quick
@test "wait: with -W, waits for a cluster that is created later" {
	# The colon draws the hint, which shows that wait has found no node.
	export RAFT_DIR=$PWD/db:1
	spawn raftctl -W 600 wait
	local waiter=$spawned
	wait_until 30 grep -q 'write -C tcp:' "$spawn_err"
	cluster 3
	wait_status 0 "$waiter"
}

@test "wait: exits with 66 if no node appears, and hints only once" {
	run -66 raftctl -C db:1 -W 0.1 wait
	assert_eq "$(grep -c 'write -C tcp:db:1' <<<"$stderr")" 1
	mkdir empty
	run -66 raftctl -C empty -W 0.1 wait --all
	run -66 raftctl -C empty wait
	run -66 timeout 60 raftctl -C empty -W 600 get key
}

# bats test_tags=timed
@test "wait --all: names a node that is cut off, although it lacks no entry" {
	cluster_links 3
	wait_until 30 leveled
	raftctl -W 30 wait --all
	local follower
	follower=$(other)
	partsim -q isolate "$follower"
	raftctl -W 30 wait
	run -69 raftctl -W 0.5 wait --all
	assert_match "$stderr" "$follower: it has not answered the leader"
	assert_eq "$(grep -c ': n[0-9]: ' <<<"$stderr")" 1
	raftctl -W 30 put key new
	partsim heal
	raftctl -W 30 wait --all
	run -0 raftctl -i "$follower" -c stale get key
	assert_eq "$output" new
}

# bats test_tags=timed
@test "wait --all: names a node that answers the leader, but lacks an entry" {
	cluster_links 3 -e 1s
	wait_until 30 raftctl -q transfer n1
	partsim -q rate n1 n3 100kbit
	head -c 1000000 /dev/urandom | raftctl -i n1 -W 30 put key
	is_named_as_behind() {
		raftctl -W 0.5 wait --all 2>&1 | grep 'n3: it has not caught up'
	}
	wait_until 10 is_named_as_behind
	partsim -q rate n1 n3 1gbit
	raftctl -W 30 wait --all
	assert_eq "$(raftctl -i n3 -c stale get -w key | wc -c)" 1000000
}

@test "wait --all: waits for a learner, but not for a removed node" {
	free_ports 1
	cluster 1 -a "tcp:127.0.0.1:$port"
	node_options=()
	raftctl -q -W 30 member add n2
	run -69 raftctl -W 0.1 wait --all
	assert_match "$stderr" 'n2: down'
	node_start 2
	raftctl -C "tcp:127.0.0.1:$port" -W 30 wait --all
	raftctl -q -W 30 member remove n2
	raftctl -W 30 wait --all
}

@test "wait --all: without a majority, names the nodes that are down" {
	raftctl init -n 3
	node_start 1
	run -69 raftctl -W 0.1 wait --all
	assert_match "$stderr" 'n2: down.*n3: down'
}

@test "wait --all: --a still abbreviates --absent" {
	cluster 1
	raftctl --a -W 30 cas key 1
	run -1 raftctl -W 30 cas --a key 2
}
