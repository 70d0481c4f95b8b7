#!/usr/bin/env bats
# The power cuts of examples/, with real servers and as an ordinary user.
# tests/torture/experiments.sh repeats them.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup_file() {
	PEERS=$("$REPO/tests/support/peers.sh" nats-server postgresql)
	export PEERS
}

setup() {
	setup_test
	need_disks
	PATH=$PEERS:$PATH
}

# experiment status nodes script [operand]
experiment() {
	[ "$(wc -l <"$REPO/examples/$3")" -le 25 ]
	run "-$1" "${as_user[@]}" partsim run --hosts -n "$2" -l log \
	    "$REPO/examples/$3" "${@:4}"
	# The fault came while the clients were at work.
	assert_match "$output" ' [1-9][0-9]* indeterminate'
}

# bats test_tags=slow
@test "experiment: NATS loses acknowledged messages in a power cut" {
	[ "$(nats-server -v | cut -d . -f 2)" -lt 15 ] ||
	    skip 'this server does not recover; make stores runs nats-blackout.sh'
	experiment 1 3 nats-powercut.sh
	assert_match "$output" 'faults: [0-9]+ powercut.verdict: not-eventual.*items: [1-9]'
}

# bats test_tags=slow
@test "experiment: NATS loses no message when it is killed" {
	experiment 0 3 nats-powercut.sh kill
	assert_match "$output" 'faults: [0-9]+ kill.verdict: eventual.items: 0 of [1-9]'
}

# bats test_tags=slow
@test "experiment: PostgreSQL loses asynchronous commits in a power cut" {
	experiment 1 1 postgresql-powercut.sh off
	assert_match "$output" 'powercut.verdict: not-eventual.*items: [1-9]'
}

# bats test_tags=slow
@test "experiment: PostgreSQL by default loses no commit in a power cut" {
	experiment 0 1 postgresql-powercut.sh
	assert_match "$output" 'powercut.verdict: eventual.items: 0 of [1-9]'
	grep 'powercut n1 .* bytes=[1-9]' log
}
