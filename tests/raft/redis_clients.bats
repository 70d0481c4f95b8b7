#!/usr/bin/env bats
# Stock libraries of Redis.  Each client tries the ordinary "uses"; with "follow" it writes
# for ever by way of Sentinel, and prints which node it talks to.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/redis

# Three nodes at the ports from $port on.
service() {
	local i
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -n 3
	echo sesame >password
	free_ports 3
	raftctl -q init -n 3
	for i in 1 2 3; do serve $i; done
	wait_until 30 leveled
	wait_until 30 raftctl -q transfer n1
	wait_until 30 raftctl -q -i 2 put up 1
}

serve() {
	node_start "$1" -l -e 1s -m main --password-file password \
	    -a "tcp:127.0.0.1:$((port + $1 - 1))"
}

# The client gets over the death of its node, and then over a cut.
fails_over() {
	local out at=none
	moved() { [[ $(tail -n 1 "$out") =~ ^n(.)$ && ${BASH_REMATCH[1]} != "$at" ]]; }
	await_move() { wait_until 30 moved; at=${BASH_REMATCH[1]}; }
	spawn "$@" follow "$port" $((port + 1)) $((port + 2))
	out=$spawn_out
	await_move
	assert_eq "$at" 1
	node_kill KILL 1
	await_move
	serve 1
	partsim -q isolate "n$at"
	await_move
	assert_match "$(says "$at" ROLE)" master
}

works() {
	service
	run -0 "$@" uses $((port + 1))
	fails_over "$@"
}

from_npm() { [ -n "${NPM_CLIENTS-}" ] || skip 'see make npm-clients'; }

@test "redis-py: ordinary uses work, and its lock survives two failovers" {
	works "${python[@]}" "$clients/client.py"
}

# bats test_tags=slow
@test "redis-py: eight processes never hold one lock at once" {
	load ../support/hosts
	need_hosts
	TIME=6 run -0 "$REPO/tests/torture/redis_locks.sh"
}

@test "redis-rb: ordinary uses work, and it fails over" {
	works ruby "$clients/client.rb"
}

@test "npm's redis: ordinary uses work, and it fails over" {
	from_npm
	works node "$clients/client.js" redis
}

@test "npm's ioredis: ordinary uses and locks work, and it fails over" {
	from_npm
	works node "$clients/client.js" ioredis
}

# bats test_tags=timed
@test "raftnode -m: only a node with a majority names itself" {
	local where='SENTINEL GET-MASTER-ADDR-BY-NAME'
	raftctl -q init -n 2
	free_ports 1
	run -64 raftnode -C raft -i 1 -m main
	node_start 1 -e 1s --master-name main -a "tcp:127.0.0.1:$port"
	assert_match "$(says 1 "$where main" 'SENTINEL MASTERS' 'SENTINEL MASTER main' ROLE)" \
	    '^\*-1 \*0 -CLUSTERDOWN .* slave '
	node_start 2 -e 1s
	wait_until 30 raftctl -q transfer n1
	assert_eq "$(says 1 "$where main" "$where other")" "*2 \$9 127.0.0.1 \$5 $port *-1"
	assert_eq "$(info 1 role | xargs), $(leader)" 'leader master, n1'
	assert_eq "$(info 2 role)" follower
	assert_match "$(says 2 "$where main")" '^-ERR unknown command'
}

@test "npm's ioredis: with failoverDetector it leaves a frozen node" {
	from_npm
	service
	DETECTOR=1 spawn node "$clients/client.js" ioredis follow "$port" \
	    $((port + 1)) $((port + 2))
	wait_until 30 grep -x n1 "$spawn_out"
	node_kill STOP 1
	wait_until 30 grep -x 'n[23]' "$spawn_out"
	node_kill KILL 1
}

@test "raftnode -m: subscribers are called to the leader when any node is lost" {
	local i
	service
	printf '%s\r\n' 'SUBSCRIBE +switch-master' 'PSUBSCRIBE *' >requests
	for i in 1 2 3; do
		spawn socat "OPEN:requests,ignoreeof!!CREATE:heard.$i" UNIX:raft/n$i/client
		wait_until 30 grep psubscribe heard.$i
	done
	node_kill STOP 3
	wait_until 30 grep "^main 0.0.0.0 0 127.0.0.1 $port" heard.1
	wait_until 30 grep ^pmessage heard.1
	node_kill CONT 3
	node_kill KILL 1
	wait_until 30 grep -E "^main .* ($((port + 1))|$((port + 2)))" heard.[23]
}
