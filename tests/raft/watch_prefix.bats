#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# raftctl watch --prefix: a command that runs after any change below a prefix.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() {
	setup_raft
	cluster 1
}

has_run() { [ "$(wc -l <"$spawn_out")" -ge "$1" ]; }

# bats test_tags=quick
@test "watch --prefix: runs now, and after a put or a delete below the prefix" {
	spawn raftctl -W 60 watch --prefix -n 3 app/ \
	    sh -c 'echo $RAFT_REV $(cat) $(raftctl list app/); exit 7'
	wait_until 30 has_run 1
	raftctl put apple 1
	raftctl put app/port 80
	wait_until 30 has_run 2
	raftctl del app/port
	wait_status 7
	assert_file "$spawn_out" $'0\n2 app/port\n3'
}

@test "watch --prefix: changes during a run cause one more run" {
	spawn raftctl -W 60 watch --prefix -n 3 app/ sh -c '
	    [ $RAFT_REV -gt 0 ] || for k in a b c; do raftctl put app/$k 1; done
	    echo $RAFT_REV'
	wait_until 30 has_run 2
	raftctl put app/d 1
	wait_status 0
	assert_file "$spawn_out" $'0\n3\n4'
}

@test "watch: a single key that ends in a slash works, with a warning" {
	raftctl put app/ value
	run -0 raftctl watch -n 1 app/ cat
	assert_eq "$output" value
	assert_match "$stderr" 'only this one key.* watch --prefix app/'
	run -0 raftctl -q watch -n 1 app/ cat
	assert_eq "$stderr" ''
}
