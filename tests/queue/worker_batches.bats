#!/usr/bin/env bats
# qpop --worker -J -b: one worker with many messages; see qpop-worker(1).
# The tests with no-nats need the numbers, states or verbs of a directory.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

# ./puppet logs its records in "got", and answers what the test tells it to.
setup() {
	setup_test
	mkfifo answers never
	: >got
	cat >puppet <<-'EOF'
	#!/bin/sh
	echo $$ >>started
	cat <>answers >&3 &
	cat >>got
	kill $!
	EOF
	chmod +x puppet
}

# worker BODY: ./worker runs BODY for each record, with its $tag and payload $m.
worker() {
	cat >worker <<-EOF
	#!/bin/bash
	while read -r line; do
		[[ \$line =~ payload.:.([^\"]*).*tag.:([0-9]+) ]]
		m=\${BASH_REMATCH[1]} tag=\${BASH_REMATCH[2]}
		$1
	done
	EOF
	chmod +x worker
}

has_got() { [ "$(grep -oP 'payload":"\K[^"]*' got | xargs)" = "$*" ]; }
gets() { wait_until 10 has_got "$@" || { cat got; false; }; }
tag_of() { grep -oP "payload\":\"$1\".*tag\":\\K[0-9]+" got | tail -n 1; }
answer() { echo "$(tag_of "$1") ${*:2}" >answers; }
crash() { kill -KILL "$(tail -n 1 started)"; }
dead_letters() { qctl dead ls q | cut -f "$1" | xargs; }

# bats test_tags=quick,no-nats
@test "worker -b: has one message of each key, and answers in any order" {
	printf '%s\n' a:a1 a:a2 b:b1 c:c1 d:d1 | qpush -K : q
	spawn qpop -aJ -b 3 --worker q ./puppet
	gets a1 b1 c1
	answer c1 65 no good
	gets a1 b1 c1 d1
	answer d1 0
	qctl wait q 4
	has_got a1 b1 c1 d1
	answer a1 0
	gets a1 b1 c1 d1 a2
	answer a2 0
	answer b1 0
	wait_status 123
	assert_eq "$(qdepth q) $(dead_letters 1,4)" '0 3 no good'
}

# bats test_tags=quick,no-nats
@test "worker -b: a late answer settles its own message, not a newer one" {
	qpush q slow b c
	spawn qpop -aJ -b 2 --worker q ./puppet
	gets slow b
	answer b 0
	gets slow b c
	answer slow 65 too hard
	answer c 0
	wait_status 123
	assert_eq "$(qdepth q) $(dead_letters 1,4)" '0 0 too hard'
}

# bats test_tags=nats
@test "worker -b: a retry gets a new tag, and runs beside the others" {
	qpush q a b
	qctl close q
	spawn qpop -fJ -B 0 -b 2 --worker q ./puppet
	gets a b
	first=$(tag_of a)
	answer a 1
	gets a b a
	[ "$(tag_of a)" != "$first" ]
	answer a 0
	answer b 0
	wait_status 0
	assert_eq "$(wc -l <started)" 1
}

# bats test_tags=quick,nats
@test "worker -b: a crash counts for no message, and each then runs alone" {
	qpush q a bad c d e
	spawn qpop -aJ -r 1 -b 3 --worker q ./puppet
	gets a bad c
	crash
	gets a bad c a
	answer a 0
	gets a bad c a bad
	crash
	gets a bad c a bad c
	answer c 0
	gets a bad c a bad c d e
	answer e 0
	answer d 0
	wait_status 123
	assert_eq "$(qctl dead peek -a q) $(dead_letters 3,4)" 'bad 1 no answer'
}

# bats test_tags=no-nats
@test "worker -b: the retry of a message that ended a worker runs alone" {
	qpush q bad
	spawn qpop -aJ -B 0 -b 3 --worker q ./puppet
	gets bad
	crash
	gets bad bad
	qpush q other
	run -0 qpop q
	answer bad 0
	wait_status 0
}

# bats test_tags=timed
@test "worker -b: -T buries only the message that hangs" {
	worker '[ "$m" != hangs ] || read -r <never; echo "$tag 0" >&3'
	qpush q a hangs b
	run -123 qpop -aJ -T 1s -r 1 -b 9 --worker q ./worker
	assert_eq "$(qctl dead peek -a q) $(dead_letters 3,4)" \
	    'hangs 1 time limit'
	assert_eq "$(qdepth q)" 0
}

@test "worker -b: a second answer for a tag acknowledges no other message" {
	qpush q a b
	spawn qpop -aJ -r 1 -b 2 --worker q ./puppet
	gets a b
	answer a 0
	answer a 0
	wait_status 123
	assert_match "$(<"$spawn_err")" 'tag of an unanswered message'
	assert_eq "$(qctl dead peek -a q)" b
}

# bats test_tags=no-nats
@test "worker -b: after a cancel the others return once the worker is dead" {
	printf '%s\n' a:a1 b:b1 b:b2 | qpush -K : q
	spawn qpop -J -n 2 -b 2 --worker q sh -c '
	    trap "qpop q; echo \$? >during; exit" TERM; ./puppet'
	gets a1 b1
	qctl cancel -W 60 q 1
	wait_status 123
	assert_file during 1
	assert_eq "$(qpop -a -o '%s:%a ' q)" 'a1:1 b2:1 '
}

# bats test_tags=no-nats
@test "worker -b: one that outlives qpop holds the messages of all queues" {
	qpush q a
	qctl create urgent
	spawn qpop -fJ -b 3 --first urgent --worker q sh -c '
	    trap "" TERM; cat >>got; cat never'
	gets a
	qpush urgent b
	gets a b
	kill -KILL "$spawned"
	wait_status 137
	run -1 qpop q
	run -1 qpop urgent
	: >never
	assert_eq "$(qpop -W 60 q) $(qpop -W 60 urgent)" 'a b'
}

# bats test_tags=no-nats
@test "worker -b: a signal returns the suspects that have not run again" {
	qpush q a b
	spawn qpop -fJ -b 2 --worker q ./puppet
	gets a b
	crash
	gets a b a
	kill "$spawned"
	answer a 0
	wait_status 0
	assert_eq "$(qpop -a -o '%s:%a' q)" b:1
}

# bats test_tags=quick
@test "worker -b: records that end in NUL are written before their answer counts" {
	worker 'printf "%s\0" "$m"; echo "$tag 0" >&3'
	seq 200 | qpush q
	run -74 sh -c 'exec qpop -aJ -P 2 -b 50 --worker q ./worker >/dev/full'
	qpop -aJ -P 2 -b 50 --worker q ./worker >out
	assert_eq "$(tr '\0' '\n' <out | sort -n)" "$(seq 200)"
	assert_eq "$(qdepth q)" 0
}

# The slow job might be waiting for that acknowledgement.
# Not on NATS, where the two messages may go to different workers.
# bats test_tags=no-nats
@test "worker -b: an unfinished line stays whole, and holds up no answer" {
	worker 'if [ "$m" = slow ]; then
			printf begun; echo "$first 0" >&3
			read -r <gate; echo " ended"; echo "$tag 0" >&3
		fi
		first=$tag'
	mkfifo gate
	qpush q quick slow
	spawn qpop -aJ -P 2 -b 2 --worker q ./worker
	wait_until 10 eval '[ "$(qdepth q)" = 1 ]'
	[ ! -s "$spawn_out" ]
	echo >gate
	wait_status 0
	assert_file "$spawn_out" 'begun ended'
}

@test "worker -b: full pipes in all directions block nothing" {
	seq -f %01000g 3000 | tee want | qpush q
	qpop -aJ -P 2 -b 2000 --worker q perl -ne '
	    BEGIN { open(A, ">&=3"); $| = 1 }
	    /"payload":"(\d+)".*"tag":(\d+)/;
	    print "$1\n"; syswrite(A, "$2 0 $1\n")' | sort | cmp want
	assert_eq "$(qdepth q)" 0
}

# bats test_tags=no-nats
@test "worker -b: a broken worker stops qpop after three messages" {
	seq 20 | qpush q
	run -124 qpop -aJ -r 1 -b 9 --worker q head -n 1
	assert_eq "$(qctl ls -S ready q | cut -f 4 | uniq -c | xargs)" '17 0'
}

# bats test_tags=no-nats
@test "worker -b: a damaged message does not stay in flight" {
	worker 'echo "$m"; echo "$tag 0" >&3'
	qpush q aaaa bbbb cccc
	run -123 qpop -n 3 -b 3 -B 0 q false
	offset=$(cat q/log/* | grep -abo bbbb | cut -d : -f 1)
	printf X | dd of="$(ls q/log/*)" bs=1 seek="$offset" conv=notrunc
	qctl close q
	run -0 qpop -fJ -W 20 -b 9 --worker q ./worker
	assert_eq "$(xargs <<<"$output") $(qdepth q)" 'aaaa cccc 0'
}

@test "worker -b: needs -J and refuses -m, with the reason" {
	run -64 qpop --worker -b 2 q cat
	assert_match "$stderr" 'needs -J'
	run -64 qpop --worker -Jm -b 2 q cat
	assert_match "$stderr" 'excludes -m'
}

# bats test_tags=slow,no-nats
@test "worker -b: the examples for Node and asyncio talk to a server" {
	echo 1234 >page
	spawn python3 -u -m http.server -b 127.0.0.1 0
	wait_until 30 grep -q port "$spawn_out"
	server=$(grep -o '127.0.0.1:[0-9]*' "$spawn_out")
	qpush q "http://$server/"{page,missing}
	run -123 qpop -aJ -r 1 -b 9 --worker q \
	    node "$REPO/examples/worker-async.js"
	assert_eq "$output" "5 http://$server/page"
	qpush q "$server" nonsense
	run -123 qpop -aJ -r 1 -b 9 --worker q \
	    python3 "$REPO/examples/worker-async.py"
	assert_eq "$output" "$server"
	assert_eq "$(dead_letters 4)" 'HTTP 404 ValueError'
}
