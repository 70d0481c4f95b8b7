#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl transfer: who is believed about the leader.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# bats test_tags=timed
@test "transfer: one that was not done in time may still happen, 79" {
	local info=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	info=\$${#info}$'\r\n'$info
	fake_node "$info" "$info" :7 '-ERR leadership was not taken over in time'
	run -79 raftctl -W 1 transfer n2
}

# bats test_tags=timed
@test "transfer: an older node that cannot ask the leader is believed" {
	local info=$'$11\r\nleader:n2\r\n' unknown='-ERR unknown command'
	fake_node "$info" "$unknown" '-CLUSTERDOWN there is no leader' \
	    "$info" "$unknown" :7
	run -0 raftctl -W 20 transfer n2
	assert_eq "$(grep -c REVISION asked)" 2
}

# bats test_tags=timed
@test "transfer: a node that cannot reach the leader is not the only one asked" {
	local list
	free_ports 2
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -s 42 -n 3
	raftctl init -n 3
	node_options=(--links -e 1s)
	node_start 1
	node_start 2 -a "tcp:127.0.0.1:$port"
	node_start 3 -a "tcp:127.0.0.1:$((port + 1))"
	list=tcp:127.0.0.1:$port,tcp:127.0.0.1:$((port + 1))
	wait_until 30 raftctl -q transfer n1
	partsim -q oneway n2 n1 connect mode refuse
	for _ in 1 2 3 4 5 6 7 8; do		# the first address is drawn
		run -0 raftctl -C "$list" -W 20 transfer n1
	done
}

# bats test_tags=timed
@test "transfer: a leader is believed when it has confirmed a read" {
	local info=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	info=\$${#info}$'\r\n'$info
	fake_node "$info" "$info" '' "$info" "$info" :7
	run -0 raftctl -W 20 transfer n1
	assert_eq "$(grep -c REVISION asked)" 2
}

# On slow links, the read before the request and the request use up -W.
# bats test_tags=slow
@test "transfer: the new leader gets time of its own to be confirmed" {
	local old=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	old=\$${#old}$'\r\n'$old
	local new=${old/n1/n2}
	fake_node "$old" "$old" :7 '4000 ' "$old" "$old" :7 "$new" "$new" :7
	run -0 raftctl -W 4 transfer n2
}

# bats test_tags=timed
@test "transfer: the new leader is known by its term, without a read" {
	local old=$'\r\nleader:n1\r\nterm:5\r\nrole:leader\r\nserving:1\r\n'
	old=\$${#old}$'\r\n'$old
	local new=${old/n1/n2}
	fake_node "$old" "$old" :7 +OK "${new/:5/:4}" "${new/:5/:4}" "${new/:5/:6}"
	run -0 raftctl -W 20 transfer n2
	assert_eq "$(grep -c REVISION asked) $(wc -l <asked)" '1 8'
}

# bats test_tags=timed
@test "transfer: a leader that is slow to serve is not said to be none" {
	local info=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	fake_node "\$${#info}"$'\r\n'"$info"	# also to a read
	run -69 raftctl -W 1 transfer n1
	assert_match "$stderr" 'n1 is said to be the leader, but did not serve a read'
}

# bats test_tags=timed
@test "transfer: silent nodes are not said to have no leader" {
	raftctl init -n 1
	run -69 raftctl -W 0.1 transfer
	assert_match "$stderr" 'no node answers'
}
