#!/usr/bin/env bats
# A queue on a NATS server does what a queue in a directory does.
# shellcheck disable=SC2016,SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

# bats test_tags=quick
@test "nats: a purge frees the ids of its messages, and keys keep their order" {
	start_server
	qpush -I 1 $url/q acked
	qpop $url/q
	wait_until 20 eval '! qctl peek $url/q'
	for _ in 1 2 3; do
		qpush -k k -I 1 $url/q 1 3
		assert_eq "$(qctl purge $url/q)" 2
	done
	qpush -k k -I 1 $url/q acked 1 2 3 1 4
	qpush -I 1 $url/q 3
	assert_eq "$(qpop -a -o '%i=%s ' $url/q)" '1=1 2=2 3=3 4=4 '
}

# bats test_tags=quick
@test "nats: a purge frees the ids on both sides of a dead letter" {
	start_server
	qpush -I 1 $url/q a b c
	run -123 qpop -q -n 3 -P 3 -B 1h -x $url/q \
	    sh -c '[ "$0" != b ] || exit 65; exit 75'
	assert_eq "$(qctl purge $url/q)" 2
	qpush -I 1 $url/q a c
	assert_eq "$(qpop -a $url/q | xargs)" 'a c'
}

@test "nats: the table of which pushes are duplicates holds on a server" {
	newer_server
	start_single
	"$DSUTILS_BIN/unit/queue_duplicates_test" $url
}

@test "nats: the id of a dead letter is free until it is requeued" {
	start_server
	qpush -I 1 $url/q 'a wrong' 'b wrong' 'c late'
	run -123 qpop -a $url/q sh -c 'exit 65'
	qctl dead rm -i a $url/q
	qpush -I 1 $url/q 'a right' 'b right'
	assert_eq "$(qctl dead requeue -a $url/q)" 1
	qpush -I 1 $url/q 'c twice'
	assert_eq "$(qpop -a $url/q | sort)" $'a right\nb right\nc late'
	assert_eq "$(qctl dead peek -a $url/q)" 'b wrong'
}

@test "nats: qpush -J stores an acknowledged message again, no waiting one" {
	start_server
	qpush -I 1 $url/q a b
	qctl dump $url/q >dump
	qpop $url/q
	wait_until 20 eval '! qctl peek $url/q 1'
	qpush -J $url/q <dump
	assert_eq "$(qpop -a $url/q)" $'b\na'
}

# bats test_tags=quick
@test "nats: duplicates in a stream cost no message that has no id" {
	local round to
	start_server
	qpush -i known $url/q 0
	mkfifo pipe
	spawn sh -c 'exec qpush -J "$1" <pipe' sh $url/q
	exec {to}>pipe
	# Each round is a batch.  The id that qpush makes up contains the time, so
	# that is the same for all.
	for round in 1 2 3; do
		printf '{"payload":"%s","ts":"2026-01-01T00:00:00Z"%s}\n' \
		    again ',"id":"known"' "${round}a" '' \
		    again ',"id":"known"' "${round}b" '' >records
		cat records >&"$to"
		wait_until 20 depth_is $url/q $((1 + 2 * round))
	done
	exec {to}>&-
	wait_status 0
	assert_eq "$(qpop -W 60 -n 7 $url/q | xargs)" '0 1a 1b 2a 2b 3a 3b'
}

@test "nats: an id that -J has reused depends on its last message" {
	start_server
	qpush -I 1 $url/q dead once acked purged waiting
	qpop -aJ $url/q >dump
	wait_until 20 eval '! qctl peek $url/q'
	jq -c 'select(.id | test("dead|acked|purged")) | .key = "k"' dump |
	    qpush -J $url/q
	run -123 qpop $url/q sh -c 'exit 65'
	qpop $url/q
	wait_until 20 eval '[ "$(qctl peek -a $url/q)" = purged ]'
	qctl purge $url/q
	grep waiting dump | qpush -J $url/q
	qpush -I 1 $url/q {dead,once,acked,purged,waiting}' again'
	assert_eq "$(qpop -a $url/q | sort)" $'dead again\npurged again\nwaiting'
}

@test "nats: of two messages with one id, the first is stored" {
	start_server
	qpush -F 1 -I 2 $url/q 'a 1' 'a 2' 'b 2'
	assert_eq "$(qpop -a $url/q)" $'a 1\na 2'
}

@test "nats: qpush exits with 79 if messages after a refused one are stored" {
	start_single 'no_auth_user: a' 'accounts { A {
	    jetstream { max_file: 200K }, users [ { user: a, password: a } ] } }'
	printf 'one\n%0300000d\nthree\nfour\n' 2 >in
	run qpush -W 0 $url/q <in
	assert_match "$status $(qdepth $url/q)" '^(79 [23]|75 1)$'
}

@test "nats: ls and dump show dead letters among the other messages" {
	start_server
	qpush $url/q a b c
	qpop -l 1h $url/q
	run -123 qpop $url/q sh -c 'exit 65'
	assert_eq "$(qctl ls -J $url/q | jq -r .state | xargs)" \
	    'in-flight dead ready'
	assert_eq "$(qctl dump -S dead $url/q | jq -r .payload)" b
	assert_eq "$(qctl dump $url/q | jq -r .payload | xargs)" 'a c'
}

@test "nats: cancel discards a waiting message, and frees its id" {
	newer_server
	start_server
	qpush -I 1 $url/q a b c
	qpop -l 1h $url/q
	run -1 qctl cancel $url/q 1 2 9
	assert_eq "$output" 1
	assert_match "$stderr" '1: the server has delivered it.*9: not waiting'
	qpush -I 1 $url/q a b c
	assert_eq "$(qpop -a $url/q | xargs)" 'c b'
}

@test "nats: qpop -f -l gets the next message of a key after an ack" {
	start_server
	qpush -k k $url/q a b
	spawn qpop -f -n 2 -l 1h $url/q
	wait_until 20 lines_in 1 "$spawn_out"
	qctl ack $url/q "$(cut -f 1 "$spawn_out")"
	wait_status 0
	assert_eq "$(cut -f 2 "$spawn_out" | xargs)" 'a b'
}

# bats test_tags=slow
@test "nats: three servers, first pushes at the same time are all stored" {
	local round n pids
	start_cluster
	for round in 1 2 3; do
		for n in {1..8}; do
			spawn qpush $urls/q$round "$n"
			pids[n]=$spawned
		done
		for n in {1..8}; do
			wait_status 0 "${pids[n]}"
		done
		assert_eq "$(qctl peek -a $urls/q$round | sort)" "$(seq 8)"
	done
}

# tests/torture/queue_nats_same.sh plays many more seeds.
# bats test_tags=slow
@test "nats: random commands give the same results as in a directory" {
	server_from 10 || export OLD_SERVER=1
	start_server
	"$REPO/tests/queue/same_on_nats.py" "$url" 1 2 27
}

# Only the numbers of messages differ.  dsutils-queues(7) expects a killed
# consumer's message at once, and qctl-group(1) adds a group.
# bats test_tags=slow
@test "nats: the examples of the manual work on a server" {
	local page
	PATH=$PATH:$("$REPO/tests/support/peers.sh" curl)
	newer_server			# for qctl cancel
	start_server
	for page in {qpush,qpop{,-worker},qdepth,qctl{,-create,-dead,-move}}.1 \
	    qpop-jobs.7; do
		DSQUEUE_AT=$url/$page. EXAMPLES_VARY='^\d+(?=\t)|message \d+' \
		    run -0 "$REPO/tests/support/examples.pl" "$REPO/man/$page"
	done
}
