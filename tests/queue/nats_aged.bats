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
	((SECONDS - began >= 5)) ||
	    blame_timing 'a wait ran out: NATS stopped before it stored the renewal'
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

start_with_fresh_job() {
	start_single 'trace: true' 'log_file: trace'
	qctl create $url/q partitions=1 ack-wait=1h backoff=0
	qpush $url/q pay
	relayed=$url
	mkfifo go
}

# Behind the relay, messages seem to be from 2001.
start_with_old_job() {
	start_with_fresh_job
	relay ".${EPOCHSECONDS:0:3}" .100
}

# The job runs until a line comes from the FIFO.
spawn_strict_worker() {
	spawn "${1-qpop}" -f --strict-hold "$relayed/q" sh -c 'echo >>began; cat go'
}

# Make the first message due, as a new leader does with a backdated hold.
redeliver() { publish '$JS.ACK.dsqueue-q.main-0.1.1.1.1.0' -NAK; }

# A second worker gets the running job from the server, and leaves it alone.
assert_guarded_after() {
	spawn_strict_worker "${first_qpop:-qpop}"
	wait_until 20 test -e began
	"$@"
	spawn_strict_worker
	wait_until 20 eval 'grep -q "dsqaside.q.back" trace || lines_in 2 began'
	assert_eq "$(wc -l <began)" 1
	echo >go
	wait_until 20 depth_is $url/q 0
}

@test "nats: --strict-hold guards an old job that is redelivered early" {
	start_with_old_job
	assert_guarded_after redeliver
}

@test "nats: --strict-hold guards an old job whose delivery the server forgot" {
	start_with_old_job
	assert_guarded_after remove_consumer q main-0
}

@test "nats: --strict-hold guards a fresh job whose delivery the server forgot" {
	start_with_fresh_job
	assert_guarded_after remove_consumer q main-0
}

# bats test_tags=slow
@test "nats: --strict-hold leaves a fresh job to the 0.5.0 worker that has it" {
	old=$("$REPO/tests/support/release.sh" 55564379 qpop) ||
	    { [ $? -eq 66 ] && skip 'no history'; }
	start_with_fresh_job
	first_qpop=$old/qpop assert_guarded_after remove_consumer q main-0
}

@test "nats: the guard of a try does not delay the next try" {
	start_with_old_job
	run qpop -f -n 4 --strict-hold $relayed/q \
	    sh -c 'echo $Q_ATTEMPT; mkdir once && exit 75; exit 1'
	assert_eq "${lines[*]}" '1 1 2 3'
	grep -q '3 held' trace
}

# bats test_tags=slow
@test "nats: a strict renewal cancels the early redelivery of an old job" {
	start_single 'trace: true' 'log_file: trace'
	qctl create $url/q partitions=1 ack-wait=24s
	qpush $url/q pay
	wait_until 20 is_older 2s
	mkfifo go
	relayed=$url spawn_strict_worker
	wait_until 20 test -e began
	redeliver
	: >trace
	wait_until 20 grep -qa 'NAK.*delay' trace
	# The server answers this after it has obeyed the worker.
	publish '$JS.ACK.dsqueue-q.main-0.1.1.1.1.0' +WPI
	run -1 qpop $url/q
	echo >go
}

# --- retries ------------------------------------------------------------------

count_notes() {
	api STREAM.INFO.dsqaside-q "{\"subjects_filter\":\"dsqaside.q.$1.>\"}" |
	    jq '[0, .state.subjects[]?] | add'
}

# bats test_tags=timed
@test "nats: untried jobs get about as many turns as retries" {
	start_server
	qctl create $url/q partitions=1
	{ yes 75 | head -n 10; yes 0 | head -n 200; } | qpush $url/q
	# Each job takes so long that another retry is due by its end.
	run qpop -qf -n 120 -B 0 --worker $url/q sh -c 'while read -r status
	    do echo $status; sleep "$0"; echo $status >&3; done' 0.03
	[ "$(grep -cx 0 <<<"$output")" -ge 15 ]
	[ "$(grep -cx 75 <<<"$output")" -ge 30 ]
}

# bats test_tags=timed
@test "nats: a long job does not keep retries from other workers" {
	start_server
	qctl create $url/q partitions=1 ack-wait=1h
	qpush $url/q down1 down2 long last
	mkfifo go
	spawn qpop -qfx -B 0 $url/q sh -c \
	    '[ $0 = long ] || { sleep 0.1; exit 75; }; echo began; cat go'
	wait_until 30 test -s "$spawn_out"
	run -0 qpop -f -n 3 $url/q
	assert_eq "$(sort <<<"$output" | xargs)" 'down1 down2 last'
	echo >go
}

@test "nats: the notes of a job do not grow with its retries" {
	start_server
	qctl create $url/q partitions=1
	qpush $url/q job
	run -123 qpop -q -B 0 $url/q false
	run qpop -qf -n 400 -B 0 --worker $url/q \
	    sh -c 'while read -r _; do echo 75 >&3; done'
	[ "$(count_notes try)" -lt 300 ]
	assert_eq "$(count_notes back)" 127
	qdepth -J $url/q | jq -e '.disk_bytes > .live_bytes + 5000'
	assert_eq "$(qpop -W 20 $url/q sh -c 'echo $Q_ATTEMPT')" 2
}

# This order of acknowledgements hides b from the searches of version 2.9.
@test "nats: a message in flight is not forgotten when its neighbours finish" {
	local receipts
	start_server
	qctl create $url/q partitions=1
	qpush $url/q a b c
	mapfile -t receipts < <(qpop -n 3 -l 1h $url/q | cut -f 1)
	qpush -k ann $url/q other
	qpop -l 1h $url/q
	qctl ack $url/q "${receipts[2]}" "${receipts[0]}"
	run -1 qpop $url/q
	wait_until 5 depth_is $url/q 2
	qctl nack $url/q "${receipts[1]}"
	assert_eq "$(qpop -W 20 $url/q)" b
}

# --- waits and ages -----------------------------------------------------------

fail_and_requeue() {
	run -123 qpop -q -W 20 -r 1 $url/q false
	run -1 qctl wait -W 20 $url/q "$1"
	qctl dead requeue -a $url/q
	run -75 qctl wait -W 0 $url/q "$1"
}

@test "nats: qctl wait follows a message through requeues" {
	local id seq
	start_server
	qctl create $url/q partitions=1
	for id in -q -iorder; do
		seq=$(qpush --print-seq $id $url/q job)
		for _ in 1 2 3; do
			fail_and_requeue "$seq"
		done
		# Those of the first message have gone by the second round.
		assert_eq "$(count_notes requeued)" 3
		spawn qctl wait $url/q "$seq"
		qpop -W 20 $url/q
		wait_status 0
	done
	qctl repair $url/q
	assert_eq "$(count_notes requeued)" 0
}

# Print whether a group's oldest message, and its oldest ready one, came before
# the time $between.
came_before() {
	local began=$EPOCHREALTIME
	qdepth -J -g "$1" $url/q | jq -c "[.groups[0] |
	    .oldest_seconds, .oldest_ready_seconds |
	    if . == null then null
	    elif now - . < $between then true
	    elif $began - . > $between then false
	    else \"unclear\" end]"
}

ages_are() { [ "$(came_before "$1")" = "$2" ]; }

# bats test_tags=timed
@test "nats: each group has its own ages" {
	newer_server
	start_server
	qctl create $url/q partitions=2 groups=slow,busy,fast
	qpush -k ann $url/q old
	wait_until 20 is_older 0.7s
	between=$EPOCHREALTIME
	qpop -g fast $url/q
	qpop -g busy -l 1h $url/q
	run -1 qpop -W 0.7 -g fast $url/q
	wait_until 20 ages_are busy '[true,null]'
	qpush $url/q new
	wait_until 20 ages_are slow '[true,true]'
	wait_until 20 ages_are busy '[true,false]'
	wait_until 20 ages_are fast '[false,false]'
}

# --- faults -------------------------------------------------------------------

# Each job takes a line from the FIFO.
spawn_gated_worker() {
	DSQUEUE_TIMEOUT=5m spawn qpop -f --strict-hold -P 4 --worker $url/q \
	    sh -c 'while read -r job; do
	        read -r _ <tickets; echo "$job" >>ran; echo 0 >&3; done'
	worker=$spawned
}

all_ready_ran() { [ -z "$(grep ^ready aged | grep -vxFf ran)" ]; }

# With 14 partitions, the stuck key holds up no other key.
# bats test_tags=slow
@test "nats: an aged queue loses nothing through restarts under load" {
	local n=1 signal
	start_server
	qctl create $url/q partitions=14 ack-wait=6s tries=0
	"$REPO/tests/support/aged.py" $url/q 300 >aged
	mkfifo tickets
	exec 8<>tickets
	spawn_gated_worker
	for signal in TERM KILL; do
		printf '\n%.0s' {1..80} >&8
		wait_until 90 lines_in $((60 * n++)) ran
		kill -$signal "${server_pids[1]}"
		wait_until 20 dead "${server_pids[1]}"
		restart 1
		wait_until 60 answers 1
	done
	printf '\n%.0s' {1..2000} >&8
	# From version 2.10 a server never answers the acknowledgement of a
	# delivery that it forgot in a crash, so that worker would time out.
	kill -KILL "$worker"
	spawn_gated_worker
	wait_until 120 all_ready_ran
	# A server may forget a backoff, so a retry is either stored or done.
	qctl peek -a $url/q >stored
	grep -hE '^(retry|stuck)' stored ran | sort -u |
	    diff - <(grep -E '^(retry|stuck)' aged | sort)
	delivered <(sed -n 's/^ready deep//p' aged) \
	    <(sed -n 's/^ready deep//p' ran)
	qctl dead peek -a $url/q | sort | cmp - <(grep ^dead aged | sort)
}
