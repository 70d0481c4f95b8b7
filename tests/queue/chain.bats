#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# "qpop a | qpush b": a message leaves a only when b has its output.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/queue

setup() {
	setup_test
	export TMPDIR=$PWD
	echo 'while read -r m; do echo "$m"; echo 0 >&3; done' >worker
}

# Each of these prints the messages of the queue a as lines, in their order.
forms=('a' '-x a echo' '--worker a sh worker' '-k -P 3 -x a echo')

# Run a pipeline, and keep the statuses of its commands in the file "statuses".
pipeline() {
	timeout 120 env --default-signal bash -c \
	    "$1"'; echo "${PIPESTATUS[*]}" >statuses'
}

# Start "qpop $1 | qpush $2" as $qpop and $qpush.  qpop waits only two seconds
# for a reader that has no descriptor yet, so it starts when that is open.
start_chain() {
	rm -f between opened
	mkfifo between opened
	spawn env --default-signal sh -c \
	    "exec <between; : >opened; exec qpush $2"
	qpush=$spawned qpush_err=$spawn_err
	spawn env --default-signal sh -c \
	    "exec >between; : <opened; exec qpop $1"
	qpop=$spawned
}

depth_is() { [ "$(qdepth "$1" 2>/dev/null)" = "$2" ]; }

# Empty the queue, and compare its messages with the lines.
assert_drains() { assert_eq "$(qpop -a "$1" | sort -n)" "$2" "queue $1"; }

# Fill a with 20 lines.  The sixth is message $bad, and lacks a second field.
push_bad_sixth() {
	seq 20 | sed '6!s/$/ k/' >input
	bad=$(qpush --print-seq a <input | sed -n 6p)
}

# bats test_tags=nats
@test "chain: every message moves once" {
	for form in "${forms[@]}" '-P 3 -b 7 a cat'; do
		seq 40 | qpush a
		seq -f '%g k' 41 44 | qpush -F 2 a
		run -0 pipeline "qpop -a $form | qpush b"
		assert_eq "$(<statuses) $stderr$(qdepth a)" '0 0 0'
		assert_drains b "$(seq 40; seq -f '%g k' 41 44)"
	done
}

# bats test_tags=quick,nats
@test "chain: a bad line is named, and stays with all later messages" {
	for form in "${forms[@]}"; do
		push_bad_sixth
		run -0 pipeline "qpop -a $form | qpush -F 2 b"
		assert_file statuses '74 65'
		assert_match "$stderr" "a: qpush stopped at message $bad,"
		assert_drains b "$(head -n 5 input)"
		run -0 qpop -a a sh -c 'echo "$(cat) $Q_ATTEMPT"'
		assert_eq "$(sort -n <<<"$output")" "$(sed '1,5d; s/$/ 1/' input)"
	done
}

# bats test_tags=quick
@test "chain: the first message of a batch is not blamed for a later one" {
	push_bad_sixth
	run -0 pipeline 'qpop -a -b 20 a cat | qpush -F 2 b'
	assert_match "$stderr" 'or a later one of its batch'
	assert_drains a "$(<input)"
}

# A job that outlives qpush may have had more to print, so it returns.
@test "chain: after a bad line, only the parallel jobs still running repeat" {
	push_bad_sixth
	run -0 pipeline 'qpop -a -P 4 -x a echo | qpush -F 2 b'
	assert_match "$stderr" "stopped at message $bad,"
	{ qpop -a a; qpop -a b || :; } | sort -n >all
	uniq all | cmp - input
	[ "$(uniq -d all | wc -l)" -le 4 ]
}

# bats test_tags=quick,no-nats
@test "chain: a bad line splits a long stream exactly" {
	seq 200000 | sed '123456!s/$/ k/' | tee input | qpush a
	run -0 pipeline 'qpop -a a | { qpush -F 2 b; cat >/dev/null; }'
	assert_match "$stderr" 'stopped at message 123455,'
	{ qpop -a b; qpop -a a; } | cmp - input
}

# bats test_tags=quick,nats
@test "chain: a qpush that stores nothing takes nothing away" {
	seq 5 | qpush a
	qctl create b
	qctl close b
	for form in "${forms[@]}"; do
		for push in 'qpush b' 'timeout 60 qpush /dev/null/q' 'qpush -Z'; do
			run -0 pipeline "qpop -a $form | $push"
			assert_match "$(<statuses)" '^(74|141) '
			depth_is a 5
		done
	done
}

# bats test_tags=quick,no-nats
@test "chain: a failed sync of qpush is no confirmation" {
	seq 5 | qpush a
	qpush b first
	run -0 pipeline 'qpop -a a | DSUTILS_FAULT=sync:1+:EIO qpush b'
	assert_file statuses '74 74'
	depth_is a 5
}

# bats test_tags=quick,nats
@test "chain: of a batch that fits in part, that part is acknowledged" {
	qctl create b max-messages=10
	seq 25 | qpush a
	run -0 pipeline 'qpop -a a | qpush -W 0 b'
	assert_file statuses '74 75'
	assert_drains a "$(seq 11 25)"
}

@test "chain: a full queue is awaited, and kill -9 of qpush loses nothing" {
	qctl create b max-messages=3
	seq 50 | qpush a
	start_chain '-a -x a echo' b
	wait_until 10 grep -q 'waiting for room' "$qpush_err"
	wait_until 10 grep -q 'a: waiting until qpush has stored' "$spawn_err"
	kill -KILL "$qpush"
	wait_status 74 "$qpop"
	assert_match "$(<"$spawn_err")" 'qpop: a: qpush has not confirmed mes'
	assert_drains a "$(seq 4 50)"
}

@test "chain: after a qpush that confirmed everything, SIGPIPE ends qpop" {
	for form in "${forms[@]}"; do
		qpush a 1
		start_chain "-f $form" b
		wait_until 10 depth_is a 0
		kill -KILL "$qpush"
		wait_status 137 "$qpush"
		qpush a 2
		wait_status 141 "$qpop"
		assert_eq "$(qpop a sh -c 'echo "$(cat) $Q_ATTEMPT"')" '2 1'
		assert_drains b 1
	done
}

# bats test_tags=quick
@test "chain: a bad line in unfinished output is named, and no worker blamed" {
	echo 'read -r m; exec seq 2000000' >long
	seq 3 | qpush a
	for options in '' -k --worker '--worker -P 3'; do
		run -0 pipeline "qpop -a $options a sh long | qpush -F 2 b"
		assert_file statuses '74 65'
		assert_match "$stderr" 'a: qpush stopped at message'
		[[ $stderr != *launcher* && $stderr != *'no more messages'* ]]
		depth_is a 3
	done
}

@test "chain: SIGTERM ends a qpop whose qpush has no room" {
	qctl create b max-messages=3
	for form in 'a' '-b 5 a cat'; do
		seq 5 | qpush a
		start_chain "-f $form" b
		wait_until 10 depth_is b 3
		kill -TERM "$qpop"
		wait_status 0 "$qpop"
		stop "$qpush"
		assert_eq "$({ qpop -a a; qpop -a b; } | sort -u)" "$(seq 5)"
	done
}

# bats test_tags=timed
@test "chain: qpop waits for a qpush that is still opening their FIFO" {
	seq 5 | qpush a
	qctl create b
	qctl close b
	mkfifo between
	# This lets qpop open the FIFO while a short computation, which stands for
	# the wait for a processor, holds up qpush.
	spawn sh -c 'exec tail -f /dev/null <between'
	cat >script <<-'EOF'
		{
			i=0
			while [ $i -lt 10000 ]; do i=$((i + 1)); done
			exec qpush b <>between
		} &
		qpop -a a >between
		wait
	EOF
	timeout 120 sh script
	assert_drains a "$(seq 5)"
}

@test "chain: confirmed bytes that are never stored are saved in a file" {
	loses_nothing() {	# options of qpop, of qpush
		qpush a <input
		run -0 pipeline "qpop -a $1 | qpush $2 b"
		assert_match "$stderr" "saved in $PWD/qpush-saved"
		{ cat qpush-saved.*; qpop -a a; } | grep -ao '<[0-9]*>' |
		    cmp - <(grep -o '<[0-9]*>' input)
		rm qpush-saved.*
	}
	{ echo item,customer; seq -f '<%g>,ann' 20; } >input
	loses_nothing a '-F custmer'
	loses_nothing '-x a echo' '-F custmer'
	{ echo item,customer; echo '"chair,bob'; seq -f '<%g>,ann' 500; } >input
	loses_nothing a '-F customer'
	seq -f '{"id":"<%g>"}' 20 >input
	loses_nothing 'a cat' '-F .id'
	loses_nothing '-0 a' '-F .id'
	{ seq -f '<%g>,ann' 5; echo item,customer; } >input
	loses_nothing a '-F customer'
	qctl close b
	loses_nothing 'a cat' ''
}

@test "chain: a signal saves the unfinished record, and success leaves no file" {
	qpush a 1 2
	qpop -a a cat | qpush b
	assert_drains b 12
	qpush a 3 $'4\n5' 6
	start_chain '-f a cat' b
	wait_until 10 depth_is a 0
	kill -TERM "$qpush"
	wait_status 143 "$qpush"
	assert_drains b 34
	assert_eq "$(cat qpush-saved.*)" 56
}

# bats test_tags=quick
@test "chain: a job that ignores its broken pipe has not delivered" {
	printf '%s\n' 'trap "" PIPE' 'cat; echo; exit 0' >careless
	sed -i '1i trap "" PIPE' worker
	for form in 'a sh careless' '-P 3 a sh careless' '--worker a sh worker'; do
		qpush a 1
		start_chain "-f $form" b
		wait_until 10 depth_is a 0
		kill -KILL "$qpush"
		wait_status 137 "$qpush"
		qpush a 2 3 4
		wait_until 10 dead "$qpop"
		assert_drains a "$(seq 2 4)"
		assert_drains b 1
	done
}

# bats test_tags=quick
@test "chain: the bytes of other writers confirm nothing" {
	push_bad_sixth
	seq -f '%g c' 9 | qpush c
	run -0 pipeline '{ seq -f "%g x" 500; qpop -a c; qpop -a a; } |
	    qpush -F 2 b'
	assert_eq "$(qdepth a) $(qdepth b) $(qdepth c)" '15 514 0'
	run -0 pipeline '{ qpop -a a & qpop -a -b 9 b cat; wait; } | qpush c'
	assert_eq "$(qdepth a) $(qdepth b) $(qdepth c)" '0 0 529'
}

# bats test_tags=no-nats
@test "chain: queues without names, and a copy of a directory, confirm" {
	push_bad_sixth
	run -0 pipeline 'qpush -A <input | qpop | qpush -F 2 | qpop'
	assert_eq "$output" "$(head -n 5 input)"
	assert_drains qpipe.* "$(tail -n +6 input)"
	cp -a a copy
	run -0 pipeline 'qpop -a a | qpush -F 2 copy'
	depth_is a 15
}

@test "chain: a qpush that starts late confirms from then on" {
	mkfifo gate
	qpush a 'first k'
	spawn pipeline 'qpop -f a | { cat gate; qpush -F 2 b; }'
	wait_until 10 depth_is a 0
	: >gate
	wait_until 10 depth_is b 1
	nap_ms 60	# qpop looks for a qpush every 50 ms.
	qpush a bad
	wait_status 0
	assert_drains a bad
}

# bats test_tags=quick,no-nats
@test "chain: the fragment of a killed qpop is not stored" {
	qpush a whole cut
	run -0 pipeline 'qpop -a -x a sh -c "printf \$0
	    if [ \$0 = cut ]; then kill -9 \$PPID; else echo; fi" | qpush b'
	assert_match "$stderr" 'qpop ended in the middle of a record'
	assert_drains b whole
	assert_eq "$(qpop -a a | tail -n 1)" cut
}

# bats test_tags=quick,no-nats
@test "chain: lines that cannot be confirmed work as they did" {
	while IFS='#' read -r line want; do
		seq 3 | qpush a
		run -0 pipeline "exec </dev/null; $line"
		assert_eq "$(<statuses) $stderr$(qdepth a)" '0 0 0' "$line"
		assert_eq "$(qpop -a b | xargs)" "$want" "$line"
	done <<-'END'
		qpop -a a | while read -r m; do qpush b "$m"; done#1 2 3
		qpop -a a | { read -r m; qpush b; }#2 3
		qpop -a a | qpush -A b#1 2 3
		qpop -a a | qpush -w b#1 2 3
		qpop -a a | qpush -0 b#1 2 3
		qpop -a -w a | qpush b#123
		qpop -a a cat | qpush b#123
		qpop -a a true | qpush b#
		{ qpop -a a; printf 4; } | qpush b#1 2 3 4
	END
}

@test "chain: -m and -l do not wait for qpush" {
	qctl create b max-messages=1
	seq 6 | qpush a
	for option in -m '-l 1h'; do
		start_chain "-n 3 $option a" b
		wait_status 0 "$qpop"
		stop "$qpush"
	done
	depth_is a 3
}

# bats test_tags=timed,nats
@test "chain: a full queue can be fed back into itself" {
	qctl create q max-messages=5
	seq 5 | qpush -I 1 q
	for form in 'q' 'q cat'; do
		run -0 pipeline "qpop -n 5 -J $form | qpush -J q"
		assert_eq "$(<statuses) $stderr$(qdepth q)" '0 0 5'
	done
}

# bats test_tags=nats
@test "chain: full queues in a ring pass their messages on, with a warning" {
	for queue in a b c; do
		qctl create $queue max-messages=4
		seq -f "%g$queue" 4 | qpush $queue
	done
	run -0 pipeline 'qpop -a a | qpush b & qpop -a b | qpush a; wait'
	assert_match "$stderr" 'full queues wait for each other'
	run -0 pipeline 'qpop -n 4 a | qpush b & qpop -n 4 b | qpush c &
	    qpop -n 4 -x c echo | qpush a; wait'
	assert_match "$stderr" 'full queues wait for each other'
	assert_drains a "$(seq -f %gc 4)"
	assert_drains b "$(seq -f %gb 4)"
	assert_drains c "$(seq -f %ga 4)"
}

# bats test_tags=quick,nats
@test "chain: a message that circles back while it is in flight survives" {
	mkfifo gate
	qpush -i id a message
	start_chain '-J a cat - gate' '-J b'
	wait_until 10 depth_is b 1
	run -0 pipeline 'qpop -J b | qpush -J a'
	: >gate
	wait_status 0 "$qpop"
	assert_drains a message
}

# bats test_tags=nats
@test "chain: a message that circles back with a new time survives" {
	mkfifo gate
	for change in 'del(.ts)' '.ts = "2022-01-01T00:00:00Z"'; do
		id=$((++ids))
		echo "jq -c '$change'; cat gate" >stage
		qpush -J a '{"payload":"m","id":"'$id'","ts":"2021-01-01T00:00:00Z"}'
		start_chain '-J a sh stage' '-J b'
		wait_until 10 depth_is b 1
		run -0 pipeline 'qpop -J b | qpush -J a'
		: >gate
		wait_status 0 "$qpop"
		assert_drains a m
	done
}

# bats test_tags=nats
@test "chain: a message that circles back through qpush -I survives" {
	mkfifo gate
	qpush -J a '{"payload":"id\n","id":"id","ts":"2021-01-01T00:00:00Z"}'
	start_chain 'a cat - gate' '-I 1 b'
	wait_until 10 depth_is b 1
	run -0 pipeline 'qpop -J b | qpush -J a'
	: >gate
	wait_status 0 "$qpop"
	assert_drains a id
}

# bats test_tags=nats
@test "chain: a message with a new time survives a qpush that starts late" {
	mkfifo gate start
	echo "jq -c '.ts = \"2022-01-01T00:00:00Z\"'; cat gate" >stage
	spawn bash -c 'qpop -n 2 -W 10m -J a sh stage |
	    { read -r _ && : >has_read && read -r _ <start && exec qpush -J b; }'
	qpush a first
	wait_until 10 test -e has_read
	qpush -J a '{"payload":"m","id":"id","ts":"2021-01-01T00:00:00Z"}'
	echo >start
	wait_until 10 depth_is b 0
	# qpop looks for a qpush every 50 ms.
	nap_ms 100
	: >gate
	wait_until 10 depth_is b 1
	run -0 pipeline 'qpop -J b | qpush -J a'
	: >gate
	wait_status 0
	assert_drains a m
}

# bats test_tags=nats
@test "chain: a job that forwards its own message gets it back" {
	for change in . 'del(.ts)'; do
		qpush -i $((++ids)) a m
		run -0 qpop -J a sh -c 'qpush -J b &&
		    qpop -J b jq -c "$0" | qpush -J a' "$change"
		assert_drains a m
	done
}

# bats test_tags=nats
@test "chain: a message from a clock that is ahead keeps its time" {
	ahead=$(date -u -d '5 minutes' +%FT%T.000000000Z)
	qpush a '{"payload":"x","id":"i","ts":"'"$ahead"'"}'
	run -0 pipeline 'qpop a | qpush -J b'
	assert_eq "$(qpop -J b | jq -r .ts)" "$ahead"
}

# bats test_tags=quick,nats
@test "chain: the duplicate of a running job is discarded" {
	mkfifo gate
	qpush -J b '{"payload":"first","id":"id","ts":"2021-01-01T00:00:00Z"}'
	spawn qpop b sh -c ': >begun; cat gate'
	wait_until 10 test -e begun
	qpush -J a '{"payload":"older","id":"id","ts":"2020-01-01T00:00:00Z"}'
	run -0 pipeline 'qpop -J a | qpush -J b'
	qpush -i id c newer
	run -0 pipeline 'qpop -J c | qpush -J b'
	assert_eq "$(qdepth a) $(qdepth c) $(qdepth b)" '0 0 1'
	: >gate
	wait_status 0
	assert_drains b ''
}

# bats test_tags=nats
@test "chain: the duplicate of a waiting message is confirmed" {
	qpush -i id a message
	qpush -i id b message
	run -0 pipeline 'qpop -J a | qpush -J b'
	assert_eq "$(qdepth a) $(qdepth b)" '0 1'
}

# bats test_tags=no-nats
@test "chain: the qpush of another user gets a warning" {
	need_nobody
	export -f as_nobody
	mkdir -m 777 open
	qpush a message
	run -0 pipeline 'qpop a | as_nobody qpush open/b'
	assert_match "$stderr" 'another user and cannot confirm'
	assert_drains open/b message
}

# bats test_tags=slow,no-nats
@test "chain: programs of 0.3.0 work on either side of each pipe" {
	old=$("$REPO/tests/support/release.sh" 1f7ee995 qpush qpop) ||
	    { [ $? -eq 66 ] && skip 'no history'; }
	for pair in "$old/qpush qpop" "qpush $old/qpop"; do
		read -r push pop <<<"$pair"
		run -0 pipeline "seq 3 | $push | $pop -x - echo |
		    $push q | $pop -a q | $push | $pop"
		assert_file statuses '0 0 0 0 0 0 0'
		assert_eq "$output$stderr" "$(seq 3)"
	done
}

# bats test_tags=quick,no-nats
@test "chain: three stages with keys lose nothing through kills" {
	run -0 python3 "$REPO/tests/support/queue_chain.py" kill 1 10 600
	assert_match "$output" '^10 kills'
}

# bats test_tags=no-nats
@test "chain: three stages with keys lose nothing through power cuts" {
	need_disks
	run -0 "${as_user[@]}" partsim -q run --hosts -n 1 \
	    python3 "$REPO/tests/support/queue_chain.py" powercut 1 4 600
	assert_match "$output" '^4 powercuts'
}

@test "chain: the partner is found on a kernel that lists no children" {
	preload kernel <<-'END'
	#include <stdio.h>
	FILE *fopen(const char *path, const char *mode) {
		FILE *(*real)(const char *, const char *) = dlsym(RTLD_NEXT, "fopen");

		if (strstr(path, "/children") == NULL)
			return real(path, mode);
		errno = ENOENT;
		return NULL;
	}
	END
	# Until its exec, the partner can be found only as a child of the shell.
	local slowly='slowly() { for _ in {1..5000}; do :; done; exec "$@"; }'
	seq 5 | qpush a
	qctl create b
	qctl close b
	LD_PRELOAD=$PWD/kernel.so pipeline "$slowly; qpop -a a | slowly qpush b"
	assert_drains a "$(seq 5)"
	LD_PRELOAD=$PWD/kernel.so pipeline \
	    "$slowly; seq 5 | slowly qpush new | qpop -a new >got"
	seq 5 | cmp - got
}
