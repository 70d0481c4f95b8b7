#!/usr/bin/env bats
# Transactions and the plain commands of Redis; raft-redis(7).

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/redis

@test "raftnode: random commands get the answers of redis-server, and are stored" {
	local digest
	spawn "$("$REPO/tests/support/peers.sh" redis-server redis-tools)/redis-server" \
	    --port 0 --unixsocket redis --save ''
	calm_cluster 2 --snapshot-entries 300
	wait_until 30 test -S redis
	run -0 "${python[@]}" "$clients/compare.py" "raft/$(other)/client" redis \
	    "${SEED:-1}" "${COUNT:-2500}"
	wait_until 30 agreed
	digest=$(info 2 digest)
	node_kill KILL 2
	node_start 2
	restored() { [ "$(info 2 digest)" = "$digest" ]; }
	wait_until 30 restored
}

@test "EXEC: is one entry, whose changes are watched and dumped like others" {
	local before
	calm_cluster 1
	before=$(info 1 entries)
	assert_match "$(says 1 MULTI 'SET a 1' 'APPEND a 2' 'PROPOSE done' EXEC)" \
	    '\*3 \+OK :2 :1$'
	assert_match "$(says 1 'WATCH a' MULTI 'GET a' EXEC)" ' 12$'
	assert_eq "$(info 1 entries)" $((before + 1))
	assert_match "$(says 1 'RWATCH a 1 0')" ':1 .. put .. a .. 1 .*:2 .. put .. a .. 12$'
	assert_match "$(raftctl dump)" '"value":"12"'
}

# bats test_tags=quick
@test "EXEC: a change of any kind aborts it, and so does a refused command" {
	local command
	after() { says 1 'SET a 1 EX 600' 'WATCH a b' "$@" MULTI 'INCR n' EXEC; }
	calm_cluster 1
	for command in 'SET a 1 KEEPTTL' 'EXPIRE a 900' 'PERSIST a' 'DEL a' RECOVERED; do
		assert_match "$(after "$command")" '\*-1$' "$command"
	done
	assert_match "$(after 'SET b 1' 'DEL b' 'WATCH b')" '\*-1$'
	for command in 'RWATCH a 0 9' 'MEMBER LIST' SNAPSHOT 'KEYS *' 'LOCK l me 9' \
	    'EVAL return 0' 'IF a 1' 'TXN 0' 'SET a 1 EX 1 EX 2'; do
		assert_match "$(says 1 MULTI 'INCR n' "$command" EXEC)" '-ERR .* -EXECABORT'
	done
	assert_match "$(says 1 MULTI 'EVALSHA 0 0')" 'use a pipeline without MULTI'
	assert_match "$(after 'SET c 1' 'DEL c' 'WATCH c')" '\*1 :1$'
	assert_match "$(says 1 'TXN 0' 'REQ me 1 GETDEL n')" '^-ERR unknown.* -ERR REQ'
}

# bats test_tags=quick
@test "WATCH: makes reads linear, and aborts EXEC if it has failed" {
	raftctl -q init -n 2
	node_start 1
	assert_match "$(says 1 'READCONSISTENCY stale' 'WATCH a' 'GET a' MULTI EXEC 'GET a')" \
	    '^\+OK -CLUSTERDOWN .* -CLUSTERDOWN .* \+OK \*-1 \$-1$'
}

@test "EXEC and EVAL: on a full disk they may delete, but not add" {
	calm_cluster 1 -r 1000000G
	full() { [[ $(says 1 'SET a 1') = -NOSPACE* ]]; }
	wait_until 30 full
	assert_match "$(says 1 MULTI 'SET b 1' EXEC)" NOSPACE
	assert_match "$(says 1 "EVAL \"redis.call('set','b',1)\" 0")" NOSPACE
	assert_match "$(says 1 MULTI 'DEL b' EXEC)" '\*1 :0$'
}

# bats test_tags=slow
@test "EXEC and EVAL: the limits are those of the page" {
	calm_cluster 2
	run -0 "${python[@]}" "$clients/cases.py" limits
}

# bats test_tags=slow
@test "EXEC: does not seem refused when only its answer has no room" {
	calm_cluster 1
	run -0 "${python[@]}" "$clients/cases.py" no_room
}

# bats test_tags=timed
@test "WATCH and SCAN: go on under a new leader" {
	calm_cluster 2
	run -0 "${python[@]}" "$clients/cases.py" new_leader
}

# bats test_tags=slow
@test "upgrade: new kinds of entry wait for the last member" {
	local release old n
	same_digest() { [ "$(info 1 digest)" = "$(info 2 digest)" ]; }
	for release in 034b959 4c5dfa6; do
		old=$("$REPO/tests/support/release.sh" $release raftnode raftctl) ||
		    skip 'no history'
		rm -rf raft
		"$old/raftctl" -q init -n 2
		node_start 1 -e 2s
		spawn_ready "$old/raftnode" -C raft -i 2 -e 2s
		for n in 2 1; do
			wait_until 30 raftctl -q transfer $n
			raftctl -W 30 -i 1 put b 1
			assert_eq "$(says 1 'SETEX a 600 1' 'SETNX a 2' 'UNLINK a')" '+OK :0 :1'
			assert_match "$(says 1 MULTI 'DEL b' EXEC)" 'needs level 2'
			assert_match "$(says 1 "EVAL \"redis.call('del','b')\" 0")" 'needs level 2'
			assert_match "$(says 1 'GETDEL b' 'GETSET b 2' 'EXPIRE b 0 NX')" \
			    '^-ERR .* -ERR .* -ERR '
		done
		wait_until 30 same_digest
		stop "$spawned"
		node_start 2 -e 2s
		wait_until 30 leveled
		assert_match "$(says 1 MULTI 'GETDEL b' EXEC)" '\*1 \$1 1$'
		stop "${node_pid[@]}"
	done
}
