#!/usr/bin/env bats
# What became of a job: waiting for it, its results, and stopping all of it.
# The tests with no-nats need the numbers, states or verbs of a directory.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	mkfifo never
}

# bats test_tags=timed,nats
@test "wait: single messages are pending, done, dead or unknown" {
	good=$(qpush --print-seq q 0) bad=$(qpush --print-seq q 65)
	qpush q other
	run -75 qctl wait -W 0 q "$good"
	run -66 qctl wait q "$good" $((bad + 2))
	spawn qctl wait q "$good" "$bad"
	run -123 qpop -n 2 -x q sh -c 'exit "$1"' sh
	wait_status 1
	assert_file "$spawn_err" \
	    "qctl: q: message $bad is dead in group main: rejected (status 65)"
	run -0 qctl wait q "$good"
}

# bats test_tags=no-nats
@test "wait: for every group, and for the command of -m" {
	qctl create q groups=a,b
	qpush q job
	qpop -g a q
	run -0 qctl wait -g a q 0
	run -75 qctl wait -W 0 q 0
	run -0 qpop -m -g b q sh -c 'qctl wait -W 0 q 0; [ $? = 75 ]'
	qctl compact q
	run -0 qctl wait q 0
}

# bats test_tags=no-nats
@test "results: output, status and id of the last try" {
	qpush -I 1 q good bad
	run -123 qpop -ax -P 2 -r 2 -B 0 --results r q sh -c '
	    [ ! -e "r/$Q_SEQ/status" ] || exit 9
	    echo "out $Q_ATTEMPT"; echo "err $Q_ATTEMPT" >&2; [ "$1" = good ]' sh
	assert_eq "$output" ''
	assert_eq "$(cat r/{0,1}/{id,stdout,stderr,status} | xargs)" \
	    'good out 1 err 1 0 bad out 2 err 2 1'
	assert_eq "$(qctl dead ls q | cut -f 7)" 'err 2'
	qpush q long slow
	qpop --results r q sh -c 'seq 500000 >&2' 2>passed
	cmp passed r/2/stderr
	run -123 qpop -T 10ms --results r q cat never
	assert_file r/3/status '143 time limit'
}

# bats test_tags=no-nats
@test "results: a directory serves one queue and group" {
	qctl create q groups=main,b
	qpush q a
	qpush other a
	qpop --results r q true
	run -73 qpop --results r -g b q true
	run -73 qpop --results r other true
	run -73 qpop --results . other true
	run -64 qpop --results s -b 2 other true
	run -64 qpop --results s other
}

# bats test_tags=quick,no-nats
@test "results: synced before the acknowledgement, which a failure prevents" {
	qpush q a b
	strace -y -o trace -e trace=fsync,fdatasync,pwrite64,pwritev \
	    qpop --results r q cat
	assert_match "$(<trace)" \
	    'r/0/stdout>.*r/0/stderr>.*r/0/\.tmp.*r/0>.*/r>.*pwrite[^>]*journal'
	run -74 qpop --results r q mkdir r/1/status
	assert_eq "$(qctl ls q | cut -f 1,2,4)" $'1\tready\t0'
}

# bats test_tags=quick,timed,no-nats
@test "stop: the key is busy until every process has cleaned up" {
	echo 'trap "qpop -W 0.3 q; echo \$? >during; exit" TERM
	    cat never & touch up; wait' >program
	qpush -k k q first second
	spawn qpop q sh -c 'sh program; true'
	wait_until 10 test -e up
	qctl cancel -W 60 q 0
	assert_file during 1
	wait_status 0
	run -0 qpop q
}

# bats test_tags=no-nats
@test "stop: reaches other process groups and orphans, and no other job" {
	echo 'echo $$ >>"pids.$Q_SEQ"; exec cat never' >program
	qpush q a b
	spawn qpop -a -P 2 q sh -c '(setsid sh program 2>/dev/null &)
	    timeout 100 sh program; true'
	four() { [ "$(cat pids.? | wc -l)" = 4 ]; }
	wait_until 10 four
	qctl cancel -W 60 q 0
	for pid in $(<pids.0); do dead "$pid"; done
	for pid in $(<pids.1); do alive "$pid"; done
	qctl cancel -W 60 q 1
	wait_status 0
}

@test "slips: a command that cannot see its message gets a warning" {
	qctl create q
	warns() { run -1 qpop "${@:2}" && assert_match "$stderr" "$1"; }
	warns 'becomes .0' -x q sh -c 'echo "$1"'
	warns 'becomes .0' -x q env bash -ec 'echo "$1"' {}
	warns 'does not use' -x q sh -c 'cat' sh
	warns '\{\} stands' q gzip {}
	warns '\{\} stands' q sh -c 'gzip {}'
	warns 'uses .1' q sh -c 'gzip "$1"' sh
	warns '^$' -x q sh -c 'echo "$0"'
	warns '^$' -x q sh -c 'echo "${1%.c}"' sh
	warns '^$' -x q sh -c
	warns 'uses .1' q /bin/dash -c 'gzip "${1}"'
	warns '^$' q sh -c 'f() { cat >"$1"; }; f file'
	ln -s /bin/true ssh
	warns '^$' q ./ssh -c 'gzip "$1"'
	warns '^$' q xargs -I {} gzip {}
	warns '^$' q sh -c "awk '{ print \$1 }'"
	warns '^$' q sh -c 'cat >"$1"' sh file
}

@test "slips: the placeholders of GNU parallel and fd get a warning" {
	qctl create q
	for word in '{/}' 'out/{/.}.png' '{.}' '{//}' '{#}' '{%}' '{2}' :::; do
		run -1 qpop -x q echo "$word"
		assert_match "$stderr" 'passed on as'
	done
	run -1 qpop -qx q echo '{/}'
	assert_eq "$stderr" ''
	for script in 'parallel echo {/}' 'grep -E "a{2}"' 'echo ${#}'; do
		run -1 qpop q sh -c "$script"
		assert_eq "$stderr" ''
	done
}

@test "slips: only the code of another language may have braces of its own" {
	qctl create q
	run -1 qpop -x q perl -e 'print shift' '{/.}'
	assert_match "$stderr" '^qpop: \{/\.\} is passed on'
	run -1 qpop -e q perl convert.pl -e '{name}'
	assert_match "$stderr" '^qpop: \{name\} is passed on'
	run -1 qpop -e q env perl -w -e '$a{name} = shift'
	assert_eq "$stderr" ''
	run -64 qpop -x q perl -e 'unlink "{}"'
	run -64 qpop -x q sh -c 'perl -e "unlink shift" {}'
	run -1 qpop q sh -c 'cat | perl -pe "s{/}{_}"'
	assert_eq "$stderr" ''
}

# bats test_tags=quick
@test "results: keep the message, and all that is written to /dev/stdout" {
	qpush q job
	qpop --results r q sh -c 'echo one; echo two >&2
	    tee /dev/stderr >/dev/stdout; echo " three"'
	assert_eq "$(cat r/*/{stdout,stderr,message})" $'one\njob three\ntwo\njobjob'
}

@test "results: a process that outlives qpop can still add to them" {
	qpush q job
	run -0 qpop --results r q sh -c 'echo early; cat never &'
	echo late >never
	wait_until 10 grep -q late r/*/stdout
	assert_file r/*/stdout $'early\nlate'
}

@test "results: a command can print while qpop is suspended, or dead" {
	qpush q job
	spawn qpop --results r q sh -c 'trap "" TERM; echo $PPID >parent
	    cat never; seq 100000; cat last; echo cleaned up >&2'
	mkfifo last
	wait_until 10 test -s parent
	kill -TSTP "$(<parent)"
	wait_until 10 grep -q '^State:.T' "/proc/$(<parent)/status"
	echo >never
	wait_until 10 grep -qx 100000 r/*/stdout
	kill -KILL "$(<parent)"
	wait_status 137
	echo >last
	wait_until 10 grep -q 'cleaned up' r/*/stderr
}

# bats test_tags=no-nats
@test "results: keep what a command prints after it is told to stop" {
	qpush q job
	run -0 qpop --results r q sh -c 'trap "echo stopped; exit 1" TERM
	    qctl cancel q 0 >/dev/null & cat never & wait'
	assert_file r/0/stdout stopped
}

@test "results: a clean-up spares a running job and locks nobody out" {
	qpush other a
	for clean_up in 'rm -r r/*' 'rm -r r' 'find r -type f -delete'; do
		qpush q job
		qpop --results r q sh -c "echo one; $clean_up; echo two"
		assert_eq "$(cat r/*/{stdout,status,message} | xargs)" \
		    'one two 0 job'
		run -73 qpop --results r other true
	done
	# This is what release 0.2.0 leaves after a clean-up.
	rm r/queue r/*/message
	run -1 qpop --results r q true
	mkdir -p photos/2024/may
	run -73 qpop --results photos q true
}

# bats test_tags=no-nats
@test "results: output that cannot be stored leaves the message in the queue" {
	qpush q job
	run -74 strace -f -o trace -P "$PWD/r/0/stdout" \
	    -e inject=write:error=ENOSPC qpop --results r q cat
	[ ! -e r/0/status ]
	assert_eq "$(qctl ls q | cut -f 2,4)" $'ready\t0'
}

# bats test_tags=nats
@test "nack -D: says when it has made a dead letter" {
	qctl create q tries=2
	qpush q job
	run -0 qctl nack -D 0 q "$(qpop -l 1m q | cut -f 1)"
	assert_eq "$stderr" ''
	run -0 qctl nack -D 0 q "$(qpop -W 30 -l 1m q | cut -f 1)"
	assert_match "$stderr" 'is now a dead letter'
}

@test "a signal for qpop's process group spares a job that is just starting" {
	! sanitized || skip 'a library that is loaded first'
	${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o late.so -x c - <<-'EOF'
		#include <unistd.h>
		#include <signal.h>
		#include <sys/syscall.h>
		int setpgid(pid_t pid, pid_t group) {
			if (pid == 0)
				syscall(SYS_kill, syscall(SYS_getpid), SIGTERM);
			return syscall(SYS_setpgid, pid, group);
		}
	EOF
	qpush q job
	LD_PRELOAD=$PWD/late.so run -0 qpop -a -r 1 -P 2 q cat
	assert_eq "$output" job
}
