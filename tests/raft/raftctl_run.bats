#!/usr/bin/env bats
# shellcheck disable=SC2016	# the command's shell expands these
# raftctl run and raftctl leader; a node that bypasses its net.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

setup() {
	setup_test
	need_programs raftnode raftctl partsim
	mkdir 'tmp dir'
	export TMPDIR="$PWD/tmp dir"
}

nothing_is_left() { [ -z "$(ls -A "$TMPDIR")$(leftovers)" ]; }

# Start a run whose command has left a daemon, and has paused a node.
spawn_run() {
	spawn raftctl run -n 1 sh -c 'setsid -f tail -f /dev/null
	    partsim pause n1; : >running; tail -f /dev/null'
	wait_until 60 test -e running
}

# bats test_tags=quick
@test "raftctl run: gives the command a cluster, and returns its status" {
	RAFT_DIR=real PARTSIM_NET=real run -7 raftctl run sh -ec '
	    raftctl -W 30 member | cut -f 1
	    cp "$RAFT_DIR/nodes.log" .
	    partsim -q restart n2
	    setsid -f tail -f /dev/null
	    exit 7'
	assert_eq "${lines[*]}" 'n1 n2 n3'
	wait_until 10 nothing_is_left
	[ ! -e real ]
	grep leader_serves nodes.log
	run -1 grep -vE '^[0-9:]{8}\.[0-9]{3} raftnode\[n[123]\] ' nodes.log
	run -1 grep net_bypassed nodes.log
}

# bats test_tags=quick
@test "raftctl run: leaves nothing after SIGTERM, or after kill -9" {
	for signal in 15 9; do
		spawn_run
		kill -$signal "$spawned"
		status=0
		wait "$spawned" || status=$?
		assert_eq "$status" $((128 + signal))
		wait_until 30 nothing_is_left
		rm running
	done
}

# bats test_tags=quick
@test "raftctl run: does not clean up through a symbolic link" {
	mkdir precious
	echo kept >precious/file
	raftctl run -n 1 sh -c 'ln -s "$PWD/precious" "$RAFT_DIR/link"'
	wait_until 10 nothing_is_left
	assert_file precious/file kept
}

# bats test_tags=timed
@test "raftctl run: -C keeps the cluster, for one run at a time" {
	raftctl run -C lab -n 1 sh -c 'cd /; raftctl -W 30 put key kept'
	run -0 raftctl run -C lab -e 120ms sh -c '
	    raftctl run -C lab true; echo $?
	    raftctl -W 30 get key
	    partsim log | grep -o -- "-e .*"'
	assert_eq "${lines[*]}" '75 kept -e 120ms -b 20ms'
	run -64 raftctl run -C lab -n 3 true
}

@test "raftctl run: refuses a cluster that it did not make, and other mistakes" {
	raftctl -C real init -n 1
	find real >before
	run -73 raftctl run -C real true
	assert_match "$stderr" 'not made by raftctl run'
	find real | cmp - before
	run -64 raftctl run -n 33 true
	run -64 raftctl run -e 1ms true
	run -127 raftctl run -n 1 ./missing
	wait_until 10 nothing_is_left
}

@test "raftctl run: shows why its nodes do not start" {
	mkdir bin
	cp "$DSUTILS_BIN/raftctl" bin
	printf '#!/bin/sh\necho no room; exit 75\n' >bin/raftnode
	chmod +x bin/raftnode
	run -69 bin/raftctl run -W 1h touch ran
	assert_match "$stderr" '0 of 3 nodes have started.no room'
	[ ! -e ran ]
	wait_until 10 nothing_is_left
}

@test "raftctl run: at a terminal, the cluster outlasts ^C in its shell" {
	terminal
	keys 'SHELL=/bin/sh PS1="in""side " raftctl run -n 1\r'
	sees 'until you exit this shell.*inside '
	keys 'sh -c "echo wai""ting; exec cat"\r'
	sees waiting
	keys '\003'
	sees 'inside '
	keys 'raftctl -W 30 leader; exit 5\r'
	sees 'n1.*% '
	keys 'echo "status $?"; exit\r'
	sees 'status 5'
	rmdir "$TMPDIR"
}

# bats test_tags=timed
@test "raftctl leader: never names a leader that is cut off" {
	run -0 raftctl run sh -ec '
	    old=$(raftctl -W 30 leader)
	    partsim -q isolate $old
	    raftctl -c stale -i $old -W 0.2 leader || echo $?
	    new=$(raftctl -W 30 leader)
	    test $new != $old
	    grep -q "$new. info leader_serves" "$RAFT_DIR/nodes.log"'
	assert_eq "$output" 69
}

@test "raftnode: warns when it bypasses the net in its directory" {
	raftctl -C cluster init -n 3
	spawn_ready raftnode -q -C cluster -i 1
	local log=$spawn_err
	run -1 grep net_bypassed "$log"
	spawn_ready partsim -C cluster up -n 3
	wait_until 30 grep 'warn net_bypassed .* --links' "$log"
}
