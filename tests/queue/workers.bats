#!/usr/bin/env bats
# qpop --worker: commands that stay for many messages; see qpop-worker(1).
# The tests with no-nats need the numbers, states or verbs of a directory.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	mkfifo go
}

# worker BODY [AT_END]: ./worker runs BODY for each message $m.
worker() {
	printf '%s\n' '#!/bin/sh' 'echo $$ >>started' \
	    "while IFS= read -r m; do $1; done" "${2-}" >worker
	chmod +x worker
}

assert_started() { assert_eq "$(wc -l <started)" "$1" 'workers started'; }
dead_letters() { qctl dead ls q | cut -f "$1"; }

# bats test_tags=nats
@test "worker: starts once for each slot, and finishes after end of file" {
	worker 'echo "$m"; echo 0 >&3' 'echo end'
	seq 100 | qpush q
	run -0 qpop -n 3 --worker q ./worker
	assert_eq "$output$stderr" $'1\n2\n3\nend'
	worker 'case $m in 4) cat go ;; 5) : >go ;; esac
	    echo "$m"; echo 0 >&3' 'echo end'
	run -0 qpop -a -P 2 --worker q ./worker
	assert_eq "$(sort -n <<<"$output")" $'end\nend\n'"$(seq 4 100)"
	assert_started 3
	assert_eq "$(qdepth q)" 0
}

# bats test_tags=quick,no-nats
@test "worker: an answer means what an exit status means" {
	worker 'echo "on $m" >&2; echo "$m" >&3'
	qpush q 0 1 65 $'100 no\tuser' "2 $(seq -s + 30)"
	run -123 qpop -a -r 2 -B 0 --worker q ./worker
	assert_eq "$(dead_letters 3-5 | tr '\t' :)" "2:tries:1
1:rejected:65
1:no user:100
2:$(seq -s + 13)+1:2"
	assert_eq "$(qctl dead ls -J q 2 | jq -r .stderr)" 'on 65'
	assert_eq "$(qctl dead ls q 4 | cut -f 7)" "$(seq -s + 30)"
	assert_started 1
	qpush r 75 255 0
	run -124 qpop -a -B 1h --worker r ./worker
	assert_eq "$(qctl ls r | cut -f 2,4 | xargs)" 'delayed 0 delayed 1 ready 0'
}

@test "worker: options that do not fit are 64" {
	qpush q a
	for option in -x -b2 -l1m --results=r -w; do
		run -64 qpop --worker "$option" q cat
	done
	run -64 qpop --worker q
}

# bats test_tags=quick,nats
@test "worker: an end with a message in hand is a try, whatever the status" {
	worker '[ "$m" = ok ] || exit "$m"; echo 0 >&3'
	qpush -k k q 0 ok 75 ok 255 ok
	run -123 qpop -f -n 9 -r 2 -B 0 --worker q ./worker
	assert_eq "$(dead_letters 3-5 | xargs)" \
	    '2 no answer 0 2 no answer 75 2 no answer 255'
	assert_eq "$(qdepth q)" 0
}

@test "worker: one that retires after an answer costs no try" {
	worker 'echo "$m"; echo 0 >&3; exit'
	seq 20 | qpush q
	run -0 qpop -n 20 -r 1 -P 4 --worker q ./worker
	assert_eq "$(sort -n <<<"$output")" "$(seq 20)"
}

# bats test_tags=no-nats
@test "worker: a broken one stops qpop and spares the queue" {
	seq 9 | qpush q
	for option in -r1 -m; do
		run -124 qpop -a "$option" --worker q sh -c 'echo >>started; exit 3'
		assert_match "$stderr" 'three times before it read.*status 3'
	done
	assert_started 6
	assert_eq "$(qctl ls q | cut -f 2,4 | uniq -c | xargs)" '9 ready 0'
	run -124 qpop -a -r 1 --worker q sh -c 'read -r m'
	assert_match "$stderr" 'three different messages'
	assert_eq "$(qdepth q)" 6
}

# bats test_tags=quick,no-nats
@test "worker: a malformed or early answer acknowledges nothing" {
	worker 'printf "$m\n" >&3'
	qpush q ok 0 '' 0 256 0 '0\n0' 0 '0 %70000s' 0
	run -123 qpop -a -r 1 --worker q ./worker
	assert_match "$stderr" 'did not answer.*more than one line.*more than 64k'
	assert_eq "$(dead_letters 1 | xargs)" '0 2 4 6 8'
	assert_started 6
	qpush r a
	run -124 qpop --worker r sh -c 'echo 0 >&3; cat go'
	assert_match "$stderr" 'answered before it had read'
	assert_eq "$(qctl ls r | cut -f 2,4)" $'ready\t0'
}

@test "worker: one that answers while idle is replaced" {
	worker 'echo 0 >&3; [ "$m" = b ] || cat go >&3'
	qpush q a
	spawn qpop -f -n 2 --worker q ./worker
	qctl wait q
	echo 0 >go
	wait_until 10 grep -q 'answered without a message' "$spawn_err"
	qpush q b
	wait_status 0
	assert_started 2
}

# bats test_tags=no-nats
@test "worker: with -J the answer names its message" {
	worker 'printf "%s\n" "$m" | jq -r .payload >&3'
	qpush q '0 0' '0 0' '2 0' 0
	run -123 qpop -aJ -r 1 --worker q ./worker
	assert_eq "$(dead_letters 1 | xargs)" '1 3'
}

# bats test_tags=no-nats
@test "worker: records of every framing and size" {
	worker 'echo 0 >&3'
	qpush q $'a\nb' ''
	run -123 qpop -a --worker q ./worker
	assert_eq "$(dead_letters 1,4)" $'0\tcontains the delimiter'
	qpush q $'a\nb'
	run -0 qpop -0 --worker q bash -c 'read -rd "" m; echo "$m"; echo 0 >&3'
	assert_eq "$output" $'a\nb'
	head -c 5000000 /dev/urandom | tee want | qpush -w q
	qpop -L --worker q sh -c 'head -c 5000004 | tail -c +5; echo 0 >&3' >got
	cmp want got
}

# bats test_tags=timed,no-nats
@test "worker: -T and cancel end the worker, and the next one goes on" {
	worker '[ "$m" = ok ] || { touch up; cat go; }; echo 0 >&3'
	qpush q hangs ok
	spawn qpop -a --worker q ./worker
	wait_until 10 test -e up
	qctl cancel q 0
	wait_status 0
	assert_started 2
	qpush q hangs
	run -123 qpop -r 1 -T 50ms --worker q ./worker
	assert_eq "$(dead_letters 1,4)" $'2\ttime limit'
}

# bats test_tags=no-nats
@test "worker: a first signal waits for the answer, a second puts back" {
	worker 'touch "$m"; cat go; echo 0 >&3'
	qpush q a b
	spawn qpop -f --worker q ./worker
	wait_until 10 test -e a
	kill "$spawned"
	: >go
	wait_status 0
	spawn qpop -f --worker q ./worker
	wait_until 10 test -e b
	kill -HUP "$spawned"
	kill "$spawned"
	wait_status 129
	assert_eq "$(qctl ls q | cut -f 1,2,4)" $'1\tready\t0'
}

# bats test_tags=no-nats
@test "worker: one that outlives qpop holds its later messages, too" {
	worker '[ "$m" = a ] || { trap "" TERM; touch up; cat go; }; echo 0 >&3'
	qpush -k k q a b c
	spawn qpop -a --worker q ./worker
	wait_until 10 test -e up
	kill -KILL "$spawned"
	wait_status 137
	run -1 qpop q
	: >go
	run -0 qpop -W 60 -o '%s %a' q
	assert_eq "$output" 'b 2'
}

# bats test_tags=no-nats
@test "worker: a cancel that comes too late spares the next message" {
	worker 'for fifo in q/holders/*; do printf c >"$fifo"; done
	    echo seen >&2; cat go; echo 0 >&3'
	qpush q a
	spawn qpop --worker q ./worker
	wait_until 10 grep -q seen "$spawn_err"
	timeout 30 sh -c ': >go'
	wait_status 0
	assert_eq "$(ls q/holders)" ''
}

# bats test_tags=slow
@test "worker: silence is reported once, and one that never exits is stopped" {
	qpush q a
	qpush r a
	spawn qpop --worker q sh -c 'read -r m; cat go >&3'
	run -0 qpop --worker r sh -c 'read -r m; echo 0 >&3; cat go'
	assert_match "$stderr" 'did not exit at end of file'
	wait_until 10 test -s "$spawn_err"
	echo 0 >go
	wait_status 0
	assert_file "$spawn_err" \
	    'qpop: waiting for worker 1 to answer with a line such as "0" on descriptor 3'
}

# bats test_tags=no-nats
@test "worker: the examples" {
	local name=$' a\r\xc3\xa4\\' example
	echo 1234 >"$name"
	for example in python3:py node:js sh:sh; do
		run -0 python3 "$REPO/examples/producer.py" q "$name" missing
		assert_eq "$output" $'0\n1'
		run -123 qpop -a -r 1 --worker q "${example%:*}" \
		    "$REPO/examples/worker.${example#*:}"
		[ "$example" = sh:sh ] || assert_eq "$output" 5
		assert_eq "$(dead_letters 1,5)" $'1\t1'
		qctl rm q
	done
	assert_eq "$(zcat "$name.gz")" 1234
}

# bats test_tags=no-nats
@test "worker: retries of bad jobs in a row do not stop a good worker" {
	worker '[ "$m" = ok ] || exit 1; echo 0 >&3'
	qpush q bad ok bad ok bad ok
	run -123 qpop -a -r 4 -B 0 --worker q ./worker
	assert_eq "$(dead_letters 1,3 | xargs)" '0 4 2 4 4 4'
}

@test "worker: behind a launcher that closes descriptor 3, Q_ANSWER works" {
	worker 'echo 0 >&3 || exit'
	qpush q a b c
	run -123 qpop -B 0 --worker q sh -c './worker 3>&-'
	assert_match "$stderr" 'descriptor 3.*Q_ANSWER'
	worker 'echo 0 >"$Q_ANSWER"; [ "$m" != b ] || exit'
	run -0 qpop -f -n 3 --worker q sh -c 'exec ./worker 3>&-'
	assert_eq "$(qdepth q)" 0
}
