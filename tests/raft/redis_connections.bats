#!/usr/bin/env bats
# shellcheck disable=SC2154	# helpers sets port
# What libraries of Redis expect of a connection, beyond single commands.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/redis

@test "requests: one that is too large is refused alone; MGET takes 10,000 keys" {
	calm_cluster 2
	run -0 "${python[@]}" "$clients/cases.py" too_large
	run -0 "${python[@]}" "$clients/cases.py" many_keys
}

# bats test_tags=slow
@test "requests: a value of 512 MiB is discarded without being kept in memory" {
	local size=$((512 << 20))
	cluster 1
	{
		printf '*2\r\n$4\r\nECHO\r\n$%d\r\n' $size
		head -c $size /dev/zero
		printf '\r\nPING\r\n'
	} | socat -b 262144 -t 30 - UNIX:raft/n1/client >answers
	assert_match "$(cat answers)" '^-TOOBIG.*\+PONG'
	[ "$(awk '/^VmHWM/ { print $2 }' "/proc/${node_pid[1]}/status")" -lt 200000 ]
}

@test "requests: a client that leaves at once has as much done as by redis-server" {
	PATH=$PATH:$("$REPO/tests/support/peers.sh" redis-server redis-tools)
	free_ports 2
	calm_cluster 1 -a "tcp:127.0.0.1:$port"
	spawn redis-server --bind 127.0.0.1 --port $((port + 1)) --save ''
	wait_until 30 redis-cli -p $((port + 1)) PING
	"${python[@]}" "$clients/ends.py" $((port + 1)) >theirs
	"${python[@]}" "$clients/ends.py" "$port" | diff theirs -
	grep -x 'script 1501' theirs
}

# bats test_tags=timed
@test "EVAL: scripts on a busy key do not hold up other clients of a follower" {
	cluster_links 2 -e 2s
	wait_until 30 leveled
	partsim delay n1 n2 10ms
	run -0 "${python[@]}" "$clients/cases.py" hot_key
}

@test "INFO: it has a version of Redis, and counts keys as Redis does" {
	cluster 1
	assert_eq "$(info 1 redis_version),$(info 1 db0)" 7.0.0,
	says 1 'SET a 1' 'SET b 1 EX 99' 'SET c 1 EX 99' 'DEL c' 'LOCK l me 99000'
	assert_eq "$(info 1 db0)" keys=2,expires=1,avg_ttl=0
	raftctl snapshot
	stop "${node_pid[1]}"
	node_start 1
	assert_eq "$(info 1 db0)" keys=2,expires=1,avg_ttl=0
}
