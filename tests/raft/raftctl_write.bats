#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl put, cas, del and propose: what is done, not done, or unknown.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# bats test_tags=timed
@test "put: what may be done is asked after for longer than what is not" {
	cluster 1
	kill -STOP "${node_pid[1]}"
	spawn raftctl put a 1
	run -69 raftctl -W 5.5 get a
	kill -CONT "${node_pid[1]}"
	wait_status 0
	run -0 raftctl get a
	assert_eq "$output" 1
}

# The machine sleeps for an hour after the request.  The cluster would take the same
# request for a new one, and say that the key exists.
@test "cas: is not sent again when the cluster has forgotten it, 79" {
	! sanitized || skip 'it is loaded first'
	cat >clock.c <<'C'
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *t)
{
	struct stat st;
	long rc = syscall(SYS_clock_gettime, id, t);
	if (id == CLOCK_BOOTTIME && stat("asked", &st) == 0 && st.st_size > 0)
		t->tv_sec += 3600;
	return (int)rc;
}
C
	${CC:-cc} -shared -fPIC -o clock.so clock.c
	fake_node '' '$-1'
	run -79 env LD_PRELOAD="$PWD/clock.so" raftctl -W 30d cas -a k v
	assert_eq "$(wc -l <asked)" 1
}

# bats test_tags=timed
@test "propose: once some records are in the log, a failure is 79" {
	fake_node :499 '-CLUSTERDOWN no leader'
	seq 600 >records
	run -79 raftctl -W 0.3 propose <records
	assert_match "$stderr" 'proposed 499'
}

# timeout(1) and ^C: what is under way ends, and nothing else begins.
# bats test_tags=timed
@test "propose, load, del: a signal ends them between two parts, with a count" {
	asked() { [ "$(wc -l <asked)" -ge "$1" ]; }
	mkfifo records
	cluster 1
	exec 8<>records
	spawn raftctl propose <records
	seq 3 >&8
	there() { [ "$(raftctl tail | wc -l)" = 3 ]; }
	wait_until 30 there
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" 'proposed 3'
	exec 8>&-
	node_kill KILL 1
	rm -r raft
	# The last part may be all of it.
	seq 2 >two
	fake_node '1000 :2'
	spawn raftctl propose <two
	wait_until 30 asked 1
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" 'proposed 2'
	stop "${spawn_pids[@]}"
	rm -r raft asked
	{
		echo '{"raft_dump":1}'
		seq -f '{"key":"%g","value":"","ttl_ms":9000}' 9
		echo '{"keys":9}'
	} >dump
	fake_node :1 :0 +OK '1000 +OK' +OK
	spawn raftctl load <dump
	wait_until 30 asked 4
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" 'loaded only 2 keys'
	asked 4
	run ! asked 5
	stop "${spawn_pids[@]}"
	rm -r raft
	fake_node '1000 :500' :500
	spawn raftctl del $(seq 1500)
	wait_until 30 asked 1
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" '500 keys are deleted'
}

# bats test_tags=timed
@test "put: says after a second that there is no leader, but not with -q" {
	fake_node '-CLUSTERDOWN no leader'
	run -69 raftctl -W 4 put a 1
	assert_match "$stderr" 'CLUSTERDOWN no leader; trying again'
	run -69 raftctl -q -W 4 put a 1
	assert_eq "$stderr" 'raftctl: CLUSTERDOWN no leader'
}

ttl() { raftctl "$@" | sed -n 's/.*"ttl_ms":\([0-9]*\).*/\1/p'; }

under() { [ "$(ttl "$@")" -le 3599000 ]; }

# bats test_tags=timed
@test "a TTL counts down while nothing is written, and when the leader changes" {
	local i
	cluster 3
	# From then on nothing is written by itself.
	wait_until 30 leveled
	raftctl put -t 1h a 1
	wait_until 30 agreed
	wait_until 30 under get -J a
	under dump
	for i in 1 2 3; do wait_until 30 under -i $i -c stale get -J a; done
	raftctl -W 30 transfer
	under get -J a
	raftctl put b 1
	under get -J a
}

@test "del: a refusal after a part that is done is 79" {
	fake_node '-NOSPACE full' :500 '-NOSPACE full'
	run -75 raftctl del {1..600}
	run -79 raftctl del {1..600}
	assert_match "$stderr" 'NOSPACE full.*500 keys are deleted'
}

# bats test_tags=timed
@test "put: a node that has too many clients has done nothing, 69" {
	ulimit -n 200
	cluster 1
	crowd 1
	# So long that the node hangs up before all is written.
	run -69 raftctl -W 1 put a < <(head -c 1000000 /dev/zero)
	assert_match "$stderr" 'too many connections'
}

@test "put: warns of a missing value in a loop, but not for a wrapper's input" {
	cluster 1
	printf '%s\n' a b >lines
	run -0 bash -c 'timeout 60 raftctl put file <lines
	    sh -c "raftctl put script; :" <lines
	    cat lines | timeout 60 timeout 50 raftctl put pipe'
	assert_eq "$stderr" ''
	assert_eq "$(raftctl get pipe | xargs)" 'a b'
	loop='while read -r key; do timeout 60 raftctl put $key; done'
	run -0 bash -c "$loop <lines"
	assert_match "$stderr" '^raftctl: a: no value given'
	run -0 bash -c "cat lines | $loop"
	assert_match "$stderr" '^raftctl: a: no value given'
}
