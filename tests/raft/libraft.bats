#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# How raftnode is linked with libraft.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

@test "raftnode: a libraft whose fields are elsewhere is refused, 78" {
	preload other <<<'long long raft_last_index(void *r) { return 77; }'
	use_shared_libraft
	raftctl -q init -n 3
	LD_PRELOAD=$PWD/other.so run -78 raftnode -C raft -i 1
	assert_match "$stderr" 'install libraft 0.22.1'
}

@test "raftnode: it needs no installed libraft where that has an archive" {
	[ -e "$(pkg-config --variable=libdir raft)/libraft.a" ] || skip 'no archive'
	pkg-config --exists liblz4 || skip 'no liblz4'
	run -0 ldd "$DSUTILS_BIN/raftnode"
	run -1 grep libraft <<<"$output"
}
