#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2154	# inner shells expand; bats sets stderr
# Where programs are joined, their advice and their progress fit the situation.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/trial_cluster

at_terminal() { script -qec "$1" /dev/null </dev/null | tr -d '\r'; }

@test "advice: under raftctl run, a fault of hosts leads to partsim run" {
	local advice='partsim run --hosts.*examples/raftnode.sh' words
	trial_cluster -n 2
	for words in {loss,dup,reorder}' all all 1%' 'powercut n1' 'disk n1 d' \
	    'exec n1 true' 'wait port n1 80' 'chaos 1s faults powercut'; do
		run -78 sh -c "partsim $words"
		assert_match "$stderr" "$advice"
		[[ $stderr != *'frame n'* ]]
	done
	run -78 partsim corrupt all all 1%
	[[ $stderr != *--hosts* ]]
	run -64 raftctl run --hosts
	assert_match "$stderr" "$advice"
}

@test "advice: qpop mentions -a at a terminal, and only behind a qpush" {
	need_programs qpush qpop
	local line
	# Here qpush has ended before qpop begins.
	assert_match "$(at_terminal 'seq 9 | qpush q | { cat; qpop q; }')" \
	    $'^1\nqpop: q: .*add -a to take all$'
	for line in 'qpop q' 'true | qpop q' 'qpush one 1 | { cat; qpop one; }' \
	    'qpush q 1 | { cat; qpop '{-q,-n1}' q; }' \
	    'qpush q 1 | { cat; qpop q 2>errors; cat errors; }'; do
		assert_match "$(at_terminal "$line")" '^[0-9]$' "$line"
	done
}

@test "advice: qpop -f is not told to use -f" {
	need_programs qpush qpop
	qpush q now
	assert_match "$(at_terminal 'qpop -f -n 1 -B 5m -x q false')" \
	    'can be retried; run qpop again later$'
	qpush ordered now
	qpush -D 1h ordered later
	assert_match "$(at_terminal 'qpop -k -f -n 1 -x ordered echo')" \
	    'not yet due; run qpop again later$'
}

@test "advice: a script's qpush & draws no progress" {
	need_programs qpush qdepth
	# The second qpush starts later, and is fed until it has drawn.
	cat >both <<-'END'
	feed() { until grep -q stored screen; do echo x; nap; done; }
	{ seq 70000; feed; } | qpush back &
	until [ "$(qdepth back 2>/dev/null || echo 0)" -gt 70020 ]; do
		grep -q stored screen && break
		nap
	done
	feed | qpush front
	wait
	END
	export -f nap
	poll=$poll script -qfec 'bash both' screen </dev/null
	grep stored screen
	run -1 grep -E '7[0-9],?[0-9]{3}' screen
}

# bats test_tags=timed
@test "advice: cap-demo -c eventual --history - gives lincheck a stale read" {
	need_programs cap-demo partsim lincheck
	cap-demo -q -s 15 -W 2s -c eventual --history - >history || [ $? -eq 2 ]
	run -1 lincheck history
	assert_eq "${lines[0]}" not-linearizable
}
