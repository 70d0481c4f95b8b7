#!/usr/bin/env bats
# queue_engine: what must hold of a queue whichever program uses it; the
# programs' own files test the rest.
bats_require_minimum_version 1.8.0

load ../support/helpers
load ../support/queue

setup() {
	setup_test
	load ../support/queue
}

teardown() {
	teardown_test
}

# bats test_tags=quick
@test "queue: an id outlives the segment its message was in" {
	run -0 qpush -i A q one
	run -0 qpop q
	run -0 qctl compact q
	run -0 qpush -i A q one
	run -0 qdepth q
	assert_eq "$output" 0
	# And the index it was known to.
	run -0 qctl repair q
	run -0 qpush -i A q one
	run -0 qdepth q
	assert_eq "$output" 0
}

@test "queue: -m that cannot sync does not keep the key" {
	qpush -k K q one two
	DSUTILS_FAULT=sync:1+:EIO run -74 qpop -m q
	run -0 qpop -m -n 2 q
	assert_eq "$output" $'one\ntwo'
	qpush -k K q three four
	DSUTILS_FAULT=sync:1+:EIO run -74 qpop -m q true
	run -0 qpop -m -n 2 q
	assert_eq "$output" $'three\nfour'
}

# Two messages that were never synced are finished.
finish_and_lose() {
	qpush q one
	qpush -S q two three
	qpop -a q
	lose_last_batch q/log
}

# bats test_tags=quick
@test "queue: new messages are not finished as those that a failed sync lost" {
	finish_and_lose
	DSUTILS_FAULT=sync:1:EIO run -74 qpush q refused
	qpush q four five six
	assert_eq "$(qpop -a q | xargs)" 'four five six'
	qctl verify q
}

# bats test_tags=quick
@test "queue: a failed sync of a full segment finishes no new message" {
	qctl create q segment=65536
	finish_and_lose
	DSUTILS_FAULT=sync:1:EIO run -74 qpush q no "$(printf %70000s x)"
	qpush q four five six
	assert_eq "$(qpop -a q | xargs)" 'four five six'
	qctl verify q
}

# bats test_tags=quick
@test "queue: a power cut after a failed sync finishes no new message" {
	local durable how
	for how in -q -I1; do
		rm -rf q
		finish_and_lose
		DSUTILS_FAULT=sync:1:EIO run -74 qpush q refused
		qpush "$how" q four five
		# The journal keeps what was synced.
		durable=$(od -An -tu8 -j288 -N8 q/control)
		truncate -s $((64 + durable)) q/journal/0000000000000000
		assert_eq "$(DSUTILS_BOOT_ID=another qpop -a q | xargs)" 'four five'
	done
}

@test "queue: a consumer does not take lost messages for the new ones" {
	qpush q one
	qpush -S q two three
	spawn qpop -f q
	wait_until 10 qdepth -x 0 q
	lose_last_batch q/log
	DSUTILS_FAULT=sync:1:EIO run -74 qpush q refused
	qpush q four five six
	qctl close q
	wait_status 0
	assert_eq "$(xargs <"$spawn_out")" 'one two three four five six'
}

@test "queue: a claim that was lost in part covers no new message" {
	qpush q one
	qpush -S q two three
	mkfifo out
	# It prints more than a pipe holds.
	spawn sh -c 'exec qpop -n 3 -o "$1" q >out' - "$(printf %99000s '')%s"
	exec 8<out
	read -rn 1 -u 8
	lose_last_batch q/log
	DSUTILS_FAULT=sync:1:EIO run -74 qpush q refused
	qpush q four five six
	cat <&8 >/dev/null
	assert_eq "$(qpop -a q | xargs)" 'four five six'
	qctl verify q
}

@test "queue: repair replaces an index that cannot be opened" {
	qpush q one
	for index in q/index/*; do ln -sf nowhere "$index"; done
	qctl repair q
	assert_eq "$(qpop q)" one
}

half_made() { compgen -G 'q/log/.c*' >/dev/null; }

# bats test_tags=timed
@test "queue: a reset beside a compaction begins where it says" {
	seq 1 1000 | qpush q
	run -0 qpop -n 800 q
	# Slow between the copy and its use.
	traced -f -o trace -e trace=fdatasync \
	    -e inject=fdatasync:delay_enter=500000 qctl compact q &
	compact=$!
	wait_until 20 half_made
	run -0 qctl group reset q main from=oldest
	first=$output
	wait "$compact"
	run -0 qpop -a q
	assert_eq "${#lines[@]}" "$((1000 - first))"
	run -0 qctl verify q
}

# A few random power cuts rarely fall between a rename and a late write.
# bats test_tags=quick
@test "queue: a compacted file is synced before it replaces the old one" {
	seq 2000 | qpush q
	qpop -n 1990 q >/dev/null
	strace -y -o trace -e trace=pwrite64,fsync,fdatasync,/^rename \
	    qctl compact q
	run -0 awk -F '[<>"]' '
	    function base_name(path) { sub(/.*\//, "", path); return path }
	    /^pwrite/ { state[base_name($2)] = "unsynced" }
	    /^f(data)?sync/ { state[base_name($2)] = "synced" }
	    /^rename/ { print state[$4], base_name($2) "/" $4 }' trace
	assert_match "$output" 'synced log/\.c'
	[[ $output != *unsynced* ]]
}

@test "queue: nothing is in flight once many consumers have died" {
	local kid kids
	seq 300 | qpush q
	spawn qpop -a -P 300 q sh -c 'exec sleep 60'
	all_taken() { [ "$(qdepth -S in-flight q)" = 300 ]; }
	wait_until 20 all_taken
	all_started() { [ "$(pgrep -c -P "$spawned")" -ge 300 ]; }
	wait_until 20 all_started
	mapfile -t kids < <(pgrep -P "$spawned")
	kill -KILL "$spawned" "${kids[@]}"
	wait "$spawned" || :
	for kid in "${kids[@]}"; do
		wait_until 20 dead "$kid"
	done
	run -0 qdepth -S in-flight q
	assert_eq "$output" 0
}

@test "queue: only what was printed with its receipt is leased" {
	local i taken=0
	qctl create q
	for ((i = 1; i < 60; i++)); do
		seq -f "%.0f $(printf "%80s" text)" 1500 | qpush q
		run strace -o trace -e trace=pread64 \
		    -e inject=pread64:error=EIO:when=$i qpop -a -l 1h q
		grep -q INJECTED trace || break
		taken=$((taken + ${#lines[@]}))
		assert_eq "$(qdepth -S in-flight q)" "${#lines[@]}"
		qctl purge -q q
	done
	[ "$taken" -gt 0 ]
}

@test "queue: qctl nack does not say that a message comes again that is done" {
	qpush q one
	mkfifo hold
	spawn qpop -m q sh -c 'echo >started; read -r line <hold'
	wait_until 10 test -e started
	run -1 qctl nack q 0
	assert_match "$stderr" '^qctl: 0: not in flight$'
	echo >hold
	wait_status 0
	run -1 qpop q
}

@test "queue: a message that is worked on stays when its group is removed" {
	seq 1000 1999 | qpush q
	qctl group add q two from=oldest
	qpop -n 500 -g two q >before
	mkfifo gate
	spawn qpop -g two q sh -c 'cat; exec cat gate'
	wait_until 20 grep -q 1500 "$spawn_out"
	run -0 qpop -l 1h q
	qpop -a q >others
	qctl group rm q two
	run -0 qctl compact q
	qctl group add q two
	run -0 qctl group reset q main from=oldest
	assert_eq "$output" 0
	run -0 qdepth -g main q
	assert_eq "$output" 2
	run -0 qpop -a q
	assert_eq "$output" $'1000\n1500'
	assert_eq "$stderr" ''
	run -0 qctl verify q
	: >gate
	wait_status 123			# the group is back, and so is its message
}

@test "queue: space given back by who was killed then is room" {
	qctl create q max-bytes=512k retain=1h
	for _ in 1 2 3 4 5 6 7 8; do
		seq -f "%02000.0f" 25 | qpush q
	done
	qpop -a q >all
	qctl set q retain=0
	DSUTILS_FAULT=unlink:5:kill run -137 qctl compact q
	seq -f "%02000.0f" 120 | run -0 qpush -W 0 q
	run -0 qdepth q
	assert_eq "$output" 120
}

@test "queue: a qctl killed between journal and index has done it" {
	local step
	for step in mirror index; do
		qpush "$step" one
		DSUTILS_FAULT=$step:1:kill run -137 qctl set "$step" closed=yes
		run -0 qctl info "$step"
		assert_match "$output" $'closed\tyes'
		run -75 qpush "$step" two
	done
}

@test "queue: a half-made checkpoint is swept by the next" {
	qpush q one
	DSUTILS_FAULT=rename:1:kill run -137 qctl set q tries=3
	compgen -G 'q/state/.tmp-*'
	run -0 qctl set q tries=4
	run ! compgen -G 'q/state/.tmp-*'
}

@test "queue: qctl rm leaves what only looks like one" {
	mkdir -p d/log
	echo mine | tee d/queue d/removed d/log/queue >d/control
	run -65 qctl rm d
	assert_eq "$stderr" 'qctl: d: not a queue'
	assert_eq "$(cat d/queue d/removed d/log/queue d/control | wc -l)" 4
}

# bats test_tags=quick
@test "queue: qctl rm that was killed can be run again" {
	qpush q one
	DSUTILS_FAULT=unlink:1:kill run -137 qctl rm q
	run -66 qdepth q
	run -75 qpush q two
	assert_match "$stderr" 'run qctl rm again'
	run -0 qctl rm q
	run ! test -e q
	mkdir -p other/log
	run ! qctl rm other
	test -d other/log
}

@test "queue: what killed creators left does not keep the directory" {
	DSUTILS_FAULT=rename:1:kill run -137 qctl create q
	run -0 qctl create q
	run -0 qctl rm q
	run ! test -e q
}

# bats test_tags=quick
@test "queue: an atomic push killed at any write is all there or not at all" {
	local n option rc got
	seq -f '%01000.0f' 3000 >lines	# some batches
	for option in -A -AS; do
		for ((n = 1, rc = 1; rc != 0; n++)); do
			[ "$n" -lt 60 ]
			rc=0
			DSUTILS_FAULT=write:$n:kill qpush "$option" q <lines ||
			    rc=$?
			qpop -a q >before || :
			# What is pushed next does not suffer from it.
			qpush q next
			qpop -a q >>before
			got=$(grep -vxc next before) || :
			echo "$option, write $n: status $rc, $got messages"
			[ "$got" -eq 0 ] || [ "$got" -eq 3000 ]
			assert_eq "$(tail -n 1 before)" next
		done
		[ "$n" -gt 6 ]
	done
	run -0 qctl verify q
}

# bats test_tags=quick
@test "queue: an id is remembered from its import on, however old it is" {
	local old='{"payload":"a","id":"x","ts":"2001-01-01T00:00:00Z"}'
	run -0 qpush -J q "$old"
	run -0 qpush -J q "$old"
	assert_eq "$(qdepth q)" 1
	# Also by an index that is made anew.
	run -0 qctl repair q
	run -0 qpush -J q "$old"
	run -0 qpop -J q
	assert_match "$output" '"ts":"2001-01-01T00:00:00.000000000Z"'
	run -1 qpop q
}

@test "queue: what is there already is pushed again to a full queue" {
	qctl create q max-messages=1
	qpush -i x q one
	run -0 qpush -W 0 -i x q one
	run -75 qpush -W 0 -i y q two
	assert_eq "$(qdepth q)" 1
	qctl set q max-messages=6
	seq 5 | qpush -I 1 q
	run -75 qpush -W 0 -I 1 q < <(seq 7)
	assert_match "$stderr" 'stored 5$'
	assert_eq "$(qpop -a q | xargs)" 'one 1 2 3 4 5'
}

@test "queue: max-bytes is not used up by what is finished" {
	local i
	head -c 600000 /dev/zero >large
	qctl create q max-bytes=1M
	for i in 1 2 3 4 5 6; do
		# Nor if something small stays for ever.
		[ "$i" -ne 4 ] || qpush -D 1h q later later later
		run -0 qpush -W 30 -w q <large
		qpop -w q | cmp - large
	done
	qctl create small max-bytes=50k
	seq -f '%0100.0f' 2000 >lines
	spawn qpush small <lines
	qpop -f -W 30 -n 2000 small | cmp - lines
	wait_status 0
}

@test "queue: consumers make room in max-bytes, and who waits for it goes on" {
	qctl create q max-bytes=1M
	seq -f '%01000.0f' 5000 >lines
	spawn qpush q <lines
	qpop -f -W 30 -n 5000 q | cmp - lines
	wait_status 0
}

# Whoever made it may have been killed before he did.
# bats test_tags=quick
@test "queue: the first push syncs the name of the queue, too" {
	local fd
	qctl create q
	traced -o trace -e trace=openat,fsync qpush q a
	fd=$(sed -n 's/^openat([0-9]*, "\.\.", .* = //p' trace | tail -n 1)
	grep "^fsync($fd) *= 0" trace
}

@test "queue: the dead count for max-messages" {
	qctl create q max-messages=1
	qpush q a
	qpop -q -r 1 q false || :
	assert_eq "$(qdepth q)" 0
	run -75 qpush -W 0 q b
	run -0 qctl dead rm -aq q
	run -0 qpush -W 0 q b
}

# bats test_tags=quick
@test "queue: an id is forgotten after dedup-time" {
	qpush -i x q first
	qctl set q dedup-time=1h
	qpush -i x q second
	assert_eq "$(qdepth q)" 1
	qctl set q dedup-time=1ms
	wait_until 5 eval 'qpush -i x q third; [ "$(qdepth q)" -gt 1 ]'
	assert_eq "$(qpop -a q | paste -sd' ')" 'first third'
}

@test "queue: retain=0 keeps nothing, whatever was set before" {
	local retain
	for retain in 1h 1M; do
		qctl create "$retain" "retain=$retain"
		seq 5 | qpush "$retain"
		qpop -a "$retain" >/dev/null
		qctl set "$retain" retain=0
		qctl compact -q "$retain"
		run -0 qctl group add "$retain" late
		assert_eq "$output" 5
	done
}

@test "queue: retain keeps what is acknowledged, by age or by size" {
	local retain
	for retain in 0 1h 1M; do
		qctl create "$retain" "retain=$retain"
		seq 500 | qpush "$retain"
		qpop -a "$retain" >/dev/null
		qctl compact -q "$retain"
		qctl group reset -q "$retain" main from=oldest
	done
	assert_eq "$(qdepth 0 1h 1M)" $'0\t0\n500\t1h\n500\t1M'
	qpop -a 1M | cmp - <(seq 500)
	# With more behind it, it goes.
	seq -f '%01000.0f' 2000 | qpush 1M
	qpop -a 1M >/dev/null
	qctl compact -q 1M
	qctl group reset -q 1M main from=oldest
	assert_eq "$(qdepth 1M)" 2000
}

@test "queue: a default id is made of queue, epoch and number" {
	local id ids=()
	qpush q a b
	qpop -o '%i\n' -a q >ids
	DSUTILS_BOOT_ID=another qpush q c
	DSUTILS_BOOT_ID=another qpop -o '%i\n' q >>ids
	id=$(qctl info q | sed -n 's/^id	//p')
	mapfile -t ids <ids
	assert_match "${ids[0]}" "^${id:0:16}-[0-9a-f]{8}-0\$"
	assert_eq "${ids[1]}" "${ids[0]%0}1"
	# After a power cut numbers may be given out again.
	assert_match "${ids[2]}" "^${id:0:16}-[0-9a-f]{8}-2\$"
	[ "${ids[2]%2}" != "${ids[0]%0}" ]
}

# bats test_tags=quick
@test "queue: what qctl cannot make durable answers 74" {
	local verb i=0
	while read -r verb; do
		i=$((i + 1))
		qctl create "$i" groups=main,other
		qpush "$i" dead leased
		qpop -q -r 1 "$i" false || :
		# shellcheck disable=SC2034	# by eval
		receipt=$(qpop -l 1h "$i" | cut -f 1)
		eval "set -- ${verb/Q/$i}"
		DSUTILS_FAULT=sync:1+:EIO run -74 qctl "$@"
	done <<-'END'
	set Q tries=3
	close Q
	ack Q $receipt
	nack Q $receipt
	nack --dead Q $receipt
	extend -l 2h Q $receipt
	nack --force Q 1
	dead requeue -a Q
	dead rm -a Q
	group add Q third
	group reset Q main from=oldest
	group rm Q other
	purge Q
	END
	assert_eq "$i" 13
}

# bats test_tags=quick
@test "queue: under -f what a command acknowledged is synced while qpop waits" {
	synced() { [ "$(grep -c 'fdatasync.* = 0' trace)" -ge "$1" ]; }
	qpush q a
	mkfifo gate
	spawn env ASAN_OPTIONS="$ASAN_OPTIONS:detect_leaks=0" \
	    strace -f -o trace -e trace=fdatasync \
	    qpop -f q sh -c 'read -r x <gate'
	wait_until 10 synced 1
	echo >gate
	wait_until 10 synced 2
	qctl close q
	wait_status 0
}

# Is a qpop that waits woken, and not only by its own look once a second?
# Between two looks it needs no waking, so one of some tries is enough.
woken() {	# prepare, wake
	local i tracer
	for i in 1 2 3 4 5; do
		"$1"
		spawn env ASAN_OPTIONS="$ASAN_OPTIONS:detect_leaks=0" \
		    strace -o trace -e trace=ppoll qpop -W 30 q
		tracer=$spawned
		watch=$tracer wait_until 10 polls
		"$2"
		wait_status 0 "$tracer"
		! grep ppoll trace | tail -n 1 | grep -v Timeout || return 0
	done
	return 1
}

# ppoll(2) is 271 on x86-64, 73 on others.
polls() {
	local pid
	pid=$(tr -d ' ' <"/proc/$tracer/task/$tracer/children")
	grep -qsE '^(271|73) ' "/proc/$pid/syscall"
}

# bats test_tags=quick
@test "queue: who waits is woken by a push, and by the death of a holder" {
	push() { qpush q a; }
	hold() {
		rm -f up
		qpush q b
		spawn qpop q sh -c 'echo >up; exec sleep 60'
		holder=$spawned
		wait_until 10 test -e up
	}
	die() { kill -KILL "$holder"; }
	qctl create q
	woken true push
	woken hold die
}

@test "queue: an index whose header has a page size of 0 is rebuilt" {
	local index
	seq 11 | qpush q
	qpop q
	index=(q/index/[0-9]*)
	dd if=/dev/zero of="${index[0]}" bs=1 seek=40 count=4 conv=notrunc
	run -0 qpop -a q
	assert_eq "$output" "$(seq 2 11)"
}
