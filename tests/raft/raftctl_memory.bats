#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# A raftctl that runs for long does not grow.  The leak checker would not tell:
# it overlooks memory that is still reachable.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() {
	setup_raft
	preload heap <<-'EOF'
		#include <malloc.h>
		#include <stdio.h>
		__attribute__((constructor)) static void spare_commands(void) {
			unsetenv("LD_PRELOAD");
		}
		__attribute__((destructor)) static void note_heap(void) {
			dprintf(creat("heap", 0600), "%zu\n", mallinfo2().uordblks);
		}
	EOF
	cluster 1
}

# Prints the bytes that raftctl has allocated at its end.
heap_after() {
	GLIBC_TUNABLES=glibc.malloc.tcache_count=0 LD_PRELOAD=$PWD/heap.so \
	    raftctl -W 30 "$@" >/dev/null && cat heap
}

# The smallest allocation takes 32 bytes.
does_not_grow() {
	local few many
	few=$(heap_after "$1" -n 10 "${@:2}")
	many=$(heap_after "$1" -n 60 "${@:2}")
	echo "$*: $few bytes, then $many"
	[ $((many - few)) -lt $((50 * 16)) ]
}

@test "watch: does not grow with the runs of its command" {
	does_not_grow watch key raftctl -W 30 put key value
	does_not_grow watch --prefix key raftctl -W 30 put key value
}
