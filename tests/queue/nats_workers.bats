#!/usr/bin/env bats
# Workers on a NATS server that is far away, silent, or shared with others.
# shellcheck disable=SC2016,SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

requests_wait() { [ "$(consumer "$1" .num_waiting)" -gt 0 ]; }

# bats test_tags=quick
@test "nats: a worker that is stopping leaves new messages to others" {
	start_server
	qctl create $url/q partitions=1 ack-wait=1h
	mkfifo first last
	spawn qpop -f -P 2 -x $url/q sh -c 'echo >>began; cat "$1"' sh
	wait_until 20 requests_wait main-1
	qpush $url/q first last
	wait_until 20 lines_in 2 began
	kill -TERM "$spawned"
	echo >first
	wait_until 20 depth_is $url/q 1
	qpush -k ann $url/q pay
	run -0 qpop -W 20 $url/q sh -c 'echo "$(cat) $Q_ATTEMPT"'
	assert_eq "$output" 'pay 1'
	echo >last
	wait_status 0
}

@test "nats: a worker with a backlog notices a message of another key" {
	start_server
	qpush -k a $url/q 1 2 3
	spawn qpop -f $url/q sh -c 'echo "$Q_KEY"; qpush -k a "$Q_QUEUE" more'
	wait_until 20 grep -q a "$spawn_out"
	qpush -k b $url/q other
	wait_until 20 grep -q b "$spawn_out"
	stop "$spawned"		# before the server, which its job needs
}

# $far is the server behind a line that partsim controls.
start_far() {
	export PARTSIM_NET=$PWD/net
	start_single
	spawn_ready partsim up -n c,n1
	partsim -q link c n1 listen tcp:127.0.0.1:$((base + 9)) \
	    to tcp:127.0.0.1:$((base + 1))
	far=nats://127.0.0.1:$((base + 9))
}

# bats test_tags=timed
@test "nats: all slots acknowledge without waiting for each other's answers" {
	start_far
	seq 8 | qpush $url/q
	mkfifo go
	exec 8<>go
	spawn qpop -n 8 -P 8 $far/q sh -c 'echo >>began; read -r _ <go'
	wait_until 20 lines_in 8 began
	partsim -q oneway n1 c
	printf '\n%.0s' {1..8} >&8
	wait_until 20 depth_is $url/q 0
	partsim -q heal
	wait_status 0
}

# This job ignores SIGTERM if it is "stubborn".
job='trap "echo TERM >>ran; [ $0 = stubborn ] || exit" TERM
    mkfifo never; echo $$ >pid; while :; do cat never & wait; done'

# bats test_tags=slow
@test "nats: -T stops a command while the server is silent" {
	start_single
	qpush -k ann $url/q meek
	DSQUEUE_TIMEOUT=1h spawn qpop -fx -P 2 -T 3s $url/q sh -c "$job"
	wait_until 20 test -s pid
	kill -STOP "${server_pids[1]}"
	wait_until 20 test -s ran
	kill -CONT "${server_pids[1]}"
}

# bats test_tags=slow
@test "nats: --strict-hold kills a command before another worker gets its job" {
	start_far
	qctl create $url/q partitions=1 ack-wait=6s
	qpush -k ann $url/q stubborn
	spawn qpop -x --strict-hold $far/q sh -c "$job"
	wait_until 20 test -s pid
	# A hold that is renewed lasts.
	run -1 qpop -W 7 $url/q
	[ ! -e ran ]
	partsim -q cut c n1
	run -0 qpop -W 30 -l 1h $url/q
	dead "$(<pid)"
	assert_match "$(cat ran "$spawn_err")" 'TERM.*could not be renewed'
	local receipt=${output%$'\t'*}
	partsim -q heal
	wait_status 123
	# It has taken back its try, but not the other worker's message.
	run -1 qpop $url/q
	qctl nack $url/q "$receipt"
	assert_eq "$(qpop -W 20 $url/q sh -c 'echo $Q_ATTEMPT')" 1
}

# Such a leader answers renewals until it notices that it has no quorum.
# bats test_tags=slow
@test "nats: three servers, --strict-hold does not trust a leader that is alone" {
	local n led
	start_cluster
	qctl create $urls/q partitions=1 ack-wait=6s
	qpush -k ann $urls/q meek
	led=$(consumer main-1 .cluster.leader | tr -dc 0-9)
	spawn qpop -x --strict-hold nats://127.0.0.1:$((base + led))/q sh -c "$job"
	wait_until 20 test -s pid
	run -1 qpop -W 6 nothing
	[ ! -e ran ]
	for n in 1 2 3; do
		[ "$n" = "$led" ] || kill -STOP "${server_pids[n]}"
	done
	wait_until 60 test -s ran
	run -1 grep 'main-1.* has NO quorum' spawn.*.err
	kill -CONT "${server_pids[@]}"
}

# bats test_tags=timed
@test "nats: without --strict-hold a command outlasts an outage, with a warning" {
	start_single
	qctl create $url/q partitions=1 ack-wait=1s
	qpush $url/q a
	mkfifo go
	spawn qpop $url/q sh -c ': >began; cat go'
	wait_until 20 test -e began
	kill -STOP "${server_pids[1]}"
	wait_until 20 grep -q 'may run twice' "$spawn_err"
	kill -CONT "${server_pids[1]}"
	echo >go
	wait_status 0
	depth_is $url/q 0
}

# bats test_tags=slow
@test "nats: SIGTERM ends consumers whose server is silent" {
	local pids=() pid
	start_single
	qctl create $url/q partitions=1
	export DSQUEUE_TIMEOUT=1h
	spawn qpop -f $url/q
	pids+=("$spawned")
	spawn qpop -f $url/q true
	pids+=("$spawned")
	wait_until 20 eval '[ "$(consumer main-1 .num_waiting)" = 2 ]'
	kill -STOP "${server_pids[1]}"
	run -1 qpop -W 2 nothing
	kill -TERM "${pids[@]}"
	for pid in "${pids[@]}"; do
		wait_until 30 dead "$pid"
		wait_status 0 "$pid"
	done
	kill -CONT "${server_pids[1]}"
}

# bats test_tags=slow
@test "nats: qpush gives up on a write that the server does not read" {
	start_single 'max_payload: 60MB' 'max_pending: 64MB'
	mkfifo in
	DSQUEUE_TIMEOUT=3s spawn sh -c 'exec qpush "$1" <in' - $url/q
	exec 8>in
	echo first >&8
	head -c 40M /dev/zero >&8
	wait_until 20 depth_is $url/q 1
	kill -STOP "${server_pids[1]}"
	exec 8>&-
	wait_until 40 dead "$spawned"
	kill -CONT "${server_pids[1]}"
	wait "$spawned" || rc=$?
	assert_match "${rc-0} $(<"$spawn_err")" '^[67]9 .*answer.*stored [01]$'
}

# The server's greeting is the last that the client hears.
# bats test_tags=slow
@test "nats: a TLS handshake has a deadline, and obeys SIGTERM" {
	nats_ports
	spawn_ready perl -MIO::Socket::INET -e '$| = 1;
	    my $listener = IO::Socket::INET->new(Listen => 9, ReuseAddr => 1,
		LocalAddr => "127.0.0.1:$ARGV[0]") or die $!;
	    print "ready\n";
	    while (push @clients, scalar $listener->accept) {
		$clients[-1]->print(qq(INFO {"tls_required":true}\r\n));
		print "greeted\n";
	    }' "$base"
	local greetings=$spawn_out
	spawn qdepth "tls://127.0.0.1:$base/q"
	wait_until 20 grep -q greeted "$greetings"
	kill -TERM "$spawned"
	wait_status 143
	DSQUEUE_TIMEOUT=1s run -69 qpush "tls://127.0.0.1:$base/q" a
}

# bats test_tags=slow
@test "nats: -W ends the wait for a silent server, except with a job in hand" {
	local waiters=() pid worker producer
	start_single
	qctl create $url/q partitions=1
	qpush $url/busy job
	export DSQUEUE_TIMEOUT=1h
	mkfifo go in
	spawn qpop -a -W 0 $url/busy sh -c ': >began; cat go'
	worker=$spawned
	spawn sh -c 'exec qpush -W 0 "$1" <in' - $url/fed
	producer=$spawned
	exec 8>in
	echo first >&8
	wait_until 20 depth_is $url/fed 1
	wait_until 20 test -e began
	spawn qpop -W 20 $url/q
	waiters+=("$spawned")
	spawn qpop -W 20 $url/q true
	waiters+=("$spawned")
	wait_until 20 eval '[ "$(consumer main-1 .num_waiting)" = 2 ]'
	kill -STOP "${server_pids[1]}"
	# A thread that still runs could confirm the job.
	frozen() { ! grep -qv ') T ' "/proc/${server_pids[1]}"/task/*/stat; }
	wait_until 20 frozen
	echo >go
	echo second >&8
	for pid in "$producer" "${waiters[@]}"; do
		wait_until 40 dead "$pid"
	done
	kill -CONT "${server_pids[1]}"
	wait_status 0 "$worker"
	for pid in "${waiters[@]}"; do
		wait_status 69 "$pid"
	done
}

# bats test_tags=slow
@test "nats: three servers, -W does not end the wait for a leader" {
	start_cluster
	qctl create $urls/q partitions=1
	mkfifo in
	DSQUEUE_TIMEOUT=1h spawn sh -c 'exec qpush -W 0 "$1" <in' - \
	    nats://127.0.0.1:$((base + 1))/q
	exec 8>in
	echo first >&8
	wait_until 20 depth_is $urls/q 1
	kill -STOP "${server_pids[2]}" "${server_pids[3]}"
	echo second >&8
	exec 8>&-
	run -1 qpop -W 8 nothing
	kill -CONT "${server_pids[@]}"
	wait_until 60 dead "$spawned"
	wait_status 0
}

# bats test_tags=timed
@test "nats: a dead letter has a status even if its last consumer was killed" {
	start_server
	qctl create $url/q partitions=1 tries=1 ack-wait=1s
	qpush $url/q a
	run -137 qpop $url/q sh -c 'kill -KILL $PPID'
	spawn qpop -f $url/q true
	wait_until 20 qctl dead peek -a $url/q
	assert_eq "$(qctl dead ls -J $url/q | jq .status)" 0
}

@test "nats: --first prefers one queue of a server to another, and counts right" {
	start_server
	qctl create $url/urgent partitions=1
	qpush $url/q a b c
	qpush $url/urgent u
	spawn qpop -fx --first $url/urgent $url/q sh -c 'echo "$0$Q_ATTEMPT"'
	wait_until 20 lines_in 4 "$spawn_out"
	qpush -k k $url/urgent v
	qctl close $url/urgent
	qctl close $url/q
	wait_status 0
	assert_eq "$(xargs <"$spawn_out")" 'u1 a1 b1 c1 v1'
}

# Nobody closes the connections, and only a client that sends is reset.
# bats test_tags=slow
@test "nats: a waiting qpop -f goes on after a silent power cut of its server" {
	local name
	need_hosts
	export PARTSIM_NET=$PWD/net DSQUEUE_TIMEOUT=10m
	spawn_ready partsim up --hosts -n 2
	partsim -q disk --strict n1 data
	partsim -q start n1 "$NATS_BIN" -js -sd data
	for name in printed ran; do
		wait_until 30 partsim exec n2 qpush -i 1 nats://n1/$name before
	done
	spawn partsim exec n2 sh -c 'exec qpop -f nats://n1/printed >printed'
	spawn partsim exec n2 sh -c 'exec qpop -f -x nats://n1/ran echo >ran'
	for name in printed ran; do
		partsim exec n2 qctl wait -W 30 nats://n1/$name
	done
	partsim -q sync n1
	partsim -q powercut n1
	partsim -q restart n1
	for name in printed ran; do
		wait_until 30 partsim exec n2 qpush -i 2 nats://n1/$name after
		wait_until 60 grep -q after $name
	done
}
