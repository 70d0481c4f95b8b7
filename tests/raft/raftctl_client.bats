#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# What all verbs of raftctl share: timeouts, passwords, and nodes that are full.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# It does not say that a key is missing, a lock free, or a write done.
@test "raftctl: an answer of another kind than expected is none, 70" {
	local verb
	fake_node '$4'$'\r\n'odd!
	for verb in 'get a' 'put a 1' 'cas -a a 1' 'del a' list 'watch -r 1' \
	    'watch a true' 'lock l true' lock 'unlock l 1' 'elect e' propose \
	    tail dump member wait; do
		run -70 raftctl $verb <<<record
		assert_match "$stderr" 'unexpected answer'
	done
}

# bats test_tags=timed
@test "raftctl: the last try gets the time for its refusal, 69" {
	fake_node '100 -CLUSTERDOWN there is no leader'
	run -69 raftctl -W 0.55 put a 1
	run -69 raftctl -W 0.55 lock l true
}

# bats test_tags=timed
@test "a node that uses up -W is named: the other one was not asked" {
	local n
	for n in n1 n2; do
		mkdir -p raft/$n
		spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
		    my $l = IO::Socket::UNIX->new(Local => $ARGV[0], Listen => 9)
			or die; print "ready\n"; sleep' raft/$n/client
	done
	run -69 raftctl -W 0.01 get k
	assert_match "$stderr" 'n[12] does not answer, and not every node'
	stop "${spawn_pids[@]}"
	run -69 raftctl -W 0.1 get k
	assert_match "$stderr" 'no node answers'
}

# As while a password is changed: one node has the old one still.
# bats test_tags=timed
@test "raftctl: a node with another password neither ends it nor is a proof" {
	local here i
	free_ports 2
	here=tcp:127.0.0.1:$port,tcp:127.0.0.1:$((port + 1))
	echo old >old
	echo new >new
	raftctl -C other init -n 1
	spawn_ready raftnode -C other -i 1 -a "tcp:127.0.0.1:$((port + 1))" \
	    --password-file new
	raftctl -q init -n 2 2>/dev/null
	node_start 1 -e 3s -a "tcp:127.0.0.1:$port" --password-file old
	node_start 2 -e 3s
	raftctl -W 30 transfer n1
	for i in {1..8}; do
		run -0 raftctl -C "$here" --password-file old put a "$i"
	done
	# n1 takes it and cannot say what comes of it.
	kill -STOP "${node_pid[2]}"
	run -79 raftctl -C "$here" --password-file old -W 4 put a 9
	echo none >none
	run -77 raftctl -C "$here" --password-file none put a 9
}

@test "raftctl: an empty variable is one that is not set" {
	free_ports 1
	cluster 1 -a "tcp:127.0.0.1:$port"
	RAFT_DIR='' run -64 raftctl wait
	assert_match "$stderr" 'no cluster is given'
	RAFT_PASSWORD_FILE='' run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 wait
	RAFT_PASSWORD_FILE=absent run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 \
	    --password-file '' wait
}

@test "raftctl: -q prints no hint at a terminal" {
	run -64 script -qec 'raftctl -C raft init n1 -n 1' log
	assert_match "$output" 'not read as an option'
	run -64 script -qec 'raftctl -q -C raft init n1 -n 1' log
	run -1 grep 'not read' log
}

# bats test_tags=timed
@test "raftctl: a node that has too many clients is not said to be silent" {
	ulimit -n 200
	free_ports 1
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port"
	crowd 1
	crowded() { raftctl -W 0 "$@" 2>&1 | grep -q 'BUSY too many conn'; }
	wait_until 20 crowded status
	wait_until 20 crowded -c stale get a
	export RAFT_DIR=tcp:127.0.0.1:$port
	wait_until 20 crowded status
	wait_until 20 crowded get a
	wait_until 20 crowded --password-file password get a
	wait_until 20 crowded snapshot
	wait_until 20 crowded -i 1 snapshot
	wait_until 20 crowded -W 0.1 transfer
}

@test "raftctl: nor is one on another machine, and it logs no refusal" {
	ulimit -n 200
	free_ports 2
	raftctl -q init n1=tcp:127.0.0.1:"$port" n2=tcp:127.0.0.1:$((port + 1))
	mkdir other
	mv raft/n2 other
	node_start 1
	crowd 1
	crowded() { raftctl -C other -W 0 get a 2>&1 | grep -q 'BUSY too many'; }
	wait_until 20 crowded
	run -1 grep peer_refused "${node_err[1]}"
}

@test "raftctl: SIGTERM ends it as process 1, too" {
	cluster 1
	echo one | raftctl propose
	spawn_first tail -f
	wait_until 30 grep -q one "$spawn_out"
	kill "$first"
	wait_until 30 test ! -e "/proc/$first"
	wait "$spawned" || assert_eq $? 143
}

# bats test_tags=quick
@test "raftctl: without a cluster, an error leads to a command that works" {
	unset RAFT_DIR
	for line in '' 'put a 1' status 'init -n 3'; do
		# shellcheck disable=SC2086	# several words
		run -64 raftctl $line
		assert_match "$stderr" '^usage: raftctl .*: raftctl run$'
	done
	run -66 raftctl -C none get a
	assert_match "$stderr" ': raftctl run$'
	raftctl -C 'my dir' init -n 1
	run -69 raftctl -C 'my dir' -W 0 get a
	assert_match "$stderr" "as in: raftnode -C 'my dir' -i 1 &"
}

@test "raftctl: help is -h, and a wrong verb line shows the verb's usage" {
	raftctl init -n 1
	assert_eq "$(raftctl -C raft help)" "$(raftctl -h)"
	assert_eq "$(raftctl help del key)" "$(raftctl del -h)"
	for line in get 'cas k v' 'lock --hold l' 'watch -J k cat' 'member add'; do
		# shellcheck disable=SC2086	# several words
		run -64 raftctl $line
		assert_match "$stderr" "^usage: raftctl ${line%% *} "
	done
}

@test "raftctl: -c linearizable is -c linear" {
	fake_node +OK '$-1'
	run -1 raftctl -c linearizable -W 30 get a
	assert_eq "$(head -n 1 asked)" 'READCONSISTENCY linear'
}

@test "raftctl: -c strong and -c eventual are told their names here" {
	run -64 raftctl -c strong get a
	assert_match "$stderr" 'strong: .* called linear here'
	run -64 raftctl -c eventual get a
	assert_match "$stderr" 'eventual: .* called stale here'
}
