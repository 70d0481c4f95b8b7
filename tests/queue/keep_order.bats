#!/usr/bin/env bats
# qpop -k: output in the order of the queue; see qpop-output(7).
# The tests with no-nats need the order, states or verbs of a directory.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

in_flight_is() { [ "$(qdepth -S in-flight q)" = "$1" ]; }

# bats test_tags=quick,nats
@test "-k: the first job ends last, and is printed first, byte for byte" {
	mkfifo gate
	head -c 300000 /dev/urandom >noise
	qpush q 'cat gate' 'cat noise' : 'printf a; printf "b\0" >/dev/stdout' \
	    'printf first >gate'
	qpop -k -P 2 q sh | cat >out
	{ printf first; cat noise; printf 'ab\0'; } | cmp - out
	run -1 qpop -k q sh
}

# bats test_tags=quick,nats
@test "-k: only the successful try is printed, and a dead letter is skipped" {
	qpush q 3 9 1 2
	run -123 qpop -k -x -P 3 -r 3 -B 10ms q sh -c '
	    echo "$1 in $Q_ATTEMPT"; [ "$1" = "$Q_ATTEMPT" ]' sh
	assert_eq "$output" $'3 in 3\n1 in 1\n2 in 2'
	assert_match "$stderr" '^qpop: message .: exit status 1 in try 3: dead'
	assert_eq "$(qctl dead ls q | cut -f 3)" 3
}

# bats test_tags=timed
@test "-k: a retry does not count for -n, and -T discards what was printed" {
	qpush q 'echo "try $Q_ATTEMPT"; [ $Q_ATTEMPT = 2 ] || exec tail -f /dev/null' \
	    'echo two' 'echo three'
	run -0 qpop -k -n 2 -B 0 -T 2s q sh
	assert_eq "$output" $'try 2\ntwo'
}

# mix_after FORMAT: one job prints this, and another prints before it goes on.
mix_after() {
	mkfifo first second
	qpush q "printf '$1'; cat first; echo c" 'cat second; echo b'
	spawn qpop -a -P 2 q sh
	wait_until 60 grep -aq a "$spawn_out"
	: >second
	wait_until 60 grep -aq b "$spawn_out"
	: >first
	wait_status 0
}

@test "without -k, mixed lines of grep -Z get no warning" {
	mix_after 'name\0text\n'
	assert_eq "$(cat "$spawn_err")" ''
}

@test "without -k, binary output that was mixed gets a warning" {
	mix_after 'a\0\3\n'
	assert_match "$(cat "$spawn_err")" 'may be corrupt; -k keeps'
	seq 20 | qpush q
	qpop -a -x -P 2 q printf '%s\0\3' >out 2>said
	assert_eq "$(cat said)" ''
}

# bats test_tags=quick
@test "-k: the batches of a pipe make a valid gzip file" {
	seq 30000 >log
	qpush <log | qpop -k -P 4 -b 4000 - gzip >log.gz
	zcat log.gz | cmp - log
}

# bats test_tags=no-nats
@test "-k: a batch is consecutive, and ends before a repeated key" {
	printf '%s\n' a:1 b:2 a:3 c:4 c:5 d:6 e:7 f:8 | qpush -K : q
	run -0 qpop -k -b 3 q xargs
	assert_eq "$output" $'1 2\n3 4\n5 6 7\n8'
}

# bats test_tags=no-nats
@test "-k: keys keep the queue's order, even where a consumer has looked ahead" {
	local form
	for form in '-k -P 4 -x q echo' '-k -P 2 -b 5 q cat' '-k -n 7 q'; do
		awk 'BEGIN { srand(1); for (i = 1; i <= 40; i++)
		    print int(rand() * 5) ":" i }' | qpush -K : q
		qpop -n 20 -l 1h q | cut -f 1 | xargs qctl nack q
		# shellcheck disable=SC2086
		while qpop $form; do :; done >out
		seq 40 | cmp - out
	done
}

# bats test_tags=no-nats
@test "-k passes delayed messages, and the keys of other consumers" {
	mkfifo gate
	qpush -k held q 1 2
	qpush -k late -D 1h q 3
	qpush -k late q 4
	qpush q 5 6
	spawn qpop -k -n 1 q cat gate
	wait_until 10 in_flight_is 1
	run -0 qpop -k -x -P 2 q echo
	assert_eq "$output" $'5\n6'
	echo >gate
	wait_status 0
}

# bats test_tags=quick,no-nats
@test "-k: a failed batch falls into single jobs, which keep their place" {
	seq 6 | qpush q
	run -123 qpop -k -P 2 -b 3 -r 2 -B 0 q sh -c 'w=$(xargs); echo "$w"
	    case $w in *2*) exit 1; esac'
	assert_eq "$output" $'1\n3\n4 5 6'
}

# bats test_tags=quick,no-nats
@test "-k: the good records of a failed batch run again, but not for ever" {
	seq 3 | qpush q
	run -123 qpop -k -b 3 -r 1 q sh -c 'xargs; [ $Q_COUNT = 2 ] && exit
	    printf "1 0\n3 0\n" >&3; exit 65'
	assert_eq "$output" '1 3'
	qpush q 4
	run -123 qpop -k -b 3 -r 2 -B 0 q sh -c 'echo 1 0 >&3; exit 1'
}

# bats test_tags=no-nats
@test "-k: a new qpop waits for the commands of a dead one, and no try counts" {
	mkfifo gate
	seq 6 | qpush q
	spawn qpop -k -r 1 -b 2 q sh -c 'trap "" TERM; : >begun; read _ <gate'
	wait_until 10 test -e begun
	kill -KILL "$spawned"
	wait_status 137
	spawn qpop -k -r 1 -b 2 -P 2 q xargs
	wait_until 10 grep -q 'waiting for message 0, which' "$spawn_err"
	echo >gate
	wait_status 0
	assert_file "$spawn_out" $'1 2\n3 4\n5 6'
}

# The qpop in directory $1 follows one that was killed while it started job 2.
follows_qpop_killed_before_exec() {
	preload gate <<'C'
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
int execve(const char *path, char *const argv[], char *const envp[])
{
	sigset_t all;

	if (argv[1] == NULL || strcmp(argv[1], "2") != 0)
		return syscall(SYS_execve, path, argv, envp);
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	mkdir("starting", 0700);
	open("gate", O_RDONLY);
	_exit(1);
}
C
	mkfifo gate
	seq 20 | qpush q
	spawn env LD_PRELOAD="$PWD/gate.so" qpop -k -P 2 -x q echo
	ln -s "$spawn_out" out
	wait_until 10 test -d starting
	kill -KILL "$spawned"
	wait_status 137
	spawn "$1/qpop" -k -P 2 -x q echo
	watch=$spawned wait_until 10 grep -q 'a dead consumer' "$spawn_err"
	: >gate
	wait_status 0
	assert_eq "$(cat out "$spawn_out" | uniq)" "$(seq 20)"
}

# bats test_tags=no-nats
@test "-k: no job is skipped after qpop was killed while it started one" {
	follows_qpop_killed_before_exec "$DSUTILS_BIN"
}

# bats test_tags=no-nats
@test "-k: 0.7.0 skips no job after qpop was killed while it started one" {
	local old
	old=$("$REPO/tests/support/release.sh" f2e134f8 qpop) ||
	    skip 'the sources have no history'
	follows_qpop_killed_before_exec "$old"
}

has_opened_queue_twice() { [ "$(grep -c q/control "/proc/$1/maps")" -eq 2 ]; }

# The qpop in directory $2 passes a long job of the qpop in directory $1.
passes_live_qpop() {
	rm -rf q gate begun
	mkfifo gate
	qpush q : ': >begun; read _ <gate'
	spawn "$1/qpop" -k -n 2 q sh
	wait_until 10 test -e begun
	# The sync thread opens the queue again after the first job.
	wait_until 10 has_opened_queue_twice "$spawned"
	qpush q next
	run -0 timeout 30 "$2/qpop" -k -n 1 -x q echo
	assert_eq "$output$stderr" next
	echo >gate
	wait_status 0
}

# bats test_tags=no-nats
@test "-k: a live qpop does not look dead, to this release or to 0.7.0" {
	local old
	passes_live_qpop "$DSUTILS_BIN" "$DSUTILS_BIN"
	old=$("$REPO/tests/support/release.sh" f2e134f8 qpop) ||
	    skip 'the sources have no history'
	passes_live_qpop "$DSUTILS_BIN" "$old"
	passes_live_qpop "$old" "$DSUTILS_BIN"
}

# bats test_tags=no-nats
@test "-k: failed tries outlast a reboot, and the interrupted one does not count" {
	qpush q x
	run -137 qpop -k -B 0 q sh -c '[ $Q_ATTEMPT = 3 ] && kill -9 $PPID; false'
	DSUTILS_BOOT_ID=next run -0 qpop -k q printenv Q_ATTEMPT
	assert_eq "$output" 3
	run -0 qctl verify q
}

# bats test_tags=no-nats
@test "-k: a released qpop takes over from a dead one, with the right tries" {
	local old
	old=$("$REPO/tests/support/release.sh" a312f990 qpop qctl) ||
	    skip 'the sources have no history'
	qpush -k key q a b
	run -137 qpop -k -B 0 q sh -c '[ $Q_ATTEMPT = 2 ] && kill -9 $PPID; false'
	run -0 "$old/qctl" repair q
	run -0 "$old/qpop" -a -W 30 q printenv Q_ATTEMPT
	assert_eq "$output" $'2\n1'
}

# bats test_tags=timed,no-nats
@test "-k: on a server, qpop's death counts no try" {
	with_nats || skip 'built without libnats'
	nats_path
	start_single
	qctl create "$url/q" ack-wait=1s
	qpush "$url/q" x
	run -137 qpop -k "$url/q" sh -c 'kill -9 $PPID'
	run -0 qpop -k -W 30 -r 1 "$url/q" printenv Q_ATTEMPT
	assert_eq "$output" 1
}

# bats test_tags=nats
@test "-k: after a signal nothing follows a missing job, and its tries stay" {
	qpush q 1 2 3
	run -143 qpop -k -x -B 1h q sh -c 'echo "$1"
	    case $1 in 2) exit 1 ;; 3) kill $PPID ;; esac' sh
	assert_eq "$output" 1
	run -0 qpop -k -x q sh -c 'echo "$1 in $Q_ATTEMPT"' sh
	assert_eq "$(sort <<<"$output")" $'2 in 2\n3 in 1'
}

# bats test_tags=quick
@test "-k: a message stays until its output is written" {
	qpush q 100000 100000
	run -74 sh -c 'qpop -k -P 2 -x q seq >/dev/full'
	qpop -k -P 2 -x q seq | head -n 1
	TMPDIR=missing run -73 qpop -k -x q seq
	assert_match "$stderr" 'missing: cannot keep the output of a job'
	run -0 qpop -k q printenv Q_ATTEMPT
	assert_eq "$output" $'1\n1'
}

@test "-k: a second signal ends the wait for a reader that does not read" {
	mkfifo out
	exec 8<>out
	qpush q 100000
	spawn sh -c 'exec qpop -k -x q seq >out'
	read -r _ <&8
	signal_ends() { ! kill "$spawned" || dead "$spawned"; }
	wait_until 10 signal_ends
	wait_status 143
	depth_is q 1
}

# bats test_tags=quick,no-nats
@test "-k: qctl cancel ends a job that runs, waits for a retry, or is done" {
	qpush q 'exec tail -f /dev/null' false 'echo 2' 'echo 3; : >done'
	spawn qpop -k -P 2 -B 1h q sh
	wait_until 10 test -e 'done'
	qctl cancel q 2
	qctl cancel q 1 0
	wait_status 0
	assert_file "$spawn_out" 3
}

# bats test_tags=no-nats
@test "-k: a retry obeys the queue's rate" {
	qctl create q rate=5/s
	qpush q x
	local began
	began=$(now_us)
	run -123 qpop -k -r 3 -B 0 q false
	[ $(($(now_us) - began)) -ge 400000 ]
}

# bats test_tags=no-nats
@test "-k: the backlog is limited, but the first job can still be retried" {
	mkfifo gate
	seq 1010 | qpush q
	spawn qpop -k -x -P 2 -B 0 q sh -c 'echo "$1"; echo >>ran
	    [ "$1.$Q_ATTEMPT" != 1.1 ] || read _ <gate' sh
	wait_until 60 lines_in 1001 ran
	nap_ms 200
	in_flight_is 1001
	: >gate
	wait_status 0
	seq 1010 | cmp - "$spawn_out"
}

@test "-k: a long output waits on disk, not in memory" {
	! sanitized || skip 'the sanitizer needs memory of its own'
	qpush q 'head -c 50M /dev/zero; grep VmHWM /proc/$PPID/status >peak'
	assert_eq "$(qpop -k q sh | wc -c)" $((50 << 20))
	[ "$(tr -dc 0-9 <peak)" -lt 32768 ]
}

# bats test_tags=no-nats
@test "-k: the lines of large batches need little more memory than their bytes" {
	! sanitized || skip 'the sanitizer needs memory of its own'
	mkfifo gate
	seq 120000 | qpush q
	qpop -k -P 6 -b 20000 q sh -c 'read first; case $first in
	    1) read _ <gate; grep VmHWM /proc/$PPID/status ;;
	    100001) echo >gate; esac' >peak
	[ "$(tr -dc 0-9 <peak)" -lt 32768 ]
}

# bats test_tags=no-nats
@test "-k: a large batch that is done runs again without a cancelled message" {
	mkfifo gate
	seq 0 599 | qpush q
	spawn qpop -k -P 2 -x -b 200 q sh -c 'printf "%s\n" "$@"; : >"ran.$1.$#"
	    [ "$1" != 0 ] || read _ <gate' sh
	wait_until 20 test -e ran.400.200
	qctl cancel q 250
	wait_until 20 test -e ran.200.199
	echo >gate
	wait_status 0
	seq 0 599 | grep -vx 250 | cmp - "$spawn_out"
}

# bats test_tags=no-nats
@test "-k: a new qpop waits for the large batches of a dead one" {
	mkfifo gate
	seq 0 599 | qpush q
	spawn qpop -k -r 1 -x -b 200 q sh -c '[ "$1" = 0 ] && exit
	    trap "" TERM; : >begun; read _ <gate' sh
	wait_until 20 test -e begun
	kill -KILL "$spawned"
	wait_status 137
	spawn qpop -k -r 1 -b 200 q cat
	wait_until 20 grep -q 'waiting for message 200, which' "$spawn_err"
	echo >gate
	wait_status 0
	seq 200 599 | cmp - "$spawn_out"
}

# bats test_tags=no-nats,slow
@test "-k: while 1 GiB of output waits, only the first job may start" {
	[ "$(df --output=avail -B 1G . | tail -n 1)" -gt 2 ] ||
	    skip 'the disk has little room'
	mkfifo gate
	qpush q 'echo first >>ran; [ $Q_ATTEMPT = 2 ] || read _ <gate' \
	    'head -c 1G /dev/zero; echo $$ >pid' 'echo third >>ran'
	TMPDIR=$PWD spawn sh -c 'exec qpop -k -P 2 -B 0 q sh >/dev/null'
	wait_until 300 test -s pid
	wait_until 20 test ! -e "/proc/$(cat pid)"
	nap_ms 200
	in_flight_is 2
	: >gate
	wait_status 0
	assert_file ran $'first\nfirst\nthird'
}

@test "-k refuses what cannot keep the order, with the reason" {
	local option
	for option in --worker --first=u --results=r -m; do
		run -64 qpop -k "$option" q cat
		assert_match "$stderr" "^qpop: -k excludes ${option%=*}, because"
	done
	run -64 qpop -k -l 1s q
}
