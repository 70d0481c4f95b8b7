#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl lock, unlock and elect, when requests or answers are late or lost.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# The learner is asked first as often as not.
@test "lock: of two nodes the one that sleeps is not asked again and again" {
	local i
	cluster 1
	raftctl member add n2
	node_start 2
	kill -STOP "${node_pid[2]}"
	for i in {1..6}; do run -0 raftctl -W 5 lock l true; done
}

# bats test_tags=timed
@test "lock: definitely not obtained, 69; the lock is free" {
	fake_node '-CLUSTERDOWN there is no leader'
	run -69 raftctl -W 0.3 lock l true
	assert_match "$stderr" 'l: CLUSTERDOWN there is no leader'
	stop "$spawned"
	run -69 raftctl -W 0.1 elect l true
	assert_match "$stderr" 'l: no node answers'
}

# On a busy machine, the answer to UNLOCK may come too late as well: 79.
# bats test_tags=timed
@test "lock: one that is granted too late was not busy" {
	fake_node '300 :7'
	run raftctl -W 0.7 lock -t 500ms -E 0 l true
	assert_match "$status $stderr" '^69 .*was granted, but|^79 '
}

# The node sleeps beyond -W, and wakes up in time for UNLOCK.
# bats test_tags=slow
@test "lock: one that was busy before a long silence may have been free" {
	fake_node :0 '6000 :7' :1
	run raftctl -W 5 lock -E 0 l true
	assert_match "$status $stderr" '^69 .*l: no node answers|^79 '
}

# bats test_tags=slow
@test "lock: one that was busy before raftctl was stopped may have been free" {
	fake_node :0 '6000 :7' :1
	stopped_in_line LOCKWAIT
}

# bats test_tags=slow
@test "lock: an answer that came while raftctl was stopped is an old one" {
	fake_node '1500 :0' :1
	stopped_in_line ' LOCK '
}

# Stop a client at this request until its -W is over: it must not say "busy".
stopped_in_line() {
	local rc=0
	spawn raftctl -W 5 lock -E 0 l true
	wait_until 30 grep -q "$1" asked
	kill -STOP "$spawned"
	nap_ms 5000
	kill -CONT "$spawned"
	wait "$spawned" || rc=$?
	assert_match "$rc" '^[67]9$'
}

@test "elect: a standby says when it has lost the cluster, and found it again" {
	local standby said
	cluster 1
	raftctl -W 30 lock --hold -t 1h e
	spawn raftctl -W 1h elect e true
	standby=$spawned said=$spawn_err
	says() { [[ $(tail -n 1 "$said") = *"$1" ]]; }
	wait_until 30 says '; waiting'
	node_kill KILL 1
	wait_until 30 says 'e: no node answers; trying again'
	node_start 1
	wait_until 30 says '; waiting'
	stop "$standby"
}

# bats test_tags=timed
@test "lock: a refusal of somebody who waits in line takes him out of it" {
	fake_node :0 :0 '-NOSPACE full' :1
	run -75 raftctl -W 30 lock l true
	assert_match "$stderr" 'NOSPACE full'
	assert_match "$(tail -n 1 asked)" ' UNLOCK l '
	stop "$spawned"
	rm -r raft
	fake_node '' '-NOSPACE full' '-CLUSTERDOWN no leader'
	run -79 raftctl -W 0.3 lock l true
	assert_match "$stderr" 'l: CLUSTERDOWN no leader; the lock may be held'
	stop "$spawned"
	rm -r raft
	fake_node '-NOSPACE full'
	run -75 raftctl lock l true
	assert_eq "$(wc -l <asked)" 1
}

# The second request gets the answer to the first.
@test "lock: was lost, even if the answer that says so comes late, 79" {
	fake_node :7 '' :0
	run -79 raftctl lock l true
	assert_match "$stderr" 'l: lost while the command ran'
	assert_eq "$(sed 1d asked | sort -u)" "$(tail -n 1 asked)"
	assert_match "$(tail -n 1 asked)" '^REQ raftctl-[0-9a-f]{16} 2 UNLOCK l '
}

@test "lock: the lines after a password are the command's" {
	free_ports 1
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 --password-file /dev/stdin \
	    lock l cat < <(echo $'secret\ninput')
	assert_eq "$output" input
	run -65 raftctl -C "tcp:127.0.0.1:$port" --password-file /dev/null get a
	assert_match "$stderr" 'the first line is empty'
}

@test "lock: a password from a pipe is good for every connection" {
	free_ports 1
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 \
	    --password-file <(echo secret) lock l true
	# To open this one again would wait for a writer.
	mkfifo fifo
	spawn sh -c 'echo secret >fifo'
	run -0 timeout -s KILL 20 raftctl -C "tcp:127.0.0.1:$port" -W 30 \
	    --password-file fifo lock l true
	run -1 raftctl lock
}

# bats test_tags=timed
@test "lock: nobody is asked to take back what is free by now" {
	cluster 1
	spawn raftctl -W 30d lock -t 1s l sh -c 'echo; exec sleep 1000'
	wait_until 30 test -s "$spawn_out"
	node_kill KILL 1
	kill -TERM "$spawned"
	wait_status 79
	assert_match "$(cat "$spawn_err")" 'l: no node answers'
}

@test "unlock: done once, and the second request gets the answer to the first" {
	fake_node $'*6\r\n$1\r\nl\r\n$10\r\nh:1:hold-2\r\n:7\r\n$0\r\n\r\n:9\r\n:0' '' :1
	run -0 raftctl -W 30 unlock l 7
	assert_eq "$(sed 1d asked | sort | uniq -c | wc -l)" 1
	assert_match "$(tail -n 1 asked)" '^REQ raftctl-[0-9a-f]{16} 1 UNLOCK l h:1:hold-2$'
}

@test "lock, elect: -q reports a lost lock, but not a busy one" {
	fake_node :7 :0 :7 :0 '$-1'
	for verb in lock elect; do
		run -79 raftctl -q $verb l true
		assert_eq "$stderr" 'raftctl: l: lost while the command ran'
	done
	run -75 raftctl -q -W 0 lock l true
	assert_eq "$stderr" ''
}
