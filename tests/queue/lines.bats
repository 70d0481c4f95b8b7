#!/usr/bin/env bats
# qpop --lines, and the warning that a "while read" loop needs it.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers

loop='while read -r line; do echo "$line"; done'

# bats test_tags=quick
@test "--lines: a message gets a newline, unless it ends with one" {
	printf 'a\0b\n\0\0c\nd\0' | qpush -0 q
	qpop -a --lines q sh -c 'cat; printf "|"' >out
	printf 'a\n|b\n|\n|c\nd\n|' | cmp - out
	seq 5 | qpush q
	run -0 qpop -k -P 2 --lines q sh -c "$loop"
	assert_eq "${lines[*]}$stderr" '1 2 3 4 5'
}

@test "--lines: batches, workers and JSON keep their one newline" {
	qpush q a b c d
	run -0 qpop -n 2 -b 2 --lines q wc -l
	assert_eq "$output" 2
	run -0 qpop -J --lines q wc -l
	assert_eq "$output" 1
	run -0 qpop --worker --lines q sh -c \
	    'while read -r m; do echo "[$m]"; echo 0 >&3; done'
	assert_eq "$output" '[d]'
}

@test "--lines: is refused where the command's input has no lines" {
	local words
	qpush q a
	for words in q '-x q cat' '-e q cat' '-0 q cat' '-d : q cat' '-L q cat'; do
		eval "run -64 qpop --lines $words"
		assert_match "$stderr" '^qpop: --lines (needs|excludes)'
	done
	assert_eq "$(qdepth q)" 1
}

@test "--lines: --li still means --limit" {
	qpush q a
	run -123 qpop --li 10ms -r 1 q sleep 60
	assert_match "$(qctl dead ls q)" 'time'
}
