#!/usr/bin/env bats
# lincheck run: workloads, clients that misbehave, final reads, and faults.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

FILES=$BATS_TEST_DIRNAME/file_client.pl

# Each client gets its first operation at once, and at this rate and seed no
# second one within the time.
ONCE=(--time 0.3 -r 1 -s 2 -o h)

# Write ./client, which runs this code for each request, with its output as the
# answer.  "once NAME" succeeds only the first time, even across restarts.
client() {
	cat >client <<-END
		#!/bin/bash
		once() { [ ! -e "\$1" ] && : >"\$1"; }
		while read -r f key n; do
			$1
		done >&3
	END
	chmod +x client
}

# A correct set, except for what this code does first.
set_client() {
	client "$1"'
	    if [ $f = add ]; then echo $n >>items; echo ok
	    else echo ok $(<items); fi'
}

has_lines() { [ "$(grep -c "$2" h)" -ge "$1" ]; } 2>/dev/null

# interrupt_after count regex argument ...: run until h has so many such lines.
interrupt_after() {
	rm -f h
	spawn lincheck run --time 1h -o h "${@:3}"
	wait_until 10 has_lines "$1" "$2"
	kill -TERM "$spawned"
	wait_status 143
}

# bats test_tags=quick,timed
@test "run: a correct store passes as register, set, queue and lists" {
	for pair in register:linearizable set:eventual queue:eventual \
	    list-append:strict-serializable; do
		run -0 lincheck run "${pair%:*}" -n a,b -s 1 --time 0.5 "$FILES"
		assert_match "$output" "0 indeterminate.*verdict: ${pair#*:}"
		assert_eq "${lines[-1]}" "history: ${pair%:*}-1.tsv"
		assert_eq "$stderr" ''
	done
	run -0 lincheck run -m fifo queue -c linearizable -s 1 --time 0.3 "$FILES"
	assert_match "$output" 'verdict: linearizable.items: 0 of.*queue-2.tsv'
}

# bats test_tags=quick
@test "run: registers, lists and locks expose a broken store" {
	for pair in register:'stale read' list-append:'' lock:'two holders'; do
		interrupt_after 100 'ok$' "${pair%:*}" -r 1000 "$FILES" broken
		run -1 lincheck h
		assert_match "$output" "^not-.*${pair#*:}"
	done
}

# bats test_tags=quick,timed
@test "run: lost items are counted, and the last line shows the proof" {
	for workload in set queue; do
		run -1 lincheck run $workload -P 12 -s 1 --time 0.3 --settle 1 \
		    -o "it's h" --report page "$FILES" broken
		added=$(grep -cP '\t(add|enqueue)\t' "it's h")
		assert_eq "${lines[2]}" 'verdict: not-eventual (lost item)'
		assert_match "${lines[3]}" "^items: $((added / 3)) of $added ack"
		grep -qF "${lines[3]}" page
		run -1 sh -c "${lines[4]#proof: }"
		# The broken store drops the multiples of 3, in any order.
		[[ $output =~ missing:\ ([0-9]+) ]]
		assert_eq $((BASH_REMATCH[1] % 3)) 0
	done
}

@test "run: an unclear answer is indeterminate, and the client is replaced" {
	for pair in 'exit 1:has ended' 'echo okay:does not begin with ok' \
	    'echo info:does not know' 'echo ok | sed p:not exactly one line' \
	    'printf "ok \0\n":NUL' 'printf fail; exit:has ended' \
	    'cat /dev/zero:longer than 30M'; do
		rm -f first
		set_client "once first && { ${pair%:*}; continue; }"
		interrupt_after 1 'ok$' set -P 1 ./client
		assert_eq "$(sed -n 2,3p h | cut -f 3,6,8)" \
		    $'store.1.1\t1\tinfo\nstore.1.2\t2\tok' "$pair"
		assert_match "$(<h.log)" "client store.1.1: .*${pair#*:}"
	done
}

@test "run: a greeting is not taken for an answer" {
	run -2 lincheck run set "${ONCE[@]}" -P 1 \
	    sh -c 'echo ok >&3; exec tail -f /dev/null'
	assert_match "$(<h.log)" 'answered before reading a request'
}

@test "run: a transaction needs one list for each read" {
	client 'echo "ok ;;;;"'
	interrupt_after 1 'info$' list-append ./client
	assert_match "$(<h.log)" 'not have one list for each read: "ok ;;;;'
}

# bats test_tags=timed
@test "run: a late client is ended with all its processes" {
	client 'setsid tail -f /dev/null & echo $! >child; wait'
	sed -i '1a trap "" TERM' client
	run -2 lincheck run set "${ONCE[@]}" -P 1 -T 0.3 ./client
	assert_match "$output" '0 ok, 0 failed, 1 indeterminate'
	assert_match "$(<h.log)" 'no answer on descriptor 3'
	dead "$(<child)"
}

# bats test_tags=timed
@test "run: the time that a client needs to start is no timeout" {
	mkfifo gate
	set_client ''
	spawn lincheck run set "${ONCE[@]}" -P 1 -T 1 \
	    sh -c 'read -r _ <gate; exec ./client'
	nap_ms 1500
	echo 1<>gate
	wait_status 0
}

# bats test_tags=timed
@test "run: an item that a stopped client still delivers is not lost" {
	client 'if [ $f = enqueue ]; then echo ok; continue; fi
	    trap "echo ok 1; exit" TERM; tail -f /dev/null & : >taken; wait'
	spawn lincheck run queue -P 1 -T 1h --time 1h -o h ./client
	wait_until 10 test -e taken
	stop "$spawned"
	assert_eq "$(tail -n 1 h | cut -f 4,7,8)" $'dequeue\t1\tok'
}

@test "run: a holder that dies may have released its lock" {
	client 'exec 4>lock; flock 4; echo ok; exit'
	interrupt_after 6 'acquire.*ok$' lock ./client
	run -0 lincheck h
}

# bats test_tags=quick,timed
@test "run: a node that is still recovering is read again, and not blamed" {
	set_client 'if [ $f$1 = readb ]; then
	    once behind && { echo ok; continue; }
	    once down && exit
	    once refusing && { echo fail; continue; }
	fi'
	run -0 lincheck run set "${ONCE[@]}" -n a,b ./client '{node}'
	assert_eq "$(grep -P '\tb\..*\tread' h | cut -f 8 | xargs)" \
	    'ok info fail ok'
}

# bats test_tags=timed
@test "run: a new client of the final reads need not see the old one's writes" {
	set_client 'if [ $f = read ] && [ -e items ] && grep -q "final reads" h; then
	    once ended && exit
	    once behind && { echo ok; continue; }
	fi'
	run -0 lincheck run set "${ONCE[@]}" -c sequential ./client
	assert_match "$output" 'verdict: sequential'
}

# bats test_tags=timed
@test "run: a final read that hangs beyond --settle is not the last one" {
	set_client '[ $f = read ] && once dropped && continue'
	run -0 lincheck run set "${ONCE[@]}" -T 2 --settle 1 ./client
	assert_eq "$(grep read h | cut -f 8 | xargs)" 'info ok'
}

# bats test_tags=timed
@test "run: items are not lost while a node that may have them is unread" {
	client 'case $f:$1 in read:b | dequeue:b) exit ;; esac; echo ok'
	for workload in set queue; do
		run -2 lincheck run $workload "${ONCE[@]}" --settle 0.1 -n a,b \
		    ./client '{node}'
		assert_match "$output" 'unknown \(the final reads at b did not'
	done
	run -1 lincheck run set "${ONCE[@]}" --settle 0.1 -n a,b \
	    -c linearizable ./client '{node}'
	[[ $output != *items:* ]]
}

# bats test_tags=timed
@test "run: a node that dies before it had time to recover is not blamed" {
	client '[ $f = add ] || once answered || exit; echo ok'
	run -2 lincheck run set "${ONCE[@]}" --settle 0.1 ./client
	assert_match "$output" 'unknown \(the final reads at store did not'
}

# bats test_tags=timed
@test "run: a lock passes only if every node answers at the end" {
	# The first holder keeps the lock until another client was refused.
	mkfifo refusals
	client '[ $1 = dead ] && exit
	    exec 4<>refusals
	    if [ $f = release ]; then
		[ -e $key.refused ] || read -r _ <&4
		rmdir $key; echo ok
	    elif mkdir $key; then echo ok
	    else : >$key.refused; echo >&4; echo fail; fi'
	run -0 lincheck run lock "${ONCE[@]}" -n a,b ./client '{node}'
	assert_match "$output" ' 0 indeterminate.*verdict: linearizable'
	run -2 lincheck run lock "${ONCE[@]}" --settle 0.1 -n a,dead \
	    ./client '{node}'
	assert_match "$output" 'unknown \(the final reads at dead did not'
}

@test "run: a lock for which no clients competed does not pass" {
	client '[ $1 = b ] && exit; echo ok'
	run -2 lincheck run lock "${ONCE[@]}" -P 2 -n a,b ./client '{node}'
	assert_match "$output" 'unknown \(no client asked for the lock while'
}

# bats test_tags=quick,timed
@test "run: a node that refuses its final reads leaves the verdict unknown" {
	set_client '[ $f$1 = readb ] && { echo fail; continue; }'
	run -2 lincheck run set "${ONCE[@]}" --settle 0.1 -n a,b ./client '{node}'
	assert_match "$output" 'verdict: unknown \(the final reads at b did not'
}

# bats test_tags=quick,timed
@test "run: a run that proves nothing is unknown" {
	set_client '[ $f$1 = readb ] && exit'
	run -2 lincheck run set "${ONCE[@]}" --settle 0.1 -n a,b ./client '{node}'
	assert_match "$output" 'verdict: unknown \(the final reads at b did not'
	client 'if [ $f = read ]; then echo ok; else echo fail; fi'
	run -2 lincheck run register "${ONCE[@]}" -J ./client
	assert_match "$output" '"verdict":"unknown".*"reason":"no write succeeded"'
	assert_match "$output" '"run":\{"ok":[1-9].*"faults":null'
	run -2 lincheck run list-append "${ONCE[@]}" sh -c 'echo out; echo err >&2'
	assert_eq "${lines[-1]}" 'output of the clients: h.log'
	assert_match "$(<h.log)" 'out.*err'
}

@test "run: a seed repeats the operations, under new keys" {
	for name in 7a 7b 8a; do
		interrupt_after 30 'ok$' register -P 1 -r 1000 -s ${name%?} "$FILES"
		run -0 lincheck h
		sed -n 2,30p h | cut -f 4,6 >$name
	done
	cmp 7a 7b
	run -1 cmp 7a 8a
}

# bats test_tags=timed
@test "run: the rate is a limit" {
	run -0 lincheck run set -q -r 40 -s 1 --time 0.5 -o h "$FILES"
	assert_eq "$output" ''
	[ "$(grep -c add h)" -le 35 ]
}

@test "run: only the faults during the run are reported" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 3
	partsim cut n1 n2
	partsim heal
	nap
	run -0 lincheck run set "${ONCE[@]}" "$FILES"
	assert_eq "${lines[1]}" 'faults: none'
	set_client '[ $f = read ] &&
	    printf "%s\n" "isolate n1" heal "delay n1 n2 1ms" | partsim -q'
	run -0 lincheck run set "${ONCE[@]}" ./client
	assert_eq "${lines[1]}" \
	    'faults: 1 isolate, 1 delay; 1 still in force at the end'
	grep -q 'isolate n1' h.faults
	partsim quit
	run -0 lincheck run set "${ONCE[@]}" "$FILES"
	assert_match "$stderr$output" 'cannot copy the faults.*faults: none known'
}

@test "run: --ready-fd is written only after a success" {
	lincheck run set "${ONCE[@]}" --ready-fd 7 "$FILES" 7>ready
	assert_file ready ''
	run -2 lincheck run set "${ONCE[@]}" --ready-fd 7 false 7>ready
	[ ! -s ready ]
}

@test "run: a terminal shows progress, and ^C keeps the open operation" {
	set_client '[ $n = 4 ] && : >stuck && read -r _'
	terminal
	keys 'lincheck run set -P 1 --time 1h -T 1h ./client\r'
	sees 's left: 3 ok, 0 failed'
	wait_until 10 test -e stuck
	keys '\003'
	sees 'may only be late'
	sees 'lincheck -m set -c eventual set-1.tsv'
	assert_eq "$(sed 1d set-1.tsv | cut -f 8 | xargs)" 'ok ok ok info'
}

@test "run: a history that cannot be written ends the run without a verdict" {
	run -74 bash -c "trap '' XFSZ; ulimit -f 1
	    exec lincheck run register --time 1h -o h $FILES"
	assert_eq "$output$stderr" 'lincheck: h: File too large'
}

@test "run: mistakes are refused before any client starts" {
	for words in '' set 'sets x' 'set x {node}' 'set -n a,,b x' 'lock -P 1 x' \
	    'set -n a,b -P 1 x' 'set -c serializable x' 'lock -c eventual x' \
	    'set -m fifo x' 'queue -m set x' 'set -o /dev/null x' \
	    'set -o h --report h x'; do
		run -64 lincheck run $words
	done
	run -73 lincheck run set --report no/page x
	run -127 lincheck run set ./absent
	assert_eq "$stderr" 'lincheck: ./absent: No such file or directory'
}

@test "run: histories that are called run and set are still judged" {
	printf '1\t2\ta\tcas\t-\t- 1\t-\tok\n' | tee run set
	run -0 lincheck run set
	assert_eq "$output" $'linearizable\trun\nlinearizable\tset'
	run -0 lincheck run
	run -0 lincheck --r --re run
	run -0 lincheck run set "${ONCE[@]}" "$FILES"
}
