#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2046,SC2154	# scripts for sh, and lists of numbers
# A queue on a NATS server works in steps, and changes its way at some sizes.
# Each test names such thresholds, and takes the smallest input beyond them.
#
# Other files cross these:
#	verbs/receipt.c: FEW_LEASES		nats.bats, "the notes of many leases"
#	consume/pull.c: BYTES_MIN		nats.bats, "more bytes come again"
#	consume/try_count_notes.c: TRIM_EVERY	nats_aged.bats, "the notes of a job"

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

# From here on, a name without a slash is a queue on the server.
use_server() {
	start_server
	export DSQUEUE_AT=$url/
}

# delivers FILE: qpop prints exactly this, and empties the queue q.
delivers() {
	cat "$1" >want
	qpop -W 60 -n "$(wc -l <want)" q | cmp - want
	wait_until 20 depth_is q 0
}

# letters COUNT
letters() { printf "%0$1d" 0 | tr 0 x; }

# wire/request_retry.c: WINDOW_MAX; stream/consumer_backlog.c: PULL_MAX
@test "thresholds: more messages than may be on their way are stored once" {
	use_server
	seq 4097 >in
	qpush -I 1 q <in
	seq 4096 4098 | qpush -I 1 q
	delivers <(seq 4098)
}

# wire/connection.c: PING_BYTES; consume/pull.c: BYTES_MAX
@test "thresholds: more bytes than one request asks for arrive whole" {
	use_server
	perl -e 'print "$_," x 250000, "\n" for 100 .. 133' >in
	qpush q <in
	qpop -W 60 -n 34 -b 34 q cat | cmp - in
	wait_until 20 depth_is q 0
}

# verbs/push.c: HEADERS_MAX.  The manual promises 8 KiB less than the server takes.
@test "thresholds: a message that is too large for the server is refused" {
	use_server
	letters $((1048576 - 8192)) >largest
	qpush -w q <largest
	run -65 qpush -w q < <(letters $((1048576 - 1023)))
	assert_eq "$(qdepth q)" 1
	qpop -W 60 -w q | cmp - largest
}

# wire/queue_handle.h: JET_WORD_MAX.  A longer key or id travels in front of the payload,
# and a dot counts as three bytes.
# bats test_tags=quick
@test "thresholds: long keys and ids stay whole and distinct, in dead letters too" {
	local stem
	use_server
	qctl create q partitions=1
	stem=$(letters 125)
	printf "$stem%s\n" . x. x, xxx xxxa xxxb >in
	qpush -F 1 -I 1 q <in
	qpush -F 1 -I 1 q <in
	run -123 qpop -q -W 60 -n 6 -r 1 q false
	qctl dead requeue -a q
	qpop -W 60 -n 6 -o '%k %i %s\n' q | cmp - <(paste -d ' ' in in in)
	wait_until 20 depth_is q 0
}

# verbs/purge_cancel.c: CANCEL_MAX
@test "thresholds: cancel reaches each message of several steps, and no other" {
	newer_server
	use_server
	seq 259 | qpush -I 1 q
	qctl cancel q $(seq 2 258)
	seq 259 | qpush -I 1 q
	qpop -W 60 -n 259 q >got
	assert_eq "$(head -n 2 got | xargs)" '1 259'
	sort -n got | cmp - <(seq 259)
	wait_until 20 depth_is q 0
}

# verbs/dead_letters.c: SWEEP_EXTRA
@test "thresholds: many dead letters are requeued or removed, and no other" {
	use_server
	seq 20 | qpush q
	run -123 qpop -q -W 60 -n 20 -b 20 -r 1 q false
	qctl dead requeue q $(seq 17)
	qctl dead rm q 19
	qctl dead requeue q 18
	run qctl wait -W 0 q 17
	assert_eq "$status" 75
	delivers <(seq 18)
	qctl wait -W 60 q 17
	assert_eq "$(qctl dead peek -a q)" 20
}

# consume/try_count_notes.c: BACK_MAX and TRIM_EVERY
@test "thresholds: tries are still counted after very many deliveries" {
	use_server
	qpush q job
	run -123 qpop -q -W 60 -n 131 -B 0 -r 2 q sh -c '
	    echo "$Q_ATTEMPT" >>attempts
	    [ "$(wc -l <attempts)" -gt 129 ] || exit 75
	    exit 1'
	assert_eq "$(uniq -c attempts | xargs)" '130 1 1 2'
	assert_eq "$(qctl dead peek q)" job
}

# consume/retry_fairness.c: DEFERRED_MIN
@test "thresholds: a new message passes many retries, and none of them is lost" {
	use_server
	seq 257 | qpush q
	qctl nack q $(qpop -W 60 -n 257 -l 1h q | cut -f 1)
	qpush q 258
	qpop -W 60 -n 258 -b 16 q cat | sort -n | cmp - <(seq 258)
	wait_until 20 depth_is q 0
}

# wire/queue_handle.h: JET_GROUPS_MAX
@test "thresholds: the last of the most groups has its own dead letters" {
	newer_server
	use_server
	run -64 qctl create q partitions=1 groups="$(seq -s , -f g%g 17)"
	qctl create q partitions=1 groups="$(seq -s , -f g%g 16)"
	qpush q job
	run -123 qpop -q -W 60 -r 1 -g g16 q false
	assert_eq "$(qctl dead peek -g g16 q)" job
	run -1 qctl dead peek -g g1 q
	assert_eq "$(qpop -W 60 -g g1 q)" job
}

# stream/stored_messages.c: the server lists 100,000 subjects at a time, in sorted order.  Each
# key has a subject.
# bats test_tags=slow
@test "thresholds: repair finds a stray message behind a whole page of subjects" {
	use_server
	qctl create q partitions=1
	seq 100000 | qpush -F 1 q
	publish dsqueue.q.zz stray
	qctl repair q
	assert_eq "$(qctl dead peek q)" stray
	assert_eq "$(qdepth q)" 100000
}
