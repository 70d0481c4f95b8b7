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

# --- the warning -------------------------------------------------------------

# Does qpop warn of this command?  Only the guess matters, not what it prints.
is_warned_of() {	# command ...
	qpush q message
	run qpop -m q "$@"
	[[ $stderr = *'"while read" skips a message'* ]]
}

write_script() {	# line ...
	printf '%s\n' "$@" >job
	chmod +x job
}

# bats test_tags=quick
@test "while read: a command that is a shell script gets the warning" {
	local first
	for first in '#!/bin/sh' '#! /bin/bash -e' '#!/usr/bin/env bash' ''; do
		write_script "$first" "$loop"
		is_warned_of ./job
	done
	PATH=$PWD:$PATH is_warned_of job
	is_warned_of bash -e job
	assert_match "$stderr" 'add --lines'
	write_script '#!/bin/cat' "$loop"
	run ! is_warned_of ./job
	write_script '#!/bin/sh' "$loop"
	qpush q a
	run -0 qpop --lines q ./job
	assert_eq "$output$stderr" a
}

@test "while read: the loop is found after other commands, and in a function" {
	local text
	for text in \
	    $'set -eu\ncd "$(dirname "$0")"\nmkdir -p out >/dev/null 2>&1\n'"$loop" \
	    $'# It\'s a comment.\nwhile IFS= read -r a b\ndo\n:\ndone >>log 2>&1' \
	    $'cat <<-EOF >&2\n\tDon\'t (panic\n\tEOF\n'"$loop" \
	    "config=\$(cat job); echo a | tr a b; read -r x <job; $loop | sort" \
	    "main() { $loop; }; main \"\$@\"" \
	    "function main { $loop; }; main" \
	    "case \${1-} in -h|--help) exit ;; *) $loop ;; esac" \
	    "if true; then ($loop) fi" \
	    "$loop </dev/stdin" \
	    "cat | $loop" \
	    "$loop <\"\${1:-/dev/stdin}\""; do
		write_script '#!/bin/bash' "$text"
		is_warned_of ./job
		is_warned_of bash -c "$text"
	done
}

# bats test_tags=quick
@test "while read: a loop that reads a pipe or a file gets no warning" {
	local text
	for text in \
	    "tr , '\\n' | $loop" \
	    "cat job | $loop" \
	    "cat | sort | $loop" \
	    $'sort |\n\t'"$loop" \
	    "sort | { read -r header; $loop; }" \
	    "sort | (cd / && $loop)" \
	    "$loop <job" \
	    "$loop >&2 <job" \
	    "$loop < <(sort)" \
	    "$loop <<<\"\$(cat)\"" \
	    "$loop <<EOF"$'\n$(cat)\nEOF' \
	    "{ $loop; } <job" \
	    "exec <job; $loop" \
	    "each() { $loop; }; sort | each; each <job" \
	    "function each { $loop; }; sort | each" \
	    'while read -r a <&4; do :; done 4<job' \
	    'while read -u 4 a; do :; done 4<job' \
	    'while read -r a || [ -n "$a" ]; do :; done' \
	    'while [ -e ready ]; do :; done' \
	    "echo '$loop' # $loop" \
	    $'cat <<"EOF"\n'"$loop"$'\nEOF'; do
		write_script '#!/bin/bash' "$text"
		run ! is_warned_of ./job
		run ! is_warned_of bash -c "$text"
	done
	write_script '#!/bin/sh' "$loop <\"\${1:-/dev/stdin}\""
	run ! is_warned_of ./job job
}

@test "while read: a file gets no warning if something else reads first" {
	local text
	for text in 'body=$(cat)' 'echo "$(sed 1q)"' 'read -r first' 'cat > copy'; do
		write_script '#!/bin/sh' "$text" "$loop"
		run ! is_warned_of ./job
	done
}

@test "while read: a script is found after wrappers such as timeout" {
	write_script '#!/bin/sh' "$loop"
	is_warned_of timeout -s KILL 1m ./job
	is_warned_of env A=b nice -n 5 sh job
	is_warned_of flock -w 60 lock ./job
	is_warned_of sh -c "timeout 1m cat | $loop"
	run ! is_warned_of timeout 1m cat - ./job
	run ! is_warned_of flock ./job cat
	write_script '#!/bin/sh' 'timeout 1m cat >copy' "$loop"
	run ! is_warned_of ./job
}

# --- other warnings about a script -------------------------------------------

warns() {	# regex argument ...
	run -1 qpop "${@:2}"
	assert_match "$stderr" "$1"
}

@test "scripts: a word in a text or a path hides no warning" {
	qctl create q
	warns 'does not use' -x q sh -c "awk '{print \$1}' file" sh
	warns 'does not use' -x q sh -c 'echo waiting for it' sh
	warns 'becomes .0' -x q sh -c "awk '{print \$0}' \"\$1\""
	warns 'uses .1' q sh -c 'echo "$1" done properly'
	warns '\{\} stands' q cp {} /backup/mysql/
}

@test "scripts: an indirect use of the message gets no warning" {
	local text
	qctl create q
	for text in "eval 'gzip \$1'" "trap 'rm \$1' 0" '. ./library' \
	    'for f do :; done' "sh -c 'echo \$Q_KEY'" 'echo ${#1}' \
	    'echo `basename $1`' $'cat <<E\nit\'s $1\nE'; do
		warns '^$' -x q sh -c "$text" sh
	done
	for text in 'set -- $(cat); echo $1' 'eval set -- "$(cat)"; echo $1' \
	    $'cat - <<"E"\n$1\nE' '/usr/bin/xargs -I {} echo {}'; do
		warns '^$' q sh -c "$text"
	done
}
