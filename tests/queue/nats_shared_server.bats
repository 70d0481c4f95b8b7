#!/usr/bin/env bats
# A queue on NATS servers that somebody else runs: beside operators, their limits,
# other workers and other clients.
# shellcheck disable=SC2016,SC2034,SC2154

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || skip 'built without libnats'
}

# --- tries --------------------------------------------------------------------------

# bats test_tags=timed
@test "nats: only a command that started is a try" {
	start_server
	qctl create $url/q partitions=1 ack-wait=1s tries=2
	qpush $url/q a
	api CONSUMER.MSG.NEXT.dsqueue-q.main-0
	run -0 qpop -W 30 -l 1ms $url/q
	for _ in 1 2; do
		run -137 qpop -W 30 $url/q sh -c 'echo $Q_ATTEMPT >>ran; kill -9 $PPID'
	done
	assert_file ran $'1\n2'
	qctl close $url/q
	run -123 qpop -f $url/q true
	assert_eq "$(qctl dead peek $url/q)" a
}

# bats test_tags=slow
@test "nats: three servers, eight waiting workers run each message once" {
	local workers=() pid
	start_cluster
	qctl create $urls/q
	for _ in {1..8}; do
		spawn qpop -f -r 1 $urls/q sh -c 'echo "$Q_KEY $Q_ATTEMPT" >>ran'
		workers+=("$spawned")
	done
	all_wait() { [ "$(consumer main-16 .num_waiting)" = 8 ]; }
	wait_until 30 all_wait
	seq 200 | qpush -F 1 $urls/q
	qctl close $urls/q
	qctl wait -W 200 $urls/q
	for pid in "${workers[@]}"; do
		wait_status 0 "$pid"
	done
	sort -n ran | cmp - <(seq -f '%g 1' 200)
}

@test "nats: three servers, messages without a key keep their order" {
	newest_server 'this server ends a request after its messages'
	start_cluster
	qctl create $urls/q partitions=1
	for _ in {1..10}; do
		seq 2000 | qpush $urls/q
		qpop -f -W 30 -n 2000 $urls/q | cmp - <(seq 2000)
	done
}

# bats test_tags=timed
@test "nats: retries do not starve untried messages" {
	local q
	start_server
	qpush $url/free down1 down2 good
	qpush -K : $url/keyed a:down1 b:down2 a:blocked b:blocked c:good
	for q in free keyed; do
		spawn qpop -qf -B 0 -x $url/$q sh -c \
		    'case $1 in down*) sleep 0.1; exit 75; esac; echo "$1"' sh
		wait_until 30 grep -q good "$spawn_out"
		qpush -k d $url/$q late
		wait_until 30 grep -q late "$spawn_out"
		stop "$spawned"
		assert_file "$spawn_out" $'good\nlate'
	done
}

@test "nats: nack --dead" {
	local receipt
	start_server
	qpush -k k -i id $url/q a
	receipt=$(qpop -l 1h $url/q | cut -f 1)
	qctl nack --dead $url/q "$receipt"
	wait_until 20 depth_is $url/q 0
	assert_match "$(qctl dead ls $url/q)" nacked
	qctl dead requeue -a $url/q
	assert_eq "$(qpop -o '%k %i %s' $url/q)" 'k id a'
}

# --- operators ----------------------------------------------------------------------

@test "nats: a consumer at an operator's limit keeps the limit and its leases" {
	local receipt
	start_server
	qctl create $url/q partitions=1
	change_consumer main-0 '.max_ack_pending = 1'
	qpush $url/q a b c
	receipt=$(qpop -l 1h $url/q | cut -f 1)
	remove_consumer q main-1
	qctl repair $url/q
	run -1 qpop -a $url/q
	assert_match "$stderr" 'main-0 is at its limit max_ack_pending'
	qctl ack $url/q "$receipt"
	assert_eq "$(qpop -f -n 2 $url/q)" $'b\nc'
	assert_eq "$(consumer main-0 .config.max_ack_pending)" 1
}

@test "nats: a consumer that is corrected keeps other settings and its leases" {
	start_server
	qctl create $url/q partitions=1
	qpush $url/q a b
	for word in a b; do
		change_consumer main-0 '.headers_only = true | .max_batch = 7'
		assert_eq "$(qpop -l 1h $url/q | cut -f 2)" $word
		assert_eq "$(consumer main-0 .config.max_batch)" 7
	done
}

@test "nats: a consumer that an operator paused stays paused" {
	newest_server 'this server cannot pause'
	start_server
	qpush $url/q a b c
	qpop -l 1h $url/q
	api CONSUMER.PAUSE.dsqueue-q.main-0 '{"pause_until":"2099-01-01T00:00:00Z"}'
	paused() { [ "$(consumer main-0 .paused)" = true ]; }
	wait_until 20 paused
	run -1 qpop -a $url/q
	assert_match "$stderr" 'main-0 is paused'
	spawn qpop -f -n 2 $url/q
	wait_until 20 grep -q paused "$spawn_err"
	api CONSUMER.PAUSE.dsqueue-q.main-0 '{}'
	wait_status 0
	assert_file "$spawn_out" $'b\nc'
}

@test "nats: repair restores a description that was edited" {
	start_server
	qctl create $url/q partitions=3 groups=a.b-c ack-wait=9s
	qctl set $url/q tries=7
	qpush -k k $url/q a
	qctl info $url/q >before
	change dsqueue-q '.description = "owned by billing"'
	run -65 qpush $url/q b
	assert_match "$stderr" 'run qctl repair'
	qctl repair $url/q
	qctl info $url/q | cmp - before
	# Version 0.1 kept no copy.
	change dsqueue-q '.description = ""'
	change dsqaside-q '.description = ""'
	run -0 qctl repair $url/q
	assert_match "$stderr" 'tries.*defaults'
	assert_match "$(qctl info $url/q)" $'ack-wait\t9s\npartitions\t3'
	assert_eq "$(qpop -g a.b-c $url/q)" a
}

# bats test_tags=slow
@test "nats: three servers, no queue gets one replica because a server is down" {
	start_cluster
	stop "${server_pids[3]}"
	offline() {
		api "STREAM.CREATE.t$SECONDS" "{\"name\":\"t$SECONDS\",\"num_replicas\":3}" |
		    grep -q offline
	}
	wait_until 60 offline
	DSQUEUE_TIMEOUT=2s run qctl create $urls/q
	assert_match "$status" '^(0|69|79)$'
	# Newer servers place a replica on the one that is down.
	run qctl info $urls/q
	[ "$status" = 66 ] || assert_match "$output" $'replicas\t3'
}

# A limit on deliveries leaves the state that a change of leaders can leave.
# bats test_tags=slow
@test "nats: three servers, a message that a consumer skipped comes first" {
	! server_from 11 || skip 'this server skips none'
	newer_server
	start_cluster
	qctl create $urls/q partitions=1 ack-wait=2s
	qpush -k k $urls/q a b
	change_consumer main-1 '.max_deliver = 1'
	assert_eq "$(api CONSUMER.MSG.NEXT.dsqueue-q.main-1 | tail -n 1)" a
	assert_eq "$(api CONSUMER.MSG.NEXT.dsqueue-q.main-1 | tail -n 1)" b
	change_consumer main-1 '.max_deliver = -1'
	qpush -k k $urls/q c
	assert_eq "$(qpop -f -W 60 -n 3 $urls/q)" $'a\nb\nc'
}

# --- refusals -----------------------------------------------------------------------

# One account with these limits of JetStream.
start_account() {
	start_server 'no_auth_user: a' \
	    "accounts { A { jetstream { $1 }, users [ { user: a, password: a } ] } }"
}

# bats test_tags=slow
@test "nats: three servers, producers wait for room and store all" {
	local how i pids
	newer_server
	start_cluster
	qctl create $urls/q partitions=1 max-messages=3 dedup-time=1h
	# Producers that race for the room are refused; one alone is not.
	for how in '6 -q' '1 -I1'; do
		pids=()
		for i in $(seq "${how% *}"); do
			spawn qpush "${how#* }" $urls/q "$i"{0..9}
			pids+=("$spawned")
		done
		wait_until 20 depth_is $urls/q 3
		qpop -f -W 30 -n "${i}0" $urls/q | sort -n | cmp - <(seq 10 "${i}9")
		for i in "${pids[@]}"; do
			wait_status 0 "$i"
		done
	done
}

@test "nats: a full account stores what qpush says, and commands can drain it" {
	local stored more=0
	[ -z "${NATS_CLUSTER-}" ] || server_from 10 ||
	    skip 'each replica decides by itself what the account has room for'
	start_account 'max_file: 60K'
	qctl create $url/q partitions=1
	seq -f %0100.0f 5000 >in
	run qpush $url/q <in
	stored=${stderr##*stored }
	[[ ! $stderr =~ ones\ ([0-9]+) ]] || more=${BASH_REMATCH[1]}
	assert_eq "$status" $((more ? 79 : 75))
	qctl close $url/q
	qpop -f -b 500 $url/q cat >out
	head -n "$stored" out | cmp - <(head -n "$stored" in)
	assert_eq "$(wc -l <out)" $((stored + more))
}

@test "nats: an account that demands max_bytes, and many producers" {
	local i pids=()
	start_account 'max_bytes_required: true'
	run -78 qpush $url/q a
	assert_match "$stderr" 'qctl create with max-bytes='
	qctl create $url/q partitions=1 max-bytes=10k
	qctl set $url/q max-bytes=20k
	assert_match "$(qctl info $url/q)" $'max-bytes\t20k'
	for i in {0..15}; do
		spawn qpush $url/q < <(seq $((i * 60 + 1)) $((i * 60 + 60)))
		pids+=("$spawned")
	done
	wait_until 20 eval 'grep -q "waiting for room" spawn.*.err'
	qpop -f -W 30 -n 960 $url/q | sort -n | cmp - <(seq 960)
	for i in "${pids[@]}"; do
		wait_status 0 "$i"
	done
}

# bats test_tags=quick
@test "nats: when the dead letters are full, the message stays in the queue" {
	local i
	start_account 'max_bytes_required: true'
	qctl create $url/q partitions=1 max-bytes=10k
	qctl set $url/q max-bytes=20k
	for i in 123 123 75; do
		printf %012000d 0 | qpush $url/q
		run -$i qpop -W 30 -r 1 $url/q false
	done
	assert_eq "$(qdepth $url/q) $(qdepth -S dead $url/q)" '1 2'
}

@test "nats: too many requests slow qpush down" {
	newest_server 'this server has no such limit'
	jetstream='max_buffered_msgs: 20, sync_interval: always' start_server
	qctl create $url/q partitions=1
	seq 1000 | qpush $url/q
	grep -q 'excessive stream ingest' spawn.*.err
	qpop -a $url/q | sort -n | cmp - <(seq 1000)
}

# bats test_tags=slow
@test "nats: over a slow line a message is sent once" {
	export PARTSIM_NET=$PWD/net
	start_single
	spawn_ready partsim up -n c,n1
	partsim -q link c n1 listen tcp:127.0.0.1:$((base + 9)) \
	    to tcp:127.0.0.1:$((base + 1))
	qctl create $url/q partitions=1
	partsim -q rate c n1 1600kbit
	seq -f %0900000.0f 4 >in
	spawn socat -r sent tcp-listen:$((base + 10)),bind=127.0.0.1,reuseaddr,fork \
	    tcp:127.0.0.1:$((base + 9))
	wait_until 20 answers 10
	qpush nats://127.0.0.1:$((base + 10))/q <in
	assert_eq "$(grep -ac '^HPUB dsqueue' sent)" 4
	qpop -a $url/q | cmp - in
}

# --- other clients ------------------------------------------------------------------

@test "nats: a message of another client keeps its id and headers" {
	local id ids='invoice-7 order-7 new-123 refund n1-2-3'
	start_server
	qctl create $url/q partitions=1
	for id in $ids; do
		publish dsqueue.q.free.orders x "Nats-Msg-Id: $id" 'Trace: a: b' \
		    'Trace: c' 'Nats-Expected-Stream: dsqueue-q'
	done
	run -1 grep '"1970-' <(qctl peek -aJ $url/q)
	for _ in 1 2; do
		run -123 qpop -a $url/q sh -c 'echo "$Q_ID"; exit 65'
		assert_eq "${lines[*]}" "$ids"
		qctl dead requeue -a $url/q
	done
	assert_eq "$(api STREAM.MSG.GET.dsqueue-q '{"seq":15}' |
	    jq -r '.message.hdrs | @base64d' | grep Trace)" $'Trace: a: b\r\nTrace: c\r'
}

@test "nats: an empty header does not hide the id" {
	start_server
	qctl create $url/q partitions=1
	publish dsqueue.q.free.a x 'tracestate: ' 'Nats-Msg-Id: a'
	publish dsqueue.q.free.a x 'Nats-Msg-Id: b' 'tracestate: '
	publish dsqueue.q.free.a x 'Nats-Msg-Id: c' 'e: ' 'f: 1'
	for _ in 1 2; do
		run -123 qpop -a $url/q sh -c 'echo "$Q_ID"; exit 65'
		assert_eq "${lines[*]}" 'a b c'
		qctl dead requeue -a $url/q
	done
	assert_eq "$(qpop -a -o %i%s $url/q)" axbxcx
	# With -m the stream has them no longer when they are read.
	publish dsqueue.q.free.a x 'e: ' 'Nats-Msg-Id: d'
	publish dsqueue.q.free.a x 'e:' 'Nats-Msg-Id: e' 'f:'
	publish dsqueue.q.free.a x 'e: ' 'f: ' 'g: 1 ' 'Nats-Msg-Id: f' 'h: '
	assert_eq "$(qpop -am -o %i%s $url/q)" dxexfx
}

# bats test_tags=timed
@test "nats: a message that is too large for a dead letter is reported and stays" {
	local text
	start_server 'max_payload: 65536'
	qctl create $url/q partitions=1 ack-wait=1s
	text=$(printf %065530d 0)
	publish dsqueue.q.free.a "$text"
	# After its last try, and when the next consumer meets it.
	for _ in 1 2; do
		run -65 qpop -W 30 -r 1 $url/q sh -c 'echo >>ran; exit 1'
		assert_match "$stderr" 'message 1 is too large.*without a command'
	done
	assert_eq "$(wc -l <ran) $(qdepth $url/q) $(qdepth -S dead $url/q)" '1 1 0'
	[ "$(qpop -W 30 $url/q)" = "$text" ]
}

@test "nats: a message on a subject that no consumer reads is reported" {
	local subject
	start_server
	qctl create $url/q partitions=1
	for subject in jobs free key.2.k key.01.k 'a"b'; do
		publish "dsqueue.q.$subject" "$subject"
	done
	run -0 qdepth $url/q
	assert_match "$stderr" 'no consumer reads .* dsqueue.q.*qctl repair'
	run -1 qpop $url/q
	assert_match "$stderr" 'no consumer reads'
	qctl repair $url/q
	qctl dead requeue -a $url/q
	run -0 qpop -a $url/q
	assert_eq "${lines[*]}$stderr" 'jobs free key.2.k key.01.k a"b'
}

@test "nats: a move from a directory leaves behind only what cannot move" {
	start_server
	{ echo a; printf '%02000000d\n' 0; echo c; } | qpush jobs
	cat >move <<-'END'
		qctl close jobs
		qpop -fJ -r 0 -b 1000 jobs sh -c '
		    said=$(qpush -J "$0" 2>&1) && exit
		    status=$? stored=${said##*stored }
		    echo "$said" >&2
		    seq -f "%g 0" "$stored" >&3
		    [ $status != 65 ] || echo "$((stored + 1)) 65" >&3
		    exit 75' "$1"
	END
	run -123 sh move $url/jobs
	assert_match "$stderr" 'message 1: .*dead'
	assert_eq "$(qdepth -S dead jobs)" 1
	assert_eq "$(qpop -a $url/jobs)" $'a\nc'

	qpush late a
	qpush -D 1h late b
	run -78 qpush -J $url/jobs < <(qctl dump late)
	assert_match "$stderr" 'record 2: .*delay.*stored 1'
}

@test "nats: a figure that a server cannot give is not shown as 0" {
	start_server
	qpush $url/q a
	assert_eq "$(qdepth -a $url/q | awk '$2 == "-" { print $1 }' | xargs)" \
	    'in out drain consumers waiting delayed blocked'
	assert_eq "$(qdepth -J $url/q | jq .consumers)" 0
}

# A server whose only way in is this line of its configuration.
start_locked() {
	nats_ports
	server_config 1 "$1"
	restart 1
	wait_until 30 grep -q 'Server is ready' "$spawn_err"
	host=127.0.0.1:$((base + 1))
	run -77 qpush nats://$host/q a
}

# The first test vector of RFC 8032.
NKEY_SEED=SUAJ2YNRTXX72WTAXKCEV5ES5QWMIRCJYVUXWMTJDFYDXLADDSXH6YALCA
NKEY=UDLVVGABQKYQVN6VJP7NHSLEA45A5YLS6PNKMIZFV4BBU2HXA5IRUVAL

@test "nats: NATS_TOKEN, NATS_NKEY and percent-encoded passwords" {
	start_locked 'authorization { token: secret }'
	NATS_TOKEN=secret qpush nats://$host/q a
	stop "$spawned"

	echo $NKEY_SEED >seed
	start_locked "authorization { users [
	    { nkey: $NKEY }
	    { user: u, password: 'a/b@c,d:\"%' }, { user: v, password: 'x%41' } ] }"
	NATS_NKEY=seed qpush nats://$host/q b
	NATS_NKEY=n1.conf run -77 qpush nats://$host/q x
	assert_match "$stderr" 'NATS_NKEY: no usable seed'
	qpush nats://u:a%2Fb%40c%2cd%3A%22%25@$host/q c
	run -77 qpush nats://u:%00%4%@$host/q x
	assert_eq "$(qpop -a nats://v:x%41@$host/q)" $'a\nb\nc'
}

@test "nats: NATS_JS_DOMAIN reaches a hub through a leaf node" {
	nats_ports
	jetstream='domain: hub' server_config 1 \
	    "leafnodes { listen: 127.0.0.1:$((base + 5)) }"
	jetstream='domain: leaf' server_config 2 \
	    "leafnodes { remotes [ { url: \"nats://127.0.0.1:$((base + 5))\" } ] }"
	restart 1
	restart 2
	url=nats://127.0.0.1:$((base + 2))
	export NATS_JS_DOMAIN=hub
	wait_until 30 qpush -i 1 $url/q a
	run -123 qpop $url/q sh -c 'exit 65'
	qctl dead requeue -a $url/q
	assert_eq "$(qpop $url/q)" a
	NATS_JS_DOMAIN='' run -66 qdepth $url/q
	NATS_JS_DOMAIN='a b' run -64 qdepth $url/q
}

@test "nats: a domain that does not answer is 69, and a refusal stays 78" {
	nats_ports
	printf '%s\n' "listen: 127.0.0.1:$((base + 2))" \
	    "leafnodes { remotes [ { url: \"nats://127.0.0.1:$((base + 5))\" } ] }" \
	    >n2.conf
	restart 2
	wait_until 30 grep -q 'Server is ready' "$spawn_err"
	url=nats://127.0.0.1:$((base + 2))
	NATS_JS_DOMAIN='' spawn qdepth $url/q
	NATS_JS_DOMAIN=hub run -69 qpop -f -x $url/q true
	assert_match "$stderr" 'servers are unreachable, or NATS_JS_DOMAIN is wrong$'
	wait_status 78
	NATS_JS_DOMAIN=hub DSQUEUE_TIMEOUT=100ms run -69 qdepth $url/q
	assert_match "$stderr" 'NATS_JS_DOMAIN is wrong; gave up after DSQUEUE_TIMEOUT$'

	jetstream='domain: hub' server_config 1 'no_auth_user: u' \
	    'accounts { A { users: [ { user: u, password: p } ],' \
	    'jetstream { max_bytes_required: true } } }'
	restart 1
	wait_until 30 answers 1
	NATS_JS_DOMAIN=hub run -78 qpush nats://127.0.0.1:$((base + 1))/q a
}

@test "nats: certificates without TLS get one warning" {
	local warning=' is set, but the connection is not encrypted[^:]*tls://[^:]*$'
	make_certificate
	start_single
	NATS_CA=cert run -0 qpush $url/q a
	assert_match "$stderr" "^qpush: $url/q: NATS_CA$warning"
	NATS_CERT=cert NATS_KEY=key run -0 qctl create $url/other partitions=1
	assert_match "$stderr" "^qctl: $url/other: NATS_CERT$warning"
	NATS_CA=cert run -0 qctl rm $url/other
	assert_match "$stderr" "^qctl: $url/other: NATS_CA$warning"
	NATS_CA='' NATS_CERT='' run -0 qpop $url/q
	assert_eq "$stderr" ''

	# This server turns TLS on, whatever the address says.
	server_config 2 "$tls_config"
	restart 2
	wait_until 30 grep -q 'Server is ready' "$spawn_err"
	for scheme in nats tls; do
		NATS_CA=cert run -0 qpush $scheme://localhost:$((base + 2))/q a
		assert_eq "$stderr" ''
	done
}

@test "nats: an unreadable DSQUEUE_TIMEOUT gets one warning" {
	start_single
	DSQUEUE_TIMEOUT=5min run -0 qpush $url/q a
	assert_eq "$stderr" "qpush: $url/q: DSQUEUE_TIMEOUT=5min is not a duration \
such as 90s or 5m; using 30s"
	DSQUEUE_TIMEOUT='' run -0 qpush $url/q a
	assert_eq "$stderr" ''
	DSQUEUE_TIMEOUT=5min run -0 qpush directory a
	assert_eq "$stderr" ''
}

# The server picks the nonce; one signature in 256 begins with a zero byte.
# bats test_tags=slow
@test "nats: a correct NKey is accepted every time" {
	echo $NKEY_SEED >seed
	start_locked "authorization { users [ { nkey: $NKEY } ] }"
	export NATS_NKEY=seed
	qctl create nats://$host/q partitions=1
	seq 1000 | xargs -n 1 -P 4 qpush nats://$host/q
	assert_eq "$(qdepth nats://$host/q)" 1000
}

# bats test_tags=slow
@test "nats: three servers, only a replicated queue on 2.9 gets a warning" {
	local command warning=$'^[^\n]*NATS 2.9 can lose[^\n]*2.11 or later$'
	! server_from 10 || warning='^$'
	start_cluster
	unset EXPECTED_WARNING
	for command in "qctl create $urls/q partitions=1" "qctl info $urls/q" \
	    "qpush $urls/new a b c" "qpop -f -n 1 $urls/new"; do
		run -0 $command
		assert_match "$stderr" "$warning"
	done
	# This one both creates the queue and follows it.
	run qpop -f -W 0 $urls/newer
	assert_match "$stderr" "$warning"
	for command in "qpush $urls/q a" "qdepth $urls/q" "qpop $urls/new" \
	    "qpop -q -f -n 1 $urls/new" \
	    "qctl create $urls/one replicas=1 partitions=1"; do
		run -0 $command
		assert_eq "$stderr" ''
	done
}
