#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl elect -f, and HOLDERWAIT, with which it waits.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

follow() {
	spawn raftctl "$@" elect -f job
	follower=$spawned seen=$spawn_out said=$spawn_err
}

# The follower comes to have printed these lines, each of which ends in a comma.
shows() {
	has_printed() { [ "$(tr '\n' , <"$seen")" = "$1" ]; }
	watch=$follower wait_until 30 has_printed "$1" ||
	    assert_eq "$(tr '\n' , <"$seen")" "$1"
}

# Stand for election with this value; $spawned is the candidate.
stand() { spawn raftctl -W 1h elect -t 1m -m "$1" job sleep 600; }

has_waiting() { [ "$(raftctl -W 30 lock | cut -f 5)" = "$1" ]; }

# The answer to HOLDER for this token and value, for fake_node.
holder() {
	printf '*6\r\n$3\r\njob\r\n$1\r\no\r\n:%d\r\n$%d\r\n%s\r\n:9\r\n:0' \
	    "$1" ${#2} "$2"
}

# The answer to INFO of the cluster in raft/.
own_info() {
	local info
	info=$(sed -n 's/^cluster /cluster:/p' raft/n1/data/cluster)
	printf '$%d\r\n%s' ${#info} "$info"
}

# bats test_tags=quick
@test "elect -f: prints each holder, and an empty line while there is none" {
	cluster 1
	follow -W 30
	shows ,
	stand ann
	first=$spawned
	shows ,ann,
	stand ann
	wait_until 30 has_waiting 1
	stop "$first"
	shows ,ann,ann,
	stop "$spawned"
	shows ,ann,ann,,
	token=$(raftctl -W 30 lock --hold -t 1h job)
	raftctl -W 30 unlock job "$token"
	stand $'two\nlines'
	shows ',ann,ann,,two\nlines,'
	assert_eq "$(<"$said")" ''
}

@test "elect -f: takes only a name" {
	raftctl init -n 1
	run -64 raftctl elect -f
	run -64 raftctl elect -f job true
	run -64 raftctl elect -f -t 5 job
	assert_match "$stderr" '^usage: raftctl elect .*takes only the name'
}

@test "elect -f: waits in the node, writes nothing, and ends with its reader" {
	cluster 1
	wait_until 30 leveled
	last=$(info 1 last)
	mkfifo lines
	spawn sh -c 'exec raftctl -W 30 elect -f job >lines'
	exec 8<lines
	is_parked() { [ "$(info 1 waiting)" = 1 ]; }
	wait_until 30 is_parked
	exec 8<&-
	wait_status 141
	assert_eq "$(info 1 last)" "$last"
}

# bats test_tags=timed
@test "elect -f: goes on when its node is cut off, and without a majority" {
	cluster_links 3
	stand ann
	first=$spawned
	wait_until 30 raftctl elect job
	follow -v -W 30
	shows ann,
	node=$(sed -n 's/.*asking //p' "$said" | tail -n 1)
	partsim -q isolate "$node"
	stop "$first"
	shows ann,,
	partsim -q partition n1 n2 n3
	wait_until 30 grep -q 'the last line may be out of date' "$said"
	partsim -q heal
	stand bob
	shows ann,,bob,
}

@test "elect -f: prints nothing that only a node that lags behind has said" {
	raftctl init -n 1
	fake_node "$(holder 7 new)" :3 "$(own_info)" "$(holder 7 new)" :0 \
	    "$(holder 8 next)" '-NOPERM enough'
	run -77 raftctl -W 30 elect -f job
	assert_eq "${lines[*]}" 'new next'
}

@test "elect -f: polls a node that does not know HOLDERWAIT" {
	raftctl init -n 1
	fake_node '*-1' "-ERR unknown command 'HOLDERWAIT'" "$(own_info)" '*-1' \
	    '*-1' "$(holder 1 ann)" '-NOPERM enough'
	run -77 raftctl -W 30 elect -f job
	assert_eq "$output" $'\nann'
	assert_eq "$(cut -d ' ' -f 1 asked | xargs)" \
	    'HOLDER HOLDERWAIT INFO HOLDER HOLDER HOLDER HOLDER'
}
