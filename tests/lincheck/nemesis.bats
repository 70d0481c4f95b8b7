#!/usr/bin/env bats
# lincheck run --nemesis: the plan, what ends a fault, and what keeps a run from
# passing.  The stores here are scripted; examples.bats has real ones.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/nemesis

# For a store that will not recover.
HASTY=(--settle 1 --fault-limit 3)

# Only the first node without a fault takes writes.
ONE_LEADER='my ($leader) = grep { !$fault{$_} } qw(n1 n2 n3);
    return "fail" if $node ne ($leader // "")'

# cut_lone_store status file: the store keeps its data in this file.
cut_lone_store() {
	need_disks
	run "-$1" partsim run --hosts -n 1 sh -ec 'partsim disk n1 disk
	    partsim start n1 "$0" "$1"
	    lincheck run set -J -n n1 -r 40 --nemesis powercut --fault-limit 1ms "$0"' \
	    "$BATS_TEST_DIRNAME/lone_store.pl" "$2"
}

verbs() {
	partsim log | grep -oP 'at \S+ \K(isolate|heal|pause|resume|kill|restart) \S+' |
	    paste -sd ';'
}

# bats test_tags=timed
@test "nemesis: kill strikes each node, a majority, and all" {
	net 3
	attack 0 kill "$ONE_LEADER" --report page
	assert_eq "$(rows)" 'kill:n1 kill:n2 kill:n3 kill:n1n2 kill:n1n2n3'
	assert_eq "$(field '.run.nemesis | all(.lasted >= 1 and .recovery >= 0 and
	    .victim_writes == 0) and all(.[:3][]; .other_writes > 1)')" true
	assert_eq "$stderr" ''
	time=$(field '.run.nemesis[3].time')
	grep -E "^${time:11:12}  kill +n1,n2 " page
	[ "$(date -d "$time" +%s)" -le "$EPOCHSECONDS" ]
	[ "$(date -d "$time" +%s)" -ge "$(stat -c %Y n1)" ]
}

# bats test_tags=timed
@test "nemesis: stale brings the isolated node back before the rest" {
	net 3
	# While n3 is isolated, it acknowledges writes and drops them.
	attack 1 stale 'return "ok" if $writes && ($fault{$node} // "") eq "isolate"
	    && $node eq "n3"' --settle 1 --report page
	grep '<title>stale: isolate n3<' page
	grep '<title>stale: kill n1,n2<' page
	assert_match "$(verbs)" \
	    '^isolate n1;kill n2,n3;heal n1;restart n2;restart n3;isolate n2;'
	assert_eq "$(rows)" 'stale:n1 stale:n2 stale:n3'
	# The others have four clients, and each may have a write under way.
	assert_eq "$(field '.run.nemesis | .[2].victim_writes > 0 and
	    all(.lasted >= 3 and .other_writes >= 1 and .other_writes <= 8)')" true
}

# bats test_tags=timed
@test "nemesis: a fault lasts until the others write, or up to its limit" {
	net 3
	attack 0 pause 'our $since //= time if $fault{n1};
	    return "fail" if $fault{n2} || ($fault{n1} && time < $since + 2)' \
	    --fault-limit 5
	assert_eq "$(rows)" 'pause:n1 pause:n2 pause:n3'
	assert_eq "$(field '.run.nemesis | .[0].lasted >= 2 and .[1].lasted >= 5 and
	    .[1].other_writes == 0')" true
	assert_match "$stderr" 'pause n2: a majority took no write within --fault-limit'
}

# bats test_tags=timed
@test "nemesis: a round that stalls no writes is repeated twice" {
	net 3
	# A fault of a millisecond is too short for a stall.
	attack 0 pause '' --fault-limit 1ms
	assert_eq "$(field '.run.nemesis | length')" 9
}

# bats test_tags=timed
@test "nemesis: a second primary is no recovery, and ends the plan" {
	net 2
	attack 2 isolate 'return "fail" if $node eq "n2" && $log !~ /isolate/' "${HASTY[@]}"
	assert_match "$(field .reason)" \
	    'not recover from isolate n1 .*on 2 of the nodes, instead of 1'
	assert_eq "$(verbs) $(field '.run.nemesis[0].recovery')" 'isolate n1;heal n1 null'
}

# bats test_tags=quick,timed
@test "nemesis: a store that never writes again does not pass" {
	net 1
	attack 2 kill 'return "fail" if $writes && $log =~ /kill/' "${HASTY[@]}"
	assert_match "$(field .reason)" 'not recover from kill n1 .*no write succeeds'
}

# bats test_tags=timed
@test "nemesis: a violation counts even if the store does not recover" {
	net 1
	workload=register attack 1 kill \
	    'return $writes ? "fail" : "ok" if $log =~ /restart/' "${HASTY[@]}" --report page
	grep -F "<time>$(field .run.violation_time)</time>" page
}

@test "nemesis: no fault is made before every node answers" {
	net 2
	attack 2 isolate 'exit if $node eq "n2"' "${HASTY[@]}"
	assert_match "$(field .reason)" 'never ready .*neither ok nor fail from .*n2'
	assert_eq "$(verbs)" ''
}

# bats test_tags=timed
@test "nemesis: spare clients carry on while the others hang" {
	net 1
	spawn lincheck run set -n n1 -P 1 -T 1h --settle 1h --nemesis pause -o h \
	    "$CLIENT" '{node}' 'sleep if mkdir("first") || mkdir("second")'
	wait_until 20 grep -qsP '\tn1\.3\.1\t.*ok$' h
}

# bats test_tags=timed
@test "nemesis: all is what the net can do, and --time repeats it" {
	net 1 data
	spawn lincheck run set -n 10.77.0.1 -r 20 --nemesis all --time 1h \
	    --fault-limit 1ms "$CLIENT" n1
	has_repeated() { [[ $(partsim log) = *pause*kill*powercut*pause* ]]; }
	wait_until 30 has_repeated
	[[ $(verbs) != *isolate* ]]
}

@test "nemesis: a fault that cannot be made keeps a run from passing" {
	net 1
	attack 2 powercut ''
	assert_match "$(field .reason)" 'powercut could not be made: n1 has no disk'
	attack 2 isolate ''
	assert_eq "$(field .reason)" 'no fault could be made'
	attack 0 all '' --fault-limit 1ms --time 1ms
	assert_eq "$(rows)" 'pause:n1 kill:n1'
	assert_match "$stderr" 'powercut was left out: n1 has no disk'
	partsim kill n1
	attack 2 pause 'delete $fault{n1}'
	assert_match "$(field .reason)" '"pause n1" failed: '
}

@test "nemesis: stale with too few nodes does not pass beside another fault" {
	net 1
	attack 2 pause,stale '' --fault-limit 1ms
	assert_eq "$(field .reason)" 'stale could not be made: it needs 3 nodes'
}

@test "nemesis: a warning names a server that -n leaves out" {
	net 2
	nodes=n1 attack 0 pause '' --fault-limit 1ms
	assert_eq "$(field '.run.warnings[]')" \
	    'n2 was not attacked: it has a server, but is not in -n'
}

# bats test_tags=timed
@test "nemesis: a warning names a killed node whose client still writes" {
	net 3
	# The fault lasts until n1 has answered, because the others wait for that.
	attack 2 kill 'return "fail" if $log =~ /restart/;
	    mkdir("answered") if delete $fault{$node} && ++our $answers > 2;
	    return "fail" if %fault && !-e "answered"' --settle 1 --fault-limit 5
	assert_match "$stderr" 'writes succeeded on n1 while it was stopped'
}

# bats test_tags=quick,timed
@test "nemesis: a store that writes while all nodes are dead was not attacked" {
	net 1
	attack 2 kill '%fault = ()'
	assert_match "$(field .reason)" 'while all nodes were stopped'
}

# bats test_tags=quick
@test "nemesis: faults that miss the store's disk and traffic do not count" {
	: >mute
	net 2 elsewhere
	attack 2 isolate,powercut '' --fault-limit 1ms
	assert_match "$(field .reason)" 'writes succeeded without a sync'
	assert_match "$stderr" 'no isolation touched any traffic'
}

@test "nemesis: a pass has a warning if a Unix socket bypasses some of the isolations" {
	net 3
	partsim start n1 socat unix-listen:past,fork 'system:echo ready; exec cat'
	spawn_ready partsim exec n2 socat -u unix:past,retry=1500,interval=0.02 -
	attack 0 isolate '' --fault-limit 500ms
	assert_match "$stderr" 'bypassed the isolation of n1,n2;'
	partsim assert bit
}

@test "nemesis: a pid file and a log do not hide a wrong data directory" {
	cut_lone_store 2 elsewhere
	assert_match "$(field .reason)" 'writes succeeded without a sync'
}

# bats test_tags=timed
@test "nemesis: a single node loses its power three times" {
	cut_lone_store 0 disk/data
	assert_eq "$(rows)" 'powercut:n1 powercut:n1 powercut:n1'
}

# bats test_tags=timed
@test "nemesis: one node that syncs does not hide another that never does" {
	need_disks
	run -0 partsim run --hosts -n 2 sh -ec '
	    partsim disk n1 disk; partsim start n1 "$0" disk/data
	    partsim disk n2 logs; partsim start n2 sh -c "date >logs/log; tail -f logs/log"
	    lincheck run set -n n1,n2 -r 40 --nemesis powercut --fault-limit 1ms "$0"' \
	    "$BATS_TEST_DIRNAME/lone_store.pl"
	assert_eq "$(grep -o 'n. never synced' <<<"$stderr")" 'n2 never synced'
}

# bats test_tags=timed
@test "nemesis: a server that exits is reported and started again" {
	net 1
	attack 0 kill 'open(my $file, ">", "n1.crash") if mkdir("once");
	    return "fail" if $log !~ /restart/'
	assert_match "$(field '.run.warnings[]')" 'n1 was restarted.*status 113'
}

@test "nemesis: an interrupt leaves the net healed" {
	net 3
	for pair in 'isolate n1;heal n1' 'pause n1;resume n1' 'kill n1;restart n1'; do
		spawn env --default-signal lincheck run set -n $nodes -r 40 \
		    --nemesis "${pair%% *}" "$CLIENT" '{node}' 'return "fail" if %fault'
		has_struck() { [[ $(verbs) = *"${pair%;*}" ]]; }
		wait_until 20 has_struck
		kill -INT "$spawned"
		wait_status 130
		assert_match "$(verbs)" "$pair\$"
	done
}

# bats test_tags=quick
@test "nemesis: the proxy pauses a registered process, but does not kill it" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 1
	spawn sleep 1000
	partsim node n1 pid "$spawned"
	nodes=n1 attack 0 all ''
	assert_eq "$(rows)" pause:n1
	assert_match "$stderr" 'kill was left out: n1 has no server'
}

# bats test_tags=quick
@test "nemesis: mistakes are refused before any file is made" {
	run -64 lincheck run set -n n1 --nemesis all x
	assert_match "$stderr" 'needs a net'
	export PARTSIM_NET=net
	run -69 lincheck run set -n n1 --nemesis all x
	spawn_ready partsim up -n 2
	for words in '--nemesis all' '-n n1 --nemesis kill,' '-n n1 --nemesis cut' \
	    '-n n1,n1 --nemesis all' '--fault-limit 1'; do
		run -64 lincheck run set $words x
	done
	run -66 lincheck run set --n n1,n3 --nemesis all x
	assert_match "$stderr" 'n3: the net has no such node'
	[ ! -e set-1.tsv ]
}
