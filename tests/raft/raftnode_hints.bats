#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# A user who gives raftnode a write is led to raftctl.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/terminal

setup() { setup_raft; }

@test "raftnode: -h and its usage errors name raftctl put" {
	run -0 raftnode -h
	assert_match "${output//$'\n'/ }" 'raftctl put.*raftctl run'
	run -64 sh -c 'echo set x 1 | RAFT_DIR= raftnode'
	assert_match "$stderr" 'raftctl run.*raftctl put KEY VALUE$'
	run -64 sh -c 'echo set x 1 | raftnode'
	assert_match "$stderr" 'raftctl put KEY VALUE$'
	run -64 raftnode put x 1
	assert_match "$stderr" 'put: unexpected operand.*raftctl put KEY VALUE$'
}

@test "raftnode: behind a pipe it runs, and only a terminal gets a hint" {
	raftctl init -n 1
	terminal
	keys 'echo set x 1 | raftnode -i 1\r'
	sees 'a node reads no input; to write, type: raftctl put'
	sees ready
	run -1 raftctl -W 30 get x
	run -75 sh -c 'echo set x 1 | raftnode -i 1'
	run -1 grep 'raftctl put' <<<"$stderr"
	keys '\003'
	sees '% '
}
