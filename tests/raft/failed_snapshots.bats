#!/usr/bin/env bats
# shellcheck disable=SC2154	# raft.bash sets node_pid
# A snapshot replaces log entries, so a node must rely only on one that is whole.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

ctl() { raftctl -W 60 "$@"; }

restart_node() {
	stop "${node_pid[1]}"
	node_start 1
}

@test "snapshots: none refers to a state that could not be written" {
	cluster 1
	ctl put a 1
	stop "${node_pid[1]}"
	DSUTILS_FAULT=write:1+:ENOSPC node_start 1
	ctl put b 2
	run ! ctl snapshot
	run ! compgen -G 'raft/n1/data/log/s[nt]a*'
	restart_node
	assert_eq "$(ctl get a) $(ctl get b)" '1 2'
}

# disk/snapshot_file.c: a sweep sees 16 files.
@test "snapshots: old states go, but not that of the snapshot before the last" {
	local log=raft/n1/data/log
	cluster 1
	add_entries 17
	touch $log/state-{1..17}
	for value in 1 2 3; do
		ctl put a $value
		ctl snapshot
	done
	indexes() { compgen -G "$log/$1" | cut -d - -f "$2" | sort -n | xargs; }
	is_swept() { [ "$(indexes 'state-*' 2)" = "$(indexes '*.meta' 3)" ]; }
	wait_until 30 is_swept
	assert_match "$(indexes 'state-*' 2)" '^[0-9]+ [0-9]+$'
	restart_node
	assert_eq "$(ctl get a)" 3
}
