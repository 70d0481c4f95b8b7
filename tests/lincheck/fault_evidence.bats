#!/usr/bin/env bats
# lincheck run --nemesis: a pass needs evidence that each fault reached the store.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/nemesis

# The client talks to whichever node works, so it never notices a fault.
ROAMS='%fault = ()'
BOTH_CAUSES='either the server does not answer, or the clients were too slow to start'

isolations() { field '[.run.nemesis[] | select(.fault == "isolate").lasted]'; }

# bats test_tags=timed
@test "reach: a first isolation lasts until its victim has gone on alone" {
	net 2
	# Each write that a victim gets after 2 seconds is acknowledged and lost.
	attack 1 isolate 'our $since = $fault{$node} ? $since // time : undef;
	    return "ok" if $writes && $since && time > $since + 2' -T 1h --settle 1
	assert_eq "$(isolations | jq 'length == 2 and all(. >= 3 and . < 60)')" true
	# Both sides took writes, so the store gets as long again to merge them.
	assert_eq "$(field '.run.nemesis |
	    (.[1].at - .[0].at) / 1e9 > 1.9 * .[0].lasted')" true
}

# bats test_tags=timed
@test "reach: it outlasts -T if its victim falls back to stale reads" {
	net 2
	workload=register attack 1 isolate '
	    our $since = $fault{$node} ? $since // time : undef;
	    return "ok" if !$writes && $since && time > $since + 1' -T 3
	assert_eq "$(isolations | jq 'length == 2 and all(. >= 4)')" true
}

# bats test_tags=timed
@test "reach: --fault-limit ends a first isolation, however long -T is" {
	net 2
	attack 0 isolate '' -T 1h --fault-limit 1.5
	assert_eq "$(isolations | jq 'length == 2 and all(. >= 1.5)')" true
}

# bats test_tags=timed
@test "reach: isolations that stall nobody are held for --fault-limit" {
	net 3
	# After 3 seconds the others fail over, and the victim's writes are lost.
	attack 1 isolate 'our $since = %fault ? $since // time : undef;
	    return "ok" if $writes && $fault{$node} && time > $since + 3;'"$ROAMS" \
	    --fault-limit 6 --settle 3
	assert_eq "$(isolations | jq 'length == 6 and all(.[3:][]; . >= 6)')" true
}

# bats test_tags=timed
@test "reach: they are held for twice the failover that a pause has shown" {
	net 3
	attack 0 isolate,pause 'my $paused = ($fault{n1} // "") eq "pause";
	    our $since //= time if $paused;
	    return "fail" if $paused && time < $since + 3;'"$ROAMS" --fault-limit 1m
	assert_match "$(rows)" 'pause:n3 isolate:n1 isolate:n2 isolate:n3$'
	assert_eq "$(isolations | jq 'all(.[-3:][]; . >= 4 and . < 60)')" true
	assert_match "$stderr" \
	    '^[^'$'\n'']*on n1 while it was stopped.* times; also n2, n3\)$'
}

# bats test_tags=timed
@test "reach: with neither, the rounds stay and a warning asks for a limit" {
	net 3
	attack 0 isolate "$ROAMS"
	assert_eq "$(isolations | jq length)" 9
	assert_match "$stderr" 'give a --fault-limit that is longer than the store'
}

# bats test_tags=timed
@test "reach: after held isolations, new clients make the final reads" {
	net 3
	# An old client stays with the deposed primary, which still has all items.
	attack 1 isolate 'our $is_old ||= $writes; return "ok" if !$is_old;'"$ROAMS" \
	    --fault-limit 1 --settle 3 -P 3
	assert_match "$(field .anomaly)" 'lost item'
}

# bats test_tags=timed
@test "reach: the next fault waits until a node serves reads again" {
	net 2
	attack 0 pause 'if ($node eq "n2" && $log =~ /resume n1/ && !$writes) {
	        mkdir("since");
	        return "fail" if time < (stat("since"))[9] + 4 }'
	assert_eq "$(field '.run.nemesis[0].recovery >= 3')$stderr" true
	# The probes are no part of the history.
	assert_eq "$(grep -cP '\tread\t' h)" 2
}

# bats test_tags=timed
@test "reach: a node that never serves reads again is named, and the run goes on" {
	net 2
	attack 0 pause 'return "fail" if $node eq "n2" && ($writes || $log =~ /pause/)' \
	    --fault-limit 3 --settle 3
	assert_eq "$(rows) $(field '.run.nemesis[0].recovery')" 'pause:n1 pause:n2 null'
	assert_eq "$(field '.run.warnings[]')" \
	    'n2 served reads at the start, but not after pause n1'
}

# bats test_tags=timed
@test "reach: a key that takes no more writes has not recovered" {
	net 1
	attack 2 kill 'return "fail" if $writes && $key_number == 1 && $log =~ /kill/' \
	    --keys 4 --fault-limit 3 --settle 1
	assert_match "$(field .reason)" 'not recover from kill n1 .* 1 of the keys, such as k\w+_1$'
}

# bats test_tags=timed
@test "reach: many keys may take longer than the limit to be written again" {
	net 1
	attack 0 kill '' --keys 1024 -r 20 --fault-limit 3 --settle 1 --time 8
}

# bats test_tags=timed
@test "reach: clients that do not start are not blamed without evidence" {
	net 1
	run -2 lincheck run set -n n1 -P 1 --nemesis kill --fault-limit 4 --settle 1 \
	    sh -c 'mkdir once || exec tail -f /dev/null; exec "$0" n1 "exit if %fault"' \
	    "$CLIENT"
	assert_match "$output" 'unknown \(the store did not recover from kill n1 within 4s'
	assert_match "$output" 'no server of n1 has exited \(see n1.log\)'
	assert_match "$output" "$BOTH_CAUSES on n1"
	run -2 lincheck run set --time 0.1 -P 1 tail -f /dev/null
	assert_match "$output" "unknown \(no server of n1 has exited .*; $BOTH_CAUSES\)"
}

# bats test_tags=timed
@test "reach: clients that wait for a server are told what became of it" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 3
	partsim start n1 sh -c 'exit 3'
	partsim start n2 tail -f /dev/null
	partsim start n3 tail -f /dev/null
	partsim kill n3
	spawn lincheck run set -n n1,n3 -P 2 --time 0.1 -o dead tail -f /dev/null
	dead=$spawn_out
	spawn lincheck run set -n n2 -P 1 -r 10 --time 0.5 --settle 1 -o final \
	    sh -c 'mkdir once || exec tail -f /dev/null; read -r _; echo ok >&3'
	final=$spawn_out
	run -2 lincheck run set -n n2 -P 1 --nemesis kill --fault-limit 3 --settle 1 \
	    -o deaf tail -f /dev/null
	assert_match "$output" "unknown \(the store was never ready for a fault: no \
server of n2 has exited \(see n2.log\); $BOTH_CAUSES on n2\)"
	wait_until 60 grep -q unknown "$dead"
	assert_match "$(<"$dead")" "unknown \(a server of n1 exited with status 3 \
\(see n1.log\); no server of n3 is running \(see n3.log\); $BOTH_CAUSES\)"
	wait_until 60 grep -q unknown "$final"
	assert_match "$(<"$final")" "\(see n2.log\); the final reads at n2 did not \
begin: either its server does not answer, or its client is too slow"
}

# bats test_tags=timed
@test "reach: a store that does not recover is told how its server ended" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 2
	for pair in n1:0 n2:3; do
		node=${pair%:*} code=${pair#*:}
		partsim start -o "$node.out" "$node" \
		    sh -c "mkdir $node.once && exec tail -f /dev/null; exit $code"
		wait_until 10 test -d "$node.once"
		nodes=$node attack 2 kill 'return "fail" if $log =~ /kill $node/' \
		    --fault-limit 3 --settle 1
		assert_match "$(field .reason)" "not recover from kill $node .*: a server \
of $node exited with status $code \(see $node.out\)"
	done
}

# bats test_tags=slow
@test "reach: with -v, a long wait says what it is for" {
	net 1
	# No read tells these apart.  The search is stopped, to save the processor.
	for i in {1..60}; do
		printf '0\t10\t%s\t%s\tx\t%s\t-\tok\n' "p$i" put "v$i" "q$i" append "a$i"
	done >hard
	printf '11\t12\tr\tget\tx\t-\tv1a1v2\tok\n' >>hard
	spawn lincheck -v -W 1h hard
	search=$spawned search_errors=$spawn_err
	wait_until 10 awk '{ exit $14 < 10 }' "/proc/$search/stat"
	kill -STOP "$search"
	never_again='return "fail" if $log =~ /kill/'
	spawn lincheck run set -v -r 10 -T 1h --time 0.1 -o open sh -c 'cat >/dev/null'
	open_errors=$spawn_err
	spawn lincheck run set -v -r 10 --time 0.5 --settle 1h -o lost \
	    sh -c 'while read -r _; do echo ok; done >&3'
	lost_errors=$spawn_err
	spawn lincheck run set -v -n n1 -r 10 --nemesis kill --fault-limit 1h -o h \
	    "$CLIENT" n1 "$never_again"
	wait_until 60 grep -q 'waiting for the store to recover from kill n1' "$spawn_err"
	wait_until 10 grep -q 'waiting for the answers to the last' "$open_errors"
	wait_until 10 grep -q 'waiting for final reads' "$lost_errors"
	kill -CONT "$search"
	wait_until 10 grep -q 'still searching for an order.*-W' "$search_errors"
}

# bats test_tags=timed
@test "reach: a store that does not recover is told which file was emptied" {
	need_disks
	cat >server <<-END
		[ -e disk/snap ] || echo state >disk/snap
		[ -s disk/snap ] && exec $BATS_TEST_DIRNAME/lone_store.pl disk/data
	END
	run -2 partsim run --hosts -n 1 sh -ec 'partsim disk n1 disk
	    partsim start n1 sh server
	    lincheck run set -n n1 -r 40 --nemesis powercut --fault-limit 8 --settle 1 \
	        -o h --report page "$0"' "$BATS_TEST_DIRNAME/lone_store.pl"
	assert_match "$output" 'did not recover.*the power cut of n1 emptied [^;]*snap'
	grep '^  *the power cut of n1 emptied .*snap' page
	grep '^  *the power cut of n1 emptied .*snap' h.log
	assert_match "$output" 'if only the set-up wrote [a-z ]*snap, run partsim sync all first'
}

# bats test_tags=timed
@test "reach: the set-up is not blamed for a file that a later cut has emptied" {
	need_disks
	cat >server <<-END
		[ ! -e disk/snap ] || exit 1
		[ ! -e disk/first ] || echo state >disk/snap
		echo state >disk/first
		exec $BATS_TEST_DIRNAME/lone_store.pl disk/data
	END
	run -2 partsim run --hosts -n 1 sh -ec 'partsim disk n1 disk
	    partsim start n1 sh server
	    lincheck run set -n n1 -r 40 --nemesis powercut --fault-limit 4 --settle 1 \
	        -o h "$0"' "$BATS_TEST_DIRNAME/lone_store.pl"
	assert_match "$output" 'did not recover.*the power cut of n1 emptied [^;]*snap'
	[[ $output != *set-up* ]]
}
