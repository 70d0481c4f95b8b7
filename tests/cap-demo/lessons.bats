#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo run with options that change or break the store, and pacelc.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

# Stop a process of a run in the directory "kept", as ^Z and fg do.
stop_for() {	# time pid
	kill -STOP "$2"
	partsim -C kept -q wait "$1"
	kill -CONT "$2"
}

# bats test_tags=timed
@test "cap-demo run --siblings: merging clients lose nothing of a set" {
	run -0 cap-demo -J -s 17 -W 4s --siblings -c eventual
	printf '%s\n' "$output" >out
	assert_eq "$(json type=set level=eventual lost <out)" 0
	[ "$(json type=end siblings_max <out)" -gt 1 ]
	[ "$(json type=set level=eventual acked <out)" -gt 10 ]
}

# bats test_tags=timed
@test "cap-demo run --siblings: a replica that stalls has lost no write" {
	local replica
	spawn cap-demo -J -s 3 -W 3s -r 400 -c eventual --siblings -p n3 \
	    --timeout 10ms -C kept
	wait_until 10 grep -qs e1 kept/n3/data/log
	replica=$(pgrep -P "$spawned" -f -- '-i n1')
	# Its clients give up, and it carries out their writes afterwards.
	stop_for 800ms "$replica"
	wait "$spawned" || [ $? -le 2 ]
	assert_eq "$(json type=writes lost_read <"$spawn_out")" 0
	assert_eq "$(json type=writes lost_unread <"$spawn_out")" 0
}

# bats test_tags=timed
@test "cap-demo run --timeout: an answer that comes later is none" {
	local replica
	spawn cap-demo -J -s 3 -W 2s -r 400 -c eventual -p n3 --timeout 50ms \
	    -C kept --history h
	wait_until 10 grep -qs e1 kept/n3/data/log
	replica=$(pgrep -P "$spawned" -f -- '-i n3')
	stop_for 300ms "$replica"
	wait "$spawned" || [ $? -le 2 ]
	run -0 awk '$12 == "ok" && $3 - $2 > 0.050001' h.operations
	assert_eq "$output" ''
	figures h "$spawn_out"
}

# bats test_tags=timed
@test "cap-demo run --timeout: an answer that waited during ^Z is not late" {
	spawn cap-demo -q -s 3 -W 2s -c strong --delay 50ms -C kept --history h
	wait_until 10 grep -qs s1 kept/n3/data/log
	stop_for 1100ms "$spawned"
	wait "$spawned" || [ $? -le 2 ]
	run -0 awk '$12 == "ok" && $3 - $2 > 1' h.operations
	assert_match "$output" ok
}

# bats test_tags=timed
@test "cap-demo run --siblings --skew: a read is as fresh as its last sibling" {
	# With this seed, keys are read between healing and their next write.
	cap-demo -J -s 6 -W 1s -c eventual --siblings --skew n1=+5s --history h \
	    >out || [ $? -le 2 ]
	figures h out
}

# bats test_tags=timed
@test "cap-demo run --siblings: a slow write is no reason for a stale read" {
	cap-demo -J -s 1 -W 1500ms -r 500 -p bridge --siblings --delay 100ms \
	    --history h >out || [ $? -le 2 ]
	figures h out
}

# bats test_tags=timed
@test "cap-demo run --siblings: a newer sibling keeps no session guarantee" {
	local heal crossed
	cap-demo -J -s 6 -W 1s -c eventual --siblings --history h >out ||
	    [ $? -le 2 ]
	heal=$(json type=run heal_ms <out)
	# Writes that cannot have met their client's write on the other side.
	crossed=$(awk -F '\t' -v heal="$heal" '$7 == "during" && $9 == "write" &&
	    $10 ~ /^e/ && $12 == "ok" && $3 * 1000 < heal - 100 {
		n += all[$4, $10]++ > here[$4, $10, $6]++
	    } END { print n + 0 }' h.operations)
	[ "$(json type=sessions clients=roaming monotonic_writes <out)" \
	    -ge "$crossed" ]
	figures h out
}

# bats test_tags=timed
@test "cap-demo run --amnesia: replicas that forget break strong reads" {
	local seed
	# Not every violation has a name.
	local named='meet: key s[123]: (stale read|new/old inversion)'
	for seed in {18..25}; do
		run cap-demo -s $seed -W 4s --amnesia
		[[ ! $output =~ $named ]] || break
	done
	assert_eq "$status" 1
	assert_match "$output" '--amnesia: replicas forgot'
	assert_match "$output" ', during [0-9.]+m?s, moved [0-9.]+m?s,'
	assert_match "$output" "$named"
	# What the moved partition refused was not refused after healing.
	assert_match "$output" $'\nmoved  majority strong +[0-9]+ +[0-9]+ +[0-9]'
	no_line_longer_than_80 "$output"
}

# bats test_tags=timed
@test "cap-demo run --amnesia: no eventual write is blamed for what is forgotten" {
	cap-demo -J -s 18 -W 2s -c strong --amnesia --history h >out ||
	    [ $? -le 2 ]
	assert_eq "$(json type=writes undone <out)" 0
	figures h out
}

# bats test_tags=slow
@test "cap-demo run --amnesia: what the move interrupts has not stopped before" {
	local moved
	cap-demo -J -s 2 -W 2s -c strong --amnesia --delay 50ms --history h \
	    >out || [ $? -le 2 ]
	moved=$(json type=run moved_ms <out)
	awk -F '\t' -v moved="$moved" '$6 == "majority" && $7 == "during" &&
	    $3 * 1000 > moved { print; exit 1 }' h.operations
	figures h out
}

# bats test_tags=slow
@test "cap-demo run --no-write-back: some seed shows an inversion" {
	local seed
	# Not every violation has a name.
	local named='regular: key s[123]: (new/old inversion|stale read)'
	for seed in 1 2 3 4 5 6; do
		run cap-demo -s $seed -W 5s --no-write-back -c strong
		assert_match "$status" '^[01]$'
		[[ ! $output =~ $named ]] || break
	done
	assert_eq "$status" 1
	assert_match "$output" "$named"
}

# bats test_tags=timed
@test "cap-demo run --weak-writer: an eventual write undoes strong ones" {
	local seed
	for seed in {1..8}; do
		run cap-demo -s $seed -W 4s --weak-writer
		[ "$status" -ne 1 ] || break
	done
	assert_eq "$status" 1
	assert_match "$output" '--weak-writer: a key is as strong as its weakest writer: (key s|not-lin)'
	assert_match "$output" 'missed only eventual writes are not counted'
	assert_match "$output" $'\nstrong: behaved CP in this run\n'
}

# bats test_tags=timed
@test "cap-demo run --weak-writer: the conclusion follows from the counts" {
	local seed lost text harmed=0
	for seed in {1..8}; do
		run cap-demo -s $seed -W 3s -r 400 -c strong --weak-writer
		text=$(tr -s '\n ' ' ' <<<"$output")
		lost=$(awk '/^strong, strong / { print $6 + $7 }' <<<"$output")
		if [ "$lost" -gt 0 ]; then
			assert_match "$text" "keys undid $lost acknowledged write"
			harmed=1
		fi
		if [ "$status" -eq 1 ]; then
			assert_match "$text" 'made reads wrong[.]'
			harmed=1
		fi
		[ $harmed -eq 0 ] || break
	done
	assert_eq $harmed 1
	[[ $text != *'stayed right'* ]]
}

# bats test_tags=timed
@test "cap-demo run --weak-writer: the lines that it cites are those of --history" {
	local seed line op key value clean=0
	# Not every seed shows a violation.
	for seed in {1..30}; do
		run cap-demo -s $seed -W 2s --weak-writer --history h
		sed -En '/^--weak-writer/,$s/^ *line ([0-9]+): (read|write) (s[1-3]) (-> )?(v[0-9]+).*/\1 \2 \3 \5/p' \
		    <<<"$output" >cited
		[ ! -s cited ] || break
		[[ $output != *'weakest writer: no violation this time'* ]] ||
		    clean=$((clean + 1))
	done
	[ $clean -lt 30 ] || blame_timing 'a verdict is missing: no violation occurred'
	[ -s cited ]
	while read -r line op key value; do
		assert_match "$(sed -n "${line}p" h)" $'\t'"$op"$'\t'"$key.*$value"$'\t'
	done <cited
}

# bats test_tags=timed
@test "cap-demo run: a violation without a name is shown, and is not denied" {
	local cited
	# Whatever the run does, the lincheck beside it judges this history.
	tr ' ' '\t' >unnamed <<-'END'
		1 - c0 write s1 v1 - info
		2 3 c1 read s1 - v1 ok
		4 5 c2 write s1 v2 - ok
		6 7 c3 read s1 - v1 ok
	END
	run -1 lincheck unnamed
	assert_match "$output" 'no known anomaly'
	mkdir bin
	cp "$DSUTILS_BIN/cap-demo" bin
	printf '#!/bin/sh\nexec lincheck "$@" unnamed\n' >bin/lincheck
	chmod +x bin/lincheck
	# It cites the lines of a history only if it keeps that history.
	run -1 bin/cap-demo -s 1 -W 400ms -c strong
	assert_match "$output" $'these 4 operations [^\n]*\n    write s1 v1 '
	run -1 bin/cap-demo -s 1 -W 400ms -c strong --amnesia --no-write-back \
	    --weak-writer --history h
	cited=$(sed -n 's/^ *line \([0-9]*\):.*/\1/p' <<<"$output")
	assert_eq "$(xargs <<<"$cited")" '1 2 3 4'
	assert_match "$output" $'these 4 operations [^\n]*\n +line 1: write s1 v1 '
	assert_match "$output" $'meet: not-linearizable\n'
	# No option takes the blame for what another may have done.
	assert_match "$output" 'either of these two options may be the cause'
	assert_match "$output" '--weak-writer: no conclusion'
	no_line_longer_than_80 "$output"
}

# bats test_tags=timed
@test "cap-demo run --weak-writer: the table of writes stays aligned" {
	run cap-demo -s 1 -W 1s -c eventual --weak-writer
	assert_match "$output" $'\nwrites, by key    acked[^\n]*\neventual {8}[ 0-9]{7} '
}

# bats test_tags=timed
@test "cap-demo run --skew: what came later loses to a fast clock" {
	run -1 cap-demo -s 20 -W 3s --skew n1=+5s --report r.html
	grep -e '^--skew: the newest stamp wins' r.html
	assert_match "$output" '--skew: .* [1-9][0-9]* acknowledged writes'
	# Its entries are declined where such a clock is not believed.
	run cap-demo -J -s 20 -W 2s --skew n1=+5s --max-skew 1s
	printf '%s\n' "$output" >out
	[ "$(json type=end declined <out)" -gt 0 ]
}

# bats test_tags=slow
@test "cap-demo run --skew: a write that was overwritten is not also lost" {
	# With a delay, strong writes overlap each other.
	cap-demo -J -s 1 -W 4s --skew n2=+5s --delay 50ms -p n2 --history h \
	    >out || [ $? -le 2 ]
	figures h out
}

# bats test_tags=slow
@test "cap-demo run: the end of the load is not the time to become equal" {
	# The others decline each write of n2 for 3 s.
	cap-demo -J -s 1 -W 6s -c eventual -p n2 --skew n2=+4s --max-skew 1s \
	    >out || [ $? -le 2 ]
	assert_eq "$(json type=end converged <out)" 1
	assert_eq "$(json type=end converged_ms <out)" null
}

# bats test_tags=slow
@test "cap-demo run: the replicas are compared again after a long ^Z" {
	spawn cap-demo -J -s 1 -W 2s -c eventual -C kept
	wait_until 30 grep -qs e1 kept/n3/data/log
	# The last writes are still under way long after the load has ended.
	partsim -C kept -q delay all all 5s
	partsim -C kept -q wait 3s
	stop_for 10s "$spawned"
	wait "$spawned" || [ $? -le 2 ]
	assert_eq "$(json type=end converged <"$spawn_out")" 1
}

# bats test_tags=slow
@test "cap-demo run: a set that cannot be read has not lost 0 of 0" {
	# n2 refuses what n1 has written; with this seed, that is the set alone.
	set_is_unreadable() {
		run cap-demo -s 83 -n 2 -W 2s -r 20 -c strong --skew n1=+60s \
		    --max-skew 1ms --history h
		grep -Eq $'\twrite\t(set|count).s\t[^\t]*\tok' h.operations &&
		    ! grep -q $'\tfinal\t.*\tset.s\t.*\tok' h.operations
	}
	wait_until 30 set_is_unreadable
	assert_eq "$status" 1
	assert_match "$output" 'read-modify-write: set unreadable, counter '
}

# bats test_tags=slow
@test "cap-demo run: a set or counter that is found empty has lost its writes" {
	# With these seeds the only operation adds to it, at n1.  The others
	# decline the entry for its clock, and then n1 is erased.
	local lose=(cap-demo -W 1s -r 0.001 -c eventual -p n3 --amnesia
	    --skew n1=+60s --max-skew 1ms --timeout 20s --history h)
	local -A want=([42]='set lost 1 of 1, counter lost 0 of 0'
	    [2]='set lost 0 of 0, counter lost 1 of 1')
	local s
	answers_before_erasure() {
		run "${lose[@]}" -s "$s"
		grep -q $'\twrite\t.*\tok' h.operations
	}
	for s in "${!want[@]}"; do
		wait_until 30 answers_before_erasure
		assert_match "$output" "read-modify-write: ${want[$s]}"
	done
}

# bats test_tags=slow
@test "cap-demo run: a fast load does not fill the set before the end" {
	# Unchecked, it would add 2400 elements, and the set has room for 800.
	keeps_up() {
		run cap-demo -s 1 -r 2000 -c eventual --history h
		[ "$(grep -c $'\tafter\t.*\twrite\tcount.e\t' h.operations)" -ge 50 ]
	}
	wait_until 30 keeps_up
	grep -q $'\tafter\t.*\twrite\tset.e\t' h.operations
}

# bats test_tags=slow
@test "cap-demo run: without a verdict, it names the option to change" {
	advice() { cap-demo -J -s 1 -c strong "$@" | json type=verdict summary; }
	# No operation can end in the 100 ms before the partition.
	run -0 advice -n 2 -W 400ms --delay 200ms
	assert_match "$output" 'went unanswered; try a longer run \(-W\)[.]$'
	run -0 advice -n 2 -W 400ms --delay 200ms --timeout 300ms
	assert_match "$output" 'try a longer --timeout[.]$'
	run -0 advice -W 1s --skew n1=+2s --max-skew 1ms
	assert_match "$output" 'try a larger --max-skew[.]$'
}

# --- pacelc ----------------------------------------------------------------------------

# Noise can hide a line on a busy machine, so these tests take either outcome;
# figures.pl decides from the history which one is right.

# bats test_tags=slow
@test "cap-demo pacelc: operations wait for as many delays as expected" {
	local rc=0
	cap-demo pacelc -J -s 21 -W 3s --delays 0,20ms,150ms --timeout 20s \
	    --history h >out || rc=$?
	run -0 figures h out
	[ "${output% figures}" -gt 50 ]
	run -0 json type=fit b < <(grep -v 'written back","points' out)
	assert_eq "$rc" "$([[ $output == *null* ]] && echo 2 || echo 0)"
	# A busy machine only ever adds, so the fastest of each kind tells.
	run -0 awk -v from="$(json type=delay delay_ms=150 from_ms <out)" '
	    NR > 1 && 1000 * $2 >= from && $12 == "ok" {
		kind = $8 " " $9 " " $13
		if (!(kind in least) || $3 - $2 < least[kind])
			least[kind] = $3 - $2
	    }
	    END { for (kind in least) print kind, int(least[kind] / 0.15) }
	    ' h.operations
	assert_eq "$(sort <<<"$output")" "$(printf '%s\n' 'eventual read 0 0' \
	    'eventual write 0 0' 'strong read 1 2' 'strong read 2 4' \
	    'strong write 2 4')" 'level, operation, rounds, delays'
	assert_eq "$(json type=fit expected <out | xargs)" '4 2 4 0 0'
	# The price of no wait: reads are stale.
	run -0 json type=delay delay_ms=150 stale_eventual <out
	awk "BEGIN { exit !($output > 0) }"
	assert_eq "$(json type=delay stale_strong <out | sort -u)" 0
}

# bats test_tags=timed
@test "cap-demo pacelc: the table fits 80 columns, its options work" {
	local waited='writes waited [0-9.]+ one-way delays, reads [0-9.]+; stale'
	run cap-demo pacelc -s 23 -n 5 -r 100 -W 1s --delays 0,50ms,100ms \
	    --timeout 20s -C kept
	if [[ ${lines[0]} =~ ^Strong\ $waited &&
	    ${lines[1]} =~ ^Eventual\ $waited ]]; then
		assert_eq "$status" 0
	else
		assert_eq "$status" 2
		assert_match "${lines[*]:0:2}" 'Noise hides|Too few'
	fi
	if [[ $output =~ written\ back\ +-?[0-9.]+ms\ +[0-9.]+\ +4\  ]]; then
		assert_match "${lines[2]}" '^Strong reads that were written back waited'
	fi
	assert_match "$output" 'fastest tenth = a \+ b x d'
	assert_match "$output" '5 replicas, no partition, 100 operations/s, seed 23'
	no_line_longer_than_80 "$output"
	[ -d kept/n5/data ]
	run cap-demo pacelc -q -s 23 -W 1s --delays 0,100ms --timeout 20s \
	    --report r.html
	assert_match "$status" '^[02]$'
	assert_eq "$output" ''
	assert_eq "$(grep -c '<svg' r.html)" 3 plots
	assert_match "$(cat r.html)" 'fastest tenth = a \+ b x d'
	cap-demo pacelc -J -s 23 -W 1s --delays 0,20ms,100ms --history h >out ||
	    [ $? -eq 2 ]
	run -0 figures h out
	[ "${output% figures}" -gt 50 ]
	# A line that is withheld without reason would be noticed.
	if grep -q '"b":[-0-9]' out; then
		sed -E 's/"(a_ms|b|residual_ms)":[-0-9.]+/"\1":null/g' out >other
		run -1 figures h other
	fi
	# No line goes through one point, however often it is measured.
	run -2 cap-demo pacelc -W 500ms --delays 5ms,5ms
	assert_match "$output" 'strong write +too few different delays'
	assert_match "${lines[0]}" '^One delay cannot show what strong '
	no_line_longer_than_80 "$output"
}

@test "cap-demo pacelc -J: names its seed" {
	cap-demo pacelc -J -s 23 -W 200ms --delays 0,5ms >out || [ $? -eq 2 ]
	assert_eq "$(json type=delay seed <out | xargs)" '23 23'
}

# bats test_tags=timed
@test "cap-demo pacelc: a figure that was not measured is not 0" {
	local pacelc=(cap-demo pacelc -s 1 -W 500ms --delays '0,200ms'
	    --timeout 200ms)
	run -2 "${pacelc[@]}" --report r.html --history h
	assert_match "$output" $'\nstale strong reads, % +[-0.]+ +-\n'
	assert_match "$stderr" "$(awk 'NR > 1 { n += $12 != "ok" }
	    END { print ": " n " of " NR - 1 }' h.operations) op"
	"${pacelc[@]}" -J >out || [ $? -eq 2 ]
	assert_eq "$(json type=delay delay_ms=200 stale_strong <out)" null
	assert_eq "$(json type=fit 'operation=strong write' b <out)" null
}

# bats test_tags=timed
@test "cap-demo pacelc: a slope that noise could explain is no result, 2" {
	local pacelc=(cap-demo pacelc -s 1 -W 1s --delays '0,100us')
	run -2 "${pacelc[@]}" --report r.html
	assert_match "${lines[0]}" '^Noise hides what strong operations wait for'
	assert_match "$output" $'\nstrong write +too noisy for these delays\n'
	no_line_longer_than_80 "$output"
	assert_eq "$(grep -c '<svg' r.html)" 3 plots
	run -2 "${pacelc[@]}" -J
	assert_eq "$(json type=fit b <<<"$output" | sort -u)" null
}

# bats test_tags=slow
@test "cap-demo pacelc: the time under ^Z is no latency" {
	spawn cap-demo pacelc -J -s 1 -W 1s --delays 50ms,0 -C kept --history h
	wait_until 30 grep -qs s1 kept/n3/data/log
	stop_for 1100ms "$spawned"
	wait "$spawned" || [ $? -eq 2 ]
	grep -q 'yes$' h.operations
	figures h "$spawn_out"
}

# bats test_tags=slow
@test "cap-demo pacelc: says when it has left operations out" {
	spawn cap-demo pacelc -q -W 4s --delays 0,5ms -C kept
	wait_until 30 grep -qs s1 kept/n3/data/log
	kill -STOP "$spawned"
	nap_ms 1500		# operations are left out after a second
	kill -CONT "$spawned"
	wait_until 60 dead "$spawned"
	grep -q '[1-9][0-9]* operations were left out' "$spawn_err"
}

# bats test_tags=slow
@test "cap-demo pacelc: counts what is left out at the end of a delay, too" {
	spawn cap-demo pacelc -q -s 1 -W 3s --delays 0,5ms -C kept --history h
	local left_out
	wait_until 30 grep -qs s1 kept/n3/data/log
	kill -STOP "$spawned" || :
	nap_ms 4000		# past the end of the load
	kill -CONT "$spawned" || :
	wait_until 60 dead "$spawned"
	left_out=$(grep -o '[0-9]* operations were left out' "$spawn_err" || :)
	# About 600 fall due.
	(($(wc -l <h.operations) + 10#0${left_out%% *} > 400))
}

# bats test_tags=slow
@test "cap-demo pacelc: a short stall at the end of a delay drops nothing" {
	! sanitized || skip 'the leak checker does not work under strace'
	local left_out
	# Each wait lasts longer than the load at a delay.
	run strace -o trace -e trace=ppoll -e inject=ppoll:delay_exit=250000 \
	    cap-demo pacelc -q -s 1 -W 200ms -r 200 --delays 0,5ms \
	    --timeout 20s --history h
	left_out=$(grep -o '[0-9]* operations were left out' <<<"$stderr" || :)
	# About 80 fall due.
	(($(wc -l <h.operations) + 10#0${left_out%% *} > 50))
}

# bats test_tags=slow
@test "cap-demo run: replicas do not take --delay for a partition" {
	! sanitized || skip 'the leak checker does not work under strace'
	# Slow syncs lengthen the silence, as in the next test.
	run strace -f -o trace --seccomp-bpf -e trace=fdatasync \
	    -e inject=fdatasync:delay_exit=70000 \
	    cap-demo -q -s 1 -W 4s -r 200 --delay 200ms --timeout 30s --history h
	assert_match "$status" '^[02]$'
	# The partition begins after one second, or later.
	grep -q $'\tbefore\tstrong\t.*\tok\t' h.operations
	assert_eq "$(awk '$12 == "refused" && $3 < 1' h.operations)" ''
}

# bats test_tags=slow
@test "cap-demo pacelc: replicas do not take a new delay for a partition" {
	! sanitized || skip 'the leak checker does not work under strace'
	# The new delay alone silences the links for almost half a second, and
	# slow syncs add the rest.
	run strace -f -o trace --seccomp-bpf -e trace=fdatasync \
	    -e inject=fdatasync:delay_exit=70000 \
	    cap-demo pacelc -q -s 1 -W 200ms -r 400 --delays 200ms,0 \
	    --timeout 30s --history h
	assert_match "$status" '^[02]$'
	assert_eq "$(awk '$8 == "strong" { print $12 }' h.operations | sort -u)" ok
}

# bats test_tags=timed
@test "cap-demo run, pacelc: a replica that is gone is 69" {
	local verb
	for verb in 'run -W 3s' 'pacelc -W 2s --delays 0,5ms'; do
		# shellcheck disable=SC2086	# several words
		spawn cap-demo $verb -C kept
		wait_until 10 grep -qs s1 kept/n3/data/log
		kill -KILL "$(pgrep -P "$spawned" -f -- '-i n3')"
		wait_until 60 dead "$spawned"
		wait_status 69
		assert_match "$(cat "$spawn_err")" 'replica n3 ended during the run'
		rm -r kept
	done
}

# bats test_tags=slow
@test "cap-demo run: a replica that hangs is 69, and is ended" {
	local replica
	spawn cap-demo -W 3s -C kept
	wait_until 10 grep -qs s1 kept/n3/data/log
	replica=$(pgrep -P "$spawned" -f -- '-i n3')
	kill -STOP "$replica"
	wait_until 60 dead "$spawned" || kill -KILL "$replica"
	wait_status 69
	assert_match "$(cat "$spawn_err")" 'replica n3 hangs'
	dead "$replica"
}

# bats test_tags=timed
@test "cap-demo run: an option that broke nothing says so" {
	run cap-demo -s 1 -W 400ms -n 2 --amnesia
	assert_match "$output" '--amnesia: no replica was erased'
	[[ $output != *$'\nmoved '* ]]
	run cap-demo -s 1 -W 400ms -c eventual --no-write-back --weak-writer
	assert_match "$output" 'regular: nothing was judged.*writer: nothing was judged'
}

@test "cap-demo run --skew: the last one counts, and spoils the directory, 65" {
	run cap-demo -q -C kept -W 400ms --skew n9=+1s --skew n1=+1h
	assert_match "$status" '^[012]$'
	assert_eq "$stderr" 'cap-demo: --skew: only the last one counts'
	run -65 cap-demo -C kept -W 400ms
	assert_match "$stderr" 'kept: the clocks of the replicas are ahead'
	assert_eq "$output" ''
}
