#!/usr/bin/env bats
# What a release promised: every verb and option is used, and what it stored is
# opened; see released/check.sh.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers

@test "released: what 034b959 promised still holds" {
	sanitized && skip 'its clocks are those of the release'
	TMPDIR=$PWD run -0 "$REPO/tests/released/check.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{4} checks, 0 failed'
}

@test "released: what 4c5dfa6 added still holds" {
	sanitized && skip 'its clocks are those of the release'
	TMPDIR=$PWD run -0 "$REPO/tests/released/check-4c5dfa6.sh" "$DSUTILS_BIN"
	assert_match "$output" '[0-9]{3} checks, 0 failed'
}
