#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# raftctl sends a request only to a node that has answered its greeting.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

# raftctl draws its first node at random.  This makes it the first in its list.
preload_first_node() {
	preload first <<-'EOF'
		#include <string.h>
		#include <sys/random.h>
		ssize_t getrandom(void *data, size_t len, unsigned int flags) {
			ssize_t (*real)(void *, size_t, unsigned int) =
			    dlsym(RTLD_NEXT, "getrandom");
			if (len != 4) return real(data, len, flags);
			memset(data, 0, len);
			return len;
		}
	EOF
}

begin_with_hung_n1() {
	local i
	free_ports 4
	preload_first_node
	raftctl init -n 3
	for i in 1 2 3; do
		node_start $i -a "tcp:127.0.0.1:$((port + i - 1))" -e 1s
	done
	wait_until 30 raftctl -q transfer n2
	wait_until 30 raftctl status --check
	node_kill STOP 1
}

# bats test_tags=timed
@test "hung node: a single try gets a free lock through another node" {
	begin_with_hung_n1
	LD_PRELOAD=$PWD/first.so run -0 raftctl -v -W 0 lock job echo held
	assert_eq "$output" held
	assert_match "$stderr" $'^raftctl: asking n1\nraftctl: asking n[23]'
}

# bats test_tags=timed
@test "hung node: it gets no request, so it has none to carry out when it wakes" {
	begin_with_hung_n1
	LD_PRELOAD=$PWD/first.so ASAN_OPTIONS+=:detect_leaks=0 \
	    strace -o calls -s 200 -e trace=write raftctl -W 30 put once v
	[ "$(grep -c PING calls)" -ge 2 ]
	assert_eq "$(grep -c once calls)" 1 requests
}

# bats test_tags=timed
@test "hung node: at an address, it keeps no write from its single try" {
	begin_with_hung_n1
	LD_PRELOAD=$PWD/first.so run -0 raftctl -v -W 0 \
	    -C "tcp:127.0.0.1:$port,tcp:127.0.0.1:$((port + 1))" put k v
	assert_match "$stderr" ":$port"$'\n'".*:$((port + 1))"
	assert_eq "$(raftctl get k)" v
}

@test "hung node: -i waits for it, and asks no other" {
	begin_with_hung_n1
	run -69 raftctl -v -i n1 -W 0.5 get k
	assert_eq "$(grep asking <<<"$stderr" | sort -u)" 'raftctl: asking n1'
}

# bats test_tags=timed
@test "hung node: if all hang, a write is definitely not done" {
	local i
	cluster 3
	for i in 1 2 3; do node_kill STOP $i; done
	run -69 raftctl -W 0.5 put k v
	assert_match "$stderr" 'no node answers$'
	for i in 1 2 3; do node_kill CONT $i; done
	run -1 raftctl -W 30 get k
}

# bats test_tags=timed
@test "hung node: it holds up only the first of many tries" {
	begin_with_hung_n1
	node_kill KILL 2
	wait_until 30 sh -c 'raftctl -i 3 -W 0 get k 2>&1 | grep CLUSTERDOWN'
	LD_PRELOAD=$PWD/first.so run -69 raftctl -v -W 1.5 put k v
	assert_eq "$(grep -c 'asking n1' <<<"$stderr")" 1
	[ "$(grep -c 'n3: CLUSTERDOWN' <<<"$stderr")" -gt 1 ]
}

# bats test_tags=timed
@test "hung node: a slow node gets its turn beside a quick one that declines" {
	begin_with_hung_n1
	raftctl put k v
	# Its cluster has only one node of three, and so no leader.
	raftctl -C lone init -n 3
	spawn_ready raftnode -C lone -i 1 -a "tcp:127.0.0.1:$((port + 3))"
	spawn env LD_PRELOAD="$PWD/first.so" raftctl -v -W 30 \
	    -C "tcp:127.0.0.1:$port,tcp:127.0.0.1:$((port + 3))" get k
	wait_until 30 grep CLUSTERDOWN "$spawn_err"
	node_kill CONT 1
	wait_status 0
	assert_file "$spawn_out" v
}

# bats test_tags=timed
@test "hung node: its head start is 20 ms, but 200 ms for a stale read" {
	local began
	begin_with_hung_n1
	preload waits <<-'EOF'
		#include <poll.h>
		#include <stdio.h>
		int poll(struct pollfd *fds, nfds_t cnt, int ms) {
			int (*real)(struct pollfd *, nfds_t, int) =
			    dlsym(RTLD_NEXT, "poll");
			if (ms > 20) fputs("long wait\n", stderr);
			return real(fds, cnt, ms);
		}
	EOF
	LD_PRELOAD=$PWD/first.so:$PWD/waits.so run -1 raftctl -v -W 30 get k
	assert_match "$stderr" $'^raftctl: asking n1\nraftctl: asking n2'

	began=${EPOCHREALTIME/./}
	LD_PRELOAD=$PWD/first.so run -1 raftctl -c stale -W 30 get k
	[ $((${EPOCHREALTIME/./} - began)) -ge 200000 ]
}
