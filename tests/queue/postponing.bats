#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# A job pushes its own id into a retry queue, and a chain brings it back while
# the job still runs.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

setup() {
	setup_test
	# The mover stands for a process outside the job.
	cat >bring_back <<-'EOF'
	#!/bin/sh
	unset DSQUEUE_PARENT
	qpop -a -J retry | qpush -J "$@" work
	EOF
	chmod +x bring_back
	qpush -J work '{"payload":"m","id":"id","ts":"2021-01-01T00:00:00Z"}'
}

assert_came_back() {
	assert_eq "$stderr" ''
	assert_eq "$(qpop -a -o '%i %s' work)" 'id m'
}

# bats test_tags=quick,nats
@test "postponing: a command gets its message back" {
	run -0 qpop work sh -c 'qpush -w -i "$Q_ID" retry && ./bring_back'
	assert_came_back
}

# bats test_tags=nats
@test "postponing: a worker that closes descriptors gets its message back" {
	cat >worker.py <<-'EOF'
	import json, os, subprocess, sys
	for line in sys.stdin:
	    job = json.loads(line)
	    subprocess.run(["qpush", "-i", job["id"], "retry", job["payload"]],
	                   close_fds=True, check=True)
	    subprocess.run(["./bring_back"], check=True)
	    os.write(3, b"%d 0\n" % job["seq"])
	EOF
	run -0 qpop -J --worker work python3 worker.py
	assert_came_back
}

# bats test_tags=nats
@test "postponing: a message of --first comes back" {
	qctl create other
	run -0 qpop --first work other \
	    sh -c 'qpush -w -i "$Q_ID" retry && ./bring_back'
	assert_came_back
}

# bats test_tags=nats
@test "postponing: with --first, a message of the last queue comes back" {
	qctl create other
	run -0 qpop --first other work \
	    sh -c 'qpush -w -i "$Q_ID" retry && ./bring_back'
	assert_came_back
}

# bats test_tags=nats
@test "postponing: the job of a qpop within a job sends the message back" {
	qpush steps id
	run -0 qpop work qpop -x steps \
	    sh -c 'qpush -i "$0" retry m && ./bring_back'
	assert_came_back
}

# bats test_tags=nats
@test "postponing: a job's push into its own queue is still discarded" {
	run -0 qpop work sh -c 'qpush -i new retry m && qpush -i "$Q_ID" work m'
	assert_eq "$stderr$(qdepth work)" 0
}

# bats test_tags=nats
@test "postponing: qpush warns once that it discards a running job's duplicate" {
	cat >job <<-'EOF'
	qpush log 'A push without an id tells qpop nothing.'
	for option in -q -I.id -S; do
		env -u DSQUEUE_PARENT qpush -J retry \
		    '{"payload":"m","id":"id","ts":"2022-01-01T00:00:00Z"}'
		./bring_back "$option" 2>"said$option"
	done
	EOF
	run -0 qpop work sh job
	assert_eq "$(cat said-q said-I.id)$(qdepth work)" 0
	assert_match "$(<said-S)" 'work: discarded a duplicate of a running job'
	assert_eq "$(wc -l <said-S)" 1
}

# On a server, the running job has a later number, in another partition.
# bats test_tags=nats
@test "postponing: the duplicate of a waiting message needs no warning" {
	qpop work >/dev/null
	qpush -k ann -i ann work first
	qpush -k ann -i waiting work second
	qpush work third
	qpush -J retry '{"payload":"m","id":"waiting","ts":"2022-01-01T00:00:00Z"}'
	mkfifo gate
	spawn qpop -n 2 -P 2 work sh -c 'echo >>begun; cat gate'
	wait_until 10 eval '[ "$(wc -l <begun)" = 2 ]'
	run -0 ./bring_back
	assert_eq "$stderr$(qdepth work)" 3
	: >gate
}

# bats test_tags=no-nats
@test "postponing: qpush waits for a stopped qpop, but only the first time" {
	cat >job <<-'EOF'
	kill -STOP $PPID
	qpush -W 0 -i id retry m 2>said
	echo $? >statuses
	kill -CONT $PPID
	qpush -i id retry m
	kill -STOP $PPID
	qpush -W 0 -i other retry m
	echo $? >>statuses
	kill -CONT $PPID
	EOF
	spawn qpop work sh job
	wait_status 0
	assert_file statuses $'75\n0'
	assert_match "$(<said)" 'waiting for the qpop.*not answer.*stored 0'
}

# bats test_tags=no-nats
@test "postponing: qpop ignores a caller of another user" {
	need_nobody
	cat >call.pl <<-'EOF'
	use Socket;
	socket(my $s, AF_UNIX, SOCK_SEQPACKET, 0) or die $!;
	connect($s, pack("S a108", AF_UNIX, "\0$ENV{DSQUEUE_PARENT}")) or die $!;
	sysread($s, my $nothing, 1);
	EOF
	chmod 644 call.pl
	export -f as_nobody
	run -0 qpop work bash -c 'as_nobody perl call.pl &&
	    env -u DSQUEUE_PARENT qpush -i id retry m && ./bring_back'
	assert_match "$stderr" 'discarded a duplicate'
}

# bats test_tags=no-nats
@test "postponing: qpush -D names snooze when it discards the job itself" {
	run -0 qpop work sh -c 'cd work && qpush -q -D 1h -i "$Q_ID" . m &&
	    qpush -D 1h -I 1 . "new m" "$Q_ID m"'
	assert_match "$stderr" '^qpush: \.: [^;]*of this job;[^;]*qctl snooze"$'
	assert_eq "$(qctl peek -a work)" 'new m'
}

# bats test_tags=no-nats
@test "postponing: qpush -D warns of a finished original, not of a waiting one" {
	cat >job <<-'EOF'
	qpush -D 1ms -i "$Q_ID" retry m
	qpush -D 1ms -i "$Q_ID" retry m
	qpop -W 60 -l 1h retry | cut -f 1 >receipt
	qpush -D 1ms -i "$Q_ID" retry m
	qctl ack retry "$(cat receipt)"
	Q_ID=other qpush -D 1ms -i id retry m
	qpush -D 1ms -i "$Q_ID" retry m 2>said
	EOF
	run -0 qpop work sh -e job
	assert_eq "$stderr$(qdepth retry)" 0
	assert_match "$(<said)" 'duplicate of a finished message.*qctl snooze'
}
