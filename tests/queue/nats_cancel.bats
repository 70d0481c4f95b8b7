#!/usr/bin/env bats
# qctl cancel on NATS removes a job that waits long, but not one that runs.
# shellcheck disable=SC2016,SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() {
	nats_path
	newer_server
}

setup() {
	setup_test
	with_nats || skip 'built without libnats'
	start_server
	q=$url/q
	qctl create $q partitions=1 ack-wait=2m
}

snooze() { run qpop -q -W 20 $q sh -c 'qctl snooze "$0"; exit 75' "$1"; }

# has_notes COUNT [KIND]
has_notes() {
	[ "$(api STREAM.INFO.dsqaside-q \
	    "{\"subjects_filter\":\"dsqaside.q.${2:-due}.>\"}" |
	    jq '[.state.subjects[]?] | add // 0')" = "$1" ]
}

# end_wait CONSUMER NUMBER: act like a server that has lost the delay.
end_wait() {
	local delivery
	delivery=$(consumer "$1" .delivered.consumer_seq)
	publish "\$JS.ACK.dsqueue-q.$1.1.$2.$delivery.0.0" -NAK
}

refuses() {
	run -1 qctl cancel $q "$1"
	assert_match "$stderr" 'the server has delivered it'
}

# refuses_while_running NUMBER QPOP [OPTION]
refuses_while_running() {
	rm -f began go
	mkfifo go
	spawn "${@:2}" -W 20 $q sh -c ': >began; cat go'
	wait_until 20 test -e began
	refuses "$1"
	echo >go
	wait_status 0
}

old_release() {
	git -C "$REPO" cat-file -e f2e134f8 2>/dev/null || skip 'no history'
	old=$("$REPO/tests/support/release.sh" f2e134f8 qpop qctl)
}

@test "nats: cancelling a snoozed job frees its partition, id and notes" {
	local kind
	qpush -k slow -i hook $q hook
	snooze 30d
	qpush -F 1 $q unwanted a b
	spawn qpop -f -n 3 $q
	run -0 qctl cancel $q 1 2
	assert_eq "$output" 2
	qpush -k slow -i hook $q again
	wait_status 0
	assert_eq "$(xargs <"$spawn_out")" 'a b again'
	for kind in due try back; do
		wait_until 20 has_notes 0 $kind
	done
}

@test "nats: a long backoff can be cancelled, even after a restart" {
	qpush $q bad good
	qpush -k key $q bad
	run -123 qpop -a -B 1h $q grep -q good
	stop "${server_pids[1]}"
	restart 1
	wait_until 30 depth_is $q 2
	run -0 qctl cancel $q 1 3
	wait_until 20 depth_is $q 0
}

# bats test_tags=slow
@test "nats: three servers, cancel works through one that has just restarted" {
	local number
	stop "${server_pids[@]}"
	rm -r store?
	NATS_CLUSTER=1 start_server
	q=$url/q
	qctl create $q partitions=1
	qpush $q {1..3}
	run -123 qpop -a -B 1h $q false
	for number in {1..3}; do
		stop "${server_pids[1]}"
		restart 1
		wait_until 30 depth_is $q $((4 - number))
		run -0 qctl cancel $q "$number"
	done
}

@test "nats: cancel refuses a lease, and a wait that ends within ack-wait" {
	qpush $q leased short soon
	qpop -l 30d $q
	snooze 59s
	has_notes 0
	snooze 119s
	has_notes 1
	refuses 1
	refuses 2
	refuses 3
}

@test "nats: the clocks of qpop and qctl do not matter to cancel" {
	! sanitized || skip 'needs LD_PRELOAD'
	local library
	"$REPO/tests/support/peers.sh" libfaketime >/dev/null
	library=$(find "$REPO/build/peers/root/" -name libfaketimeMT.so.1)
	[ -n "$library" ] || skip 'no libfaketime'
	shifted() {
		LD_PRELOAD=$library FAKETIME=$1 DONT_FAKE_MONOTONIC=1 "${@:2}"
	}
	qpush $q soon late
	shifted +9d snooze 119s
	shifted -9d snooze 1d
	has_notes 2
	shifted -9d refuses 1
	shifted +9d run -0 qctl cancel $q 2
}

# bats test_tags=slow
@test "nats: a job that is redelivered early cannot be cancelled" {
	local worker number=0
	old_release
	for worker in qpop 'qpop -k' "$old/qpop"; do
		qpush $q job
		snooze 30d
		end_wait main-0 $((++number))
		refuses_while_running $number $worker
	done
	# This worker stores no try, so only the server's consumer reveals it.
	qpush -k key $q job
	snooze 30d
	end_wait main-1 4
	refuses_while_running 4 "$old/qpop" -k
	qpush $q job
	snooze 30d
	remove_consumer q main-0
	refuses_while_running 5 "$old/qpop" -k
}

# Act like a crash before the server has stored its consumers' deliveries.
forget_deliveries() {
	stop "${server_pids[1]}"
	find store1 -name o.dat -delete
	restart 1
	wait_until 30 answers 1
}

@test "nats: a job whose snooze the server forgot cannot be cancelled" {
	[ -z "${NATS_CLUSTER-}" ] || skip 'this test has one server'
	qpush -k key $q job
	snooze 30d
	forget_deliveries
	refuses_while_running 1 qpop -k
	qpush $q job leased
	snooze 30d
	snooze 30d
	forget_deliveries
	refuses_while_running 2 qpop -k -n 1
	qpop -W 20 -l 1h $q
	wait_until 20 has_notes 0
	refuses 3
}

@test "nats: -k keeps its order while another job has a due note" {
	qpush $q job
	snooze 30d
	seq 300 | qpush $q
	qpop -k -P 16 -W 20 -n 300 -x $q echo | cmp - <(seq 300)
	run -0 qctl cancel $q 1
}

# Some messages wait for the question whether due notes exist, and others do not.
@test "nats: -k keeps its order when messages trickle over a distant link" {
	local number
	export PARTSIM_NET=$PWD/net
	spawn_ready partsim up -n c,n1
	partsim -q link c n1 listen tcp:127.0.0.1:$((base + 20)) \
	    to tcp:127.0.0.1:$((base + 1))
	partsim -q delay c n1 40ms
	spawn qpop -k -P 16 -f -n 60 -x nats://127.0.0.1:$((base + 20))/q echo
	qpush $q 1
	wait_until 20 lines_in 1 "$spawn_out"
	for number in {2..60}; do
		echo "$number"
		nap
	done | qpush $q
	wait_status 0
	assert_file "$spawn_out" "$(seq 60)"
}

seconds_exceed() { ((SECONDS > $1)); }

# bats test_tags=slow
@test "nats: cancel does not resend a removal when the wait is almost over" {
	local relay_pid cancel_pid safe_until
	relay stream_msg_delete_response gone
	relay_pid=$spawned
	qpush $q job
	snooze 125s			# This is 5 s more than ack-wait.
	safe_until=$((SECONDS + 5))
	DSQUEUE_TIMEOUT=10m spawn qctl cancel $relayed/q 1
	cancel_pid=$spawned
	wait_until 20 dead "$relay_pid"
	wait_until 20 seconds_exceed "$safe_until"
	relay ''
	wait_status 79 "$cancel_pid"
}

# deny SUBJECT: $q now logs in as a user who may not publish there.
deny() {
	[ -z "${NATS_CLUSTER-}" ] || skip 'this test has one server'
	stop "${server_pids[@]}"
	rm -r store1
	start_single 'no_auth_user: all' 'authorization { users: [' \
	    '{ user: all, password: p }' "{ user: some, password: p," \
	    "permissions: { publish: { deny: \"$1\" } } } ] }"
	q=nats://some:p@${url#nats://}/q
	qctl create $q partitions=1
}

@test "nats: a snooze that the server has not confirmed gets no due note" {
	deny '$JS.ACK.>'
	qpush $q job
	snooze 30d
	assert_eq "$status" 77
	has_notes 0
	refuses 1
}

@test "nats: -k and leases work for a user who may not read notes" {
	deny '$JS.API.STREAM.MSG.GET.>'
	qpush $q one two
	run -0 qpop -k -n 1 -x $q echo
	assert_eq "$output$stderr" one
	run -0 qpop -l 1h $q
	assert_eq "$(cut -f 2 <<<"$output")$stderr" two
}

@test "nats: a due note that cannot be stored is no error" {
	deny 'dsqaside.q.due.>'
	qpush $q job
	snooze 30d
	assert_eq "$status:$stderr" 123:
	refuses 1
}

# bats test_tags=slow
@test "nats: due notes do not pile up, and release 0.7.0 ignores them" {
	old_release
	qpush $q job
	run -123 qpop -B 1h $q false
	for _ in 1 2; do
		end_wait main-0 1
		snooze 30d
	done
	wait_until 20 has_notes 1
	run -1 "$old/qctl" cancel $q 1
	run -0 "$old/qctl" ls -J $q
	assert_eq "$(jq -r .state <<<"$output")$stderr" in-flight
	end_wait main-0 1
	run -0 "$old/qpop" -W 20 $q printenv Q_ATTEMPT
	assert_eq "$output$stderr" 2
	# A worker that stores due notes sweeps when it finds the queue empty.
	qpush $q job
	spawn qpop -f $q sh -c 'mkdir once || exit 0; qctl snooze 1d; exit 75'
	wait_until 20 has_notes 2
	end_wait main-0 2
	wait_until 20 has_notes 0
}
