#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# "qpush q | qpop q", with the same name on both sides.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

# Start a pipeline whose input, descriptor 8, stays open.  The status of its
# second command appears in the file "status".
start_pipeline() {
	rm -f in status
	mkfifo in
	spawn sh -c "exec <in; $1 | { $2; echo \$? >status; }"
	exec 8>in
}

assert_ends_with() {
	wait_until 10 test -s status
	assert_file status "$1"
	exec 8>&-
	wait_status 0
}

# bats test_tags=quick,nats
@test "named pipe: qpop waits for the queue and for its message" {
	for _ in missing existing; do
		run -0 sh -c 'echo hi | qpush q | qpop q'
		assert_eq "$output$stderr" hi
	done
	run -0 sh -c 'seq 3 | qpush q | qpop q'
	assert_eq "$output $(qdepth q)" '1 2'
	run -1 sh -c ': | qpush empty | qpop -a empty'
}

# bats test_tags=quick,nats
@test "named pipe: -a takes messages until qpush ends" {
	start_pipeline 'qpush q' 'qpop -a -x q echo'
	for n in 1 2 3; do
		echo "$n" >&8
		wait_until 10 grep -qx "$n" "$spawn_out"
	done
	exec 8>&-
	assert_ends_with 0
}

# bats test_tags=nats
@test "named pipe: qpop waits for a qpush that fills a queue of --first" {
	qctl create q
	start_pipeline 'qpush urgent' 'qpop -a --first urgent -x q echo'
	for n in 1 2 3; do
		echo "$n" >&8
		wait_until 10 grep -qx "$n" "$spawn_out"
		qctl wait urgent
	done
	exec 8>&-
	assert_ends_with 0
}

@test "named pipe: wrappers and other spellings of the name do not matter" {
	printf '#!/bin/sh\nhere=$(dirname "$0")\n"$@"\nexit\n' >wrap
	chmod +x wrap
	run -0 sh -c 'seq 3 | timeout 60 qpush a | ./wrap qpop -a ./a/'
	assert_eq "$output" "$(seq 3)"
	run -0 bash -c 'seq 3 | ./wrap qpush "$PWD/b" | timeout 60 qpop -a b'
	assert_eq "$output" "$(seq 3)"
}

# bats test_tags=nats
@test "named pipe: qpop does not wait for other writers" {
	qctl create q
	for writer in cat 'qpush other' 'qpush --print-seq q'; do
		start_pipeline "$writer" 'qpop q'
		assert_ends_with 1
	done
	start_pipeline 'qpush other' 'qpop missing'
	assert_ends_with 66
	run -0 sh -c 'echo unread | { qpop q; cat; }'
	assert_eq "$output" unread
}

# bats test_tags=nats
@test "named pipe: -W limits the wait for qpush" {
	qpush q a
	start_pipeline 'qpush q' 'qpop -a -W 200ms q'
	assert_ends_with 0
	assert_file "$spawn_out" a
}

# bats test_tags=nats
@test "named pipe: all messages pass through a small queue" {
	qctl create q max-messages=3
	run -0 sh -c 'seq 30 | qpush q | qpop -a q'
	assert_eq "$output" "$(seq 30)"
}

@test "named pipe: qpop ends if only another group can make room" {
	qctl create q max-messages=2 groups=main,other
	start_pipeline 'qpush q' 'qpop -a q'
	seq 3 >&8
	wait_until 10 test -s status
	assert_file "$spawn_out" "$(seq 2)"
	qpop -g other q
	assert_ends_with 0
}

# bats test_tags=slow,nats
@test "named pipe: qpop waits for a qpush that is slow to notice room" {
	qctl create q max-messages=3
	qpush q bad
	run -123 qpop q sh -c 'exit 65'
	mkfifo between
	# SIGTSTP stops qpush outside its locks, but not in an orphaned group.
	spawn env --default-signal perl -e 'setpgrp; exec @ARGV' \
	    sh -c 'exec qpush q $(seq 6) 1<>between'
	qpush=$spawned
	wait_until 10 grep -q 'waiting for room' "$spawn_err"
	kill -TSTP "$qpush"
	spawn sh -c 'exec qpop -a q <between'
	wait_until 10 grep -qx 2 "$spawn_out"
	nap_ms 1500
	kill -CONT "$qpush"
	wait_status 0
	assert_file "$spawn_out" "$(seq 6)"
	wait_status 0 "$qpush"
}

# bats test_tags=slow,nats
@test "named pipe: qpop ends if its own leases fill the queue" {
	qctl create q max-messages=2
	start_pipeline 'qpush q' 'qpop -a -l 1h q'
	seq 3 >&8
	wait_until 10 test -s status
	assert_eq "$(cut -f 2 "$spawn_out")" "$(seq 2)"
	qctl set q max-messages=3
	assert_ends_with 0
}

# bats test_tags=slow
@test "named pipe: qpop does not wait for a writer that never rests" {
	qctl create q
	start_pipeline 'until [ -s status ]; do env true; done' 'qpop q'
	wait_until 40 test -s status
	assert_ends_with 1
}
