#!/usr/bin/env bats
# What lincheck says of the faults of a run, and of all that weakens its verdict.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

# net [option ...]
net() {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 2 -s 77 "$@"
}

# load_set status code [option ...]: see scripted_client.pl for the code.
load_set() {
	run "-$1" lincheck run set -n n1,n2 -P 2 -r 40 -s 5 -T 1m --time 0.3 -o h \
	    "${@:3}" "$BATS_TEST_DIRNAME/scripted_client.pl" '{node}' "$2"
}

# Each "transaction=result=class" is an operation of h, after the one before it.
txns() {
	printf '%s\n' "$@" | awk -F = -v OFS='\t' '{ print NR, NR + 0.5, NR, "txn",
	    "-", $1, $2 == "" ? "-" : $2, $3 == "" ? "ok" : $3 }' >h
}

# faults verb ...: print what a report says of a log with a verb each second.
faults() {
	printf '0\t99\tc\tcas\t-\t- 1\t-\tok\n' >h
	printf '%s\n' 'partsim 0 clock=0' 'node n'{1,2,3} "$@" |
	    awk '{ print "at", NR, $0 }' >log
	lincheck -q --faults log --report page h
	sed -n 's/^faults: //p' page
}

# bats test_tags=quick
@test "spans: a fault lasts until its last link or node is repaired" {
	lasting='1 still in force at the end'
	assert_eq "$(faults 'isolate n'{1,2} 'heal n1 all')" "2 isolate; $lasting"
	assert_eq "$(faults 'delay n1 n2 '{1,2,3}ms)" "3 delay; $lasting"
	assert_eq "$(faults 'start n'{1,2} 'kill n1,n2' 'restart n1')" "1 kill; $lasting"
	assert_eq "$(faults 'kill n1' 'at +1s isolate n1')" '1 kill'
}

@test "spans: after random verbs, a fault is in force when partsim says so" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 3 -s 1
	printf '0\t4000000000\tc\tcas\t-\t- 1\t-\tok\n' >h
	verbs=('cut A B' 'oneway A B' 'isolate A' 'hold A B' 'partition one'
	    'delay A B 1ms oneway' 'flap A B down' 'release A B' 'clear A all' clear
	    'heal A B' 'heal A all' 'heal B all' 'liveness A,B' 'liveness all')
	RANDOM=1
	for ((step = 0; step < 60; step++)); do
		a=$((RANDOM % 3)) verb=${verbs[RANDOM % ${#verbs[@]}]}
		verb=${verb/A/n$((a + 1))}
		printf '%s\n' "${verb/B/n$(((a + 1) % 3 + 1))}" 'status json' | partsim >status
		partsim log >log
		lincheck -q --faults log --report page h
		in_net=no in_report=no
		[[ $(<status) != *'"fault":'* ]] || in_net=yes
		[[ $(<page) != *'still in force'* ]] || in_report=yes
		assert_eq $in_report $in_net "$(<log)"
	done
}

@test "weak: a run names its seeds, and a command that repeats it" {
	net
	load_set 0 ''
	assert_match "${lines[0]}" ' \(seed 5, partsim 77\)$'
	load_set 0 "'it is quoted'" -J
	run -0 sh -c "$(jq -r .run.command <<<"$output")"
	assert_match "$output" '"seed":5,"partsim_seed":77,.*"warnings":\[\]'
}

@test "weak: a pass reports failed faults, crashes and unused disks" {
	need_disks
	net --hosts
	partsim disk n1 data
	cat >mishaps <<-'END'
		partsim at +1ms powercut n2
		partsim powercut n1
		partsim exec n1 sh -c 'echo >data/file; ln data/file outside'
		partsim powercut n1
		partsim start n1 sleep 1000
		partsim restart n1
		partsim start n2 sh -c 'exit 113'
		partsim wait port n2 1
	END
	load_set 0 'system("sh mishaps") if !$writes && mkdir("once")' -J --report page
	for warning in 'a fault could not be made: powercut n2: n2 has no disk' \
	    'the power cut of n1 undid nothing' 'n2 exited by itself with status 113' \
	    'the power cut of n1 could not undo .*file' \
	    'a server of n2 was not running at the end'; do
		assert_match "$stderr" "$warning"
		assert_match "$output" "$warning"
		grep -q "Warning: .*$warning" page
	done
}

@test "weak: only a pass names the file that strict cuts restored, and only once" {
	need_disks
	net --hosts
	partsim disk --strict n1 data
	partsim exec n1 sh -c 'echo old >data/db; sync data/db'
	cat >cuts <<-'END'
		for cut in 1 2; do
			partsim exec n1 sh -c 'rm data/db; echo new >data/db'
			partsim powercut n1
		done
	END
	cut_once='system("sh cuts") if !$writes && mkdir("once")'
	load_set 0 "$cut_once"
	assert_match "$stderr" 'n1 replaced db .* without --strict \(2 times\)'
	assert_eq "$(grep -ow db <<<"$stderr")" db
	rmdir once
	load_set 1 "$cut_once"'; return "ok 999999" if !$writes' --settle 0.2
	assert_eq "$(grep -c ' replaced n1 ' h.faults)" 4
	[[ $stderr != *replaced* ]]
}

@test "weak: a pass says that no write has succeeded since a fault" {
	net
	load_set 0 'return "fail" if $writes && $log =~ /cut/;
	    if ($writes && -s "items") { system("partsim cut n1 n2"); return "fail" }' \
	    --time 3
	assert_eq "$stderr" 'lincheck: h: no write has succeeded since "cut n1 n2"'
}

# bats test_tags=timed
@test "weak: a replica is blamed only if no fault keeps it behind" {
	net
	behind='return "ok" if !$writes && $node eq "n2"'
	partsim cut n1 n2
	load_set 2 "$behind" --settle 0.2
	assert_match "$output" 'unknown \(a replica lacks items, but a fault was still'
	load_set 1 'return "ok"' --settle 0.2
	partsim heal
	partsim delay n1 n2 1ms
	load_set 1 "$behind" --settle 0.2
}

# bats test_tags=timed
@test "weak: a very slow or lossy link excuses a replica, a mild fault does not" {
	need_hosts
	net --hosts
	behind='return "ok" if !$writes && $node eq "n2"'
	for fault in 'loss n1 n2 100%' 'delay n1 n2 30s' 'rate n1 n2 1kbit'; do
		partsim $fault
		load_set 2 "$behind" --settle 0.2
		assert_match "$output" 'a fault was still in force'
		partsim clear
	done
	partsim loss n1 n2 1%
	partsim rate n1 n2 1gbit
	load_set 1 "$behind" --settle 0.2
}

# bats test_tags=timed
@test "weak: a replica that is catching up gets more time than --settle" {
	net
	load_set 0 'our $reads;
	    return "ok @{[1 .. $reads]}" if !$writes && $node eq "n2" && ++$reads < 12' \
	    -P 12 --settle 0.5
}

# bats test_tags=timed
@test "weak: a run says when the order of a queue was not judged" {
	run -0 lincheck run queue -m fifo -s 1 --time 0.3 "$BATS_TEST_DIRNAME/file_client.pl"
	assert_match "$stderr" 'order of the items was not judged; add -c linearizable'
}

# bats test_tags=quick
@test "weak: transactions that were dropped, or never committed, are named" {
	txns 'append x '{1,2} 'append x 3==info' 'r x=2' 'append x 4'
	run -0 lincheck -J -c serializable h
	assert_match "$output" '"missing_appends":1[,}]'
	assert_match "$stderr" 'the last reads lack 1 of the acknowledged appends'
	run -1 lincheck h
	assert_match "$output" "the read at line 4 has B's 2 in x, but lacks A's 1"
	txns 'append x 1==info' 'r x'
	run -0 lincheck h
	assert_match "$stderr" 'proves nothing: no append was acknowledged or seen'
}

# bats test_tags=quick
@test "proofs: of many faults, those nearest to the violation are listed" {
	{
		echo 'at 0 partsim 0 clock=0 wall=1700000000'
		for second in {10..60}; do echo "at $second delay a b ${second}ms"; done
	} >log
	printf '%s\t%s\tc\t%s\t-\t%s\t%s\tok\n' 1 2 write 1 - 50.5 50.6 read - - >h
	TZ=UTC run -1 lincheck --faults log --report page h
	assert_match "$output" 'fault A: delay a b 43ms.*fault H: delay a b 50ms'
	grep -F '<time>2023-11-14T22:14:10.500+0000' page
	printf '%s\t%s\tc\t%s\t-\t%s\t%s\tok\n' 1 2 add 1 - 30.5 30.6 add 2 - \
	    35 36 add 3 - 70 71 read - 3 >h
	run -1 lincheck -m set -c eventual --faults log h
	assert_match "$output" 'fault A: delay a b 27ms.*fault H: delay a b 34ms'
}

@test "report: reads and writes have different colours" {
	txns 'r y;append x 1' 'r x=1' 'r x=1'
	lincheck --report page h
	assert_eq "$(grep -c 'stroke="#14427a.*h0' page)" 1
	assert_eq "$(grep -c 'stroke="#6cc0f0.*h0' page)" 2
}
