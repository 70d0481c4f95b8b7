#!/usr/bin/env bats
# qpop --results with --direct and with -P; see qpop-jobs(7).
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers

@test "--direct: a job can seek and sync its output, and no write is cut" {
	# Like Node, this job exits without waiting for room in a pipe.
	echo 'use Fcntl; use IO::Handle;
	    fcntl(STDOUT, F_SETFL, O_NONBLOCK);
	    syswrite(STDOUT, "x" x 1000000);
	    warn "done\n";
	    exit !(sysseek(STDOUT, 0, 1) && STDOUT->sync && -f STDERR)' >job.pl
	qpush q a b
	run -0 qpop -a -P 2 --direct --results r q perl job.pl
	assert_eq "$stderr" $'done\ndone'
	assert_eq "$(cat r/*/stdout | wc -c)" 2000000
	assert_eq "$(cat r/1/{stderr,status})" $'done\n0'
}

@test "--direct: pipes stay the default, and --d still means --delimiter" {
	qpush q a b
	run -0 qpop --results r q test -p /dev/stdout
	run -64 qpop --direct q cat
	run -0 qpop --d : q
	assert_eq "$output" b:
}

@test "results: a process that is left behind prints into its own result" {
	mkfifo late
	qpush q 'echo one; cat late &' 'echo two; echo late >late' 'echo three'
	run -0 qpop -a --results r q sh
	wait_until 10 grep -q late r/0/stdout
	assert_eq "$(cat r/*/stdout | xargs)" 'one late two three'
}

# bats test_tags=quick
@test "results: with -P, each is complete before the next job of its key" {
	seq 0 29 | awk '{ print $1 % 10 ":" $1 }' | qpush -K : q
	run -0 qpop -a -x -r 1 -P 3 --results r q sh -c 'echo "$1"
	    [ "$1" -lt 10 ] || [ -s "r/$(($1 - 10))/status" ]' sh
	assert_eq "$(cat r/{0..29}/stdout)" "$(seq 0 29)"
	assert_eq "$(cat r/{0..29}/status | uniq -c | xargs)" '30 0'
}

# bats test_tags=quick
@test "results: with -P, a failed sync leaves the message in the queue" {
	qpush q job
	run -74 strace -f -o trace -P "$PWD/r/0/stdout" \
	    -e inject=fdatasync:error=EIO qpop -P 2 --results r q cat
	[ ! -e r/0/status ]
	assert_eq "$(qctl ls q | cut -f 2,4)" $'ready\t0'
}

# bats test_tags=timed
@test "results: a job counts against -P until its result is durable" {
	qpush q true true '[ -s r/0/status ] || [ -s r/1/status ]'
	run -0 strace -f -o trace -P "$PWD/r/0/stdout" -P "$PWD/r/1/stdout" \
	    -e inject=fdatasync:delay_enter=1s \
	    qpop -a -r 1 -P 2 --results r q sh
	assert_eq "$(cat r/{0..2}/status | xargs)" '0 0 0'
}
