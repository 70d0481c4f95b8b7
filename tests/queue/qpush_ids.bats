#!/usr/bin/env bats
# qpush(1) and ids: a push is dropped only when it repeats another one.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

# What the queue holds, in order.
assert_holds() { assert_eq "$(qctl dump "$1" | jq -r .payload | xargs)" "$2"; }

reboot() { export DSUTILS_BOOT_ID=$BATS_TEST_NAME.$((++boots)); }

# bats test_tags=quick
@test "ids: taken while the message waits or is in flight, with -J too" {
	qpush -i x q one
	run -0 qpush -i x q again
	run -0 qpush -J q '{"payload":"again","id":"x"}'
	assert_holds q one
	qpop -l 1h q
	run -0 qpush -i x q again
	run -0 qpush -J q '{"payload":"again","id":"x"}'
	assert_holds q one
	run -1 qpop q
}

@test "ids: dedup-count counts within one push, too" {
	qctl create q dedup-count=3
	printf '%s\n' x a b x c d e x | qpush -I 1 q
	assert_holds q 'x a b c d e x'
	printf '%s\n' f g x h i j e | qpush -I 1 q
	assert_holds q 'x a b c d e x f g h i j e'
}

@test "ids: of a message that is done, kept against -i and -I, not -J" {
	qpush -i x q one
	qpop q
	run -0 qpush -i x q again
	run -0 qpush -I 1 q 'x again'
	assert_holds q ''
	run -0 qpush -J q '{"payload":"moved","id":"x"}'
	assert_holds q moved
	# That one has it now.
	run -0 qpush -J q '{"payload":"again","id":"x"}'
	assert_holds q moved
}

@test "ids: with several groups, done is done in each" {
	qctl create q groups=a,b
	qpush -i x q one
	qpop -g a q
	run -0 qpush -J q '{"payload":"again","id":"x"}'
	assert_holds q one
	qpop -g b q
	run -0 qpush -J q '{"payload":"moved","id":"x"}'
	assert_holds q moved
}

@test "ids: messages are moved to and fro, with and without ids" {
	for i in 1 2 3; do
		qpush -i "id$i" a "with $i"
		qpush a "without $i"
	done
	qctl dump a | jq -c '[.payload, .key]' >want
	for i in 1 2 3; do
		qpop -aJ a | qpush -J b
		qpop -aJ b | qpush -J a
	done
	qctl dump a | jq -c '[.payload, .key]' | diff - want
	assert_eq "$(qctl dump a | jq -r .id | grep -c '^id[123]$')" 3
	run -0 qctl verify a
}

@test "ids: with dedup-time=0, a move keeps messages that have the same id" {
	qctl create a dedup-time=0
	qctl create b dedup-time=0
	qpush -i x a one
	qpush -i x a two
	qpop -aJ -b 1000 a qpush -J b
	assert_eq "$(qctl dump b | jq -r '.id + .payload' | xargs)" 'xone xtwo'
}

# The consumer writes before it acknowledges.
@test "ids: taken out, edited and put back into the same queue" {
	seq 500 | qpush -I 1 q
	qpop -n 500 -J q | jq -c '.payload |= "new " + .' | qpush -J q
	assert_eq "$(qctl dump q | jq -r .payload | grep -c '^new ')" 500
}

# bats test_tags=quick
@test "ids: a dump is restored after a purge, also edited" {
	seq 5 | qpush -I 1 q
	qpush q plain
	qctl dump q >dump
	qctl purge q
	run -0 qpush -J q <dump
	assert_holds q '1 2 3 4 5 plain'
	qctl purge q
	seq 5 | qpush -I 1 q
	assert_holds q '1 2 3 4 5'
}

@test "ids: a dump of two messages that had one id restores both" {
	qpush -i job q wrong
	run -123 qpop -q q sh -c 'exit 65'
	qpush -i job q right
	qctl dump -S ready,dead q | qpush -J copy
	assert_holds copy 'wrong right'
	run -0 qpush -i job copy again
	run -0 qpop -n 1 copy
	run -0 qpush -i job copy again
	assert_holds copy right
}

@test "ids: a purge gives back only what was not done" {
	qpush -i old q 'is done'
	qpop q
	qpush -i new q waiting
	qctl purge q
	run -0 qpush -i old q again
	run -0 qpush -i new q again
	assert_holds q again
	run -0 qctl group reset -q q main from=new
	run -0 qpush -i new q 'and again'
	assert_holds q 'and again'
}

@test "ids: a corrected job is pushed again, and done once" {
	qpush -i job q wrong
	run -123 qpop -q q sh -c 'exit 65'
	run -0 qpush -i job q right
	run -0 qpush -i job q right
	assert_holds q right
	run -1 qctl dead requeue -a q
	assert_eq "$output" 0
	assert_eq "$stderr" 'qctl: message 0: skipped: its id was pushed again meanwhile'
	assert_holds q right
	assert_eq "$(qdepth -S dead q)" 1
	run -0 qctl dead rm -aq q
	run -0 qpush -i job q right
	assert_holds q right
}

@test "ids: a dead message that is requeued has its id again" {
	qpush -i job q one
	run -123 qpop -q q sh -c 'exit 65'
	run -0 qctl dead requeue -aq q
	run -0 qpush -i job q again
	assert_holds q one
}

@test "ids: a dead letter that was removed gives its id back" {
	qpush -i job q one
	run -123 qpop -q q sh -c 'exit 65'
	qctl dead rm -aq q
	run -0 qpush -i job q two
	assert_holds q two
}

@test "ids: dead in one group is enough" {
	qctl create q groups=a,b
	qpush -i job q one
	run -123 qpop -g a -q q sh -c 'exit 65'
	run -0 qpush -i job q two
	assert_eq "$(qpop -a -g b q | xargs)" 'one two'
}

@test "ids: with a newline as separator, the whole line is the id" {
	printf '%s\n' 'my notes' 'my plans' '"open quote' 'my notes' |
	    qpush -q -I '1:\n' q
	assert_eq "$(qpop -a q)" $'my notes\nmy plans\n"open quote'
}

@test "ids: an empty one is none" {
	printf '%s\n' ,ann ,bob 7,cid ,dan 7,eve | qpush -I 1:, q
	run -0 qpush -i '' q one
	run -0 qpush -i '' q two
	run -0 qpush -J q '{"payload":"three","id":""}' '{"payload":"four","id":""}'
	assert_eq "$(qpop -a q | xargs)" ',ann ,bob 7,cid ,dan one two three four'
}

@test "ids: a default id that was written comes back as none" {
	qpush q a
	qctl peek -J q >one
	run -0 qpush -J q "$(<one)" "$(<one)"
	assert_eq "$(qctl dump q | jq -r .id | sort -u | wc -l)" 3
	# A command that hands on its message gives the id itself.
	qpop -n 1 q sh -c 'echo "$Q_ID" >id; qpush -w -i "$Q_ID" retry'
	qpop -J retry | qpush -J q2
	assert_eq "$(qpop -o %i q2)" "$(<id)"
}

# bats test_tags=quick
@test "ids: the same after a reboot, and with a new index" {
	local again
	for again in reboot 'qctl repair q' 'rm -r q/control q/index'; do
		rm -rf q
		qctl create q
		seq 6 | qpush -I 1 q
		qpop -n 1 q
		run -123 qpop -n 2 -q q sh -c 'exit 65'
		qctl dead rm -q q 1
		$again
		seq 7 | qpush -I 1 q			# 2 and 3 are new, and 7
		assert_holds q '4 5 6 2 3 7'
		qctl purge -q q
		$again
		run -0 qpush -I 1 q 1 4 5
		assert_holds q '4 5'
		run -0 qctl verify q
	done
}

@test "ids: qpush says how many were duplicates, on a terminal or with -v" {
	run -0 qpush -v -I 1 q < <(printf '%s\n' 1 2 1)
	assert_eq "$stderr" \
	    'qpush: q: 1 of 3 messages were duplicates and were not stored again'
	run -0 qpush -I 1 q 1 2 3
	assert_eq "$stderr" ''
	run -0 qpush --verbose -i 4 q 4
	assert_eq "$stderr" ''
	run -0 script -qec "qpush -I 1 q 5 1" /dev/null
	assert_match "$output" 'q: 1 of 2 messages were duplicates'
	run -0 script -qec "qpush -q -I 1 q 5 1" /dev/null
	assert_eq "$output" ''
}
