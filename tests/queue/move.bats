#!/usr/bin/env bats
# qctl move, between directories and servers.
# shellcheck disable=SC2016,SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup() { setup_test; }

need_server() {
	with_nats || skip 'built without libnats'
	nats_path
	start_server
}

list() { qctl dump "$1" | jq -c '[.key, .id, .payload, .due]'; }

@test "qctl move: keeps order, keys, ids and delays, over several batches" {
	seq 5000 | awk '{ print "k" $1 % 7, $1 }' | qpush -F 1 old
	qpush -k k1 -I 1 old a b c
	qpush -D 1h old later
	list old >before
	run -0 qctl move old new
	assert_eq "$output$stderr $(qdepth old)" '5004 0'
	list new | cmp - before
	qctl move new old
	list old | cmp - before
}

# bats test_tags=quick
@test "qctl move: a message whose id is taken stays, with the rest of its key" {
	qpush -i 1 new other
	qpush -k k -I 1 old 0 1 2
	qpush old free
	run -1 qctl move old new
	assert_match "$stderr" 'message 1 stays: another message has its id'
	assert_match "$stderr" 'message 2 stays: an earlier message of its key'
	assert_eq "$(qpop -a old | xargs), $(qpop -a new | xargs)" \
	    '1 2, other 0 free'
}

@test "qctl move: dead letters, messages in flight and other groups give 1" {
	qctl create old groups=main,audit
	qpush old dead leased ready
	run -123 qpop old sh -c 'exit 65'
	qpop -l 1h old
	run -1 qctl move old new
	assert_match "$stderr" 'message 1 stays: it is in flight'
	assert_match "$stderr" 'dead letters that stay in group main: 1'
	assert_match "$stderr" 'messages that stay in group audit: 3'
	assert_eq "$(qpop -a new)" ready
	run -1 qctl move -g audit old audit
	assert_eq "$(qpop -a audit | xargs)" 'dead leased ready'
}

# bats test_tags=quick
@test "qctl move: waits for room, and loses nothing when it gives up" {
	qctl create new max-messages=3
	seq 10 | qpush old
	run -75 qctl move -W 0 old new
	assert_eq "$output $(qdepth old)" '3 7'
	spawn qctl move old new
	qpop -f -n 10 new | cmp - <(seq 10)
	wait_status 0
	qpush old 11
	qctl close new
	run -75 qctl move old new
	assert_eq "$(qpop old)" 11
}

@test "qctl move: one queue under two names gets 64" {
	qpush old a
	ln -s old link
	run -64 qctl move old link
	run -66 qctl move missing new
	[ ! -e new ]
	need_server
	qpush $url/q a
	NATS_URL=$url run -64 qctl move $url/q nats:///q
}

# The copy is the old queue as a kill between storing and removing leaves it.
@test "qctl move: a move that is repeated stores nothing twice" {
	local new
	need_server
	qpush old a
	qpush -k k -i id old b
	for new in new $url/new; do
		cp -a old first
		cp -a old second
		qctl move first $new
		qpush second c
		assert_eq "$(qctl move second $new)" 3
		assert_eq "$(qpop -a $new | sort | xargs)" 'a b c'
		rm -r first second
	done
}

@test "qctl move: delayed and large messages do not go to a server" {
	need_server
	{ echo a; printf '%02000000d\n' 0; echo c; } | qpush old
	qpush -D 1h old later
	run -1 qctl move old $url/q
	assert_match "$stderr" 'message 1 stays: it is too large'
	assert_match "$stderr" 'message 3 stays: a server cannot keep its delay'
	assert_eq "$(qdepth old) $(qpop -a $url/q | xargs)" '2 a c'
}

# Two messages of "old" wait for a retry, and a third one for the first.
push_waiting_retries() {
	qpush -k k old snoozed
	qpush old failed
	run qpop -n 1 old sh -c 'qctl snooze 2h; exit 75'
	run qpop -n 1 -B 1h old false
	qpush -k k old follower
	assert_eq "$(qdepth -S delayed old)" 2
}

@test "qctl move: a directory keeps the rest of a snooze or backoff" {
	push_waiting_retries
	qctl ls -J old | jq .ready_at >before
	run -0 qctl move old new
	assert_eq "$output$stderr" 3
	qctl ls -J new | jq .ready_at | cmp - before
	run -1 qpop new
	qctl kick new 0 1
	assert_eq "$(qpop -a new | xargs)" 'snoozed failed follower'
}

@test "qctl move: retries go to a server without their wait, with one warning" {
	need_server
	push_waiting_retries
	run -0 qctl move old $url/q
	assert_eq "$(grep -c 'cannot keep a snooze or backoff' <<<"$stderr")" 1
	assert_eq "$(qpop -a $url/q | sort | xargs)" 'failed follower snoozed'
}

@test "qctl move: messages leave a server, and one that stays is ready again" {
	need_server
	qpush -k a -I 1 $url/q 1 2 3
	qpush -k b $url/q 4 5
	qpush -i 2 $url/r other
	run -1 qctl move $url/q $url/r
	assert_eq "$(qpop -f -W 20 -n 2 $url/q | xargs)" '2 3'
	run -0 qctl move $url/r new
	assert_eq "$(qpop -a new | sort | xargs)" '1 4 5 other'
}

@test "qctl move: a terminal shows progress" {
	qctl create new max-messages=1
	qpush old a b
	spawn env --default-signal=QUIT script -qfec 'qctl move old new' screen
	wait_until 20 grep -q 'waiting for room' screen
	qpop new
	wait_status 0
	grep -q '2 of 2 moved' screen
}
