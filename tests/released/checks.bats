#!/usr/bin/env bats
# What a release promised: every verb and option is used, and what it stored is
# opened; see check.sh in the folder of each version.

# bats file_tags=slow,long
bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	sanitized && skip 'its clocks are those of the release'
	need_programs qpush partsim raftnode raftctl cap-demo lincheck
}

@test "released: what 034b959 promised still holds" {
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.1.0-034b959/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{4} checks, 0 failed'
}

@test "released: what 4c5dfa6 added still holds" {
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.1.0-4c5dfa6/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}

@test "released: what a312f99 added still holds" {
	with_nats || skip 'built without libnats'
	PATH=$PATH:$("$REPO/tests/support/peers.sh" nats-server)
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.2.0/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}

@test "released: what 1f7ee99 added still holds" {
	with_nats || skip 'built without libnats'
	PATH=$PATH:$("$REPO/tests/support/peers.sh" nats-server)
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.3.0/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}

@test "released: what f2cfd2c added still holds" {
	with_nats || skip 'built without libnats'
	PATH=$PATH:$("$REPO/tests/support/peers.sh" nats-server)
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.4.0/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}

@test "released: what 5556437 added still holds" {
	with_nats || skip 'built without libnats'
	PATH=$PATH:$("$REPO/tests/support/peers.sh" nats-server)
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.5.0/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}

@test "released: what 1c58fe4 added still holds" {
	with_nats || skip 'built without libnats'
	PATH=$PATH:$("$REPO/tests/support/peers.sh" nats-server)
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.6.0/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}

@test "released: what f2e134f added still holds" {
	with_nats || skip 'built without libnats'
	PATH=$PATH:$("$REPO/tests/support/peers.sh" nats-server)
	TMPDIR=$PWD run -0 "$REPO/tests/released/0.7.0/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}
