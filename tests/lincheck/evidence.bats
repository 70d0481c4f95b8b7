#!/usr/bin/env bats
# A proof and a report show their evidence, and state nothing false.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

# record script ...: the history h adds 1 to 200.  Each sed script makes a final
# read out of these items.
record() {
	local script reader=0
	seq 200 | awk -v OFS='\t' \
	    '{ print 2 * $1, 2 * $1 + 1, "ann", "add", "k", $1, "-", "ok" }' >h
	for script; do
		printf '500\t501\tr%s\tread\tk\t-\t%s\tok\n' $((++reader)) \
		    "$(seq 200 | sed "$script" | xargs)"
	done >>h
}

heading() { sed -n 's,^<h1>\(.*\)</h1>$,\1,p' page; }

# assert_quotes regex: each quotation of the read matches, at both levels.
assert_quotes() {
	local level
	for level in eventual linearizable; do
		run -1 lincheck -m set -c $level h
		assert_match "$output" "read k -> $1"
		assert_eq "$(grep 'read k' <<<"$output" | grep -vE "read k -> $1")" ''
	done
}

@test "evidence: a long read is quoted around the gap" {
	record 79d
	assert_quotes '\.\.\. [0-9 ]* 78 80 [0-9 ]* \.\.\.'
	record '150,$d'
	assert_quotes '\.\.\. [0-9 ]* 148 149($|[[:space:]][^.0-9])'
	record 2d
	assert_quotes '1 3 4 '
	record 1d
	assert_quotes '2 3 4 '
}

@test "evidence: a long read is quoted around an item that nobody added" {
	record '120a 999'
	assert_quotes '\.\.\. [0-9 ]* 120 999 121 '
}

@test "evidence: the set of a reduced history is not called the store's" {
	record 79d
	run -1 lincheck -m set h
	assert_match "$output" 'counting only the placed operations, the set is \[79\]'
}

@test "evidence: the heading is a sentence, with the verdict beneath" {
	record 79,81d
	run -1 lincheck -m set -c eventual --report page h
	assert_match "$(<page)" \
	    '<h1>3 of 200 acknowledged writes were lost</h1>.<p>h: not-eventual</p>'
	record '' 79d
	run -1 lincheck -m set -c eventual --report page h
	assert_eq "$(heading)" 'The final reads disagree about 1 of the writes'
	record ''
	run -0 lincheck -m set --report page h
	assert_eq "$(heading)" 'None of 200 acknowledged writes was lost'
	record
	run -2 lincheck -m set -c eventual --report page h
	assert_eq "$(heading)" 'The test reached no verdict'
	run -0 lincheck -m set --report page h
	assert_eq "$(heading)" 'This history proves nothing'
	printf '%s\t%s\tann\t%s\tk\t%s\t%s\tok\n' \
	    1 2 write 1 - 3 4 write 2 - 5 6 read - 1 >h
	run -1 lincheck --report page h
	assert_eq "$(heading)" 'A read missed a write that had been acknowledged'
}

@test "evidence: the report says which disks were strict" {
	need_hosts
	record 79d
	partsim run --hosts -n 3 -l log sh -ec 'partsim disk --strict n1 a
	    partsim disk n2 b; partsim disk --strict n3 c'
	run -1 lincheck -m set --faults log --report page h
	grep -F -e '--strict</code> on n1, n3:' page
}
