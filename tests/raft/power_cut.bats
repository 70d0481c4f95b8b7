#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl goes on when its node loses power, and so closes no connection.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/raft

setup() {
	setup_raft
	need_disks
	export PARTSIM_NET=$PWD/net
}

# n1 leads so many nodes, and has a strict disk.  The host n4 is for clients.
start_nodes() {
	local i members=()
	spawn_ready partsim up --hosts -n 4
	partsim disk --strict n1 raft
	addresses=''
	for ((i = 1; i <= $1; i++)); do
		members+=("n$i=tcp:n$i:7001")
		addresses+=${addresses:+,}tcp:n$i:6379
	done
	raftctl -C others init "${members[@]}"
	mv others/n1 raft
	partsim start n1 raftnode -C raft -i 1 -a tcp:0.0.0.0:6379
	for ((i = 2; i <= $1; i++)); do
		partsim start n$i raftnode -C others -i $i -a tcp:0.0.0.0:6379
	done
	wait_until 30 ask -q transfer n1
	partsim sync n1
}

ask() { partsim exec '?' raftctl -C "$addresses" -W 30 "$@"; }

# Run raftctl on n4, with this file for its output.
spawn_client() {
	spawn partsim exec n4 sh -c 'exec raftctl "$@" >"$0"' "$1" \
	    -C "$addresses" "${@:2}"
}

has_printed() { [ "$(xargs <"$1")" = "$2" ]; }

# All of them wait on connections to n1.  Their -W is over before they can
# notice a silence.
start_clients() {
	partsim -q cut n4 n2,n3
	ask put key 1
	ask propose <<<1
	spawn_client watched -W 2.9 watch -r 1 key
	spawn_client ran -W 2.9 watch key sh -c 'cat; echo'
	spawn_client tailed -W 2.9 tail -f
	mkfifo resign
	spawn_client held -W 30 elect -m ann job cat resign
	holder=$spawned
	wait_until 30 ask elect job
	spawn_client observed -W 2.9 elect -f job
	spawn_client next -W 1h elect -m bob job sleep 600
	is_in_line() { [ "$(ask lock | cut -f 5)" = 1 ]; }
	wait_until 30 is_in_line
	wait_until 30 has_printed watched '1 put key 1'
	wait_until 30 has_printed ran 1
	wait_until 30 has_printed tailed 1
	wait_until 30 has_printed observed ann
	partsim -q heal
}

lease_ms() {
	printf 'HOLDER job\r\nQUIT\r\n' | RAFT_DIR=$1 talk "$2" | tr -d ':\r' |
	    tail -n 3 | head -n 1
}

# The arguments are the directory and the number of a node that runs.
check_that_all_go_on() {
	local left=0 before
	ask put key 2
	ask propose <<<2
	wait_until 30 has_printed watched '1 put key 1 2 put key 2'
	wait_until 30 has_printed ran '1 2'
	wait_until 30 has_printed tailed '1 2'
	is_renewed() {
		before=$left left=$(lease_ms "$@")
		((before > 0 && left > before))
	}
	poll=0.2 wait_until 30 is_renewed "$@"
	timeout 60 tee resign </dev/null
	wait_status 0 "$holder"
	wait_until 30 has_printed observed 'ann bob'
}

# bats test_tags=timed
@test "power cut: watch, tail, elect and elect -f turn to another node" {
	start_nodes 3
	start_clients
	partsim -q powercut n1
	check_that_all_go_on others 2
}

# bats test_tags=timed
@test "power cut: watch, tail, elect and elect -f find their node again" {
	start_nodes 1
	start_clients
	partsim -q powercut n1
	partsim -q restart n1
	check_that_all_go_on raft 1
}
