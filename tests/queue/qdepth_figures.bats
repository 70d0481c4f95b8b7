#!/usr/bin/env bats
# Are the figures of qdepth true?  unit/queue_rates_test.c has the rates.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

holds() { qdepth -J q | jq -e "debug | $1"; }

metric() { qdepth -o prom q | awk -F '[{ ]' -v name="$1" '$1 == name { print $NF }'; }

# push_past PUSHED [DUE]: a message with these times, in hours from now.
push_past() {
	jq -nc --argjson ts "$1" --argjson due "${2-null}" '{ $ts, $due } |
	    map_values(values | now + . * 3600 | todate) + { payload: "x" }' |
	    qpush -J q
}

@test "qdepth: every figure agrees with a model after each verb" {
	"$REPO/tests/queue/figures.py" 1 60
}

@test "qdepth: a message is late from when it became ready" {
	push_past -9 24
	holds '.oldest_ready_seconds == null'
	assert_eq "$(metric queue_oldest_ready_age_seconds)" 0
	push_past -8 24
	qctl kick q 1
	holds '.oldest_ready_seconds / 3600 | round == 0'
	push_past -2
	holds '.groups[0].oldest_ready_seconds / 3600 | round == 2'
	holds '.oldest_seconds / 3600 | round == 9'
	assert_match "$(metric queue_oldest_ready_age_seconds)" '^7[2-4][0-9]{2}'
}

@test "qdepth: the search for a ready message is bounded" {
	seq 200001 | qpush -D 1d q
	qpush q one two
	holds '.oldest_ready_seconds == null'
	assert_eq "$(metric queue_oldest_ready_age_seconds)" -1
	qpop q
	holds '.oldest_ready_seconds >= 0'
}

@test "qdepth: a burst gets a time to drain, unless the queue is paused" {
	seq 5000 | qpush q
	wait_until 10 eval 'qpop q; holds ".drain_seconds > 0"'
	holds '.in_rate > .out_rate'
	qctl set q paused=yes
	holds '.paused and .drain_seconds == null'
}

@test "qdepth: the number of queues is not limited by descriptors" {
	local names
	qpush q job
	mapfile -t names < <(yes q | head -n 110)
	run -0 prlimit --nofile=64 qdepth -o prom "${names[@]}"
	assert_eq "$(grep -c '^queue_depth{' <<<"$output")" 110
}
