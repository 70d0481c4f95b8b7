#!/usr/bin/env bats
# A queue at real NATS servers that fail: answers that are lost, full disks,
# servers that are killed, paused and cut off.
# shellcheck disable=SC2016,SC2034,SC2154

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats
load ../support/queue

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

# --- one server ---------------------------------------------------------------------

@test "nats: a waiting qpop whose request was lost asks again" {
	start_single
	qctl create $url/q
	spawn qpop -f $url/q
	local follower=$spawned
	qpush $url/q 1
	wait_until 10 lines_in 1 "$spawn_out"
	remove_consumer q main-0
	qctl repair $url/q
	qpush $url/q 2
	wait_until 60 lines_in 2 "$spawn_out"
	kill -TERM "$follower"
	wait_status 0 "$follower"
}

# A new consumer knows as little as a new leader that has missed a delivery.
@test "nats: qpop goes on in order when the server has forgotten a delivery" {
	newer_server
	start_single
	qctl create $url/q partitions=1
	printf '1%0300000d\n2\n3\n' 0 | qpush -k key $url/q
	mkfifo pipe
	spawn sh -c 'exec qpop -f -n 4 "$0" >pipe' $url/q
	exec 8<pipe
	wait_until 20 read -t 0 -u 8
	remove_consumer q main-1
	qctl repair $url/q
	assert_eq "$(cut -c 1 <&8)" $'1\n1\n2\n3'
	wait_status 0
	assert_eq "$(<"$spawn_err")" ''
	depth_is $url/q 0
}

end_server() {
	kill "${server_pids[1]}"
	wait_until 20 dead "${server_pids[1]}"
}

again() {
	restart 1
	wait_until 30 answers 1
}

# A restart changes the time at which the server says that a stream was created.
@test "nats: repair keeps dead letters" {
	start_single
	qpush $url/q a b c
	run -123 qpop -qa -r 1 $url/q false
	end_server
	again
	qctl set $url/q tries=7
	end_server
	again
	qctl repair $url/q
	assert_eq "$(qctl dead peek -a $url/q)" $'a\nb\nc'
}

# Group a takes all and group b a part, then every server ends by signal $2.
groups_survive() {
	local q=$1/$2 n
	wait_until 30 qctl create $q groups=a,b partitions=3 ack-wait=2s
	seq 90 | awk '{ print ($1 % 3 ? "k" $1 % 7 " " : "") $1 }' | qpush -K ' ' $q
	qpop -f -n 90 -g a $q | sort -n | cmp - <(seq 90)
	qctl wait -W 30 -g a $q 1 2 3 90
	qpop -f -n 20 -g b $q >got
	kill "-$2" "${server_pids[@]}"
	for n in "${!server_pids[@]}"; do
		wait_until 20 dead "${server_pids[n]}"
		restart "$n"
	done
	has_all() { qpop -a -g b $q >>got; sort -nu got | cmp -s - <(seq 90); }
	wait_until 30 answers 1
	wait_until 30 has_all
}

@test "nats: each group keeps its messages through a restart" {
	newer_server
	start_single
	groups_survive $url INT
	groups_survive $url KILL
}

# bats test_tags=slow
@test "nats: three servers, each group keeps its messages through a restart" {
	torture
	newer_server
	start_cluster
	groups_survive $urls INT
	groups_survive $urls KILL
}

# The directory $stream is again as in the copy "before".
crash() {
	end_server
	rm -r "$stream"
	cp -a before "$stream"
	again
}

@test "nats: a number that is used again stands for another message" {
	local stream=store1/jetstream/\$G/streams/dsqueue-q receipt
	start_single
	qctl create $url/q partitions=1
	end_server
	cp -a "$stream" before
	again
	qpush $url/q lost
	receipt=$(qpop -l 1h $url/q | cut -f 1)
	for word in one two three; do
		crash
		assert_eq "$(qpush --print-seq $url/q $word)" 1
		run -1 qctl ack $url/q "$receipt"
		run -123 qpop $url/q sh -c 'exit 65'
	done
	assert_eq "$(qctl dead requeue -a $url/q)" 3
	assert_eq "$(qpop -a $url/q)" $'one\ntwo\nthree'
}

@test "nats: a lease that a crash undid spoils no later one" {
	local stream=store1/jetstream/\$G/streams/dsqueue-q
	start_single
	qctl create $url/q partitions=1
	qpush $url/q a
	end_server
	cp -a "$stream" before
	again
	qctl nack $url/q "$(qpop -l 1h $url/q | cut -f 1)"
	crash
	qctl nack $url/q "$(qpop -l 1h $url/q | cut -f 1)"
}

# bats test_tags=timed
@test "nats: a consumer that a crash set back hides no message" {
	start_single
	qctl create $url/q partitions=1 ack-wait=1s
	change_consumer main-1 '.description = "kept"'
	qpush $url/q first
	# While this one is there, the server does not look what is gone.  It saves
	# leases in the background, and may stop before it has saved the last one.
	while qpop -W 1500ms -l 1h $url/q >receipt; do
		end_server
		again
	done
	qpush -k k $url/q 2 3
	api CONSUMER.MSG.NEXT.dsqueue-q.main-1
	end_server
	cp store1/jetstream/*/streams/dsqueue-q/obs/main-1/o.dat before
	again
	assert_eq "$(qpop -W 20 $url/q)" 2
	end_server
	cp before store1/jetstream/*/streams/dsqueue-q/obs/main-1/o.dat
	again
	assert_eq "$(api CONSUMER.INFO.dsqueue-q.main-1 |
	    jq -c '[.num_pending, .num_ack_pending]')" '[1,1]'
	assert_eq "$(qdepth $url/q)" 2
	assert_eq "$(qpop -a $url/q)" 3
	assert_eq "$(qdepth $url/q)" 1
	assert_eq "$(consumer main-1 .config.description)" '"kept"'
}

@test "nats: a finished message that a crash brought back blocks no key" {
	local stream=store1/jetstream/\$G/streams/dsqueue-q
	! server_from 10 || skip 'only NATS 2.9 keeps such a message'
	start_single
	qctl create $url/q partitions=1
	qpush -k k $url/q 1 2 3
	end_server
	cp -a "$stream/msgs" all-three
	again
	assert_eq "$(qpop $url/q)" 1
	# The server may stop before it has saved a lease.
	while qpop -l 1h $url/q >receipt; do
		end_server
		again
	done
	end_server
	cp "$stream/obs/main-1/o.dat" second-in-flight
	rm -r "$stream/msgs"
	mv all-three "$stream/msgs"
	again
	# As long as the second message exists, the third must wait.
	run -1 qpop $url/q
	assert_eq "$(qdepth $url/q)" 2

	api STREAM.MSG.DELETE.dsqueue-q '{"seq":2}'
	end_server
	cp second-in-flight "$stream/obs/main-1/o.dat"
	again
	assert_eq "$(consumer main-1 .num_ack_pending)" 1
	assert_eq "$(qpop -a $url/q)" 3
	assert_eq "$(qdepth $url/q)" 0
}

@test "nats: a number that a crash freed is not acknowledged before its reuse" {
	local stream=store1/jetstream/\$G/streams/dsqueue-q
	! server_from 10 || skip 'only NATS 2.9 keeps a finished message'
	start_single
	qctl create $url/q partitions=1 ack-wait=1s
	qpush -k k $url/q finished
	end_server
	cp -a "$stream/msgs" only-first
	again
	qpush -k k $url/q lost
	assert_eq "$(qpop $url/q)" finished
	# The server may stop before it has saved a lease.
	while qpop -W 1500ms -l 1h $url/q >receipt; do
		end_server
		again
	done
	end_server
	rm -r "$stream/msgs"
	mv only-first "$stream/msgs"
	again
	assert_eq "$(consumer main-1 .num_ack_pending)" 1
	run -1 qpop $url/q
	assert_eq "$(qpush --print-seq -k k $url/q new)" 2
	assert_eq "$(qdepth $url/q)" 1
}

@test "nats: a consumer does not take a new queue for the one that was removed" {
	start_single
	qctl create $url/q partitions=1
	qpush $url/q 1
	spawn qpop -f $url/q
	wait_until 10 depth_is $url/q 0
	kill -STOP "$spawned"
	qctl rm $url/q
	qctl create $url/q partitions=256
	kill -CONT "$spawned"
	wait_status 66 "$spawned"
	assert_match "$(<"$spawn_err")" 'no such queue'
}

@test "nats: a message that came too late for its consumer was not tried" {
	start_single
	mkfifo go
	spawn qpop -f $url/q sh -c 'echo >>began; cat go'
	wait_until 10 depth_is $url/q 0
	# It waits for all of them, and has one at a time.
	qpush $url/q a
	wait_until 10 test -s began
	seq 9 | qpush -F 1 $url/q
	run -0 qpop -a -r 1 $url/q sh -c 'echo $Q_ATTEMPT'
	assert_eq "$output" "$(yes 1 | head -n 9)"
	echo >go
	kill -TERM "$spawned"
	wait_status 0
}

# bats test_tags=slow
@test "nats: -W does not end a push while the server answers" {
	export PARTSIM_NET=$PWD/net
	start_single
	spawn_ready partsim up -n c,n1
	partsim -q link c n1 listen tcp:127.0.0.1:$((base + 9)) \
	    to tcp:127.0.0.1:$((base + 1))
	qctl create $url/q
	partsim -q delay c n1 100ms oneway
	run -0 qpush -W 0 -k key nats://127.0.0.1:$((base + 9))/q {1..60}
	assert_eq "$(qdepth $url/q)" 60
}

@test "nats: a push that ends with later messages stored: 79" {
	start_single
	qctl create $url/q max-per-key=1
	spawn qpush -F 1:: $url/q a:1 a:2 b:1
	wait_until 10 depth_is $url/q 2
	change dsqueue-q '.max_age = 3600000000000'
	wait_status 79
	assert_match "$(cat "$spawn_err")" 'of the next ones 1 are stored too'
}

# bats test_tags=timed
@test "nats: a push whose answer was lost: 79" {
	export PARTSIM_NET=$PWD/net DSQUEUE_TIMEOUT=1s
	start_single
	spawn_ready partsim up -n c,n1
	partsim -q link c n1 listen tcp:127.0.0.1:$((base + 9)) \
	    to tcp:127.0.0.1:$((base + 1))
	qctl create $url/q
	# One message after the other, so that one is always on its way.
	spawn sh -c 'while echo x; do sleep "$2"; done | qpush "$1"' - \
	    nats://127.0.0.1:$((base + 9))/q "$poll"
	some() { [ "$(qdepth $url/q)" -gt 0 ]; }
	wait_until 10 some
	partsim -q oneway n1 c
	wait_status 79
	run -0 tail -n 1 "$spawn_err"
	assert_match "$output" '^qpush: stored [0-9]+$'
	[ "$(qdepth $url/q)" -gt "${output##* }" ]
}

# bats test_tags=timed
@test "nats: an answer that was lost is not taken for another one" {
	start_single
	seq 10 | qpush $url/q
	relay stream_purge_response
	run -0 qctl purge $relayed/q
	assert_eq "$output" 10
	stop "$spawned"
	assert_eq "$(qdepth $url/q)" 0
	for what in rm requeue; do
		qpush $url/q a
		qpop -q -r 1 $url/q false || :
		relay stream_purge_response
		run -0 qctl dead $what -a $relayed/q
		assert_eq "$output" 1
		stop "$spawned"
	done
	assert_eq "$(qpop -a $url/q)" a
	# It was done, and nobody knows.
	relay stream_update_response gone
	DSQUEUE_TIMEOUT=1s run -79 qctl set $relayed/q paused=yes
	run -0 qctl info $url/q
	assert_match "$output" $'paused\tyes'
}

# A cluster lists a consumer as missing while it elects a leader.  No fault can hold
# up one election alone, so the relay makes the server say that.
@test "nats: a partition without a leader does not stop the others" {
	local word='"type":"io.nats.jetstream.api.v1.consumer_list_response"' n
	start_single
	qctl create $url/q partitions=1
	relay "$word" "$(printf '%*s' ${#word} '"missing":["main-1"]')"
	spawn qpop -f $relayed/q
	for n in 1 2 3 4; do
		qpush $url/q $n
		wait_until 20 grep -q $n "$spawn_out"
		remove_consumer q main-1
	done
	stop "$spawned"
}

# The relay loses only one answer, so the second stream is removed beforehand.
@test "nats: a removal succeeds even when its answers were lost" {
	start_single
	qctl create $url/q partitions=1
	api STREAM.DELETE.dsqaside-q
	relay stream_delete_response
	qctl rm $relayed/q
	run -66 qctl rm $url/q
}

@test "nats: a creation or a removal that was interrupted" {
	start_single
	local config
	qctl create $url/q tries=7
	config=$(api STREAM.INFO.dsqueue-q | jq -c '.config |
	    .description |= sub("made=1"; "made=0") | .max_msg_size = 1')
	half() {
		api STREAM.DELETE.dsqaside-q >/dev/null || :
		api STREAM.DELETE.dsqueue-q >/dev/null || :
		api STREAM.CREATE.dsqueue-q "$config" >/dev/null
	}
	half
	run -0 qctl info $url/q
	assert_match "$stderr" 'its creation was interrupted'
	qpush $url/q a
	run -0 qctl info $url/q
	assert_eq "$stderr" ''
	qpop -q -r 1 $url/q false || :
	half
	run -0 qctl create $url/q tries=7
	run -73 qctl create $url/q tries=7
	half
	run -73 qctl create $url/q tries=8
	run -0 qctl rm $url/q
	run -66 qctl rm $url/q

	# Dead letters that were left are not those of the next queue.
	qpush $url/q a
	qpop -q -r 1 $url/q false || :
	api STREAM.DELETE.dsqueue-q >/dev/null
	qctl create $url/q
	run -1 qctl dead ls $url/q
	api STREAM.DELETE.dsqueue-q >/dev/null
	run -0 qctl rm $url/q
	run api STREAM.NAMES
	assert_eq "$(jq -r '.streams | length' <<<"$output")" 0
}

@test "nats: no descriptor and no memory is 71, and no message waits for them" {
	sanitized && skip 'the sanitizer wants both for itself'
	local kib
	start_single
	qpush $url/q 1 2 3
	run -71 sh -c 'exec 3>&-; ulimit -n 4; exec qdepth "$0"' $url/q
	for ((kib = 40000; kib < 200000; kib += 4000)); do
		run sh -c 'ulimit -v $1; exec qpop "$0"' $url/q "$kib"
		[ "$status" != 0 ] || break
		assert_eq "$status" 71
	done
	assert_eq "$output" 1
	assert_eq "$(qpop -a $url/q)" $'2\n3'
}

@test "nats: a full disk of the server is not a full queue" {
	start_single
	qctl create $url/q max-messages=1
	qpush $url/q a
	run -75 qpush -W 0 $url/q b
	assert_match "$stderr" 'the queue is full'
	# With the same code a server tells what its disk said.
	relay 'maximum messages exceeded' 'x: no space left on disk.'
	run -75 qpush -W 0 $relayed/q b
	assert_match "$stderr" 'the server: x: no space left'
	stop "$spawned"
	relay 'maximum messages exceeded' 'write: input/output error'
	run -74 qpush -W 0 $relayed/q b
	assert_eq "$(last_line)" 'qpush: stored 0'
}

@test "nats: a server that is killed and comes back: all is there once" {
	start_single
	seq 6000 | awk '{ print $1 % 30 ? $1 : "k" $1 % 7 " " $1 }' >lines
	spawn qpush -K ' ' $url/q <lines
	local producer=$spawned
	wait_until 20 eval '[ "$(qdepth $url/q 2>/dev/null || echo 0)" -gt 100 ]'
	kill -KILL "${server_pids[1]}"
	wait_until 20 dead "${server_pids[1]}"
	restart 1
	wait_until 30 answers 1
	wait_until 60 dead "$producer"
	wait "$producer"
	qpop -a -J $url/q | jq -r '(if .key then .key + " " else "" end) +
	    .payload' >out
	sort out | cmp - <(sort lines)
	delivered <(grep k lines) <(grep k out)
}

# bats test_tags=timed
@test "nats: a server that is gone for good: 69 or 79, and what is stored" {
	export DSQUEUE_TIMEOUT=1s
	start_single
	mkfifo in
	spawn sh -c 'exec qpush "$1" <in' - $url/q
	exec 8>in
	seq 1000 >&8
	wait_until 20 depth_is $url/q 1000
	kill -KILL "${server_pids[1]}"
	echo more >&8
	exec 8>&-
	wait_until 20 dead "$spawned"
	rc=0
	wait "$spawned" || rc=$?
	assert_match "$rc" '^(69|79)$'
	# Answers that were on their way do not count.
	assert_match "$(tail -n 1 "$spawn_err")" '^qpush: stored [0-9]{1,4}$'
	[ "$(tail -n 1 "$spawn_err" | tr -dc 0-9)" -le 1000 ]
}

# A server whose JetStream is turned off refuses messages, as one that shuts down does.
# qpush then asks about each of the queue's two streams, and repeats a question while
# there is time.  The first one uses it up, so the second is not repeated.
# bats test_tags=timed
@test "nats: asking why a server refuses does not prolong DSQUEUE_TIMEOUT" {
	start_single 'trace: true'
	local log=$spawn_err
	mkfifo in
	DSQUEUE_TIMEOUT=4s spawn sh -c 'exec qpush "$1" <in' - "$url/q"
	exec 8>in
	echo first >&8
	wait_until 20 depth_is "$url/q" 1
	sed -i /jetstream/d n1.conf
	kill -HUP "${server_pids[1]}"
	wait_until 20 grep -q 'Reloaded server' "$log"
	echo second >&8
	wait_status 69
	sed -n '/Reloaded server/,$ { /PUB .*STREAM.INFO/p }' "$log" >questions
	grep -q dsqueue-q questions
	[ "$(grep -c dsqaside-q questions)" -le 1 ]
}

# --- three servers ------------------------------------------------------------------

# A hundred messages more than $1 were taken, or all of them.
goes_on() {
	wait_until 60 lines_in $(($1 < 700 ? $1 + 100 : 800)) log
	wait_until 60 depth_of $urls/q
}

# Give the queue a history, of which dead letters and notes remain.
age_queue() {
	"$REPO/tests/support/aged.py" --without stuck --without retry \
	    --backlog 0 $urls/q 300 >aged
}

has_all_dead_letters() {
	qctl dead peek -a $urls/q | sort | cmp - <(grep ^dead aged | sort)
}

# Push and pop while the function $1 does its worst; both must get on with it.
under_load() {
	qctl create $urls/q ack-wait=2s replicas=3
	age_queue
	seq 800 | awk '{ print "k" $1 % 50, $1 }' >lines
	: >log
	spawn qpush -F 1 $urls/q <lines
	local producer=$spawned
	spawn sh -c 'exec qpop -f "$1" >>log' - $urls/q
	local one=$spawned
	spawn qpop -f -P 2 $urls/q sh -c 'echo "$(cat)" >>log'
	local two=$spawned
	wait_until 60 lines_in 100 log
	"$1"
	wait_until 90 dead "$producer"
	wait "$producer"
	# As long as the number changes, nothing hangs.
	local before=-1 now=-1
	changed() { now=$(qdepth $urls/q 2>/dev/null) && [ "$now" != "$before" ]; }
	while [ "$now" != 0 ] && wait_until 90 changed; do before=$now; done
	[ "$now" = 0 ] || {
		qdepth -a $urls/q
		api CONSUMER.LIST.dsqueue-q | jq -c '.consumers[] |
		    [.name, .num_pending, .num_ack_pending, .num_waiting,
		    .delivered, .ack_floor, .cluster.leader]'
		tail -n 3 "${spawn_out%.*.out}".*.err
		return 1
	}
	kill -TERM "$one" "$two"
	wait_until 60 dead "$one"
	wait_until 60 dead "$two"
	wait "$one"
	wait "$two"
	delivered lines log
	echo "came again: $(($(wc -l <log) - 800))"
	# What a server has forgotten to remove can be had again, or is gone.
	nothing_left() {
		qctl repair $urls/q
		qpop -a $urls/q >/dev/null
		[ "$(qctl info $urls/q | sed -n 's/^live-bytes.//p')" = 0 ]
	}
	wait_until 60 nothing_left
	has_all_dead_letters
}

# bats test_tags=slow
@test "nats: three servers, the stream's leader is killed under load" {
	torture
	newest_server 'the replicas of this server diverge after a crash'
	start_cluster
	worst() {
		local l
		l=$(leader dsqueue-q)
		echo "leader: $l"
		kill -KILL "${server_pids[$l]}"
	}
	under_load worst
}

# Stop all servers but the one that leads the stream $1; it is $led.
stop_followers() {
	local n
	led=$(leader "$1")
	for n in 1 2 3; do
		[ "$n" = "$led" ] || kill -STOP "${server_pids[n]}"
	done
}

continue_all() { kill -CONT "${server_pids[@]}"; }

# A time in which nothing comes.
pass_time() { run -1 qpop -W "$1" nothing; }

# bats test_tags=slow
@test "nats: three servers, a push that is still on its way is no failure" {
	start_cluster
	qctl create nothing
	qctl create $urls/q replicas=3
	mkfifo in
	wait_until 20 leader dsqueue-q
	stop_followers dsqueue-q
	url=nats://127.0.0.1:$((base + led))
	DSQUEUE_TIMEOUT=5s run -79 qpush -i 1 $url/q a
	assert_eq "$(last_line)" 'qpush: stored 0'
	spawn qpush -i 2 $url/q b
	pass_time 3s
	continue_all
	wait_until 60 dead "$spawned"
	wait "$spawned"
	# Whatever became of the first one, it is there once.  Asked is the stream's
	# leader: after this the other copies of version 2.9.10 may differ.
	run -0 qpush -i 1 $urls/q a
	assert_eq "$(qctl peek -n 9 $urls/q | sort)" $'a\nb'
}

# bats test_tags=slow
@test "nats: three servers, all consumers are counted, or it is told" {
	local n
	start_cluster
	qctl create $urls/many partitions=256 replicas=1
	seq 600 | qpush -F 1 $urls/many
	assert_eq "$(qdepth $urls/many)" 600
	assert_eq "$(qpop -a $urls/many | wc -l)" 600
	qctl create $urls/q replicas=3
	seq 60 | qpush -F 1 $urls/q
	for n in 1 2 3; do
		kill -STOP "${server_pids[n]}"
		url=nats://127.0.0.1:$((base + n % 3 + 1))
		DSQUEUE_TIMEOUT=10s run qdepth $url/q
		echo "$n is paused: $status $output $stderr"
		[ "$status" != 0 ] || assert_eq "$output" 60
		DSQUEUE_TIMEOUT=10s run qctl wait -W 1s $url/q
		[ "$status" != 0 ]
		continue_all
		wait_until 60 depth_is $urls/q 60
	done
}

# bats test_tags=slow
@test "nats: three servers, dead letters are as safe as messages" {
	start_cluster
	qctl create $urls/q replicas=3
	replicas_aside() {
		api STREAM.INFO.dsqaside-q | jq .config.num_replicas
	}
	assert_eq "$(replicas_aside)" 3
	qpush $urls/q bad
	qpop -q -r 1 $urls/q false || :
	# As a release made it, on one server.
	qctl create $urls/old replicas=3
	qpush $urls/old bad
	qpop -q -r 1 $urls/old false || :
	change dsqaside-old '.num_replicas = 1'
	for cmd in info 'dead ls'; do
		run -0 qctl $cmd $urls/old
		assert_match "$stderr" 'run qctl set replicas=3'
	done
	# NATS 2.15 removes the other replicas in the background.
	is_on_one_server() {
		api STREAM.INFO.dsqaside-old | jq -e '.cluster |
		    .leader != null and .replicas == null and .desired == null'
	}
	wait_until 20 is_on_one_server
	local n
	n=$(leader dsqaside-old)
	kill -STOP "${server_pids[n]}"
	url=nats://127.0.0.1:$((base + n % 3 + 1))
	DSQUEUE_TIMEOUT=3s run -69 qctl dead ls $url/old
	qpush $url/old worse
	DSQUEUE_TIMEOUT=3s run -69 qpop -r 1 $url/old false
	run -0 qctl dead ls $url/q
	continue_all
	wait_until 60 qctl set $urls/old replicas=3
	run -0 qctl dead ls $urls/old
	assert_eq "$stderr" ''
}

# bats test_tags=slow
@test "nats: three servers, the leader is cut off from the others under load" {
	torture
	start_net
	worst() {
		local l
		l=$(leader dsqueue-q)
		run -0 partsim isolate "n$l"
		echo "cut off: $l, $output"
		wait_until 60 eval '[ "$(leader dsqueue-q)" != '"$l"' ]'
		wait_until 60 lines_in 500 log
		partsim -q heal
	}
	under_load worst
}

# bats test_tags=slow
@test "nats: three servers, the clients are cut off from one after the other" {
	torture
	start_net
	worst() {
		local n had
		for n in 1 2 3; do
			had=$(wc -l <log)
			partsim -q cut c "n$n"
			goes_on "$had"
			partsim -q heal
		done
	}
	under_load worst
}

# bats test_tags=slow
@test "nats: three servers, each is killed once and comes back" {
	torture
	newest_server 'the replicas of this server diverge after a crash'
	start_cluster
	worst() {
		local n had
		for n in 1 2 3; do
			had=$(wc -l <log)
			kill -KILL "${server_pids[$n]}"
			goes_on "$had"
			restart $n
			wait_until 60 answers $n
		done
	}
	under_load worst
}

# bats test_tags=slow
@test "nats: without a majority nothing is stored, and it is told" {
	torture
	start_cluster
	qctl create $urls/q
	qpush $urls/q a
	kill -KILL "${server_pids[1]}" "${server_pids[2]}"
	export DSQUEUE_TIMEOUT=3s
	run qpush $urls/q b
	assert_match "$status" '^(69|79)$'
	assert_eq "$(last_line)" 'qpush: stored 0'
	export DSQUEUE_TIMEOUT=60s
	restart 1
	restart 2
	qpush $urls/q c
	got_c() { qpop -a $urls/q >>got; grep -qx c got; }
	wait_until 30 got_c
	assert_match "$(<got)" $'^a\n(b\n)?c$'
}

# --- any server, at random ----------------------------------------------------------

# Lines $1 to $2 into $urls/q, in many pushes.  told has what was stored as qpush
# says, refused what surely was not, unsure the rest; no line is pushed again.
produce() {
	local at=$1 rc n
	while [ "$at" -le "$2" ]; do
		seq "$at" $((at + 499)) |
		    awk '{ print ($1 % 5 ? "" : "k" $1 % 40 " ") $1 }' >"lines.$1"
		rc=0
		qpush -q -K ' ' $urls/q <"lines.$1" 2>"said.$1" || rc=$?
		n=500
		if [ $rc != 0 ]; then
			echo "$at: $rc: $(tail -n 2 "said.$1" | paste -sd ' ')" >>statuses
			n=$(sed -n 's/^qpush: stored //p' "said.$1")
		fi
		head -n "$n" "lines.$1" >>told
		case $rc in
		0) ;;
		69 | 75) tail -n +$((n + 1)) "lines.$1" >>refused ;;
		79) tail -n +$((n + 1)) "lines.$1" >>unsure ;;
		*) return 1 ;;
		esac
		at=$((at + 500))
		# Who comes while no server is there is told at once.
		[ $rc = 0 ] || wait_until 100 depth_of $urls/q
	done
}

depth_of() { qdepth "$1" >/dev/null 2>&1; }

# Pause, kill or restart one of the servers $@ while process $producer lives.
disturb() {
	local n what all=("$@")
	while ! dead "$producer"; do
		n=${all[RANDOM % $#]}
		what=$((RANDOM % 3))
		echo "$SECONDS: $n $what" >>disturbed
		case $what in
		0)	kill -STOP "${server_pids[n]}"
			run -1 qpop -W $((1 + RANDOM % 4)) nothing
			kill -CONT "${server_pids[n]}" ;;
		1)	kill -KILL "${server_pids[n]}" ;;
		2)	kill "${server_pids[n]}" ;;
		esac
		if [ $what != 0 ]; then
			wait_until 60 dead "${server_pids[n]}"
			restart "$n"
		fi
		run -1 qpop -W $((2 + RANDOM % 4)) nothing
	done
}

# Print the stream, and each consumer that still has messages.
show_backlog() {
	api STREAM.INFO.dsqueue-q '{"subjects_filter":">"}' | jq -c .state
	api CONSUMER.LIST.dsqueue-q | jq -c '.consumers[] |
	    select(.num_pending + .num_ack_pending > 0) | del(.config)'
}

at_random() {
	local count=${COUNT:-100000} followers=() i rc=0
	RANDOM=${SEED:-$$}
	export DSQUEUE_TIMEOUT=60s
	qctl create nothing
	qctl create $urls/q ack-wait=5s
	age_queue
	touch told refused unsure statuses
	spawn produce 1 "$count"
	local producer=$spawned
	for i in 1 2 3; do
		spawn qpop -q -f -o '%k %s\n' $urls/q
		followers+=("$spawned")
		wait_until 20 test -s "$spawn_out"
		ln "$spawn_out" "out.$i"
	done
	disturb "$@"
	wait "$producer" || { cat statuses; false; }
	for i in "${followers[@]}"; do
		! dead "$i" || { tail -n 3 "${spawn_out%.*.out}".*.err; false; }
	done
	wait_until 300 depth_is $urls/q 0 || { show_backlog; false; }
	kill -TERM "${followers[@]}"
	for i in "${followers[@]}"; do
		wait_until 100 dead "$i"
		wait "$i"
	done
	echo "disturbed: $(wc -l <disturbed), told: $(wc -l <told), refused:" \
	    "$(wc -l <refused), unsure: $(wc -l <unsure), delivered:" \
	    "$(cat out.? | wc -l)" | tee "${REPORT:-/dev/null}"
	cat statuses
	cat out.? | sed 's/^ //' | sort -u >came
	sort told | comm -23 - came >lost
	sort refused | comm -12 - came >stored
	has_all_dead_letters
	head lost stored
	[ ! -s lost ]
	[ ! -s stored ]
}

# bats test_tags=slow
@test "nats: at random: one server is paused, killed and restarted" {
	torture
	start_single
	urls=$url
	at_random 1
}

# bats test_tags=slow
@test "nats: at random: three servers, one of them at a time" {
	torture
	newest_server 'the replicas of this server diverge after a crash'
	start_cluster
	at_random 1 2 3
}
