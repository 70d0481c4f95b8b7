#!/usr/bin/env bats
# Which message comes when: retries, delays, rates and leases, in combination.
# The tests with no-nats need the numbers, states or verbs of a directory.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

# Messages that begin with "down" are never done.
job=(sh -c 'echo "$1"; case $1 in down*) exit 75; esac' sh)

# bats test_tags=no-nats
@test "turns: retries starve neither untried messages nor each other" {
	local want='down1 down1 down2 down2 a1 down1 a2 down2 b down1 down2 down1'
	qpush -K : q d:down1 d:blocked down2 a:a1 a:a2 b
	run -123 qpop -n 12 -B 0 -x q "${job[@]}"
	assert_eq "${lines[*]}" "$want"
	# The index, which released programs share, stores no turn.
	run -123 qpop -x q "${job[@]}"
	assert_eq "$output" down1
}

# bats test_tags=no-nats
@test "turns: in batches, and for a message that was delayed" {
	qpush q down1 down2 good
	run -123 qpop -n 6 -b 2 -B 0 q sh -c 'cat; exit 75'
	assert_match "$output" good
	qpush r down1 down2
	qpush -D 1us r good
	run -123 qpop -n 3 -B 0 -x r sh -c 'echo "$1"; exit 75' sh
	run -123 qpop -n 2 -B 0 -x r "${job[@]}"
	assert_eq "${lines[*]}" 'down1 good'
}

# bats test_tags=no-nats
@test "kick: ends a delay and a backoff, keeps tries and order, and lasts" {
	qpush q retry
	qpush -D 1d -k k q first second
	qpush -D 1d q seen
	run -123 qpop -a -B 10m q false
	qpush -D 1d q unseen stays
	assert_match "$(qctl ls q 0 | cut -f 6)" '^due in .*m'
	qctl ls -J q 0 | jq -e '.ready_at > .ts'
	qctl kick q 2
	run -1 qpop q
	qpush -D 1d q last
	run -0 qctl kick q 0 1 2 3 4 6
	assert_eq "$output" 5
	assert_eq "$(qdepth -S delayed q)" 1
	qctl verify q
	qctl dump q | qpush -J moved
	assert_eq "$(qctl peek -a -S delayed moved)" stays
	cp -a q rebuilt
	qctl repair rebuilt
	for queue in q rebuilt; do
		run -0 qpop -a -o '%s:%a ' "$queue"
		assert_eq "$output" 'retry:2 first:1 second:1 seen:1 unseen:1 last:1 '
		qctl verify "$queue"
	done
	run -1 qctl kick q 0 99
}

# bats test_tags=no-nats
@test "kick: outlasts a nack, the end of a lease, and a requeue" {
	for how in nack lease requeue; do
		qpush -D 1d -k k "$how" job
		qctl kick "$how" 0
	done
	qctl nack nack "$(qpop -l 1h nack | cut -f 1)"
	qpop -l 1us lease
	qctl nack --dead requeue "$(qpop -l 1h requeue | cut -f 1)"
	qctl dead requeue requeue 0
	for how in nack lease requeue; do
		qctl verify "$how"
		qctl repair "$how"
		assert_eq "$(qpop -W 10 -o %s:%a "$how")" job:1 "$how"
	done
}

@test "rate: a new one holds at once, for -n, -b and workers too" {
	qctl create q rate=1/h
	seq 7 | qpush q
	run -0 timeout 60 qpop -n 3 q	# only -a waits
	assert_eq "$output" 1
	qctl set q rate=50/s
	run -0 qpop -a -n 2 q
	assert_eq "${lines[*]}" '2 3'
	run -0 qpop -a -n 2 -b 2 q xargs
	assert_eq "$output" $'4\n5'
	run -0 qpop -a --worker q sh -c 'while read -r m; do echo 0 >&3; done'
	assert_eq "$(qdepth q)" 0
}

# bats test_tags=nats
@test "lease: nack -D uses up the tries, and a plain nack does not" {
	qctl create q tries=2
	qpush q bad
	for option in -- -D0 -- -D0; do
		qctl nack "$option" q "$(qpop -W 60 -l 1h q | cut -f 1)"
	done
	assert_eq "$(qctl dead ls q | cut -f 3,4)" $'2\ttries'
}

# bats test_tags=no-nats
@test "age: with -S ready, a scheduled message is not late" {
	old='{"payload":"a","ts":"2020-01-01T00:00:00Z"'
	printf '\n%s\n\r\n\n' "$old"',"due":"2200-01-01T00:00:00Z"}' | qpush -J q
	run -1 qdepth -A 1h q
	run -0 qdepth -S ready -A 1h q
	qpush -J q "$old}"
	run -1 qdepth -S ready -A 1h q
}

# bats test_tags=no-nats
@test "age: with -S ready, a running job and a retry are still late" {
	qpush -J q '{"payload":"a","ts":"2020-01-01T00:00:00Z"}'
	qpop -l 1h q | cut -f 1 >receipt
	run -1 qdepth -S ready -A 1h q
	qctl nack -D 1h q "$(<receipt)"
	run -1 qdepth -S ready -A 1h q
	assert_eq "$output" 0
}

# bats test_tags=no-nats
@test "delay: a time with a zone survives a dump" {
	qpush -D 2137-01-02T08:00:00+02:00 q a
	qctl dump q | qpush -J r
	assert_eq "$(qctl ls -J r | jq -r .due)" 2137-01-02T06:00:00.000000000Z
}

# bats test_tags=no-nats
@test "listings say that a queue is paused, and what their rows mean" {
	qctl create q paused=yes
	qpush q a
	run -0 qctl ls q
	assert_match "$stderr" 'is paused'
	assert_match "$(qdepth -a q)" $'waiting +0\npaused +yes\n'
	terminal
	keys 'qdepth -a q\r'
	sees 'waiting +0  .producers that wait.*live +[0-9]+  .bytes'
}

# bats test_tags=no-nats
@test "an unknown attribute gets the list of attributes" {
	run -64 qctl create q retries=3
	assert_match "$stderr" 'no such attribute.* max-messages .* tries .* rate$'
	qctl create q
	run -64 qctl set q retries=3
	assert_match "$stderr" ' tries .* rate$'
	run -64 qctl set q tries=many
	assert_match "$stderr" 'no such value'
}
