#!/usr/bin/env bats
# Queues on a NATS server with old messages, and with jobs that keep failing.
# shellcheck disable=SC2016,SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

is_older() {
	qdepth -A "$1" $url/q >/dev/null
	[ $? = 1 ]
}

# --- holds --------------------------------------------------------------------

# The job kills its qpop, so only a renewal before its start can count.  A busy
# machine can only lengthen the time that is measured.
# bats test_tags=slow
@test "nats: the hold on an old message outlasts a restart of the server" {
	local began
	start_single
	qctl create $url/q partitions=1 ack-wait=7s
	qpush -k ann $url/q pay
	wait_until 20 is_older 7s
	began=$SECONDS
	run -137 qpop --strict-hold $url/q sh -c 'kill -KILL $PPID'
	kill "${server_pids[1]}"
	wait_until 20 dead "${server_pids[1]}"
	restart 1
	wait_until 30 answers 1
	assert_eq "$(qpop -W 60 $url/q)" pay
	((SECONDS - began >= 5))
}

# bats test_tags=slow
@test "nats: --strict-hold starts no old job if the line broke since it came" {
	start_single
	qctl create $url/q partitions=1 ack-wait=4s
	qpush -k ann $url/q pay
	wait_until 20 is_older 1s
	relay '"stream":"dsqaside-q"'
	run -0 qpop -W 60 --strict-hold $relayed/q sh -c 'echo $Q_ATTEMPT'
	assert_eq "$output" 1
	[ "$(consumer main-1 .delivered.consumer_seq)" -ge 2 ]
}

renewals_reach() { [ "$(grep -c 'PAYLOAD.*+WPI' trace)" -ge "$1" ]; }

@test "nats: --strict-hold soon repeats the first renewal of an old message" {
	start_single 'trace: true' 'log_file: trace'
	qctl create $url/q partitions=1 ack-wait=1h
	qpush $url/q young old
	qpop --strict-hold $url/q true
	run -1 renewals_reach 1
	# Behind this relay, messages seem to be from 2001.
	relay ".2.${EPOCHSECONDS:0:3}" .2.100
	mkfifo go
	spawn qpop --strict-hold $relayed/q cat go
	wait_until 20 renewals_reach 2
	echo >go
	wait_status 0
}
