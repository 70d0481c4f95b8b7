#!/usr/bin/env bats
# qpop --first: urgent queues; see qpop-jobs(7).
# The tests with no-nats need the numbers, states or verbs of a directory.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

# bats test_tags=quick,nats
@test "--first: an urgent message overtakes, in the order of the options" {
	qpush q 1 2
	qpush high a
	qpush top b
	run -0 qpop -ax --first top --first high q sh -c '
	    printf "%s " "$Q_QUEUE:$1"; [ "$1" != 1 ] || qpush high c' sh
	assert_eq "$output" 'top:b high:a q:1 high:c q:2 '
}

@test "--first: -n counts all queues, and a failure lets no other job pass" {
	qpush q 'echo one' 'echo two'
	qpush urgent false 'echo urgent'
	run -123 qpop -x -n 3 -B 1h --first urgent q sh -c
	assert_eq "$output" $'urgent\none'
}

# bats test_tags=no-nats
@test "--first: each queue keeps its tries, rate and dead letters" {
	qctl create q tries=3 backoff=0
	qctl create urgent tries=1 rate=1/h
	qpush q a
	qpush urgent b c
	run -123 qpop -n 9 -x --first urgent q sh -c 'printf "$1"; false' sh
	assert_eq "$output" baaa
	assert_match "$stderr" 'urgent: message 0: .*try 1.*q: message 0: .*try 3'
	assert_eq "$(qctl dead peek urgent) $(qctl dead peek q)" 'b a'
}

@test "--first: a worker learns the queue of each message" {
	qpush q a
	qpush urgent b
	run -0 qpop -aJ --first urgent --worker q sh -c '
	    tee got | jq -r --unbuffered "\"\(.seq) 0\"" >&3'
	assert_eq "$(jq -j '.queue, .payload' got)" urgentbqa
}

# follows_both URGENT NORMAL
follows_both() {
	qctl create "$1"
	qctl create "$2"
	spawn qpop -fx --first "$1" "$2" echo
	for queue in "$2" "$1" "$2"; do
		qpush "$queue" job
		qctl wait -W 30 "$queue"
	done
	qctl close "$2"
	qpush "$1" last
	qctl close "$1"
	wait_status 0
	assert_eq "$(xargs <"$spawn_out")" 'job job job last'
}

# bats test_tags=nats
@test "--first: -f follows all queues until all are closed and empty" {
	follows_both urgent q
}

# bats test_tags=no-nats
@test "--first: a directory and a server can be mixed" {
	with_nats || skip 'built without libnats'
	nats_path
	start_server
	follows_both "$url/urgent" q
	follows_both urgent "$url/q"
}

# bats test_tags=timed,no-nats
@test "--first: an idle qpop sleeps, and the urgent queue can wake it" {
	run -1 strace -y -o trace -e trace=epoll_ctl,epoll_wait,epoll_pwait \
	    qpop -W 0.5 --first urgent q true
	grep -q 'CTL_ADD.*inotify' trace
	[ "$(grep -c wait trace)" -lt 10 ]
}

# bats test_tags=no-nats
@test "--first: a queue that is missing, damaged or removed ends qpop" {
	qpush q a
	run -66 qpop --first urgent q true
	qctl create damaged
	echo junk >damaged/queue
	run -65 qpop --first damaged q true
	spawn qpop -f --first urgent q true
	qctl wait q
	qctl rm urgent
	wait_status 66
}

@test "--first: unsound combinations get 64 and the reason" {
	qpush q a
	run -64 qpop --first urgent q
	assert_match "$stderr" 'needs a command'
	run -64 qpop --first urgent --results out q cat
	assert_match "$stderr" 'serves one queue'
	run -64 qpop --first q q cat
	assert_match "$stderr" 'the same queue'
	run -64 qpop --first={1..16} q cat
}
