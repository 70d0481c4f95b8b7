#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# A long elect, lock or watch outlives every node that it started with.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

# An elected command, a client in line behind it, and a watch.
start_clients() {
	mkfifo end
	spawn raftctl -W 1h elect -t 9s service sh -c ': >runs; cat end'
	elected=$spawned
	wait_until 30 test -e runs
	spawn raftctl -W 1h lock service true
	in_line=$spawned
	spawn raftctl -W 1h watch -r 1 -n 2
	watch=$spawned watched=$spawn_out
	raftctl -W 30 put k before
	waits() { [ "$(raftctl lock | cut -f 5)" = 1 ]; }
	wait_until 30 waits
	wait_until 30 grep -q before "$watched"
}

# Wait until n2 has seen the lease renewed this many times.
renewals() {
	local left=9001 last cnt=0
	renewed() {
		last=$left
		left=$(echo HOLDER service | talk 2 | tr -d ':\r' | sed -n 9p)
		[[ $left =~ ^[0-9]+$ ]] || left=$last
		((left > last + 1000 && ++cnt == $1))
	}
	wait_until 60 renewed "$1"
}

lose_n1() {
	raftctl -W 30 member promote n2
	raftctl -W 30 member remove n1
	node_kill KILL 1
	rm -r raft/n1
}

clients_go_on() {
	renewals 1
	raftctl -W 30 put k after
	wait_status 0 "$watch"
	assert_eq "$(cut -f 4 "$watched" | xargs)" 'before after'
	: >end
	wait_status 0 "$elected"
	wait_status 0 "$in_line"
}

@test "members: clients find a new node in their directory" {
	cluster 1
	start_clients
	raftctl -W 30 member add n2
	node_start 2
	lose_n1
	clients_go_on
}

@test "members: clients learn of a new node on another machine" {
	free_ports 2
	raftctl init n1=tcp:127.0.0.1:"$port"
	node_start 1
	start_clients
	raftctl -W 30 member add n2=tcp:127.0.0.1:$((port + 1))
	mkdir far
	mv raft/n2 far
	export RAFT_DIR=$PWD/far
	node_start 2
	renewals 2
	lose_n1
	clients_go_on
}
