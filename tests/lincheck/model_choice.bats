#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets stderr
# A history that fits no model, or more than one, gets no false verdict.

bats_require_minimum_version 1.8.0
load ../support/helpers

# history "function,argument,result" ...: ./h has them, one after the other.
history() {
	printf '%s\n' "$@" | awk -F , -v OFS='\t' '
	    { print 2 * NR, 2 * NR + 1, "a", $1, "k", $2, $3, "ok" }' >h
}

# bats test_tags=quick
@test "misfits: what may be a set or a counter is blamed only if both fail" {
	history add,1,- add,2,- read,-,3
	run -2 lincheck -c eventual h
	assert_match "$output" 'fits two models'
	history add,1,- add,2,- read,-,2
	run -1 lincheck -c eventual h
}

@test "misfits: a missing id, or a sum that wraps around, does not pass" {
	history generate,-,1 generate,-,-
	run -65 lincheck -m unique-ids h
	assert_match "$stderr" 'line 2: generate: it returned no id'
	history generate,-,1 read,-,1
	run -65 lincheck -m unique-ids h
	for balances in '9223372036854775807 9223372036854775807 5' 'x 3 0'; do
		history 'read,-,1 2 0' "read,-,$balances"
		run -65 lincheck -m bank h
		assert_match "$stderr" 'line 2: read: balances and their sum are whole'
	done
}
