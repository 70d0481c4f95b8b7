#!/usr/bin/env bats
# What is drawn again and again must spare the other text on the terminal.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

setup() {
	setup_test
	need_programs qpush qdepth partsim cap-demo lincheck
}

cursor_up=$'\e\\[[0-9]+A'

# Type ^Z and fg.  The next picture, which has this text, must begin below them.
assert_resumes_below() {
	local from
	sees "$cursor_up"
	keys '\032'
	sees 'Stopped.*% '
	from=$at
	keys 'fg\r'
	sees "$1"
	run -1 grep -aE "$cursor_up" <(head -c "$at" "$screen" | tail -c "+$from")
	sees "$cursor_up"
	keys '\003'
	sees '% '
}

@test "qdepth -f: spares the shell's lines after ^Z and fg" {
	qpush q a
	terminal
	keys 'qdepth -f q\r'
	assert_resumes_below 'drained in'
}

# bats test_tags=timed
@test "cap-demo: spares the shell's lines after ^Z and fg" {
	terminal
	keys 'cap-demo -r 10 -W 60\r'
	assert_resumes_below 'answered over time'
}

@test "qdepth -f: prints numbers from the background" {
	seq 7 | qpush q
	run -1 script -qec 'set -m; qdepth -f -x 0 q & wait $!' /dev/null </dev/null
	assert_eq "${lines[0]}" $'7\r'
}

@test "qdepth -f: fits a narrow terminal, and shows control characters" {
	local columns
	qpush $'q\e[1m' a
	for columns in 16 30; do
		run -1 script -qec "stty cols $columns; qdepth -f -x 0 q*" \
		    /dev/null </dev/null
		[[ $output == 'q\x1b[1m: '* ]]
		[ "$(wc -L <<<"${output//$'\e['[JK]/}")" -lt "$columns" ]
	done
}

# bats test_tags=timed
@test "qpush: draws nothing into the diagnostics of a qpop that feeds it" {
	qpush q a b
	echo 'timeout 1.1 tail -f /dev/null; echo "$1" >&2; echo "$1"' >job
	run -0 script -qec 'qpop -ax q sh job | qpush next' /dev/null </dev/null
	assert_eq "$output" $'a\r\nb\r'
	assert_eq "$(qdepth next)" 2
}
