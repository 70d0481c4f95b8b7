#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl member, when requests or answers are late or lost.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# [[n1, voter, n1], [n2, $1, n2]]
members() {
	printf '*2\r\n*3\r\n$2\r\nn1\r\n$5\r\nvoter\r\n$2\r\nn1\r\n'
	printf '*3\r\n$2\r\nn2\r\n$%d\r\n%s\r\n$2\r\nn2' ${#1} "$1"
}

@test "member: a refusal of what an earlier request has done is none" {
	local info
	info=$'cluster:0123456789abcdef0123456789abcdef\r\n'
	fake_node "$(members voter | sed 's/n2/n3/g')" \
	    "\$${#info}"$'\r\n'"$info" '' '-ERR it is a member already' \
	    "$(members learner)"
	run -0 raftctl -W 30 member add n2
	[ -e raft/n2/data/cluster ]
	stop "$spawned"
	rm -r raft
	# Somebody else adds the same node, and finds our directory.
	fake_node "$(members voter | sed 's/n2/n3/g')" \
	    "\$${#info}"$'\r\n'"$info" '-ERR it is a member already' \
	    "$(members learner)"
	run -0 raftctl -W 30 member add n2
	[ -e raft/n2/data/cluster ]
	stop "$spawned"
	rm -r raft
	fake_node +PONG '' '-ERR it is not a member' "$(members voter)"
	run -0 raftctl -W 30 member remove n3
	stop "$spawned"
	rm -r raft
	fake_node +PONG '-ERR it is not a member' "$(members voter)"
	run -65 raftctl -W 30 member remove n3
	assert_match "$stderr" 'it is not a member'
	stop "$spawned"
	rm -r raft
	fake_node +PONG '-ERR there would be 1 voters' "$(members voter)"
	run -65 raftctl -W 30 member remove n2
}

# bats test_tags=timed
@test "member replace: once the new node votes, a failure is 79" {
	local all
	all="$(members learner | sed 's/n1/n3/g')"
	fake_node "$all" +OK '-CLUSTERDOWN no leader'
	run -79 raftctl -W 0.3 member replace n3 n2
	stop "$spawned"
	rm -r raft
	fake_node "$all" +OK '-ERR there would be 3 voters' "$all"
	run -79 raftctl -W 30 member replace n3 n2
	assert_match "$stderr" 'run the same command again'
}

@test "member: a refusal after a request without an answer is 79" {
	fake_node +PONG '' '-ERR there would be 3 voters' "$(members learner)"
	run -79 raftctl -W 30 member promote n2
}

# bats test_tags=timed
@test "member, transfer: with -W 0 the answer is still waited for" {
	fake_node +PONG '200 +OK'
	run -0 raftctl -W 0 member remove n3
	stop "$spawned"
	rm -r raft
	cluster 3
	run -0 raftctl -W 0 transfer "$(other)"
}

# The command that ended with 79 is run again, and a node that has just begun is asked
# before it has said that it is there.
@test "member promote, demote, remove: waits for the node; again, it is done" {
	cluster 1
	raftctl member add n2
	spawn raftnode -C raft -i 2
	for _ in 1 2; do run -0 raftctl -W 30 member promote n2; done
	for _ in 1 2; do run -0 raftctl -W 30 member demote n2; done
	assert_match "$stderr" 'nothing to do: n2 is a learner'
	for _ in 1 2; do run -0 raftctl -W 30 member remove n2; done
	assert_match "$stderr" 'nothing to do: n2 is not a member'
}

# bats test_tags=timed
@test "member replace: root begins it, and the owner ends it" {
	[ "$(id -u)" -eq 0 ] || skip 'not root'
	cluster 1
	chown 65534:65534 raft
	run -75 raftctl -W 2 member replace n1 n2
	assert_eq "$(stat -c '%u %a' raft/n2/replaces)" '65534 600'
}

@test "member replace: an old voter replaces nobody" {
	cluster 3
	node_kill KILL 3
	run -65 raftctl -W 30 member replace n3 n2
	assert_match "$stderr" 'n2 is a voter already.* finish with: .* remove n3'
	run -65 raftctl -W 30 member replace n9 n2
	assert_eq "$(raftctl member | cut -f 2 | xargs)" 'voter voter voter'
}

@test "member add: a full disk leaves no directory behind" {
	cluster 1
	DSUTILS_FAULT=write:1+:ENOSPC run -75 raftctl -W 30 member add n2
	[ ! -e raft/n2 ]
}

@test "member add: a sync that fails leaves no directory behind" {
	local i
	cluster 1
	for i in {1..20}; do
		DSUTILS_FAULT=sync:$i:EIO run raftctl -W 30 member add n2
		[ "$status" -eq 74 ] || break
		[ ! -e raft/n2 ]
	done
	assert_eq "$status" 0
	[ "$i" -gt 2 ]
}
