#!/usr/bin/env bats
# Clients of a NATS server that is cut off from its cluster, but answers them.
# shellcheck disable=SC2016,SC2034,SC2154

# bats file_tags=long,slow
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() {
	nats_path
	newer_server
}

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

# The address of server $1 alone.  It announces the others.
at() { echo "nats://127.0.0.1:$((base + 12 + $1))"; }

# cut_off N [mode M]
cut_off() {
	partsim -q cut "n$1" "n$(($1 % 3 + 1)),n$((($1 + 1) % 3 + 1))" "${@:2}"
}

# The descriptor $feed leads to this qpush, whose pid is $producer.
start_producer() {
	local fifo=feed.$((++feeds))
	mkfifo $fifo
	spawn sh -c 'exec qpush "$@" <"$0"' $fifo "$@"
	producer=$spawned
	exec {feed}>$fifo
}

# Store queue q on one server, $home, so that it needs no election.
create_unreplicated() {
	qctl create $urls/q replicas=1 partitions=1 "$@"
	wait_until 20 leader dsqueue-q
	home=$(leader dsqueue-q)
	away=$((home % 3 + 1))
}

sockets_of() { find "/proc/$1/fd" -lname 'socket:*' -printf '%l\n' 2>/dev/null; }

# Once its routes are closed, a server no longer announces the others.
@test "nats: clients leave an isolated server, with their login and TLS" {
	local n q
	make_certificate
	# A waiting qpop needs both subscriptions for itself.
	start_net 'max_subscriptions: 2' "log_file: \"$PWD/log\""
	create_unreplicated ack-wait=2s
	for n in 1 2 3; do
		printf '%s\n' "$tls_config" 'authorization { user: u,' \
		    'password: "p@w", timeout: 30 }' >>n$n.conf
		kill -HUP "${server_pids[n]}"
	done
	export NATS_CA=cert
	for n in 1 2 3; do
		wait_until 20 depth_is tls://u:p%40w@localhost:$((base + n))/q 0
	done
	q=nats://u:p%40w@localhost:$((base + 12 + away))/q
	spawn qpop -f $q
	local consumer=$spawned out=$spawn_out err=$spawn_err
	start_producer $q
	echo before >&$feed
	wait_until 20 grep -q before "$out"
	# Only a program's first login tries the password as it is written.
	grep -q 'authentication error' log
	: >log
	cut_off $away mode reset
	echo after >&$feed
	exec {feed}>&-
	wait_until 20 grep -q after "$out"
	wait_status 0 "$producer"
	kill -TERM "$consumer"
	wait_status 0 "$consumer"
	assert_eq "$(cat "$err" "$spawn_err")" ''
	run -1 grep -Ei 'authentication error|maximum subscriptions' log
}

@test "nats: qpush needs only one subscription, even to leave a server" {
	start_net 'max_subscriptions: 1' "log_file: \"$PWD/log\""
	create_unreplicated
	start_producer "$(at $away)/q"
	echo before >&$feed
	wait_until 20 depth_is $urls/q 1
	cut_off $away mode reset
	echo after >&$feed
	exec {feed}>&-
	wait_until 30 depth_is "$(at "$home")/q" 2
	wait_status 0 "$producer"
	assert_eq "$(<"$spawn_err")" ''
	run -1 grep -i 'maximum subscriptions' log
}

@test "nats: behind a load balancer, qpush leaves an isolated server" {
	local port_of_balancer
	PATH=$PATH:$("$REPO/tests/support/peers.sh" socat)
	cluster='no_advertise: true' start_net
	create_unreplicated
	port_of_balancer=$((base + 20))
	echo $((base + away)) >backend
	echo 'exec socat - "tcp:127.0.0.1:$(cat backend)"' >balance
	spawn socat tcp-listen:$port_of_balancer,bind=127.0.0.1,reuseaddr,fork \
	    'exec:sh balance'
	wait_until 20 depth_is nats://127.0.0.1:$port_of_balancer/q 0
	start_producer nats://127.0.0.1:$port_of_balancer/q
	echo before >&$feed
	wait_until 20 depth_is $urls/q 1
	cut_off $away mode reset
	echo $((base + home)) >backend
	echo after >&$feed
	exec {feed}>&-
	wait_status 0 "$producer"
	depth_is "$(at "$home")/q" 2
}

# For ten seconds or more, that leader takes messages that it cannot commit.
@test "nats: qpush leaves an isolated leader, and stores all once and in order" {
	local led
	start_net
	qctl create $urls/q replicas=3 partitions=1
	wait_until 20 leader dsqueue-q
	led=$(leader dsqueue-q)
	seq 30 | awk '{ print "k" $1 % 3, $1 }' >lines
	cut_off "$led"
	DSQUEUE_TIMEOUT=60s run -0 qpush -F 1 "$(at "$led")/q" <lines
	run -0 qctl peek -n 99 "$(at $((led % 3 + 1)))/q"
	assert_eq "$(sort -s -k 1,1 <<<"$output")" "$(sort -s -k 1,1 lines)"
}

# Hold an election, unless server $1 leads queue q.
elect() {
	local now
	now=$(leader dsqueue-q) || return
	[ "$now" != "$1" ] || return 0
	api STREAM.LEADER.STEPDOWN.dsqueue-q '' "$now" >/dev/null
	return 1
}

@test "nats: qpush names dedup-time if a former leader refuses an id" {
	torture
	! server_from 11 || skip 'this server forgets such an id'
	local led
	start_net
	qctl create $urls/q replicas=3 partitions=1 dedup-time=1h
	wait_until 20 leader dsqueue-q
	led=$(leader dsqueue-q)
	cut_off "$led" mode reset
	server=$led run -1 publish dsqueue.q.free.= first 'Nats-Msg-Id: iorder'
	qpush "$(at $((led % 3 + 1)))/q" second
	partsim -q heal
	wait_until 60 depth_is "$(at "$led")/q" 1
	poll=1 wait_until 60 elect "$led"
	DSQUEUE_TIMEOUT=3s run -79 qpush -i order "$(at "$led")/q" first
	assert_match "$stderr" 'calls the id a duplicate.*election.*dedup-time'
	assert_eq "$(qctl peek -a $urls/q)" second
}

@test "nats: a client stays with its server while no other is better" {
	torture
	local socket
	start_net
	create_unreplicated
	start_producer "$(at $away)/q"
	echo job >&$feed
	wait_until 20 depth_is $urls/q 1
	socket=$(sockets_of "$producer")
	# The cluster is idle, then slow, and then the stream is out of reach.
	nap_ms 5000
	partsim -q cut c "n$home" mode refuse
	partsim -q delay "n$home" all 1s
	echo job >&$feed
	nap_ms 15000
	cut_off "$home"
	nap_ms 10000
	sockets_of "$producer" | grep -Fx "$socket"
}

@test "nats: copies that an isolated server passes on late are not stored" {
	torture
	start_net
	create_unreplicated
	start_producer -k key "$(at $away)/q"
	echo 1 >&$feed
	wait_until 20 depth_is $urls/q 1
	cut_off $away
	seq 2 9 >&$feed
	wait_until 20 depth_is "$(at "$home")/q" 9
	partsim -q heal
	# This one follows the copies through the route.
	server=$away publish dsqueue.q.free.x 10
	assert_eq "$(qctl peek -n 99 $urls/q)" "$(seq 10)"
}

@test "nats: a job with --strict-hold outlasts the isolation of its server" {
	torture
	start_net
	qctl create $urls/q replicas=3 partitions=1 ack-wait=45s
	mkfifo go
	qpush -k key $urls/q first second
	local job='echo "$0" >>began; [ "$0" = second ] || cat go'
	spawn qpop -f --strict-hold -x "$(at 1)/q" sh -c "$job"
	wait_until 20 test -s began
	spawn qpop -f --strict-hold -x "$(at 2)/q" sh -c "$job"
	cut_off 1
	nap_ms 60000
	assert_file began first
	echo >go
	wait_until 20 depth_is "$(at 2)/q" 0
	assert_file began $'first\nsecond'
}

# Every server finds the stream, but none ever answers a push.
@test "nats: a stalled push moves, and still ends after DSQUEUE_TIMEOUT" {
	torture
	local socket
	start_net
	create_unreplicated
	change dsqueue-q '.no_ack = true'
	DSQUEUE_TIMEOUT=15s spawn qpush "$(at $away)/q" job
	SECONDS=0
	wait_until 20 depth_is $urls/q 1
	socket=$(sockets_of "$spawned")
	wait_until 20 eval 'sockets_of "$spawned" >now; ! grep -Fx "$socket" now'
	[ -s now ]
	wait_status 79
	[ $SECONDS -lt 24 ]
	assert_match "$(<"$spawn_err")" 'gave up after DSQUEUE_TIMEOUT'
	depth_is $urls/q 1
}

# For $1 seconds, give each producer a job every second: "KEY NUMBER TIME".
feed_jobs() {
	local end=$((SECONDS + $1)) fd job
	while [ $SECONDS -lt $end ]; do
		job="k$((++number)) $number $EPOCHSECONDS"
		echo "$job" >>lines
		for fd in "${feeds_of_all[@]}"; do
			echo "$job" >&"$fd"
		done
		nap_ms 1000
	done
}

# A server that has just come back may answer with old figures.
has_stored() { [ "$(api "STREAM.INFO.dsqueue-$1" | jq .state.last_seq)" = "$2" ]; }

# Each server begins with the producer and the only worker of a queue.
@test "nats: each server is isolated for a minute, and jobs go on within 20 s" {
	torture
	local n number=0 feeds_of_all=() clients=() gap late
	start_net
	for n in 1 2 3; do
		qctl create $urls/q$n replicas=3
		spawn qpop -f -x "$(at $n)/q$n" \
		    sh -c 'echo "$1" >>ran$0; date +%s.%N >>times$0' $n
		clients+=("$spawned")
		start_producer -F 1 "$(at $n)/q$n"
		clients+=("$producer")
		feeds_of_all+=("$feed")
	done
	for n in 1 2 3; do
		feed_jobs 10
		cut_off $n
		feed_jobs 60
		partsim -q heal
	done
	for n in 1 2 3; do
		wait_until 60 delivered lines ran$n >/dev/null
		gap=$(awk 'NR > 1 && $1 - last > most { most = $1 - last }
		    { last = $1 } END { printf "%.1f", most }' times$n)
		# A job that was sent into the partition comes again after ack-wait.
		late=$(paste ran$n times$n | awk '!seen[$1]++ && $4 - $3 > 20' | wc -l)
		echo "# q$n: $number jobs, $(wc -l <ran$n) runs, longest pause $gap s," \
		    "$late jobs took over 20 s" >&3
		wait_until 20 has_stored q$n $number
		[ "${gap%.*}" -lt 20 ] || blame_timing 'a wait ran out'
	done
	for n in "${clients[@]}"; do
		kill -0 "$n"
	done
}
