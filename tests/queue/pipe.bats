#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# "qpush | qpop" without the name of a queue.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

setup() {
	setup_test
	mkdir tmp
	export TMPDIR=$PWD/tmp
}

# Run a pipeline, and keep the statuses of its commands in the file "statuses".
pipeline() {
	env --default-signal bash -c "$1"'; echo "${PIPESTATUS[*]}" >statuses'
}

# Start both programs as $qpush and $qpop, the latter with these arguments.
# Descriptor 8 is the input.
start_both() {
	mkfifo in between
	spawn env --default-signal sh -c 'exec qpush >between <in'
	qpush=$spawned qpush_err=$spawn_err
	spawn env --default-signal sh -c 'exec qpop "$@" <between' sh "$@"
	qpop=$spawned
	exec 8>in
	wait_until 10 depth_is 0
}

depth_is() { [ "$(qdepth tmp/qpipe.* 2>/dev/null)" = "$1" ]; }

assert_removed() { assert_eq "$(ls -A tmp)" '' 'TMPDIR'; }

# Run the command that the last report gives after these words.
follow_advice() { eval "$(sed -n "s/^[a-z]*: to $1: //p" <<<"$stderr")"; }

# bats test_tags=quick
@test "pipe: all messages arrive in order, and the queue is removed" {
	seq 50000 >want
	DSQUEUE_AT=nats://127.0.0.1:1/ run -0 pipeline 'qpush <want | qpop >got'
	assert_file statuses '0 0'
	assert_eq "$stderr" ''
	cmp want got
	assert_removed
}

@test "pipe: empty input is a success" {
	run -0 pipeline 'qpush </dev/null | qpop - false'
	assert_file statuses '0 0'
	assert_eq "$output$stderr" ''
	assert_removed
}

@test "pipe: a message arrives while the input is still open" {
	start_both
	echo early >&8
	wait_until 10 grep -qx early "$spawn_out"
	exec 8>&-
	wait_status 0 "$qpop"
	wait_status 0 "$qpush"
}

# bats test_tags=quick
@test "pipe: retries are awaited, and keep the order of a key" {
	run -0 pipeline 'seq 3 | qpush -k a | qpop -P 3 -B 20ms -x - \
	    sh -c "[ \$Q_ATTEMPT = 2 ] && echo \$1" sh'
	assert_file statuses '0 0 0'
	assert_eq "$output" "$(seq 3)"
	assert_removed
}

@test "pipe: a command can add messages to the queue" {
	run -0 pipeline 'echo 1 | qpush | qpop -x - \
	    sh -c "echo \$1; [ \$1 = 3 ] || qpush \$Q_QUEUE \$((\$1 + 1))" sh'
	assert_eq "$output" "$(seq 3)"
	assert_removed
}

# bats test_tags=quick
@test "pipe: dead letters keep the queue, and the printed commands work" {
	export TMPDIR="$PWD/tmp/it's here"
	mkdir "$TMPDIR"
	touch 1 3
	run -0 pipeline 'seq 3 | qpush | qpop -r 1 -x - sh -c "ls \$1" sh'
	assert_file statuses '0 0 123'
	assert_match "$stderr" 'is kept: 0 waiting, 1 dead, [0-9.k]+ bytes'
	touch 2
	follow_advice 'list dead letters' | grep tries
	follow_advice 'put them back'
	assert_eq "$(follow_advice resume)" 2
	follow_advice remove
	rmdir "$TMPDIR"
}

# bats test_tags=quick
@test "pipe: after bad input qpop delivers what is stored, and fails too" {
	run -0 pipeline 'printf "a 1\nb\nc 3\n" | qpush -F 2 | qpop'
	assert_file statuses '0 65 65'
	assert_eq "$output" 'a 1'
	assert_match "$stderr" 'the input was cut short'
	assert_removed
}

# bats test_tags=quick
@test "pipe: after kill -9 of qpush, qpop finishes the rest and fails" {
	mkfifo gate
	start_both -x - sh -c '[ "$1" != 1 ] || cat gate; echo "$1"' sh
	seq 3 >&8
	wait_until 10 depth_is 3
	kill -KILL "$qpush"
	wait_status 137 "$qpush"
	: >gate
	wait_status 74 "$qpop"
	assert_file "$spawn_out" "$(seq 3)"
	grep 'cut short' "$spawn_err"
	assert_removed
}

@test "pipe: qpush notices the end of qpop while it waits for input" {
	start_both -n 1
	seq 3 >&8
	wait_status 0 "$qpop"
	wait_status 141 "$qpush"
	assert_match "$(<"$qpush_err")" 'is kept: 2 waiting.*qpush: stored 3$'
	assert_eq "$(qpop -a tmp/qpipe.*)" "$(seq 2 3)"
}

@test "pipe: after kill -9 of qpop, qpush stores its input beyond the bound" {
	start_both
	qctl set tmp/qpipe.* paused=yes max-bytes=4k
	seq 900 >&8
	wait_until 10 grep -q 'waiting for room' "$qpush_err"
	kill -KILL "$qpop"
	wait_status 141 "$qpush"
	assert_eq "$(tail -n 1 "$qpush_err")" 'qpush: stored 900'
	depth_is 900
}

@test "pipe: an interrupt keeps the queue and reports it once" {
	start_both
	# Once qpop has printed a message, it handles signals.
	echo first >&8
	wait_until 10 grep -qx first "$spawn_out"
	wait_until 10 depth_is 0
	qctl set tmp/qpipe.* paused=yes
	seq 3 >&8
	wait_until 10 depth_is 3
	kill -INT "$qpush" "$qpop"
	wait_status 130 "$qpush"
	wait_status 130 "$qpop"
	assert_eq "$(cat "$qpush_err" "$spawn_err" | grep -c 'kept: 3 wait')" 1
}

@test "pipe: a reader that leaves ends the pipe, and the rest is kept" {
	run -0 pipeline 'seq 100000 | qpush -A | qpop | head -n 1'
	assert_match "$(<statuses)" ' 141 0$'
	assert_eq "$(follow_advice resume | tail -n 1)" 100000
}

@test "pipe: dead letters that fill the bound end the pipe" {
	start_both -q - sh -c 'exit 65'
	qctl set tmp/qpipe.* max-bytes=2k
	seq -f %0499.0f 8 >&8
	wait_status 75 "$qpush"
	wait_status 123 "$qpop"
	assert_match "$(<"$qpush_err")" 'dead letters fill the queue.*stored 8$'
	grep 'kept: 0 waiting, 8 dead' "$spawn_err"
}

# bats test_tags=slow
@test "pipe: more data than the disk holds passes through half of the disk" {
	unshare -rm true || skip 'needs a mount namespace'
	seq -f %0999.0f 100000 >want
	run -0 unshare -rm bash -o pipefail -ec '
	    mount -t tmpfs -o size=64M none tmp
	    echo | qpush | qpop - sh -c "qctl info \$Q_QUEUE"
	    qpush <want | qpop | cmp - want'
	assert_match "$output" 'max-bytes.(32M|33554432)'
}

@test "pipe: alone, each program prints the usage and reads nothing" {
	seq 3 >input
	run -0 pipeline '{ qpush >out; echo $?; cat; } <input'
	assert_eq "$output" $'64\n1\n2\n3'
	assert_match "$stderr" '^usage: .*not a pipe to qpop$'
	run -0 pipeline '{ qpush | cat; echo "${PIPESTATUS[0]}"; cat; } <input'
	assert_eq "$output" $'64\n1\n2\n3'
	assert_match "$stderr" '^usage: .*no qpop has joined'
	run -64 qpop <input
	assert_match "$stderr" '^usage: .*not a pipe from qpush$'
	run -0 pipeline 'seq 3 | { qpop; echo $?; cat; }'
	assert_eq "$output" $'64\n1\n2\n3'
	assert_removed
}

# bats test_tags=slow
@test "pipe: a program that a busy machine starts late is awaited" {
	local form python pids=() n=0
	# Until its child has opened the gate, this wrapper is in state D, like a
	# program that is being loaded from a busy disk.
	cat >late.py <<-'END'
		import os, sys
		opening = (os.POSIX_SPAWN_OPEN, 9, "gate", os.O_RDONLY, 0)
		os.posix_spawnp("true", ["true"], {}, file_actions=[opening])
		os.execvp(sys.argv[1], sys.argv[1:])
	END
	python=$(python3 -c 'import sys; print(sys.executable)')
	mkfifo gate
	for form in '$late qpush | qpop' 'qpush | $late qpop' \
	    '$late qpush q | qpop -a q'; do
		n=$((n + 1))
		late="$python -S late.py" spawn sh -c "seq 3 | $form >got.$n"
		pids+=("$spawned")
	done
	nap_ms 4000
	exec 8<>gate
	for n in 1 2 3; do
		wait_status 0 "${pids[n - 1]}"
		assert_file "got.$n" "$(seq 3)"
	done
}

# bats test_tags=timed
@test "pipe: qpop awaits a qpush that job control holds back" {
	local form
	# bash releases the first command only after it has forked the last one.
	# This trap delays that fork, as a busy machine can.
	local slow_shell='set -m
	    delay() { [ "$BASH_COMMAND" != cat ] || read -t 0.3 <>silent; }
	    trap delay DEBUG'
	mkfifo silent
	seq 3 >input
	for form in 'qpush <input | qpop -a -' 'qpush q <input | qpop -a q'; do
		run -0 pipeline "$slow_shell; $form | cat"
		assert_eq "$output" "$(seq 3)"
		assert_file statuses '0 0 0'
	done
}

@test "pipe: qpop does not await a sleeping job that only looks held back" {
	qpush q stored
	mkfifo finished
	# The first command leads its group, and holds both ends of the pipe.
	spawn bash -c 'set -m
	    { read <finished; } 5</dev/stdout | { qpop -a q; echo >finished; }'
	wait_status 0
	assert_file "$spawn_out" stored
}

@test "pipe: a name on one side only gets a message with both forms" {
	run -0 pipeline 'qpush q a | qpop'
	assert_file statuses '0 64'
	assert_match "$stderr" 'qpush jobs \| qpop -a jobs.*qpush \| qpop'
}

@test "pipe: options that need a name are refused" {
	for words in '-l 1' '-g main' '-p 1/2' '-g main - cat'; do
		run -0 pipeline "qpush <<<a 2>/dev/null | qpop $words"
		assert_file statuses '64 64'
		assert_match "$stderr" "${words%% *} needs a queue with a name"
	done
	run -0 pipeline 'qpush --print-seq <<<a | qpop'
	assert_file statuses '64 64'
	assert_removed
}

@test "pipe: without a qpush, - is still the name of a directory" {
	run -0 pipeline ': | qpop - cat'
	assert_file statuses '0 66'
	assert_match "$stderr" 'no qpush has joined'
	qpush - a b
	run -0 pipeline ': | qpop -g main - cat'
	assert_eq "$output$stderr" a
}

@test "pipe: an unusable TMPDIR fails both programs" {
	run -0 pipeline 'TMPDIR=missing qpush </dev/null 2>said | qpop'
	assert_file statuses '73 73'
	assert_match "$(<said)" 'set TMPDIR.*stored 0$'
}

# bats test_tags=quick
@test "pipe: programs of different users refuse each other" {
	need_nobody
	export -f as_nobody
	run -0 pipeline 'qpush <<<a | as_nobody qpop'
	assert_file statuses '77 77'
	assert_removed
}

# bats test_tags=quick
@test "pipe: the resumed queue waits for retries, and takes new messages" {
	cat >job <<-'END'
		[ "$1" != 1 ] || ! mkdir stopped 2>/dev/null || exit 255
		[ "$1$Q_ATTEMPT" != 21 ] || exit 1
		[ "$1" != 2 ] || qpush "$Q_QUEUE" 3
		echo "$1"
	END
	run -0 pipeline 'seq 2 | qpush -A | qpop -B 100ms -x - sh job'
	follow_advice resume >got 2>&1
	assert_eq "$(sort got)" "$(seq 3)"
}

@test "pipe: the resumed queue fails if some input was never read" {
	start_both -n 2
	seq 3 >&8
	wait_status 141 "$qpush"
	run -74 sh -c "$(sed -n 's/^qpush: to resume: //p' "$qpush_err")"
	assert_eq "$output" 3
	assert_match "$stderr" 'the input was cut short'
	run -64 qpop --kept=some tmp/qpipe.*
	run -0 pipeline 'qpush </dev/null | qpop --kept=whole'
	assert_file statuses '64 64'
}

@test "pipe: a waiting qpush wins over a queue with the name -" {
	qpush - old
	for words in '-x - echo' -; do
		run -0 pipeline "seq 2 | qpush | qpop $words"
		assert_eq "$output$stderr" "$(seq 2)"
	done
	run -0 pipeline 'qpush - new | qpop -a -x - echo'
	assert_eq "$output$stderr" $'old\nnew'
}

@test "pipe: used results are refused before any input is read" {
	seq 3 >input
	line='{ qpush; cat >unread; } <input | qpop --results out -x - echo'
	run -0 pipeline "$line"
	run -0 pipeline "$line"
	assert_file statuses '0 73'
	cmp input unread
	assert_removed
}

@test "pipe: after a mistake of qpop, qpush adds one line" {
	for words in '-x echo' '-Z' '-g main - cat'; do
		run -0 pipeline "qpush <<<a 2>said | qpop $words"
		assert_file statuses '64 64'
		assert_eq "$(wc -l <said)" 1
	done
}

@test "pipe: over a socket, each program says what to type" {
	for program in qpush qpop 'qpop - cat'; do
		run ! perl -MSocket -e '
		    socketpair(A, B, AF_UNIX, SOCK_STREAM, 0);
		    open(STDIN, "<&A");
		    open(STDOUT, ">&B");
		    exec @ARGV' "$program"
		assert_match "$stderr" 'is a socket.*type: bash -c'
	done
}

# bats test_tags=slow
@test "pipe: across network namespaces, the advised form works" {
	unshare -rn true || skip 'needs a network namespace'
	run -0 pipeline 'qpush <<<a | unshare -rn qpop'
	assert_match "$stderr" 'Across network namespaces'
	# qpop -a finds the message only if qpush comes first; cat sees to that.
	run -0 pipeline 'qpush q <<<a | { cat; unshare -rn qpop -a q; }'
	assert_eq "$output" a
	run -0 pipeline '{ qpush q <<<b; qctl close q; } | unshare -rn qpop -f q'
	assert_eq "$output" b
}

@test "pipe: each file of the queue is synced once, after its last change" {
	traced -y -o trace -e fsync,fdatasync,pwrite64,renameat,renameat2 \
	    qpush <<<message | qpop
	assert_eq "$(grep -c 'sync(' trace)" 7
	for name in /queue /log '/log/0+' /journal '/journal/0+' ''; do
		assert_match "$(grep -E "/qpipe\.\w+$name>" trace | tail -n 1)" \
		    '^f(data)?sync' "the last call for $name"
	done
	grep 'fsync(.*/tmp>' trace
}

@test "pipe: qpop removes the queue while the kernel frees its inotify watch" {
	wait_until 10 grep -qs inotify_add_watch trace | qpush |
	    traced -y -o trace -e inotify_add_watch,inotify_rm_watch,close qpop
	assert_removed
	assert_match "$(grep inotify trace | tail -n 1)" '^inotify_rm_watch.* = 0'
}
