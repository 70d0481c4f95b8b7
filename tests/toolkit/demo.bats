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

@test "demo: without raftnode, the cluster is skipped with the reason" {
	DSUTILS_BIN=$PWD run -0 "$REPO/tools/demo.sh" cluster
	assert_eq "$output" '# skipped the cluster: raftnode was not built'
}

# bats test_tags=slow
@test "demo: orders wait out a partition, and a missing one fails the demo" {
	need_programs raftnode raftctl partsim qpop
	run -0 "$REPO/tools/demo.sh" cluster
	assert_eq "$(grep -x '[0-9]*' <<<"$output" | xargs)" '500 1000 0 1000'
	assert_eq "$(grep -x 'n[123]' <<<"$output" | uniq | wc -l)" 2 'the leaders'

	qpush() { grep -vx 7 | command qpush "$@"; }
	export -f qpush
	run -1 "$REPO/tools/demo.sh" cluster
	assert_match "$stderr" 'demo: 1 of 1000 orders are missing'
}

# bats test_tags=slow
@test "demo: in examples/orders.sh, the standby finishes the backlog" {
	need_programs raftnode raftctl partsim qpop
	TMPDIR=$PWD run -0 raftctl run "$REPO/examples/orders.sh"
	assert_match "$output" '10 queued.*status 79.*20 queued.*0 queued, 30 in'
	assert_match "$output" ' 10 ann.* 20 bob$'
}

@test "demo: a missing verdict of cap-demo is no failure, but a wrong one is" {
	local program
	for program in cap-demo partsim lincheck; do
		printf '#!/bin/sh\nexit $VERDICT\n' >"$program"
		chmod +x "$program"
	done
	VERDICT=2 DSUTILS_BIN=$PWD run -0 "$REPO/tools/demo.sh" cap
	assert_match "$output" 'cap-demo -W 4.*too short for a verdict'
	VERDICT=1 DSUTILS_BIN=$PWD run -1 "$REPO/tools/demo.sh" cap
}

# bats test_tags=slow
@test "demo: every test of examples/ideas.bats passes outside the source tree" {
	need_programs raftnode raftctl partsim cap-demo qpop
	cp "$REPO/examples/ideas.bats" .
	run -0 env -i PATH="$DSUTILS_BIN:/usr/bin:/bin" \
	    DSUTILS_CRASH_LOG="$DSUTILS_CRASH_LOG" "$BATS_ROOT/bin/bats" ideas.bats
	assert_eq "$(grep -c '^ok ' <<<"$output")" "$(grep -c '^@test' ideas.bats)"
}
