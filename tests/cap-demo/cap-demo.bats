#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo run.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo
load ../support/terminal

# The verdicts are about the net.  If other tests make the replicas' syncs slow, a
# short run is rightly inconclusive, so the replicas keep their data in memory.
[ ! -w /dev/shm ] || export TMPDIR=/dev/shm

# --- usage -------------------------------------------------------------------------

@test "cap-demo: -h, -V and what is not understood" {
	run -0 cap-demo -h
	assert_match "$output" '^usage: cap-demo \[run\]'
	run -0 cap-demo pacelc --help
	run -0 cap-demo -V
	assert_match "$output" '^cap-demo [0-9.]+$'
	run -64 cap-demo nonsense
	assert_match "$stderr" '^cap-demo: nonsense: neither'
	run -64 cap-demo --nonsense
	run -64 cap-demo node -i 1
	run -64 cap-demo node -C d
	run -64 cap-demo node -C d -i 4
	run -64 cap-demo node -C d -i 16
	run -64 cap-demo node -C d -i 1 --skew x
	run -64 cap-demo node -C d -i 1 -r 5
	assert_match "$stderr" "invalid option -- 'r'"
	run -64 cap-demo get -C d
	run -64 cap-demo get -C d -c mix k
	run -64 cap-demo put -C d
	run -64 cap-demo put -C d k v w
	run -64 cap-demo -c weak
	run -64 cap-demo -r 0
	run -64 cap-demo -n 1
	run -64 cap-demo -W 1ms
	run -64 cap-demo --skew 5s
	run -64 cap-demo --skew n9=5s
	run -64 cap-demo --timeout 1us
	run -64 cap-demo pacelc --delays 5ms
	run -64 cap-demo pacelc --delays 0,1h
	run -64 cap-demo pacelc -p majority
	run -64 cap-demo probe --node n1=a --node n2=b
	run -64 cap-demo probe -C d --node n1 --get x --put y
	run -64 cap-demo probe -C d --node n1=a --node n2=b --get x
	run -64 cap-demo probe -C d --node n1=a --node n2=b --eventual-get x
	run -64 cap-demo probe -C d --fail-status 0
	local probe=(cap-demo probe -C d --node n1=a --node n2=b)
	run -64 "${probe[@]}" --get './get k' --put './put {key} {value}'
	assert_match "$stderr" '--get ./get k: \{key\} is missing'
	run -64 "${probe[@]}" --get './get {key}' --put './put k {value}'
	assert_match "$stderr" '--put ./put k \{value\}: \{key\} is missing'
	run -64 "${probe[@]}" --get './get {key}' --put './put {key}'
	assert_match "$stderr" '--put ./put \{key\}: \{value\} is missing'
	run -64 "${probe[@]}" --eventual-get x --eventual-put 'y {key} {value}'
	assert_match "$stderr" '--eventual-get x: \{key\} is missing'
	run -64 "${probe[@]}" --eventual-get 'x {key}' --eventual-put y
	assert_match "$stderr" '--eventual-put y: \{key\} is missing'
	run -64 "${probe[@]}" --get 'x {key}' --put 'y {key} {value}' \
	    --eventual-put 'y {key} {value}'
	assert_match "$stderr" '--eventual-put needs --eventual-get'
	run -64 "${probe[@]}" --eventual-get 'x {key}'
	assert_match "$stderr" 'needs --eventual-put, or both --get and --put$'
	run -64 "${probe[@]}" --eventual-get 'x {key}' --put 'y {key} {value}'
	assert_match "$stderr" 'or both --eventual-get and --eventual-put$'
	# What cannot be written is said before there is something to write.
	run -73 cap-demo --history /nonexistent/h
	assert_eq "$output" ''
	run -69 "${probe[@]}" --get 'x {key}' --put 'y {key} {value}'
	[ ! -e d ]
	mkdir d
	run -69 cap-demo probe -C d --node n1=a --node n2=b \
	    --get 'x {key}' --put 'y {key} {value}'
	assert_match "$stderr" 'no net is up there'
	run -69 cap-demo get -C d k
	run -65 cap-demo get -C d "$(printf %0256d 0)"
	run -65 cap-demo put -C d k "$(printf %016385d 0)"
	run -65 cap-demo put -C d k < <(head -c 20000 /dev/zero)
}

# --- run -----------------------------------------------------------------------------

# bats test_tags=quick,timed
@test "cap-demo run: strong behaves CP and eventual AP under one partition" {
	export TMPDIR=$PWD/tmp
	mkdir tmp
	run -0 cap-demo run -s 11 -W 3s
	assert_match "$output" $'\nstrong: behaved CP in this run\n'
	assert_match "$output" $'\neventual: behaved AP in this run\n'
	assert_match "$output" 'cut links, bytes held: n[123]>n[123] [0-9.]+'
	assert_match "$output" 'replicas equal '
	assert_match "$output" 'stale strong reads: 0 of [1-9]'
	assert_match "$output" ', up to [0-9.]+m?s and [0-9]+ versions behind'
	assert_match "$output" 'seed 11'
	no_line_longer_than_80 "$output"
	assert_eq "$(ls tmp)" '' 'what is left in TMPDIR'
	assert_eq "$stderr" ''
}

# bats test_tags=timed
@test "cap-demo run -J: the counts add up" {
	cap-demo -J -s 12 -W 3s -n 5 >out
	run -0 json type=end status <out
	assert_eq "$output" 0
	assert_eq "$(json type=end bit <out) $(json type=end converged <out)" '1 1'
	# Nothing is refused to eventual operations, nothing answered to strong
	# ones of the minority while it lasts; strong reads are never stale.
	assert_eq "$(json type=phase level=eventual refused <out | sort -u)" 0
	assert_eq "$(json type=phase level=eventual unknown <out)" \
	    "$(json type=phase level=eventual late <out)"
	assert_eq "$(json type=phase level=strong stale <out | sort -u)" 0
	run -0 json type=phase phase=during side=minority level=strong refused <out
	[ "$output" -gt 0 ]
	# In the minority, the cut may meet operations that began before it.
	run -0 json type=phase phase=before side=majority level=strong refused <out
	assert_eq "$(sort -u <<<"$output")" 0
	perl -MJSON::PP -e '
	    while (<STDIN>) {
		$o = decode_json($_);
		if ($o->{type} eq "phase") {
			$o->{tried} == $o->{ok} + $o->{refused} + $o->{unknown}
			    or die $_;
			$tried += $o->{tried};
		}
		if ($o->{type} eq "writes") {
			$o->{acked} == $o->{current} + $o->{overwritten} +
			    $o->{lost_read} + $o->{lost_unread} +
			    $o->{unmeasured} or die $_;
			$o->{unexpected} == 0 or die $_;
		}
		$links++ if $o->{type} eq "link" && $o->{held} > 0;
	    }
	    # Two of five are cut off: two times three pairs, both ways.
	    $links == 12 or die "$links links";
	    $tried > 300 or die "$tried operations"' <out
	# What eventual operations cost is seen: 15 to 20 stale reads, half a dozen
	# lost writes and items, nine lost counts.
	[ "$(json type=phase phase=during side=minority level=eventual stale <out)" -gt 0 ]
	[ "$(json type=writes keys=eventual lost_unread <out)" -gt 0 ]
	[ "$(json type=set level=eventual lost <out)" -gt 0 ]
	[ "$(json type=counter level=eventual lost <out)" -gt 0 ]
}

# bats test_tags=timed
@test "cap-demo run: its caller ignores SIGCHLD, and lincheck is heard all the same" {
	# 2: on a busy machine there may be no verdict on the strong ones.
	run perl -e '$SIG{CHLD} = "IGNORE"; exec @ARGV' cap-demo -s 11 -W 3s
	[[ $status = [02] ]]
	assert_match "$output" $'\neventual: behaved AP in this run\n'
}

# bats test_tags=quick,timed
@test "cap-demo run: a partition that cuts nothing is 2" {
	run -2 cap-demo -s 14 -W 1s -p n1,n2,n3
	assert_match "$output" 'the partition held up no traffic'
	assert_match "$output" $'\nstrong: inconclusive\n'
}

# bats test_tags=timed
@test "cap-demo run: bytes sent to reconcile count from healing on" {
	# Over slow links replicas differ all the time: 26k in the whole run.
	cap-demo -J -s 1 -W 3s -c eventual --delay 50ms -p n1,n2,n3 >out ||
	    [ $? -eq 2 ]
	[ "$(json type=end reconcile_bytes <out)" -lt 10000 ]
	# What the partition dropped has to be sent again.
	cap-demo -J -s 1 -W 1s -c eventual -p 'majority mode drop' >out ||
	    [ $? -eq 2 ]
	[ "$(json type=end reconcile_bytes <out)" -gt 0 ]
}

# bats test_tags=timed
@test "cap-demo run: no write of the partition begins after healing" {
	# Reads of the set and the counter wait in the cut links until then.
	cap-demo -J -s 1 -W 800ms -r 400 -c strong -n 2 --delay 20ms --history h \
	    >out || [ $? -eq 2 ]
	run -0 awk -v heal="$(json type=run heal_ms <out)" \
	    '$7 == "during" && 1000 * $2 > heal + 0.001' h.operations
	assert_eq "$output" ''
}

# bats test_tags=timed
@test "cap-demo run: no write begins after the cut or the move that ends its phase" {
	# Reads of the set and the counter are open at both moments.
	cap-demo -J -s 1 -W 800ms -r 400 -c strong --amnesia --delay 20ms \
	    --history h >out || [ $? -le 2 ]
	run -0 awk -v cut="$(json type=run cut_ms <out)" \
	    -v moved="$(json type=run moved_ms <out)" \
	    '$7 == "before" && 1000 * $2 > cut + 0.001 ||
	    $7 == "during" && 1000 * $2 > moved + 0.001' h.operations
	assert_eq "$output" ''
}

# bats test_tags=slow
@test "cap-demo run --delay: the cut meets writes half done, some come true later" {
	local seed verdict revived
	# No side has a majority, so nothing overwrites or reads what the cut
	# interrupts.  Only a busy machine needs a second seed.
	for seed in {1..8}; do
		cap-demo -J -s $seed -W 2s --delay 50ms --timeout 600ms -r 100 \
		    -c strong -p 'n1 n2 n3 mode reset' --history h >out ||
		    [ $? -eq 2 ]
		revived=$(json type=writes keys=strong revived <out)
		verdict=$(json type=verdict lincheck <out)
		[ "$verdict" != not-linearizable ]
		[ "$revived" -eq 0 ] || break
	done
	[ "$revived" -gt 0 ]
	assert_eq "$verdict" linearizable
	figures h out
}

# bats test_tags=timed
@test "cap-demo run -p: the partition has the mode that was asked for" {
	local mode
	for mode in reset refuse drop; do
		run -0 cap-demo -v -s 3 -W 2s -p "n1 n2,n3 mode $mode"
		assert_match "$output" "partition n1 n2,n3 mode $mode \\(n1/n2,n3\\)"
		assert_match "$stderr" "partition n1 n2,n3 mode $mode # "
	done
}

@test "cap-demo run: a shape nobody knows, in partsim's words and status" {
	export TMPDIR=$PWD/tmp
	mkdir tmp
	run -66 cap-demo -W 1s -p nonsense
	assert_match "$stderr" 'partition nonsense'
	assert_eq "$(ls tmp)" ''
}

# bats test_tags=timed
@test "cap-demo run -c: one level only" {
	run -0 cap-demo -J -s 15 -W 2s -c strong
	printf '%s\n' "$output" >out
	assert_eq "$(json type=verdict verdict <out)" 'behaved CP in this run'
	assert_eq "$(json type=phase level=eventual tried <out)" ''
	run -0 cap-demo -J -s 15 -W 2s -c eventual -p halves -r 100 --timeout 500ms
	printf '%s\n' "$output" >out
	assert_eq "$(json type=verdict verdict <out)" 'behaved AP in this run'
	assert_eq "$(json type=run rate <out)" 100
	# Clients that go about miss what they wrote or read now and then.
	assert_match "$(json type=sessions clients=roaming read_your_writes <out
	    json type=sessions clients=roaming monotonic_reads <out)" '[1-9]'
	run -0 cap-demo -q -s 15 -W 2s -c mix
	assert_eq "$output" ''
}

# bats test_tags=timed
@test "cap-demo run -C: the directory is kept, -v tells what happens" {
	run cap-demo -q -v -C kept -s 16 -W 1s
	assert_match "$status" '^[02]$'		# a short run may show too little
	[ -s kept/n1/data/log ]
	[ -s kept/n3/data/log ]
	assert_match "$stderr" 'partition majority'
	[ ! -e kept/control ]
}

# bats test_tags=timed
@test "cap-demo run: a replica that only refused did not go on answering, 2" {
	# With this seed, the isolated one is first asked during the partition.
	run -2 cap-demo -J -c strong -r 10 -W 2s -s 2
	[[ $output != *'no node stopped answering'* ]]
}

@test "cap-demo run: a tiny rate starts the first operation and no other, 2" {
	run -2 cap-demo -J -r 1e-12 -W 400ms -s 1
	assert_match "$(json type=phase tried <<<"$output")" '^[12]$'
	assert_eq "$(json type=end skipped <<<"$output")" 0
}

@test "cap-demo run: a signal takes everything down" {
	export TMPDIR=$PWD/tmp
	mkdir tmp
	spawn cap-demo -W 60s
	wait_until 5 compgen -G 'tmp/*/n3/client'
	kill -TERM "$spawned"
	wait_status 143
	assert_eq "$(ls tmp)" ''
	no_leftovers
}

@test "cap-demo run: its children die with it, even of KILL" {
	export TMPDIR=$PWD/tmp
	mkdir tmp
	spawn cap-demo -W 60s
	wait_until 5 compgen -G 'tmp/*/n3/client'
	kill -KILL "$spawned"
	wait "$spawned" || :
	wait_until 5 no_leftovers
}

# bats test_tags=timed
@test "cap-demo run: on a terminal it shows how things go" {
	command -v script >/dev/null || skip 'no script(1)'
	run -0 script -qec 'stty cols 80; cap-demo -s 21 -W 2s >/dev/null' log
	assert_match "$(tr -d '\r' <log)" 'majority strong   \|#+'
	# The run grows if a busy machine delays the partition.
	assert_match "$(cat log)" ' s of 2.0, '
	assert_match "$(cat log)" ' s of [0-9.]+, partition, '
}

# bats test_tags=timed
@test "cap-demo: on a terminal the conclusion comes last" {
	command -v script >/dev/null || skip 'no script(1)'
	last_paragraph() { tr -d '\r' <<<"$output" | awk -v RS= 'END { print }'; }
	# With a delay, increments of the counter overlap.
	run script -qec 'cap-demo -s 1 -W 2s -c strong --delay 20ms --timeout 9s' log
	assert_match "$(last_paragraph)" '^(S|No verdict on s)trong operations'
	assert_match "$output" $'counter lost [^\n]*\n  even correct reads'
	run script -qec 'cap-demo pacelc -W 200ms --delays 0,5ms' log
	assert_match "$(last_paragraph)" '[Ss]trong .*wait.*[Ee]ventual .*wait'
}

# bats test_tags=timed
@test "cap-demo pacelc: a terminal gets a chart that fits 80 by 24" {
	command -v script >/dev/null || skip 'no script(1)'
	local pacelc='cap-demo pacelc -s 1 -W 200ms -r 400 --timeout 30s'
	run script -qec "$pacelc --delays 200ms,0,1ms,2ms,3ms,4ms,5ms" log
	# A machine that stalls gets a warning, which is no part of the chart.
	perl -pe 's/\r$//; s/.*\r//; s/\e\[K//g' <<<"$output" |
	    grep -v 'a lower rate (-r)$' >screen
	cat screen
	[ "$(wc -l <screen)" -le 23 ]
	[ "$(wc -L <screen)" -le 80 ]
	assert_eq "$(grep -o '[0-9]*ms |' screen | tr -d 'ms|' | xargs)" \
	    '0 1 2 3 4 200 0 1 2 3 4 200'
	grep -E '\|[#=]{38} ' screen
	grep -E '^strong .* 0\.0%$' screen
	run script -qec "$pacelc -l --delays 0,1ms" log
	assert_match "$output" 'fastest tenth'
}

# bats test_tags=timed
@test "cap-demo run: a terminal gets a summary that fits 80 by 24" {
	command -v script >/dev/null || skip 'no script(1)'
	local refused
	run script -qec 'cap-demo -s 21 -W 2s --history h' log
	# The timeline is redrawn in place, so keep only its last drawing.
	perl -0pe 's/.*\e\[\d+A//s; s/\e\[K|\r//g' <<<"$output" >screen
	cat screen
	[ "$(wc -l <screen)" -le 23 ]
	[ "$(wc -L <screen)" -le 80 ]
	grep -q '^isolated strong   |' screen
	refused=$(grep -w strong h.operations | grep -vw final | grep -cw refused)
	grep -E "^operations refused +$refused of " screen
	grep -E '^reads that were stale +0 of [0-9]+ +[1-9][0-9]* of' screen
	grep -E '^acknowledged writes lost +0 of [1-9]' screen
}

# bats test_tags=timed
@test "cap-demo run: -l prints all tables at a terminal" {
	command -v script >/dev/null || skip 'no script(1)'
	run script -qec 'cap-demo -l -s 21 -W 500ms' log
	assert_match "$output" 'phase  side .*lost unread.*cut links'
}

# bats test_tags=timed
@test "cap-demo run: the load does not wait for a terminal after ^S" {
	terminal
	keys '\023' 'cap-demo -J -s 1 -W 400ms >out\r'
	wait_until 20 grep -qs '"type":"end"' out
	keys '\021'
	sees '% '
}

# bats test_tags=timed
@test "cap-demo run: the timeline draws a backlog where it was started" {
	command -v script >/dev/null || skip 'no script(1)'
	! sanitized || skip 'the leak checker does not work under strace'
	# As after ^Z: each wait lasts for several of the 56 slots of time.
	script -qec 'strace -o trace -e trace=ppoll \
	    -e inject=ppoll:delay_exit=150000 \
	    cap-demo -J -s 1 -W 1s -c eventual --history h >out' log ||
	    [ $? -le 2 ]
	grep -a 'majority eventual |' log | tail -n 1 | cut -d '|' -f 2 >marks
	grep -q '#' marks
	run -0 awk -v end="$(json type=run end_ms <out)" '
	    NR == FNR { at = 56000 * $2 / end; used[int(at - 0.01)]
		used[int(at + 0.01)]; next }
	    { for (i = 0; i < 56; i++)
		if (substr($0, i + 1, 1) != " " && !(i in used))
			print i }' h.operations marks
	assert_eq "$output" ''
}

@test "cap-demo run --report: without gnuplot 69, before anything is done" {
	mkdir bin
	ln -s "$DSUTILS_BIN"/* bin/
	run -69 env PATH="$PWD/bin" cap-demo -W 1s --report r.html
	assert_match "$stderr" 'needs gnuplot'
	run -69 env PATH="$PWD/bin" cap-demo pacelc --report r.html
	assert_match "$stderr" 'needs gnuplot'
	[ ! -e r.html ]
}

# --- examples that take long ---------------------------------------------------------------------------

# bats test_tags=slow
@test "cap-demo: the page's other examples, shorter" {
	run -0 cap-demo -W 3s
	run -0 cap-demo -W 3s -c eventual --siblings
	# What a replica forgot is missed by most runs of this length, not by all.
	violated() { run cap-demo -W 4s --amnesia; [ "$status" -eq 1 ]; }
	violated || violated || violated
}

@test "cap-demo run: a long heading is wrapped, and the seed stays in one piece" {
	run cap-demo -n 5 -W 400ms -s 123456789
	assert_match "$output" $'\n  seed 123456789\n'
	no_line_longer_than_80 "$output"
}

# Start cap-demo with these words, and give its net a verb while it is stopped.
disturb() {
	spawn cap-demo "${@:2}" -C kept
	wait_until 30 grep -qs s1 kept/n3/data/log
	kill -STOP "$spawned"
	partsim -q -C kept <<<"$1"
	kill -CONT "$spawned"
	wait_until 60 dead "$spawned"
}

# bats test_tags=timed
@test "cap-demo run -C: no verdict when another program adds a fault, 2" {
	disturb 'delay n1 n2 1ms' run -J -s 42 -W 4s
	wait_status 2
	assert_match "$(json type=verdict level=strong summary <"$spawn_out")" \
	    'changed its faults during the run .with "delay"'
}

# bats test_tags=timed
@test "cap-demo pacelc -C: says when another program adds a fault, 2" {
	disturb 'delay n1 n2 1ms' pacelc -W 2s --delays 0,20ms
	wait_status 2
	assert_match "$(cat "$spawn_err")" 'another user of the net'
}

# bats test_tags=timed
@test "cap-demo pacelc --report: the page repeats every warning" {
	# A strong write needs 800 ms with the second delay.
	disturb 'delay n1 n2 1ms' pacelc -W 2s --delays 0,200ms \
	    --timeout 500ms --report page
	wait_status 2
	grep 'Warning: another user of the net' page
	grep 'Warning: [0-9]* of [0-9]* operations were not answered' page
}
