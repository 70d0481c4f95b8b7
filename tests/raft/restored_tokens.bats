#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# After dump and load, no token or revision of the dumped cluster comes again.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

margin=1000000000

hold() { raftctl -W 30 lock --hold -t 1h "$1"; }

@test "load: a former holder is fenced off, restore after restore" {
	cluster 1
	raftctl -W 30 put k v
	token=$(hold db)
	for next in second third; do
		raftctl -W 30 dump >backup
		assert_eq "$(jq -s '.[0].token' backup)" "$token"
		export RAFT_DIR=$BATS_TEST_TMPDIR/$next
		cluster 1
		raftctl -W 30 load <backup
		former=$token token=$(hold db)
		run -1 raftctl -W 30 put -F "db:$former" k stale
		[ "$token" -gt $((former + margin)) ]
		[ "$(raftctl -W 30 get -J k | jq .rev)" -gt \
		    $(($(jq -s '.[0].rev' backup) + margin)) ]
	done
}

@test "load: the first line says how far numbers rise" {
	cluster 1
	load_with() { raftctl -W 30 load <<<"{\"raft_dump\":1$1}"$'\n{"keys":0}'; }
	load_with ''
	assert_eq "$(hold a)" 1
	load_with ',"rev":3000000007'
	assert_eq "$(hold b)" 5000000002
	load_with ',"rev":3000000007'
	assert_eq "$(hold c)" 5000000003
	load_with ',"rev":1,"token":7000000009'
	assert_eq "$(hold d)" 9000000004
	run -0 load_with ',"rev":9223372036854775807'
	assert_match "$stderr" 'too high, so fencing tokens'
}

@test "load: warns of each lock whose token the dumped cluster may have used" {
	cluster 1
	early=$(hold early)
	hold equal
	hold higher
	load_dump() { raftctl -W 30 "$@" load <<<$'{"raft_dump":1,"token":2}\n{"keys":0}'; }
	run -0 load_dump
	assert_match "$stderr" 'lock early is held with token 1, .* passed; to renew'
	assert_eq "$(grep -o 'the lock [a-z]*' <<<"$stderr" | xargs)" \
	    'the lock early the lock equal the lock higher'
	raftctl -W 30 unlock early "$early"
	hold early
	run -0 load_dump
	assert_eq "$(grep -o 'the lock [a-z]*' <<<"$stderr" | xargs)" \
	    'the lock equal the lock higher'
	# The dumped cluster may have granted its first lock after the dump.
	run -0 raftctl -W 30 load <<<$'{"raft_dump":1,"rev":1}\n{"keys":0}'
	assert_match "$stderr" 'the lock equal '
	run -0 load_dump -q
	assert_eq "$stderr" ''
}
