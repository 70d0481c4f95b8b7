#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# A node that comes back.  tests/unit/raft_sim has the same with more schedules.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

# bats test_tags=quick
@test "restart: without a leader, a node has the keys that it had served" {
	local i
	cluster 2
	raftctl -W 30 put config/db primary
	raftctl -W 30 put later write	# It shows that n1 has stored the first.
	wait_until 30 raftctl -i 1 -c stale get later
	for i in 1 2; do node_kill KILL $i; done
	node_start 1
	run -0 raftctl -i 1 -c stale get config/db
	assert_eq "$output" primary
}

@test "restart: an entry that was not committed is not applied" {
	cluster 2 -e 2s
	wait_until 30 raftctl -q transfer n1
	raftctl -W 30 put k committed
	node_kill KILL 2
	run ! raftctl -i 1 -W 1 put k uncommitted
	node_kill KILL 1
	node_start 1
	run -0 raftctl -i 1 -c stale get k
	assert_eq "$output" committed
}
