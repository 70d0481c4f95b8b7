#!/usr/bin/env bats
# Whole results with a NATS server; see "Results from several machines" in
# dsqueue-nats(7).
# shellcheck disable=SC2016,SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

submit() {
	seq "$1" | qpush --resume outbox | qpop -a -J outbox | qpush -J "$N/jobs"
}

start_worker() {
	spawn qpop -f "$N/jobs" sh -c \
	    'r=$(./cmd) && printf %s "$r" | qpush -w -i "$Q_ID" "$N/results"'
}

collect() {
	qpop -a -J "$N/results" | qpush -J --resume inbox | qpop --into out inbox
}

# A server that was killed may deliver results again only after ack-wait.
has_collected() {
	collect || :
	depth_is "$N/results" 0 && lines_in "$1" out
}

# A worker gives up if the server has lost track of its messages.
has_finished_jobs() {
	alive "$spawned" || start_worker
	depth_is "$N/jobs" 0
}

is_stored_again() {	# id
	printf 'result again' | qpush -w -i "$1" "$N/results"
	depth_is "$N/results" 1
}

@test "nats: the recipe gives each result once, despite failures and kills" {
	start_server
	export N=$url
	qctl create "$N/jobs" ack-wait=2s tries=4 backoff=10ms partitions=1
	qctl create "$N/results" ack-wait=2s partitions=1
	cat >cmd <<-'E'
		#!/bin/sh
		n=$(cat)
		echo "result $n"
		echo "$Q_ID" >"id$n"
		case $n in
		3)	[ -e mended ] || exit 1 ;;
		8 | 14)	mkdir "reached$n" 2>/dev/null && read -r _ <"gate$n" ;;
		esac
		exit 0
	E
	chmod +x cmd
	mkfifo gate8 gate14
	exec 7<>gate8 8<>gate14
	submit 20

	start_worker
	wait_until 30 test -d reached8
	kill -9 "$spawned"
	echo >&7
	collect

	start_worker
	worker=$spawned
	wait_until 30 test -d reached14
	kill -9 "${server_pids[1]}"
	wait_until 10 dead "${server_pids[1]}"
	echo >&8
	restart 1
	wait_until 30 answers 1
	spawned=$worker
	submit 22
	wait_until 60 has_finished_jobs
	wait_until 60 has_collected 21
	assert_eq "$(qdepth -S dead "$N/jobs")" 1
	sort -k 2n out | cmp - <(seq -f 'result %g' 22 | grep -vx 'result 3')

	touch mended
	qctl dead requeue -a "$N/jobs"
	wait_until 60 has_finished_jobs
	wait_until 60 has_collected 22
	# A result that comes again after the server forgot its id is dropped.
	qctl set "$N/results" dedup-time=100ms
	wait_until 20 is_stored_again "$(<id5)"
	run -0 collect
	assert_eq "$stderr" ''
	sort -k 2n out | cmp - <(seq -f 'result %g' 22)
}

@test "nats: -k reports the messages that the server holds for a dead qpop" {
	start_server
	qctl create $url/q ack-wait=1h partitions=1
	qpush $url/q 1
	run -137 qpop -k $url/q sh -c 'kill -9 $PPID'
	qpush $url/q 2 3 4
	run -0 qpop -k -n 1 -x $url/q echo
	assert_eq "$stderr" ''
	run -0 qpop -k -x $url/q echo
	assert_match "$stderr" \
	    "^qpop: $url/q: 1 result is missing, because the server holds"
}

@test "nats: -k says nothing when it has finished the queue" {
	start_server
	seq 20 | qpush -F 1 $url/q
	run -0 qpop -k -n 10 -P 4 -x $url/q echo
	assert_eq "$stderr" ''
	run -0 qpop -k $url/q
	assert_eq "${#lines[@]}$stderr" 10
}

@test "nats: a create that the server refuses halfway leaves nothing behind" {
	start_single 'accounts { a { users [{ user: u, password: p }],' \
	    'jetstream { max_consumers: 5 } } }' 'no_auth_user: u'
	run -75 qctl create $url/q partitions=8
	assert_match "$stderr" 'the server: maximum consumers'
	assert_eq "$(api STREAM.NAMES | jq .total)" 0
	relay stream_delete_response
	run -75 qctl create $relayed/q partitions=8
	assert_eq "$(api STREAM.NAMES | jq .total)" 0 'after a lost answer'
	qctl create $url/q partitions=2
	qpush $url/q 1
	assert_eq "$(qpop $url/q)" 1
}
