#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# A cluster on slow disks and narrow links.  tests/unit/raft_sim has more cases.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/raft

setup() { setup_raft; }

# n1 leads three hosts whose links have this rate, and "value" has 1 MB.  Further
# arguments are options of the net.
start_on_narrow_links() {
	local i
	need_hosts
	export PARTSIM_NET=$PWD/net
	spawn_ready partsim up --hosts -n 3 "${@:2}"
	raftctl init n1=tcp:n1:7001 n2=tcp:n2:7001 n3=tcp:n3:7001
	for i in 1 2 3; do
		spawn_ready partsim exec n$i raftnode -i $i -e 2s
	done
	wait_until 30 raftctl -q transfer n1
	partsim -q delay all all 10ms
	partsim -q rate all all "$1"
	head -c 1000000 /dev/urandom >value
}

# Three copies are needed: to the leader, and from there to each follower.
put_through_follower() {
	local bytes
	run -0 raftctl -v -i 2 -W 60 put k <value
	assert_eq "$(grep -c asking <<<"$stderr")" 1 'tries'
	has_value() { raftctl -i 3 -c stale get -w k | cmp - value; }
	wait_until 30 has_value
	bytes=$(partsim status | grep -o ' carried=[0-9]*' |
	    awk -F = '{ sum += $2 } END { print sum }')
	echo "$bytes bytes between the nodes"
	[ "$bytes" -gt 3000000 ]
	[ "$bytes" -lt 4500000 ]
}

# bats test_tags=timed
@test "slow disk: a voter that needs 400 ms for a sync still elects a leader" {
	preload slow <<-'EOF'
		int fdatasync(int fd) {
			if (access("slow", F_OK) == 0)
				usleep(400000);
			return fsync(fd);
		}
	EOF
	raftctl init -n 3
	node_start 1
	node_start 2
	LD_PRELOAD=$PWD/slow.so node_start 3
	wait_until 30 raftctl status --check
	wait_until 30 raftctl -q transfer n1
	touch slow
	node_kill KILL 1
	raftctl -W 60 put k v
	grep -E 'slow_disk ms=[0-9]+ op=vote' "${node_err[3]}"
}

# bats test_tags=timed
@test "narrow links: a value of 1 MB crosses each link once" {
	start_on_narrow_links 6mbit
	put_through_follower
}

# bats test_tags=slow
@test "narrow links: a follower waits for a request that is still leaving" {
	# Keepalive ends a connection whose probes wait 3 s in a link's queue.
	start_on_narrow_links 1200kbit -b 64k
	put_through_follower
}

@test "retry: a long request leaves a node that hangs" {
	cluster 1
	head -c 50000 /dev/zero >value
	node_kill STOP 1
	spawn sh -c 'exec raftctl -v -W 60 put k <value'
	has_tried_twice() { [ "$(grep -c asking "$spawn_err")" -ge 2 ]; }
	wait_until 30 has_tried_twice
	node_kill CONT 1
	wait_status 0
}

# bats test_tags=timed
@test "retry: a lock waits for a living node once all nodes were silent" {
	build_hang
	raftctl init -n 1
	LD_PRELOAD=$PWD/hang.so node_start 1
	raftctl -W 30 put k v
	touch hang
	spawn raftctl -v -W 60 lock --hold -t 120 job
	has_hung_for_long() { [ "$(info 1 disk_wait_ms)" -gt 5000 ]; }
	poll=0.3 wait_until 30 has_hung_for_long
	rm hang
	wait_status 0
	assert_eq "$(grep -c asking "$spawn_err")" 2 'tries'
}
