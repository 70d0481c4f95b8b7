#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# ^C and a hangup reach a job that shares qpop's terminal, and qpop's reader.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

setup() {
	setup_test
	echo 'exec sleep 0.02' >tick
	qpush -k key q a b
	# Write a job that runs these commands, and then waits for the file "go".
	job() {
		printf '%s\n' "$@" 'echo $PPID >up' \
		    'until [ -e go ]; do sh tick; done; exit 0' >job
	}
	job 'trap "exit 0" INT HUP'
}

type_line() {
	rm -f up go
	[ -p keyboard ] || terminal
	keys "$1\r"
	wait_until 10 test -s up
}

# The terminal echoes ^C after it has sent the signal.
interrupt() {
	type_line "$1; echo"
	keys '\003'
	sees '\^C'
	: >go
	wait_until 10 dead "$(<up)"
}

assert_both_untried() {
	run -0 qpop -f -n 2 -W 20 -x q sh -c 'echo "$0$Q_ATTEMPT"'
	assert_eq "$output" $'a1\nb1'
}

# bats test_tags=quick,nats
@test "interrupted: a job that exits with 0 at ^C returns, and qpop says so" {
	for options in -e '-x -k' '-x -b 2' '-x --results r'; do
		interrupt "qpop -f $options q sh job"
		sees 'may not have finished, so it returns to the queue although it exited with 0'
	done
	assert_file r/*/status '0 stopped'
	assert_both_untried
}

# bats test_tags=no-nats
@test "interrupted: --into gets no half result" {
	job 'trap "exit 0" INT' 'echo half'
	interrupt 'qpop -x --into out q sh job'
	assert_eq "$(<out)" ''
	assert_both_untried
}

# A take creates a FIFO.  The signal of strace comes from the kernel, as ^C does.
# bats test_tags=quick,no-nats
@test "interrupted: no job starts after a ^C that came during its take" {
	terminal
	keys 'strace -o trace -e inject=mknodat:signal=INT qpop -x q touch\r'
	sees '% '
	grep 'killed by SIGINT' trace
	[ ! -e a ]
	assert_both_untried
}

# SIGTERM comes just when qpop first reads its signals.
stop_at_first_chance() {
	strace -o trace -P 'anon_inode:[signalfd]' \
	    -e inject=read:signal=TERM:when=1 qpop -f "$@" -x q echo
}

# bats test_tags=quick,nats
@test "interrupted: a stop returns an unstarted job, but -m runs what it took" {
	run -0 stop_at_first_chance
	assert_eq "$output" ''
	run -0 stop_at_first_chance -k
	assert_eq "$output" ''
	run -0 stop_at_first_chance -m
	assert_eq "$output $(qpop -W 20 q)" 'a b'
}

@test "interrupted: a job that ignores ^C, or does not get it, is done" {
	interrupt 'qpop -a -P 2 -x q sh job'
	assert_eq "$(qdepth q)" 1
	job 'trap "" INT'
	interrupt 'qpop -f -x q sh job'
	assert_eq "$(qdepth q)" 0
}

@test "interrupted: a handler that ignores a second ^C returns its job with 130" {
	job "trap 'trap \"\" INT; exit 130' INT"
	interrupt 'qpop -f -x q sh job'
	assert_both_untried
}

# qpop reads /proc for each sample, so its count of reads shows how many it has.
count_reads() { sed -n 's/^syscr: //p' "/proc/$(<up)/io"; }
has_read_more_than() { (($(count_reads) > $1)); }

interrupt_after_samples() {
	type_line 'qpop -f -x q sh job; echo'
	wait_until 60 has_read_more_than $(($(count_reads) + 40))
	keys '\003'
	sees '\^C'
	: >go
	wait_until 10 dead "$(<up)"
}

# bats test_tags=no-nats
@test "interrupted: a long job ignores ^C only if it did so before its handler" {
	[ -e /proc/self/io ] || skip 'the kernel does not count reads'
	job "trap 'trap \"\" INT; exit 0' INT"
	interrupt_after_samples
	assert_eq "$(qdepth q)" 2
	job 'trap "" INT'
	interrupt_after_samples
	assert_eq "$(qdepth q)" 1
}

# bats test_tags=no-nats
@test "interrupted: -m and a 0 on descriptor 3 finish a message all the same" {
	interrupt 'qpop -a -m -x q sh job'
	run -1 grep returns "$screen"
	qpush q c
	job 'trap "exit 0" INT' 'echo 1 0 >&3'
	interrupt 'qpop -a -b 2 -x q sh job'
	assert_eq "$(qpop -a q)" c
}

# A shell cannot trap a signal that was ignored at its start, but sox can.
@test "interrupted: a job that catches a signal which qpop ignores returns" {
	local catcher='env --default-signal sh job'
	echo 'trap "" INT; qpop -B 0 -x q "$@"; echo "status $?"' >script
	interrupt "sh script $catcher"
	sees 'returns to the queue although it exited with 0.*status [1-9]'
	type_line "nohup qpop -B 0 -x q $catcher"
	kill -KILL "$terminal_pid"
	wait_until 10 dead "$(<up)"
	assert_both_untried
}

@test "interrupted: a qpop that ignores ^C continues, and so do its jobs" {
	echo 'trap "" INT; qpop -f -n 2 -x q sh job; echo "status $?"' >script
	interrupt 'sh script'
	sees 'status 0'
	assert_eq "$(qdepth q)" 0
}

@test "interrupted: a hangup that the shell passes on returns the job" {
	type_line 'qpop -a -x q sh job'
	kill -KILL "$terminal_pid"
	wait_until 10 dead "$(<up)"
	assert_both_untried
}

# The leader of the session stays, so only this test sends the signal.
# bats test_tags=timed
@test "interrupted: a job that reads the terminal may end before the SIGHUP" {
	echo 'echo $$ >pid; echo $PPID >up; read -r answer; exit 0' >job
	echo 'trap : HUP; qpop -a -x q sh job; exit' >leader
	terminal 'sh leader'
	wait_until 10 test -s up
	kill -KILL "$terminal_pid"
	wait_until 10 test ! -e "/proc/$(<pid)"
	kill -HUP "$(<up)"
	wait_until 10 dead "$(<up)"
	assert_both_untried
}

@test "interrupted: SIGHUP for qpop alone, at a live terminal, lets the job end" {
	type_line 'qpop -a -x q sh job'
	kill -HUP "$(<up)"
	: >go
	wait_until 10 dead "$(<up)"
	assert_eq "$(qdepth q)" 1
}

# bats test_tags=no-nats
@test "interrupted: qpop says that its reader may have lost results" {
	job '[ "$1" != a ] || exec echo a'
	qpush -k key chained a b
	interrupt 'qpop -k -x chained sh job | qpush next'
	sees '% '
	run -1 grep 'reader' "$screen"
	interrupt 'printf "a\\nb\\n" | TMPDIR=. qpush -k k | qpop -k -x - sh job | sort'
	sees 'reader.*may have lost results.*% '
	run -1 grep -e --into "$screen"
	interrupt 'qpop -k -x q sh job | gzip >>out.gz'
	sees 'reader.*may have lost results.*--into'
}
