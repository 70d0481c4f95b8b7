#!/usr/bin/env bats
# The helpers themselves: a test bench that cannot fail proves nothing.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Run one test, given as text, in a bats of its own; $HERE is our directory.
inner() {
	mkdir -p inner
	cp "$REPO"/tests/support/{helpers,timing}.bash inner/
	{
		printf '%s\n' 'bats_require_minimum_version 1.8.0' 'load helpers'
		printf '@test "inner" {\n%s\n}\n' "$1"
	} >inner/inner.bats
	env HERE="$PWD" DSUTILS_BIN="$DSUTILS_BIN" \
	    "$DSUTILS_BATS" --tap inner/inner.bats
}

setup() {
	# bats puts its own libexec first in PATH; a child needs the command.
	DSUTILS_BATS=$BATS_ROOT/bin/bats
	setup_test
}

@test "helpers: run keeps the streams apart and logs both" {
	run -3 bash -c 'echo out; echo err >&2; exit 3'
	assert_eq "$output" out
	assert_eq "$stderr" err
	assert_eq "$status" 3
}

@test "helpers: run ! wants any failure" {
	run ! bash -c 'exit 5'
	assert_eq "$status" 5
	run -1 inner 'run ! true'
	assert_match "$output" 'wanted: status other than 0'
}

@test "helpers: run keeps lines, blanks and what a command does not print" {
	run -0 printf ' a\n\nb \n\n'
	assert_eq "$output" $' a\n\nb '
	assert_eq "${#lines[@]}:${lines[1]}" '2:b '
	run -0 bash -c 'printf " x\ny\n" >&2'
	assert_eq "$output" ''
	assert_eq "$stderr" $' x\ny'
	assert_eq "${#lines[@]}" 0
}

@test "helpers: a failure is told with the calls that led to it" {
	run -1 inner 'deep() { local x; x=1; false; x=2; }; deep'
	assert_match "$output" 'in deep, inner.bats:[0-9]'
	run -0 inner 'out() { false; }; assert_eq "$(out)" ""'
}

@test "helpers: a failure names the line of the test" {
	run -1 inner $'true\nassert_eq 1 2'
	assert_match "$output" 'in the test, inner.bats:5'
}

@test "helpers: run -N fails the test on another status, and shows it" {
	run -1 inner 'run -0 bash -c "echo seen; exit 4"'
	assert_match "$output" '^1..1
not ok 1 inner'
	assert_match "$output" 'seen'
	assert_match "$output" '\[status 4\]'
}

@test "helpers: assert_eq passes on equal, fails with both sides shown" {
	assert_eq 'a b' 'a b'
	run -1 assert_eq 'a b' 'a  b' 'the thing'
	assert_match "$output" 'the thing differs'
	assert_match "$output" 'got: a\\ b'
}

@test "helpers: a failing assert_eq fails the test it is in" {
	run -1 inner 'assert_eq 1 2; true'
	assert_match "$output" 'not ok 1 inner'
}

@test "helpers: assert_match and assert_file" {
	assert_match abc '^a.c$'
	run -1 assert_match abc '^b'
	printf 'x\ny\n' >f
	assert_file f $'x\ny'
	run -1 assert_file f x
}

# bats test_tags=timed
@test "helpers: wait_until returns as soon as the command succeeds" {
	local begin end
	spawn bash -c 'read -rt 0.2 <> <(:); touch there'
	begin=$(now_us)
	wait_until 10 test -e there
	end=$(now_us)
	[ $((end - begin)) -lt 5000000 ]
}

# bats test_tags=timed
@test "helpers: wait_until gives up, saying what it waited for" {
	local begin end
	begin=$(now_us)
	slack=0 run -1 wait_until 1 test -e nowhere
	end=$(now_us)
	assert_match "$output" 'waited 1 s for: test -e nowhere'
	[ $((end - begin)) -ge 1000000 ]
	[ $((end - begin)) -lt 5000000 ]
}

# bats test_tags=timed
@test "helpers: wait_until stops early when the watched process is dead" {
	local begin end
	spawn true
	# shellcheck disable=SC2034
	watch=$spawned
	begin=$(now_us)
	run -1 wait_until 20 test -e nowhere
	end=$(now_us)
	assert_match "$output" 'is dead'
	[ $((end - begin)) -lt 10000000 ]
}

# Print the cause that each of these tests, one on each line, gives for its failure.
causes() {
	inner "$(awk 'NR > 1 { printf "}\n@test \"%d\" {\n", NR } 1')" | awk '
	    /^not ok/ { cause[++n] = "final" }
	    /^# timing: / { cause[n] = substr($0, 11) }
	    END { for (i = 1; i <= n; i++) print cause[i] }'
}

@test "helpers: a wait that ran out, no verdict or an election is blamed" {
	run -0 causes <<-'END'
		slack=0 wait_until 0 false
		run -0 sh -c 'exit 69'
		assert_eq "$(sh -c 'exit 79')" value
		assert_eq 'CLUSTERDOWN there is no leader' OK
		run sh -c 'exit 2'; assert_eq 1 1; assert_match "$output" CP
		assert_eq "$(leader)" n1
		assert_eq "$(info 1 role)" follower
		note_differences $'a: expected 0, seen 124 \na: expected 1, seen 0\n9 checks, 2 failed'; false
		note_differences $'page: not done after 9 s\npage:7: $ cat\n    came: half'; false
	END
	assert_eq "$output" "$(printf '%s\n' 'a wait ran out' \
	    'a wait ran out (status '{69,79}')' 'a wait ran out (CLUSTERDOWN)' \
	    'a verdict is missing' 'an unplanned election'{,} 'a wait ran out'{,})"
}

@test "helpers: a wrong answer is final, also after a wait that ran out" {
	run -0 causes <<-'END'
		run -0 sh -c 'echo not-linearizable; exit 1'
		run -69 true
		run -69 sh -c 'exit 69'; assert_eq 69 100
		run sh -c 'exit 79'; assert_eq lost kept
		slack=0 wait_until 0 false || assert_eq 1 1; cmp /dev/null /dev/zero
		cmp missing /dev/null
		printf 'n1 %s x\n' 'slow_disk ms=900' leader_serves{,} >spawn.0.err; assert_eq 99 100
		assert_eq "$(info 1 role)" learner
		[ "$(info 1 term)" -lt 1000 ]
		echo 'n2 stopped why="the data differs' >spawn.0.err; slack=0 wait_until 0 false
		echo 'n2: its data differs from ...' >status.txt; slack=0 wait_until 0 false
		note_differences $'a: expected 0, seen 69\nb: expected 1, seen 0'; false
		note_differences $'page:7: $ cat\n    came: wrong\npage: not done after 9 s'; false
		leader() { echo n1; }; assert_eq "$(echo "$(leader)")" value
		note_differences $'a: expected 1, seen 0\nb: expected 0, seen 69'; false
	END
	assert_eq "${#lines[@]} $(sort -u <<<"$output")" '15 final'
}

@test "helpers: free_ports leaves out what is in use" {
	local first
	free_ports 20
	first=$port
	spawn_ready perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(
	    Listen => 1, LocalAddr => "127.0.0.1", LocalPort => $ARGV[0]) or die;
	    $| = 1; print "ready\n"; <STDIN>' $((port + 7)) <> <(:)
	free_ports 20
	[ "$port" -ne "$first" ]
	free_ports 100
	assert_match "$port" '^[1-3][0-9][0-9]00$'
}

@test "helpers: free_ports leaves out what another test has taken" {
	local first
	PORT_CLAIMS=$PWD free_ports 100
	first=$port
	echo "$PPID" >"$((first / 100))"
	PORT_CLAIMS=$PWD free_ports 100
	[ "$port" -ne "$first" ]
}

@test "helpers: spawn_ready waits for the line ready" {
	spawn_ready bash -c 'read -rt 0.1 <> <(:); echo ready; exec cat' </dev/zero
	alive "$spawned"
	stop "$spawned"
	dead "$spawned"
}

@test "helpers: spawn_ready fails when the service dies first" {
	run -1 spawn_ready bash -c 'echo no such thing >&2; exit 1'
	assert_match "$output" 'no such thing'
}

@test "helpers: wait_status sees how a process ended" {
	spawn bash -c 'exit 7'
	wait_status 7
	# shellcheck disable=SC2016
	spawn bash -c 'kill -TERM $$'
	wait_status 143
}

@test "helpers: teardown ends what the test spawned" {
	run -0 inner 'spawn sleep 1000; echo "$spawned" >"$HERE/pid"'
	dead "$(cat pid)"
}

@test "helpers: teardown ends what a script left, if it is told of it" {
	run -0 inner 'sh -c "sleep 1000 >/dev/null 2>&1 3>&- & echo \$! >pid"
	    until grep -q sleep "/proc/$(cat pid)/cmdline"; do nap; done
	    cp pid "$HERE/pid"; spawn_pids+=("$(cat pid)")'
	dead "$(cat pid)"
}

@test "helpers: a leaked process fails the test and is ended" {
	# Before it is a sleep it is a copy of our shell, without the mark.
	run -1 inner 'slack=0
	    ( sleep 1000 3>&- >/dev/null 2>&1 & echo $! >"$HERE/pid" )
	    until grep -q sleep "/proc/$(cat "$HERE/pid")/cmdline"; do nap; done'
	assert_match "$output" 'still running: [0-9]+ sleep 1000'
	wait_until 2 dead "$(cat pid)"
}

@test "helpers: a sanitizer's report fails the test" {
	run -1 inner 'echo "ERROR: report" >"$san_log.1"'
	assert_match "$output" 'ERROR: report'
}

@test "helpers: a crash in the background fails the test" {
	need_programs qpop
	run -1 inner 'ulimit -c 0; spawn qpop -f q; wait_until 10 test -e q
	    kill -ABRT "$spawned"; wait_status 134'
	assert_match "$output" 'qpop has crashed'
}

@test "helpers: a crash outside any test fails the file" {
	printf '%s\n' '#!/bin/sh' 'echo 1..1; echo ok 1' \
	    'echo x has crashed >"$DSUTILS_CRASH_LOG"' >unit
	chmod +x unit
	run -1 "$REPO/tests/support/tap.sh" ./unit
	assert_match "$output" '# crash report: .*x has crashed'
}

@test "helpers: a test that runs a missing program is skipped, and says so" {
	ln -s "$REPO/tests/support/missing.sh" server
	run -0 inner 'spawn "$HERE/server"; wait_until 1000 false'
	assert_match "$output" 'ok 1 inner # skip server is missing'
}

@test "helpers: a test that hangs is ended, with all that it began" {
	mkdir hang
	printf '%s\n' '@test "hang" {' "echo \$BASHPID >'$PWD/pid'" \
	    'read -r <> <(:)' '}' >hang/h.bats
	run -1 env -u BATS_FILTER -u CPU_LOG PATH="$BATS_ROOT/bin:$PATH" TMPDIR="$PWD" TEST_LIMIT=5 \
	    "$REPO/tests/support/tap.sh" hang/h.bats
	assert_match "$output" 'nothing was heard of it for 5 s'
	[ ! -e pid ] || wait_until 2 dead "$(cat pid)"
}

@test "helpers: a process that is gone is dead in a trap too" {
	run -0 bash -c "$(declare -f alive dead)"'
	    true & wait
	    trap "dead $! && echo dead" EXIT'
	assert_eq "$output" dead
}
