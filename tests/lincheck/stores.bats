#!/usr/bin/env bats
# The cheapest rows of "make stores"; the others run before a release.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_disks
}

# bats test_tags=slow
@test "experiment: SQLite loses a commit unless it syncs the directory" {
	RUNS=runs ROUNDS=1 run "$REPO/tests/stores.sh" sqlite
	cat runs/*.out
	[[ $output != *'FAILED: convicted'* ]]
	! grep '^verdict: unknown' runs/*.out || blame_timing 'a verdict is missing'
	assert_match "$output" 'sqlite +FULL +unsafe +3[0-9.]+ +1 +0 +0 '
	assert_match "$output" 'sqlite +EXTRA +safe +3[0-9.]+ +0 +1 +0 '
	[[ $output != *'without --strict'* ]]
	assert_eq "$status" 0
}
