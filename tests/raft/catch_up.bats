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

count_in_log() { grep -c "$2" "${node_err[$1]}" || :; }

# Until an election timeout has passed, libraft queues offers of snapshots for a
# dead node.  If the node returns at once, such an offer can cost it a second fetch.
n3_counts_as_offline() {
	[[ $(info 1 peer_n3) =~ heard_ms=([0-9]+) ]] && ((BASH_REMATCH[1] > 2000))
}

# n3 has begun to fetch a snapshot of n1 that takes over a minute.
begin_slow_fetch() {
	cluster_links 3 -e 2s --snapshot-entries 20
	wait_until 30 raftctl -q transfer n1
	wait_until 30 agreed
	node_kill KILL 3
	head -c 900000 /dev/urandom | raftctl -i 1 -W 30 put big
	wait_until 30 n3_counts_as_offline
	add_entries 60
	raftctl -i 1 -W 30 snapshot
	partsim rate n3 n1,n2 100kbit
	node_start 3
	wait_until 30 grep snapshot_offered "${node_err[3]}"
	wait_until 30 has_carried_bytes
}

# By then n1 has had many answers of n3.
has_carried_bytes() {
	partsim status | awk -F '[ =]' '/^n1 n3 / && $7 > 20000 { found = 1 }
	    END { exit !found }'
}

# bats test_tags=timed
@test "catching up: the leader keeps its log, so one snapshot is enough" {
	local taken
	begin_slow_fetch
	taken=$(count_in_log 1 snapshot_taken)
	add_entries 200
	assert_eq "$(count_in_log 1 snapshot_taken)" "$taken"
	partsim rate n3 n1,n2 1gbit
	wait_until 30 agreed
	assert_eq "$(count_in_log 3 snapshot_fetched)" 1
	has_taken_another() { (($(count_in_log 1 snapshot_taken) > taken)); }
	wait_until 30 has_taken_another
}

# bats test_tags=timed
@test "catching up: the leader keeps no more than 64 MiB of log" {
	local taken i
	begin_slow_fetch
	taken=$(count_in_log 1 snapshot_taken)
	head -c 1048576 /dev/zero >value
	for i in {1..60}; do raftctl -i 1 -W 30 put big <value; done
	assert_eq "$(count_in_log 1 snapshot_taken)" "$taken"
	for i in {1..4}; do raftctl -i 1 -W 30 put big <value; done
	has_taken_another() { (($(count_in_log 1 snapshot_taken) > taken)); }
	wait_until 30 has_taken_another
	# The fetch has not ended, which would also free the log.
	assert_eq "$(count_in_log 3 snapshot_fetched)" 0
}

# bats test_tags=timed
@test "catching up: the leader does not copy its whole log for a slow node" {
	local i
	! sanitized || skip 'a sanitizer keeps freed memory'
	cluster_links 3 -e 4s
	wait_until 30 raftctl -q transfer n1
	wait_until 30 agreed
	partsim rate n1 n3 10mbit
	head -c 1048576 /dev/zero >value
	for i in {1..60}; do raftctl -i 1 -W 30 put big <value; done
	rss_mib() {
		awk '/^VmRSS/ { print int($2 / 1024) }' \
		    "/proc/${node_pid[$1]}/status"
	}
	echo "leader $(rss_mib 1) MiB, follower $(rss_mib 2) MiB"
	# The data and the log take 60 MiB each, and so would the copies.
	[ "$(rss_mib 1)" -lt 152 ]
	partsim rate n1 n3 1gbit
	wait_until 60 agreed
}

# bats test_tags=timed
@test "catching up: promote and replace tell a fetching node from a dead one" {
	begin_slow_fetch
	raftctl -i 1 -W 30 member demote n3
	run -65 raftctl -i 1 -W 4 member promote n3
	assert_match "$stderr" 'n3 is still catching up'
	# The directory of the learner is on another machine.
	mkdir here
	ln -s ../raft/n1 here
	run -75 raftctl -C here -W 4 member replace n2 n3
	assert_match "$stderr" 'n3 is still catching up'
	node_kill KILL 3
	run -65 raftctl -i 1 -W 4 member promote n3
	assert_match "$stderr" 'n3 does not answer'
}
