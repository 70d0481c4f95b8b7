#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# raftctl status -f.  tests/unit/raftctl_event_test.c has the split votes.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/terminal

setup() { setup_raft; }

follow() {
	spawn raftctl -W 60 "$@" status -f
	follower=$spawned events=$spawn_out
}

reports() {
	watch=$follower wait_until 30 grep -E "^[0-9:]{8}\.[0-9]{3} $1" "$events"
}

# bats test_tags=timed
@test "status -f: a pipe gets the election after the leader's death" {
	cluster 3 -e 1s
	wait_until 30 raftctl -q transfer n1
	follow
	reports '3 voters, a majority is 2, 3 answer: n. leads, 1 more may fail'
	node_kill KILL 1
	reports 'n1 is down$'
	reports 'n[23] votes for n[23] in term [0-9]+$'
	reports '.* 2 answer: n[23] leads, 0 more may fail'
	node_kill KILL 2
	reports 'n3 times out and asks for pre-votes'
	reports '.* 1 answer: too few to decide anything'
}

# bats test_tags=timed
@test "status -f: a silent node holds up no other, and is seen to return" {
	cluster 3
	node_kill STOP 1
	follow
	reports 'n1 does not answer$'
	assert_match "$(head -n 1 "$events")" ' n[23] '
	node_kill CONT 1
	reports 'n1 (follows|leads)'
}

@test "status -f: it waits for a cluster, and finds a new member" {
	raftctl init -n 1
	follow
	reports 'n1 is down'
	node_start 1
	raftctl -W 30 member add n2
	node_start 2
	reports 'n2 learns from n1'
}

@test "status -f: one address shows all nodes; a wrong password gives 77" {
	local i
	free_ports 1
	echo right >right
	echo wrong >wrong
	raftctl init -n 3
	node_start 1 -a "tcp:127.0.0.1:$port" --password-file right
	for i in 2 3; do node_start $i; done
	follow -C "tcp:127.0.0.1:$port" --password-file right
	reports '.* 3 answer: n. leads'
	node_kill KILL 3
	reports 'n3 does not answer'
	run -77 raftctl -C "tcp:127.0.0.1:$port" --password-file wrong status -f
	node_kill KILL 1
	run -69 raftctl -C "tcp:127.0.0.1:$port" -W 0 status -f
}

@test "status -f: -J prints objects, and it ends with its reader" {
	cluster 1
	run -0 sh -c 'raftctl status -fJ | grep -m 1 "n1 leads in"'
	assert_eq "$(jq -c '[.event, .node, .role, .term, .leader,
	    (now - .time_ms / 1000 | fabs < 600)]' <<<"$output")" \
	    '["role","n1","leader",1,"n1",true]'
	run -64 raftctl status -f --check
}

@test "status -f: kill -9 leaves no process" {
	local child
	cluster 1
	follow
	reports 'n1 leads'
	child=$(pgrep -P "$follower")
	kill -KILL "$follower"
	has_ended() { ! grep -s '^State:.[^Z]' "/proc/$child/status"; }
	wait_until 30 has_ended
}

# bats test_tags=timed
@test "status -f: a terminal gets lanes that fit its size" {
	cluster 3
	terminal
	keys 'stty rows 24 cols 80; raftctl status -f\r'
	sees 'node -21s {35}now role +term vote commit/log'
	sees '## leader +[0-9]+ +n. +[0-9]+/[0-9]+'
	node_kill KILL 3
	sees 'xx down'
	sees '2 answer: n. leads'
	sees '[0-9] n3 is down'
	keys '\003'
	sees '% '
	keys 'stty rows 7 cols 20; raftctl status -f\r'
	sees $'and 2 more nodes[^#]*# leader  - followe\e'
	keys '\003'
	sees '% '
}

# On a busy machine, n1 may step down before the write arrives.
write_to_cut_off_leader() {
	partsim heal
	raftctl -q transfer n1 && raftctl status --check || return
	partsim isolate n1
	! raftctl -i n1 -W 0.5 put motd lost || return
	term=$(info 1 term) index=$(info 1 last)
	[ "$(info 1 commit)" -lt "$index" ]
}

# n1 is left with an entry, number $index, that the others have replaced.
strand_entry_at_n1() {
	wait_until 60 write_to_cut_off_leader
	raftctl -i n2 -W 30 put motd kept
}

# bats test_tags=timed
@test "status -f: a cut-off leader is named, and its entry is dropped" {
	cluster_links 3 -e 2s
	wait_until 30 raftctl -q transfer n1
	spawn raftctl status -fJ
	objects=$spawn_out
	follow
	reports '.* 3 answer: n1 leads'
	strand_entry_at_n1
	reports 'n1 cannot reach the leader n[23]$'
	wait_until 30 grep -F '"cut_off":["n1"]' "$objects"
	partsim heal
	reports "n1 drops entry $index of term $term\$"
	reports 'no node is known to be cut off'
	grep "entries_dropped first=$index last=$index first_term=$term " \
	    "${node_err[1]}"
	wait_until 30 grep '"drop"' "$objects"
	assert_eq "$(jq -c 'select(.event == "drop") | [.node, .dropped[]]' \
	    "$objects")" "[\"n1\",$index,$index,$term,$term]"
	run -1 grep entries_dropped "${node_err[2]}" "${node_err[3]}"
}

# The snapshot may as well contain the entry: it tells only its last term.
# bats test_tags=timed
@test "status -f: a node claims no drop of an entry that a snapshot covers" {
	local i
	cluster_links 3 -e 2s --snapshot-entries 16
	strand_entry_at_n1
	node_kill KILL 1
	for i in {1..40}; do raftctl -i n2 -W 30 put motd kept; done
	for i in 2 3; do raftctl -i $i -W 30 snapshot; done
	partsim heal
	node_start 1
	wait_until 30 agreed
	grep snapshot_fetched "${node_err[1]}"
	run -1 grep entries_dropped "${node_err[1]}"
}

# bats test_tags=timed
@test "status -f: five logs fit 80 by 24, differ, and then agree" {
	cluster_links 5 -e 2s
	wait_until 30 raftctl -q transfer n1
	terminal
	keys 'stty rows 24 cols 80; raftctl status -f\r'
	sees '5 answer: n1 leads'
	strand_entry_at_n1
	sees "n1 +(\\[[0-9]+\\] )+ $term "$'\e'
	sees 'n5 +(\[[0-9]+\] )+\[[0-9]+\]'
	sees 'n1 cannot reach the leader'
	partsim heal
	sees "n1 drops entry $index"
	sees "n1 +(\\[[0-9]+\\] )+\\[$(info 2 term)\\]"$'\e'
	keys '\003'
	sees '% '
}

@test "status -f: the event of a node that is down has all its members" {
	raftctl init -n 1
	run -0 sh -c 'raftctl status -fJ | head -n 1'
	assert_eq "$(jq -c 'del(.time_ms, .text)' <<<"$output" | tr -d '"')" \
	    "$(printf %s '{event:role,node:n1,role:down,term:null,' \
	    'voted_for:null,leader:null,commit:null,last:null}')"
}

@test "status: a node that the leader has not heard is heard never" {
	cluster_links 3
	partsim isolate n3
	for i in 1 2; do
		node_kill KILL $i
		node_start $i
	done
	raftctl -i n1 -W 30 put k v
	is_never_heard() {
		raftctl status | awk '$1 == "n3" { print $8 }' | grep -x never &&
		    raftctl status -J | grep '"n3".*"heard_ms":null'
	}
	wait_until 30 is_never_heard
}
