#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# A write is synced before its commit, and followers hear of that commit.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

# libraft writes with Linux AIO, which the power cuts of partsim do not undo.
# spy.so leaves NODE.synced or NODE.unsynced for a write that contains VALUE,
# and holds that write up while NODE.held exists.
build_spy() {
	before_writes spy '
	    struct iocb *io = *(struct iocb **)a[2];
	    struct iovec *data = (struct iovec *)io->aio_buf;
	    int syncs = (io->aio_rw_flags & (RWF_DSYNC | RWF_SYNC)) ||
	        (fcntl(io->aio_fildes, F_GETFL) & O_DSYNC);
	    char name[32], *suffix = stpcpy(name, getenv("NODE"));
	    if (io->aio_lio_opcode == IOCB_CMD_PWRITEV &&
	        memmem(data->iov_base, data->iov_len, "VALUE", 5)) {
	        strcpy(suffix, syncs ? ".synced" : ".unsynced");
	        close(creat(name, 0600));
	        for (strcpy(suffix, ".held"); !access(name, F_OK); usleep(20000))
	            if (gettid() == getpid()) { errno = EAGAIN; return -1; }
	    }'
}

# bats test_tags=quick
@test "commit: a put is answered only after a majority has synced it" {
	local i
	build_spy
	raftctl -q init -n 2
	for i in 1 2; do NODE=n$i LD_PRELOAD=$PWD/spy.so node_start $i; done
	raftctl -W 30 wait
	has_written() { compgen -G "n$1.*synced"; }
	for i in 1 2; do
		rm -f ./*.synced
		touch n$i.held
		spawn raftctl -W 60 put "key$i" VALUE
		wait_until 30 has_written $i
		run ! raftctl -W 0.3 get "key$i"
		alive "$spawned"
		rm n$i.held
		wait_status 0 "$spawned"
		assert_eq "$(echo ./*synced)" './n1.synced ./n2.synced'
	done
}

# No ordinary heartbeat is due within a test: the lone voter needs no election.
@test "commit: a watcher at another node needs no heartbeat" {
	cluster 1 -e 1m -b 30s
	raftctl -W 30 member add n2
	node_start 2
	has_caught_up() { raftctl -i 1 put b 1 && raftctl -i 2 -c stale get b; }
	wait_until 40 has_caught_up
	spawn raftctl -i 2 watch -r 1 a
	raftctl -i 1 put a single
	wait_until 10 grep single "$spawn_out"
	add_entries 20
	wait_until 10 grep '	a	20$' "$spawn_out"
}
