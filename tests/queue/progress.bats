#!/usr/bin/env bats
# What qpop and qctl tell a person at a terminal; see qpop-jobs(7).
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

at_terminal() {
	env --default-signal TERM=vt100 script -qec "$1" /dev/null </dev/null |
	    tr -d '\r'
}

# bats test_tags=timed
@test "progress: counts the jobs, fits the width, and makes way for output" {
	mkfifo one two
	qpush q true false 'cat one; exit 65' 'cat two >&2' true
	terminal
	keys 'tty >name; qpop -ax -P 2 -B 1h q sh -c\r'
	sees '1 done, 2 running, 1 failed, 1 left, [0-9.]+/[a-z]+, [0-9]+s to go'
	stty -F "$(<name)" cols 40
	sees 'K1 done, 1 failed, 1 left, [0-9]+s to go'
	echo out >one
	sees $'\r\e\\[Kout\r\n'
	sees '2 done'
	echo err >two
	sees $'\r\e\\[Kerr\r\n'
	sees '% '
	# No text that stays on the screen contains a part of the line.
	run -1 grep 'done' <(sed 's/.*\r.\[K//' "$screen")
}

# bats test_tags=timed
@test "progress: is not shown with -q, or where output could mix with it" {
	local line pids=()
	seq 5 | qpush q
	for line in '-q -P 2 q ./job' '-x q ./job >out' 'q ./job' \
	    '-P 2 q ./job | cat' '-P 2 q ./job 2>>seen'; do
		[ -e job ] || echo 'timeout 1.3 tail -f /dev/null || :' >job
		chmod +x job
		at_terminal "qpop -n 1 $line" >>seen 3>&- &
		pids+=($!)
	done
	wait "${pids[@]}"
	assert_eq "$(qdepth q)$(<seen)" 0
}

@test "progress: the first ^C says that qpop waits for its commands" {
	mkfifo one two
	qpush q one two
	terminal
	keys 'qpop -ax -P 2 q cat\r'
	exec 7>one 8>two
	keys '\003'
	sees 'waiting for 2 commands; interrupt again'
	keys '\003'
	sees '% '
}

@test "summary: a terminal learns what is left and what to type" {
	qpush q true false false 'exit 65'
	qpush -D 1h q true
	assert_match "$(at_terminal 'qpop -x -P 4 q sh -c')" '3 jobs left.*add -a'
	assert_match "$(at_terminal 'qpop -ax -B 1h q sh -c')" \
	    '1 dead letter; see "qctl dead ls q".*2 jobs failed.*-f.*1 job not yet'
	qpush q false false false
	assert_match "$(at_terminal 'qpop -mx q sh -c')" '1 job failed, and -m'
	assert_eq "$(at_terminal 'qpop -qx -B 1h q sh -c')" ''
	run -123 qpop -x q sh -c
	assert_eq "$stderr" ''
}

@test "qctl: a terminal is shown dead letters by wait, and their text by ls" {
	qctl create q groups=mail
	qpush q $'to\e[1m'"$(printf %0100d 0)"
	run -123 qpop -g mail -r 1 q false
	assert_eq "$(at_terminal 'qctl wait q')" \
	    'qctl: q: 1 dead letter; see "qctl dead ls -g mail q"'
	assert_eq "$(at_terminal 'qctl wait -q q')$(qctl wait q 2>&1)" ''
	assert_match "$(at_terminal 'qctl dead ls -g mail q')" \
	    $'\n\tto[^\e]*0{58}\\.\\.\\.$'
	assert_eq "$(qctl dead ls -g mail q | wc -l)" 1
}
