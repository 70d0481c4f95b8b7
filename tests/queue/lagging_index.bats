#!/usr/bin/env bats
# Streams leave claims and ids out of the index.  No other process may notice, whether
# it is today's or a release's.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

# Lines "KEY NUMBER" from $1 to $2, with $3 keys in turn.
keyed() { seq "$1" "$2" | awk -v keys="$3" '{ print $1 % keys, $1 }'; }

# $other is the directory with the programs of this release.
release() {
	git -C "$REPO" cat-file -e "$1" 2>/dev/null || skip 'no history'
	other=$("$REPO/tests/support/release.sh" "$1" qpush qpop qdepth qctl)
}

# A consumer takes all of a new q, and blocks while it writes to descriptor $from.
hold() {
	rm -rf q pipe
	keyed 1 400 4 | qpush -F 1 q
	mkfifo pipe
	spawn sh -c 'exec qpop -n 400 -o "%s $1\n" q >pipe' sh "$(printf %03000d 0)"
	exec {from}<pipe
	read -r _ <&"$from"
}

claim_is_respected() {
	hold
	printf '%s\n' '1 later' 'free key' | qpush -F 1 q
	run -0 "$other/qpop" -a q
	assert_eq "$output" 'free key'
	assert_eq "$(wc -l <&"$from")" 399
	wait_status 0
	run -0 "$other/qpop" -a q
	assert_eq "$output" '1 later'
	run -0 "$other/qctl" verify q

	hold
	kill -KILL "$spawned"
	wait_status 137
	"$other/qpop" -a q | cmp - <(keyed 1 400 4)

	hold
	"$other/qctl" group reset q main from=oldest
	cat <&"$from" >/dev/null
	wait_status 123
	qpop -a q | cmp - <(keyed 1 400 4)
	run -0 qctl verify q
}

depth_is() { [ "$(qdepth q)" -eq "$1" ]; }

# Give the producer on descriptor $to the ids $1 to $2; then the depth is $3.
feed() {
	seq "$1" "$2" >&"$to"
	wait_until 10 depth_is "$3"
}

ids_are_respected() {
	rm -rf q pipe
	qctl create q dedup-count=100
	mkfifo pipe
	spawn sh -c 'exec qpush -I 1 q <pipe'
	exec {to}>pipe
	feed 1 150 150
	feed 51 500 500
	feed 401 900 900
	seq 801 910 | "$other/qpush" -I 1 q
	depth_is 910
	feed 811 1200 1200
	feed 1101 1500 1500
	kill -KILL "$spawned"
	wait_status 137
	# The oldest id in the window, and the one before it.
	"$other/qpush" -I 1 q 1401 1400
	qpop -a q | cmp - <(seq 1500; echo 1400)
}

# Two producers push the same messages, while two consumers append them to one file.
work_together() {
	local bin pid producers=() consumers=()
	rm -rf q got
	qctl create q
	keyed 1 30000 3000 >input
	for bin in "$DSUTILS_BIN" "$other"; do
		spawn sh -c 'exec "$1/qpop" -f q >>got' sh "$bin"
		consumers+=("$spawned")
		spawn sh -c 'split -l 1500 --filter=cat input |
		    "$1/qpush" -F 1 -I 2 q' sh "$bin"
		producers+=("$spawned")
	done
	for pid in "${producers[@]}"; do wait_status 0 "$pid"; done
	qctl close q
	for pid in "${consumers[@]}"; do wait_status 0 "$pid"; done
	cmp <(sort -s -k 1,1 got) <(sort -s -k 1,1 input)
	run -0 qctl verify q
	run -0 "$other/qctl" verify q
}

# A consumer with -p is killed far ahead of the group's cursor, with a claim in hand.
parts_are_respected() {
	rm -rf q pipe
	keyed 1 20000 300 | tee input | qpush -F 1 q
	mkfifo pipe
	spawn sh -c 'exec qpop -a -p 1/2 -o "%s $1\n" q >pipe' sh "$(printf %0100d 0)"
	exec {from}<pipe
	dd bs=300k count=1 iflag=fullblock status=none <&"$from" >victim
	qpop -n 3000 -p 2/2 q >got
	"$other/qpop" -n 3000 -p 2/2 q >>got
	kill -KILL "$spawned"
	wait_status 137
	cat victim - <&"$from" | awk 'NF == 3 { print $1, $2 }' >>got
	run -0 "$other/qctl" verify q
	"$other/qpop" -n 500 q >>got
	qpop -a -p 1/2 q >>got
	"$other/qpop" -a q >>got
	cmp <(awk '!seen[$0]++' got | sort -s -k 1,1) <(sort -s -k 1,1 input)
}

# Two commands hold 200 messages each of a new q, until descriptor $gate closes.
hold_batches() {
	rm -rf q pipe began.*
	seq 0 499 | qpush q
	mkfifo pipe
	spawn qpop -n 400 -P 2 -b 200 q \
	    sh -c 'exec <pipe; : >"began.$Q_SLOT"; exec cat'
	exec {gate}<>pipe
	wait_until 20 test -e began.1 -a -e began.2
}

holders_are_gone() { "$other/qpop" -a -o '%s %a\n' q >>got; [ "$(qdepth q)" = 0 ]; }

batches_are_respected() {
	hold_batches
	"$other/qpop" -n 50 q | cmp - <(seq 400 449)
	qpop -a -b 200 q cat | cmp - <(seq 450 499)
	exec {gate}>&-
	wait_status 0
	assert_eq "$("$other/qdepth" q)" 0
	run -0 "$other/qctl" verify q

	hold_batches
	kill -KILL "$spawned"
	wait_status 137
	exec {gate}>&-
	: >got
	wait_until 20 holders_are_gone
	sort -n got | cmp - <(seq -f '%g 2' 0 399; seq -f '%g 1' 400 499)

	hold_batches
	"$other/qctl" group reset q main from=oldest
	exec {gate}>&-
	wait_status 123
	qpop -a -b 200 q cat | cmp - <(seq 0 499)
	run -0 qctl verify q
}

# Each line is in q once, and both programs agree with the index.
all_are_there_once() {
	"$other/qpush" -q --resume q <input
	qpush -q --resume q <input
	run -0 "$other/qctl" verify q
	run -0 qctl verify q
	qpop -a q | cmp - input
}

# qpush dies before each commit of a load, which enters 4096 ids at a time.
loads_survive_kills() {
	seq 13000 >input
	for ((n = 1; ; n++)); do
		rm -rf q
		qctl create q dedup-count=1000000 dedup-time=36500d
		DSUTILS_FAULT=index:$n:kill run qpush --resume q < <(head -n 12500 input)
		died=$status
		all_are_there_once
		[ "$died" = 137 ] || break
	done
	[ "$n" -gt 5 ]
}

# Three producers push the same lines, while their ids are loaded and saved.
resume_together() {
	local bin pid pids=()
	rm -rf q
	seq 40000 >input
	qctl create q dedup-count=1000000 dedup-time=36500d
	for bin in "$DSUTILS_BIN" "$other" "$DSUTILS_BIN"; do
		spawn sh -c 'split -l 5000 --filter=cat input |
		    "$1/qpush" -q --resume q' sh "$bin"
		pids+=("$spawned")
	done
	for bin in "$DSUTILS_BIN" "$other" "$DSUTILS_BIN"; do
		"$bin/qctl" compact q >/dev/null
	done
	for pid in "${pids[@]}"; do wait_status 0 "$pid"; done
	all_are_there_once
}

share() {
	batches_are_respected
	parts_are_respected
	claim_is_respected
	ids_are_respected
	work_together
}

@test "lag: keys and ids hold between today's programs" {
	other=$DSUTILS_BIN
	share
}

# bats test_tags=slow
@test "lag: keys and ids hold beside 034b959" {
	release 034b959
	share
}

# bats test_tags=slow
@test "lag: keys and ids hold beside 4c5dfa6" {
	release 4c5dfa6
	share
}

# bats test_tags=slow
@test "lag: large batches hold beside 1f7ee995" {
	release 1f7ee995
	batches_are_respected
}

@test "lag: a large window of ids holds between today's programs" {
	other=$DSUTILS_BIN
	loads_survive_kills
	resume_together
}

# bats test_tags=slow
@test "lag: keys, ids and large windows hold beside f2cfd2c6" {
	release f2cfd2c6
	loads_survive_kills
	resume_together
	share
}

@test "lag: a load that finds no room forgets no id" {
	other=$DSUTILS_BIN
	seq 13000 >input
	for fault in 2 3+; do
		rm -rf q
		qctl create q dedup-count=1000000 dedup-time=36500d
		DSUTILS_FAULT=index:$fault:ENOSPC qpush --resume q <input
		all_are_there_once
	done
}

# qpush dies at commit $1 of the index, if it gets so far; $died is its status.
kill_load() {
	rm -rf q
	seq -f 'line%06g' 13000 >input
	qctl create q dedup-count=1000000 dedup-time=36500d
	DSUTILS_FAULT=index:$1:kill run qpush --resume q <input
	died=$status
}

# Where the text $1 first occurs in the log of q.
log_offset() { grep -abo "$1" q/log/0* | sed -n '1s/:.*//p'; }

# Damage every thousandth line that is stored.
damage_lines() {
	local line at
	for line in $(seq -f 'line%06g' 1000 1000 13000); do
		at=$(log_offset "$line")
		[ -z "$at" ] || printf X |
		    dd of="$(echo q/log/0*)" bs=1 seek="$at" conv=notrunc status=none
	done
}

# Take away the second half of the log.
cut_lines() { truncate -s "$(($(log_offset line006500) + 1))" q/log/0*; }

# What a consumer does not get is stored by the next run, and nothing twice.
lost_lines_come_again() {
	qpop -a q >got || :
	qpush -q --resume q <input
	qpush -q --resume q <input
	qpop -a q >>got
	sort got | cmp - input
}

@test "lag: a killed load keeps no id of a message that is damaged later" {
	for ((n = 1; ; n++)); do
		kill_load "$n"
		damage_lines
		lost_lines_come_again
		[ "$died" = 137 ] || break
	done
	[ "$n" -gt 5 ]
}

@test "lag: a killed load keeps no id of a message that the disk loses" {
	for boot in same next; do
		for ((n = 1; ; n++)); do
			export DSUTILS_BOOT_ID=same
			kill_load "$n"
			[ "$died" = 137 ] || break
			[ -n "$(log_offset line006500)" ] || continue
			cut_lines
			export DSUTILS_BOOT_ID=$boot
			lost_lines_come_again
		done
		[ "$n" -gt 5 ]
	done
}

@test "lag: a running stream trusts no id that a killed load has left" {
	seq -f 'line%06g' 13000 >input
	for ((n = 1; ; n++)); do
		rm -rf q pipe
		qctl create q dedup-count=1000000 dedup-time=36500d
		mkfifo pipe
		spawn sh -c 'exec qpush -q -I 1 q <pipe'
		exec {to}>pipe
		feed 1 1 1
		DSUTILS_FAULT=index:$n:kill run qpush -I 1 q <input
		died=$status
		damage_lines
		qpop -a q >got || :
		cat input >&"$to"
		exec {to}>&-
		wait_status 0
		qpop -a q >>got
		sort got | cmp - <(echo 1; cat input)
		qpush -q -I 1 q <input
		depth_is 0
		[ "$died" = 137 ] || break
	done
	[ "$n" -gt 3 ]
}

@test "lag: an id that a load meets twice belongs to the later message" {
	qctl create q dedup-count=1000000
	qpush -i twice q first
	run -123 qpop q sh -c 'exit 65'
	qpush -i twice q second
	seq 9000 | qpush -I 1 q
	rm q/state/0* q/index/*
	run -0 qpush --print-seq -i twice q third
	assert_eq "$output" 1
}

@test "lag: consumers write no checkpoint that is larger than the log" {
	qctl create q segment=64k
	seq 10000 | qpush --resume q
	qpop -a -b 1000 q cat | cmp - <(seq 10000)
	[ -z "$(find q/state -name '0*' -size +100k)" ]
}

@test "lag: large batches that succeed write no rows" {
	seq 30000 | qpush q
	qpop -a -P 3 -b 4000 q cat | sort -n | cmp - <(seq 30000)
	[ "$(cat q/index/* | wc -c)" -lt 100000 ]
	run -0 qctl verify q
}

@test "lag: under -k, only the first large batch writes rows" {
	seq 6000 | qpush q
	qpop -k -P 8 -b 500 q cat | cmp - <(seq 6000)
	[ "$(cat q/index/* | wc -c)" -lt 400000 ]
	run -0 qctl verify q
}

@test "lag: large batches share a segment of the journal" {
	[ "$(df --output=avail -B 1G . | tail -n 1)" -gt 2 ] ||
	    skip 'the disk has little room'
	fallocate -l 1 probe || skip 'the disk cannot reserve blocks'
	seq 60000 | qpush q
	qpop -n 50000 -b 10000 q cat | cmp - <(seq 50000)
	assert_eq "$(find q/journal -type f | wc -l)" 1
	DSUTILS_BOOT_ID=next qpop -a q | cmp - <(seq 50001 60000)
}

@test "lag: large batches lose nothing when qpop dies at any commit" {
	for point in write mirror index; do
		for ((n = 1; ; n++)); do
			rm -rf q got
			seq 400 | qpush q
			DSUTILS_FAULT=$point:$n:kill run qpop -a -P 2 -b 150 q \
			    sh -c 'exec cat >>got'
			qctl close q
			qpop -f q >>got
			sort -nu got | cmp - <(seq 400)
			qctl verify q
			[ "$status" = 137 ] || break
		done
		[ "$n" -gt 3 ]
	done
}

@test "lag: one message of a large batch can be cancelled" {
	hold_batches
	qctl cancel q 7
	exec {gate}>&-
	wait "$spawned" || :
	qpop -a -b 200 q cat | cmp - <(seq 0 6; seq 8 199; seq 400 499)
}

@test "lag: large batches meet keys, delays, failures and other consumers" {
	seq 3000 | qpush q
	qpush -k key q 3001 3002
	qpush -D 20ms q 3003
	seq 3004 9000 | qpush q
	qctl close q
	cat >job <<-'AWK'
	{ print NR, ($0 == 5000 ? 65 : 0) >"/dev/fd/3"; print }
	$0 == 5000 { status = 1 }
	END { exit status }
	AWK
	qpop -f -P 2 -b 150 q awk -f job >got.1 3>&- &
	qpop -n 300 q >got.2 || :
	qpop -f -P 3 -b 400 q awk -f job >got.3 || :
	wait $! || :
	sort -n got.* | cmp - <(seq 9000)
	grep -qx 5000 got.2 || assert_eq "$(qctl dead ls q | cut -f 1)" 4999
	run -0 qctl verify q
}

@test "lag: a lone stream consumer writes no rows for its keys" {
	keyed 1 30000 30000 | tee input | qpush -F 1 q
	qpop -a q >got
	cmp got input
	[ "$(cat q/index/* | wc -c)" -lt 100000 ]
	run -0 qctl verify q
}

@test "lag: a stream with -p writes no rows for the other parts" {
	keyed 1 30000 30000 | qpush -F 1 q
	qpop -a -p 1/16 q >got
	[ "$(cat q/index/* | wc -c)" -lt 2000000 ]
	qpop -a q | sort -n -k 2 - got | cmp - <(keyed 1 30000 30000)
}

@test "lag: a lost reserve is renewed, even when the window of ids is full" {
	qctl create q dedup-count=10000
	seq 10000 | qpush -I 1 q
	[ "$(du -k q/state/.room | cut -f 1)" -gt 5000 ] || skip 'no reserve here'
	rm q/state/.room
	seq 10001 10300 | qpush -I 1 q
	[ "$(du -k q/state/.room | cut -f 1)" -gt 5000 ]
}

@test "lag: the index keeps a window of ids, not all that were pushed" {
	local i
	qctl create q dedup-count=1000
	seq 50000 | qpush -I 1 q
	for i in {100..119}; do
		seq $((i * 500 + 1)) $((i * 500 + 500)) | qpush -I 1 q
	done
	qctl compact q
	[ -z "$(find q/state -name '0*' -size +200k)" ]
	DSUTILS_BOOT_ID=next qpush -I 1 q 59001 59000
	assert_eq "$(DSUTILS_BOOT_ID=next qdepth q)" 60001
}

@test "lag: a replay keeps the ids of a window that was enlarged" {
	qctl create q dedup-count=2
	qpush q first
	qctl cancel q 0
	qctl set q dedup-count=100
	seq 50 | qpush -I 1 q
	rm q/state/0* q/index/*
	seq 51 | qpush -I 1 q
	qpop -a q | cmp - <(seq 51)
}

@test "lag: freeing space forgets no id, even if the index finds no room" {
	local fault
	for fault in 1000 1 1+; do
		rm -rf q pipe
		qctl create q
		mkfifo pipe
		spawn sh -c 'exec qpush -I 1 q <pipe'
		exec {to}>pipe
		feed 1 200 200
		feed 201 400 400
		qpop -a q >/dev/null
		DSUTILS_FAULT=index:$fault:ENOSPC run qctl compact q
		if [ "$fault" = 1+ ]; then
			assert_eq "$status" 75
		else
			[ "$output" -gt 10000 ]
		fi
		seq 401 >&"$to"
		exec {to}>&-
		wait_status 0
		qpop -a q | cmp - <(echo 401)
	done
}

# bats test_tags=slow
@test "lag: a window too large for a stream's memory is exact, too" {
	qctl create q dedup-count=270000
	{ seq 270010; echo 11; echo 10; } >input
	qpush -I 1 q <input
	qpop -a q | cmp - <(seq 270010; echo 10)
}
