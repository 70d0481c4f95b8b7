#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2154	# inner shells expand; bats sets stderr
# Lines that join a Raft cluster to the other programs, each healthy and under a
# fault.  tests/raft/raftctl_propose.bats has "qpop | raftctl propose".

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/trial_cluster

setup() {
	setup_test
	need_programs qpush qpop qctl qdepth
	trial_cluster
}

put_keys() {
	local n
	for n; do raftctl -W 60 put "key/$n" "$n"; done
}

has_lines() { [ "$(wc -l <"$2")" -ge "$1" ]; }

@test "joints: watch -J | qpush stores each change once, though all nodes crash" {
	spawn bash -o pipefail -c \
	    'raftctl -W 60 watch -J -r 1 -n 6 key/ | qpush -F .key changes'
	put_keys 1 2 3
	assert_eq "$(qpop -W 60 -n 3 changes | jq -r .value)" "$(seq 3)"
	partsim -q kill all
	partsim -q restart all
	put_keys 4 5 6
	wait_status 0
	assert_eq "$(qpop -a changes | jq -r .value)" "$(seq 4 6)"
}

# Start an elected qpop, whose jobs run until the file NAME.go exists.
spawn_worker() {	# name ttl
	export -f nap
	poll=$poll spawn raftctl -W 60 elect -t "$2" worker \
	    qpop -f -P 2 -x jobs bash -c '
	    exec 8>"$1.lock"
	    flock -n 8 || echo "$1 runs twice" >>finished
	    echo "$0" >>started
	    until [ -e "$0.go" ]; do nap; done
	    echo "$1 $0" >>finished' "$1"
}

# ann has two running jobs, a third job waits, and bob stands by.
start_two_workers() {	# ttl of ann
	touch started bob.go
	qpush jobs 1 2 3
	qctl close jobs
	spawn_worker ann "$1"
	ann=$spawned
	wait_until 30 has_lines 2 started
	spawn_worker bob 5m
}

@test "joints: an elected qpop finishes its jobs before the standby begins" {
	start_two_workers 5m
	wait_until 30 sh -c '[ "$(raftctl lock | cut -f 5)" = 1 ]'
	kill "$ann"
	touch ann.go
	wait_status 0
	assert_match "$(sort finished | xargs)" '^1 ann 2 ann 3 (ann|bob)$'
}

# bats test_tags=timed
@test "joints: the running jobs of an elected qpop move on after a partition" {
	start_two_workers 2s
	partsim -q partition n1 n2 n3
	wait_until 30 flock -n 1.lock true
	partsim -q heal
	wait_status 0
	wait_status 79 "$ann"
	assert_eq "$(sort finished | xargs)" '1 bob 2 bob 3 bob'
}

@test "joints: jobs of qpop take turns under raftctl lock, as its leader dies" {
	cat >job <<-'END'
	mkdir busy || exit
	[ "$1" != crash ] || partsim -q kill "$(raftctl -W 60 leader)"
	echo "$RAFT_LOCK_TOKEN $1" >>turns
	rmdir busy
	END
	for middle in calm crash; do
		qpush jobs a b $middle d e
		qpop -a -P 3 -x jobs raftctl -W 60 lock -t 5m turn sh job
		sort -cnu turns
		assert_eq "$(cut -d ' ' -f 2 turns | sort | xargs)" "a b $middle d e"
		rm turns
	done
}

# bats test_tags=slow
@test "joints: cap-demo probe finds the cluster of raftctl run to be CP" {
	need_programs cap-demo lincheck
	run -0 cap-demo probe -J -s 1 -r 20 -W 6s \
	    --node n1=n1 --node n2=n2 --node n3=n3 \
	    --get "sh -c 'raftctl -q -i {node} -W 1 get {key} || [ \$? = 1 ]'" \
	    --put 'raftctl -q -i {node} -W 1 put {key} {value}' --fail-status 69
	assert_match "$output" '"verdict":"behaved CP in this run"'
}

# bats test_tags=slow
@test "joints: lincheck run passes the cluster of raftctl run, also when cut" {
	need_programs lincheck
	cat >client <<-'END'
	while read -r function key value; do
		if [ "$function" = write ]; then
			raftctl -q -i "$1" -W 1 put "$key" "$value" || exit
			echo ok
		elif value=$(raftctl -q -i "$1" -W 1 get "$key") || [ $? = 1 ]; then
			echo ok "$value"
		else
			echo fail
		fi >&3
	done
	END
	local load=(lincheck run register -s 1 -r 30 -n 'n1,n2,n3')
	run -0 "${load[@]}" --time 1s sh client '{node}'
	assert_match "$output" 'verdict: linearizable'

	leader=$(raftctl -W 60 leader)
	spawn "${load[@]}" --time 4s --ready-fd 5 sh client '{node}' 5>ready
	wait_until 30 test -s ready
	partsim -q isolate "$leader"
	nap_ms 1500
	partsim -q heal
	wait_status 0
	assert_match "$(<"$spawn_out")" 'isolate.*verdict: linearizable'

	[ -n "${TORTURE-}" ] || return 0
	run -0 "${load[@]}" --nemesis isolate sh client '{node}'
	assert_match "$output" 'isolate.*verdict: linearizable'
}
