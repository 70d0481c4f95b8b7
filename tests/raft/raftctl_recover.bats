#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl recover, and what it asks of raftnode.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

@test "recover: a directory that was copied away and left here is no node" {
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	node_start 1
	node_kill KILL 1
	run -1 raftctl recover -y
	assert_match "$stderr" ' n2,n3: voters .* --lost n2,n3'
	grep -q 'state started' raft/n1/data/cluster
	run -1 raftctl recover -y --lost n2
	assert_match "$stderr" 'add --lost n3'
	run -0 raftctl recover -y --lost n2 --lost n3
}

@test "recover: a copy that was left here is no node after a failed start, either" {
	free_ports 2
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))"
	mkdir away
	cp -r raft/n2 away
	node_start 1
	spawn_ready raftnode -C away -i 2
	run -75 raftnode -C raft -i 2
	wait_until 30 raftctl status
	node_kill KILL 1
	run -1 raftctl recover -y
	assert_match "$stderr" 'add --lost n2'
}

@test "recover: a copy that was left here is no node when a read fails, either" {
	local n
	free_ports 2
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))"
	node_start 1
	node_kill KILL 1
	preload fail <<-'EOF'
		int openat(int dir, const char *name, int flags, ...) {
			int (*real)(int, const char *, int, ...) = dlsym(RTLD_NEXT, "openat");
			static int n;
			if (strcmp(program_invocation_short_name, "raftctl") ||
			    strcmp(name, "cluster") || ++n != atoi(getenv("FAIL_AT")))
				return real(dir, name, flags, 0600);
			close(creat("failed", 0600));
			errno = EIO;
			return -1;
		}
	EOF
	for ((n = 1; ; n++)); do
		FAIL_AT=$n LD_PRELOAD=$PWD/fail.so run -1 raftctl recover -y
		rm failed || break
	done
	[ "$n" -gt 1 ]
}

@test "recover: the same command finishes a recovery that was interrupted" {
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	node_start 1
	node_kill KILL 1
	DSUTILS_FAULT=rename:2:EIO run -74 raftctl recover -y --lost n2,n3
	grep -q 'state retired' raft/n2/data/cluster
	run -0 raftctl recover -y --lost n2,n3
	node_start 1
	raftctl -W 30 wait
}

@test "recover: a directory retired long ago is not the voter of that number" {
	cluster 2
	node_kill KILL 1
	node_kill KILL 2
	rm -r raft/n2/data/log/*
	raftctl recover -y n1
	node_start 1
	# The new n2 runs on another machine, and the old one stays here.
	mv raft/n2 retired
	raftctl -W 30 member add n2
	node_start 2
	wait_until 30 raftctl member promote n2
	node_kill KILL 1
	node_kill KILL 2
	mv raft/n2 elsewhere
	mv retired raft/n2
	run -1 raftctl recover -y
	assert_match "$stderr" 'two clusters.*--lost n2'
	run -0 raftctl recover -y --lost n2
	run -0 raftctl recover -y --lost n2
}

@test "recover: a removed member's directory is not the voter of that number" {
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port"
	node_start 1
	raftctl -W 30 member add "n2=tcp:127.0.0.1:$((port + 1))"
	node_start 2
	raftctl -W 30 member remove n2
	node_kill KILL 2
	# The new n2 runs on another machine, and the old one stays here.
	mv raft/n2 removed
	raftctl -W 30 member add "n2=tcp:127.0.0.1:$((port + 2))"
	node_start 2
	wait_until 30 raftctl member promote n2
	node_kill KILL 1
	node_kill KILL 2
	run -1 raftctl recover
	[[ $stderr != *'two clusters'* ]]
	mv raft/n2 elsewhere
	mv removed raft/n2
	run -1 raftctl recover -y
	assert_match "$stderr" 'two clusters.*--lost n2'
	# The same when only the end of the old log is known.
	printf '#!/bin/sh\n[ "$4" = n2 ] || exec "%s/raftnode" "$@"\n' \
	    "$DSUTILS_BIN" >raftnode
	echo 'echo 1 1; exit 74' >>raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -1 raftctl recover -y
	assert_match "$stderr" 'two clusters.*--lost n2'
	run -0 raftctl recover -y --lost n2
	run -0 raftctl recover -y --lost n2
}

@test "recover: the chosen node may have got another address" {
	free_ports 2
	raftctl init "n1=tcp:127.0.0.1:$port"
	node_start 1
	raftctl -W 30 put a 1
	node_kill KILL 1
	sed -i "/^node /s/:$port/:$((port + 1))/" raft/n1/data/cluster
	run -0 raftctl recover -y
	node_start 1
	assert_eq "$(raftctl -W 30 get a)" 1
	assert_eq "$(raftctl -W 30 member | cut -f 3)" "tcp:127.0.0.1:$((port + 1))"
}

@test "recover: refuses to go on when the voters are not known" {
	raftctl init -n 1
	node_start 1
	node_kill KILL 1
	printf '#!/bin/sh\necho 1 2\n' >raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -78 raftctl recover -y
	grep -q 'state started' raft/n1/data/cluster
}

@test "recover: of nodes with equal logs, any can be chosen" {
	raftctl init -n 3
	printf '#!/bin/sh\necho 1 2\necho voters n1,n2,n3\n' >raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -1 raftctl recover n3
	assert_match "$stderr" 'With -y, n3 becomes'
}

@test "recover: an answer of raftnode that is none tells nothing of a log" {
	cluster 3
	for i in 1 2 3; do node_kill KILL $i; done
	printf '#!/bin/sh\n[ "$4" = n2 ] || exec "%s/raftnode" "$@"\n' \
	    "$DSUTILS_BIN" >raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -1 raftctl recover -y
	assert_match "$output" 'n2	unknown'
	assert_match "$stderr" 'nothing done: n2 cannot be read'
	# Its disk is full.  That is no reason to look for a node that runs.
	echo 'exit 75' >>raftnode
	PATH=$PWD:$PATH run -1 raftctl recover -y
	assert_match "$output" 'n2	unknown'
}

@test "raftnode --last: output that is lost is 74, however it is buffered" {
	! sanitized || skip 'stdbuf is loaded before the sanitizer'
	raftctl init -n 1
	run -74 sh -c 'stdbuf -oL raftnode -C raft -i 1 --last >/dev/full'
}

@test "raftnode -a: says that it ignores all but the last" {
	raftctl init -n 1
	run -0 raftnode -C raft -i 1 --last -a tcp:127.0.0.1:1 -a tcp:127.0.0.1:2
	assert_match "$stderr" 'tcp:127.0.0.1:1 is ignored'
}

# bats test_tags=timed
@test "recover: a standby from before it turns to the new members" {
	local i standby
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port"
	node_start 1
	node_kill KILL 1
	mkfifo resign
	spawn raftctl -v -W 1h elect -m ann -t 6s job cat resign
	standby=$spawned
	wait_until 30 test -s "$spawn_err"
	raftctl recover -y
	node_start 1
	wait_until 30 raftctl elect job
	mkdir away
	for i in 2 3; do
		raftctl -W 30 member add "n$i=tcp:127.0.0.1:$((port + i - 1))"
		mv raft/n$i away
		RAFT_DIR=away node_start $i
		raftctl -W 30 member promote n$i
	done
	# For longer than a lease: first to learn the members, then to use them.
	run -75 raftctl -C away -W 6 lock job true
	stop "${node_pid[1]}"
	run -75 raftctl -C away -W 7 lock job true
	timeout 30 tee resign </dev/null
	wait_status 0 "$standby"
}
