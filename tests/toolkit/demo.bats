#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr

bats_require_minimum_version 1.8.0
load ../support/helpers

# bats test_tags=slow
@test "demo: the pipe comes first, and the killed job is done again" {
	run -0 "$REPO/tools/demo.sh"
	assert_match "${lines[1]}" 'qpush \| qpop'
	assert_eq "${lines[2]}" "${lines[5]}" 'the checksum'
	assert_match "$output" 'to resume: qpop --kept=whole -u .*no line is missing'
	assert_match "$output" 'done in try 2'
}

@test "demo: a part whose program was not built is skipped with one line" {
	DSUTILS_BIN=$PWD run -0 "$REPO/tools/demo.sh"
	assert_eq "${lines[0]}" '# skipped the pipe: qpush was not built'
	assert_eq "${#lines[@]}" 2
}
