#!/usr/bin/env bats
# A queue at a real NATS server: what is not the same as in a directory.  The
# other tests run there too: see again_on_nats.sh; nats_failures.bats has
# servers that fail.
# shellcheck disable=SC2016,SC2034,SC2154

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats
load ../support/queue

setup_file() { nats_path; }

setup() {
	setup_test
	with_nats || [[ $BATS_TEST_DESCRIPTION == *'left out'* ]] ||
	    skip 'built without libnats'
}

# --- without a server ---------------------------------------------------------------

@test "nats: no server answers 69, in every program" {
	nats_ports
	url=nats://127.0.0.1:$base
	run -69 qpush $url/q a
	assert_eq "$stderr" "qpush: $url/q: no server answers"$'\nqpush: stored 0'
	run -69 qpop $url/q
	run -69 qpop -f $url/q true
	run -69 qdepth $url/q
	run -69 qctl create $url/q
	run -64 qpush nats://localhost a
	assert_match "$stderr" 'the name is missing'
}

@test "nats: where it was left out the library is named; 78" {
	with_nats && skip 'built with libnats'
	run -78 qpush nats://localhost/q a
	assert_eq "${stderr%%$'\n'*}" "qpush: nats://localhost/q: built without \
libnats, which queues on a server need"
	run -78 qpop nats://localhost/q
	run -78 qctl create nats://localhost/q
	run -78 qctl rm nats://localhost/q
	DSQUEUE_AT=nats://localhost/ run -78 qdepth q
}

@test "nats: its library is loaded for it alone; 78 without" {
	sanitized && skip 'the leak checker excludes strace'
	run -0 strace -f -o trace -e trace=openat qpush q a
	run grep -E 'libnats|libssl' trace
	assert_eq "$status" 1
	local path hide=()
	for path in $(ldconfig -p | sed -n 's/.*libnats.*=> //p'); do
		hide+=(-P "${path#/usr}" -P "/usr${path#/usr}")
	done
	run -78 strace -f -o trace -e inject=openat:error=ENOENT "${hide[@]}" \
	    qpush nats://localhost/q a
	assert_match "$stderr" 'package libnats'
}

# --- one server ---------------------------------------------------------------------

@test "nats: what a server cannot do is refused with 78" {
	start_server
	qpush $url/q a
	run -78 qpush -A $url/q b
	run -78 qpush -D 1s $url/q b
	run -78 qctl compact $url/q
	run -78 qctl verify $url/q
	run -78 qctl group add $url/q g
	run -78 qctl create $url/r retain=1d
	server_from 10 || run -78 qctl create $url/r groups=a,b
	server_from 10 || run -78 qctl cancel $url/q 1
	run -78 qctl set $url/q partitions=3
	run -78 qctl set $url/q dedup-time=0
	run -78 qctl create $url/r dedup-time=0
	run -78 qpop -p 1/200 $url/q
	# Where nothing is wrong there is nothing to repair.
	run -0 qctl repair $url/q
	assert_eq "$(qpop -a $url/q)" a
}

@test "nats: info tells nothing of a directory that has the same name" {
	start_server
	mkdir q
	qpush $url/q a
	DSQUEUE_AT=$url/ run -0 qctl info q
	assert_match "$output" 'file-system	nats-'
	run ! grep -E '^(mode|owner)' <<<"$output"
}

# bats test_tags=timed
@test "nats: without memory no key is another one, and no message is lost" {
	! sanitized || skip 'the sanitizer has a realloc of its own'
	cat >fail.c <<'C'
#include <errno.h>
#include <stdlib.h>
void *__libc_realloc(void *, size_t);
void *realloc(void *p, size_t len)
{
	static long n;
	const char *at = getenv("FAIL_AT");
	if (at == NULL || p != NULL || ++n != atol(at))
		return __libc_realloc(p, len);
	errno = ENOMEM;
	return NULL;
}
C
	${CC:-cc} -shared -fPIC -o fail.so fail.c
	start_server
	qctl create $url/q partitions=1 ack-wait=200ms
	local i good=0
	for ((i = 1; i < 60 && good < 8; i++)); do
		qpush -k 'a b' $url/q "$i"
		run env LD_PRELOAD="$PWD/fail.so" FAIL_AT=$i \
		    qpop -W 10 -o '%k: %s' $url/q
		if [ "$status" -eq 0 ]; then
			good=$((good + 1))
		else
			good=0
			run -0 qpop -W 10 -o '%k: %s' $url/q
		fi
		assert_eq "$output" "a b: $i"
	done
	[ "$i" -gt 10 ]
}

@test "nats: names and keys of all bytes, as they are" {
	local name key long
	start_server
	long=$(head -c 65536 /dev/zero | tr '\0' '*')
	local names=('a b' 'a.b' 'a*' '>' $'a\r\nPUB x 0\r\n\r\n' 'a=20b' ü)
	for name in "${names[@]}"; do
		qpush "$url/$name" "$name"
	done
	for name in "${names[@]}"; do
		printf '%s' "$name" | cmp - <(qpop -aw "$url/$name")
	done
	for key in ' ' . '*' '>' 'a.b' $'x 0\r\n\r\nPUB y 0' $'\r\n' = == \
	    =20 '$JS.API.>' "$long" "${long%?}>" $'\x01\xff'; do
		qpush -k "$key" $url/k "$key"
		qpop -o '%k' $url/k >got
		printf '%s' "$key" | cmp - got
	done
	for key in '>' $'x 0\r\n\r\nPUB y 0' "$long"; do
		qpush -i "$key" $url/k 1
		run -0 qpush -i "$key" $url/k 2
		qpop -o '%i' $url/k >got
		printf '%s' "$key" | cmp - got
		run -1 qpop $url/k
	done
	run -73 qpush "$url/${long::300}" x
	# Nobody was told anything but by our names.
	run api STREAM.NAMES
	assert_eq "$(jq -r '.streams[]' <<<"$output" |
	    grep -vcE '^dsq(ueue|aside)-[A-Za-z0-9_=-]+$')" 0
}

@test "nats: every program says the same, and what it says of a directory" {
	local as=() all=("${lookers[@]}" "${makers[@]}") long
	start_server
	printf -v long '%0300d' 1
	stream() {
		api "STREAM.CREATE.dsqueue-$1" "{\"name\":\"dsqueue-$1\",
		    \"subjects\":[\"$1\"],\"description\":\"$2\"}"
	}
	say 66 'no such queue' $url/none "${lookers[@]}"
	say 73 'the name is too long' "$url/$long" "${all[@]}" 'qctl create Q'
	stream other 'not ours'
	say 65 'not a queue' $url/other "${all[@]}"
	stream newer 'dsqueue 99 id=1'
	say 78 'made by a newer version' $url/newer "${all[@]}"
	qctl create $url/q
	say 66 'no such group: g' $url/q 'qpop -g g Q' 'qdepth -g g Q' \
	    'qctl peek -g g Q'
	say 73 'the name is taken' $url/q 'qctl create Q'
	removed_under $url/r
}

# bats test_tags=quick
@test "nats: nothing that is stored is hidden or dropped" {
	start_server
	# Names that look like parts of a subject.
	qpush -k ann $url/key short
	qpush -k "$(printf %0200d 7)" $url/key long
	assert_eq "$(qpop -a -o '%K %s ' $url/key | xargs -n 2 | sort)" $'200 long\n3 short'

	# The server would drop what is above a new limit.
	seq 100 | qpush $url/q
	for limit in max-messages=10 max-per-key=3; do
		run -75 qctl set $url/q $limit
	done
	run -0 qctl set $url/q max-messages=200
	assert_eq "$(qdepth $url/q)" 100

	# Somebody else changed the stream so that it drops messages.
	change dsqueue-q '.discard = "old"'
	run -78 qpush $url/q x
	assert_match "$stderr" 'discard=old .*qctl repair'
	run -0 qctl repair $url/q
	run -0 qpush $url/q 101

	# A consumer was removed: it is made again.
	remove_consumer q main-0
	run -65 qdepth $url/q
	assert_eq "$(qpop -a $url/q | wc -l)" 101
	assert_eq "$(qdepth $url/q)" 0
}

@test "nats: a queue that is full of bytes drops no message for a new one" {
	local size n q
	start_server
	qctl create $url/ours
	qctl create $url/earlier
	# Some of these sizes leave almost enough room for the next message.
	for size in 900 930 960 990; do
		qctl set $url/ours max-bytes=$size
		change dsqueue-earlier ".max_bytes = $size"
		for q in $url/ours $url/earlier; do
			assert_eq "$(qctl info $q | grep ^max-bytes | cut -f 2)" $size
			run -75 qpush -W 0 $q {1..30}
			n=${stderr##*stored }
			((n > 5))
			assert_eq "$(qpop -a $q)" "$(seq "$n")"
		done
	done
	run -65 qpush -W 0 $q "$(printf %0990d 0)"

	# Nor for a dead letter that comes back.
	qpush $q dead
	run -123 qpop $q sh -c 'exit 65'
	qpush $q "$(printf %0730d 0)"
	run -75 qctl dead requeue -a $q
	assert_eq "$(qpop -o %S $q)" 730

	# Several producers could still meet the limit of the server.
	qctl set $q max-bytes=2k
	assert_eq "$(api STREAM.INFO.dsqueue-earlier | jq .config.max_bytes)" -1
}

# bats test_tags=slow
@test "nats: a limit that is set while messages come drops none" {
	local i times=12
	if sanitized || [ -z "${SLOW-}" ]; then times=3; fi
	start_server
	qctl create $url/q
	spawn qpush $url/q < <(seq 10000000)
	for ((i = 0; i < times; i++)); do
		wait_until 20 eval '[ "$(qdepth $url/q)" -gt '$((i * 500))' ]'
		run qctl set $url/q max-messages=$(($(qdepth $url/q) + 1500))
		run -0 qctl set $url/q max-messages=0
	done
	run -0 qctl set $url/q max-messages=20000000
	assert_eq "$(qpop $url/q)" 1
}

@test "nats: a stream that somebody changed takes no message that is lost" {
	start_server
	qctl create $url/q
	# Each message of a key would replace the one before.
	change dsqueue-q '.max_msgs_per_subject = 1'
	run -78 qpush -k k $url/q 1 2 3
	assert_match "$stderr" 'discard_new_per_subject=false .*qctl repair'
	run -0 qctl repair $url/q
	run -75 qpush -W 0 -k k $url/q 1 2 3
	assert_eq "$(qpop -a $url/q)" 1
	qctl set $url/q max-per-key=0

	# Version 2.9 knows nothing of this, and stores it as it was.
	change dsqueue-q '.subject_transform = { src: "dsqueue.q.>", dest: "x.>" }'
	run qpush $url/q 2
	[ "$status" = 78 ] || assert_eq "$(qpop -a $url/q)" 2
	qctl repair $url/q

	# What is pushed goes elsewhere, also while a producer is at it.
	mkfifo in
	spawn sh -c 'exec qpush "$1" <in' - $url/q
	exec 8>in
	echo 1 >&8
	wait_until 10 depth_is $url/q 1
	change dsqueue-q '.subjects = ["elsewhere"]'
	api STREAM.CREATE.other '{"name":"other","subjects":["dsqueue.q.>"]}' \
	    >/dev/null
	echo 2 >&8
	exec 8>&-
	wait_until 10 dead "$spawned"
	rc=0
	wait "$spawned" || rc=$?
	assert_match "$rc" '^(69|78)$'
	assert_eq "$(tail -n 1 "$spawn_err")" 'qpush: stored 1'
	run -78 qpush $url/q 3
	api STREAM.DELETE.other >/dev/null
	run -0 qctl repair $url/q
	qpush $url/q 3
	assert_eq "$(qpop -a $url/q)" $'1\n3'
}

@test "nats: a consumer that somebody changed hides no message" {
	local what
	start_server
	for what in '.headers_only = true' '.filter_subject = "dsqueue.q.free.x"' \
	    '.max_deliver = 1' '.ack_wait = 1000000000' '.deliver_subject = "x" | del(.max_waiting)'; do
		qctl create $url/q backoff=10ms
		qpush $url/q a
		api CONSUMER.INFO.dsqueue-q.main-0 | jq -c "{ stream_name,
		    config: (.config | $what) }" >config
		[[ $what != *deliver_subject* ]] || remove_consumer q main-0
		api CONSUMER.DURABLE.CREATE.dsqueue-q.main-0 "$(<config)" >/dev/null
		run -65 qdepth $url/q
		assert_match "$stderr" 'changed; run qctl repair'
		run -65 qctl wait -W 0 $url/q
		run -123 qpop -q $url/q sh -c 'cat >>got; exit 1'
		run -0 qpop -W 10 $url/q
		assert_eq "$output" a
		qctl rm $url/q
	done
	assert_eq "$(<got)" aaaaa
}

@test "nats: a note that the server did not store is told" {
	local receipt
	start_server
	qpush $url/q a b c d
	qpop -q -r 1 $url/q false || :
	wait_until 20 aside_has 1
	change dsqaside-q '.max_msgs = 1'
	receipt=$(qpop -l 1h $url/q | cut -f 1)
	# Whoever gives it back later would be told that the lease is over.
	run -75 qctl extend -l 2h $url/q "$receipt"
	run -0 qpop $url/q true
	assert_match "$stderr" 'tries are not counted: stream dsqaside-q is full'
	run -75 qpop -q -r 1 $url/q false
}

@test "nats: a closed queue takes no dead letter back, and says why" {
	start_server
	qpush $url/q dead
	run -123 qpop $url/q sh -c 'exit 65'
	qctl close $url/q
	run -75 qctl dead requeue -a $url/q
	assert_match "$stderr" 'the queue is closed'
	qctl open $url/q
	assert_eq "$(qctl dead requeue -a $url/q)" 1
}

@test "nats: a dead letter that dies again is another one" {
	start_single
	qpush $url/q precious
	qpop -q -r 1 $url/q false || :
	qctl dead requeue -aq $url/q
	kill -KILL "${server_pids[1]}"
	wait_until 10 dead "${server_pids[1]}"
	restart 1
	wait_until 30 answers 1
	qpush $url/q other
	qpop -aq -r 1 $url/q false || :
	run qctl dead requeue -aq $url/q
	assert_match "$(qctl peek -a $url/q; qctl dead peek -a $url/q)" precious
}

# bats test_tags=slow
@test "nats: what failed and waits for its next try holds up nobody for ack-wait" {
	start_server
	qctl create $url/q backoff=20ms tries=0 ack-wait=1h
	seq 200 | awk '{ print "k" $1 % 9, $1 }' | qpush -F 1 $url/q
	local i
	for i in 1 2 3; do
		# Each fails once or twice, whoever has it.
		spawn qpop -q -f -P 3 $url/q sh -c \
		    '[ "$Q_ATTEMPT" -gt $((1 + Q_SEQ % 3)) ]'
		pids[i]=$spawned
	done
	# Others that come and go leave requests behind.
	while [ "$(qdepth $url/q)" != 0 ]; do
		qpop -a -q -n 3 $url/q sh -c '[ "$Q_ATTEMPT" -gt 2 ]' || :
	done
	for i in 1 2 3; do
		kill -TERM "${pids[i]}"
		wait_status 0 "${pids[i]}"
	done
}

@test "nats: limits that operators set are kept, and told" {
	start_single 'accounts { A { jetstream { max_file: 300K }, users [
	    { user: a, password: a } ] } }' 'no_auth_user: a'
	sed -i 's/^jetstream {/&limits {max_request_batch:7,duplicate_window:"50s"},/' \
	    n1.conf
	stop "${server_pids[1]}"
	restart 1
	wait_until 30 answers 1
	run -78 qctl create $url/r dedup-time=10m
	assert_match "$stderr" 'dedup-time: .*50s'
	qctl create $url/q
	run -0 qctl info $url/q
	assert_match "$output" $'dedup-time\t50s'
	seq 100 | qpush $url/q
	local before after
	before=$(api INFO | jq .api.total)
	assert_eq "$(qpop -a $url/q | wc -l)" 100
	after=$(api INFO | jq .api.total)
	echo "questions: $((after - before))"
	[ "$((after - before))" -lt 50 ]
	seq -f %01000.0f 1000 >large
	run -75 qpush $url/q <large
	assert_match "$stderr" 'resource|storage'
}

@test "nats: what a user may not do is 77, and takes nothing from others" {
	start_single 'accounts { A { jetstream: enabled, users: [
	    { user: a, password: a }
	    { user: b, password: a }
	    { user: mute, password: a, permissions: { publish: { deny: ">" } } }
	    { user: deaf, password: a, permissions: { subscribe: { deny: ">" } } }
	    { user: reader, password: a, permissions: {
		publish: { deny: "dsqueue.>" } } }
	    { user: nonext, password: a, permissions: {
		publish: { deny: "$JS.API.CONSUMER.MSG.NEXT.>" } } }
	    { user: noack, password: a, permissions: {
		publish: { deny: "$JS.ACK.>" } } } ] } }' 'no_auth_user: a'
	local log=$spawn_err user
	as() { echo "nats://$1:a@${url#nats://}/q"; }
	run -77 qpush "nats://a:wrong@${url#nats://}/q" x
	qpush $url/q 1 2 3
	for user in mute deaf; do
		run -77 qpush "$(as $user)" x
		assert_match "$stderr" 'the server: Permissions Violation'
		run -77 qdepth "$(as $user)"
	done
	run -0 qdepth "$(as reader)"
	assert_eq "$output" 3
	run -77 qpush "$(as reader)" x
	assert_eq "$(last_line)" 'qpush: stored 0'

	# Its silence is not that of a consumer that has to be made again.
	run -0 qpop -l 1h $url/q
	run -77 qpop "$(as nonext)"
	run -77 qpop "$(as noack)"
	assert_eq "$(qpop -a $url/q)" 3
	qpush -k k $url/q 4 5
	run -0 qpop -l 1h $url/q
	run -77 qpop -f "$(as nonext)"
	run -1 qpop -a $url/q

	# Nor is a server gone that does not know the user any more.
	mkfifo in
	spawn sh -c 'exec qpush "$1" <in' - "$(as b)"
	exec 8>in
	echo 6 >&8
	wait_until 20 depth_is $url/q 5
	sed -i '/user: b,/d' n1.conf
	kill -HUP "${server_pids[1]}"
	wait_until 20 grep -q 'authentication error.*"b"' "$log"
	echo 7 >&8
	exec 8>&-
	wait_status 77
}

# bats test_tags=timed
@test "nats: where too many wait another one waits, too" {
	start_server
	qctl create nothing
	qctl create $url/q
	remove_consumer q main-0
	api CONSUMER.DURABLE.CREATE.dsqueue-q.main-0 '{"stream_name":"dsqueue-q",
	    "config":{"durable_name":"main-0","deliver_policy":"all",
	    "ack_policy":"explicit","max_waiting":1,
	    "filter_subject":"dsqueue.q.free.>"}}' >/dev/null
	spawn qpop -f $url/q
	local one=$spawned
	spawn qpop -f $url/q
	local before after
	before=$(api INFO | jq .api.total)
	run -1 qpop -W 3s nothing
	after=$(api INFO | jq .api.total)
	echo "questions: $((after - before))"
	[ "$((after - before))" -lt 50 ]
	kill -TERM "$one"
	wait_status 0 "$one"
	qpush $url/q a
	wait_until 10 test -s "$spawn_out"
}

# bats test_tags=quick,timed
@test "nats: a slow command keeps its message, a killed one gives it back" {
	start_server
	qctl create $url/q ack-wait=2s
	qpush -k k $url/q one two
	mkfifo go
	spawn qpop -n 1 $url/q sh -c 'touch began; cat go'
	wait_until 10 test -e began
	# Longer than the server waits without a sign of life.
	run -1 qpop -W 5 $url/q
	echo >go
	wait_status 0
	rm began
	spawn qpop -n 1 $url/q sh -c 'touch began; exec sleep 60'
	wait_until 10 test -e began
	kill -KILL "$spawned"
	run -0 qpop -W 20 $url/q sh -c 'echo "$(cat) $Q_ATTEMPT"'
	assert_eq "$output" 'two 2'
}

aside_has() { [ "$(api STREAM.INFO.dsqaside-q | jq .state.messages)" = "$1" ]; }

# bats test_tags=timed
@test "nats: a receipt whose lease is over gives back nothing" {
	local first second
	start_server
	qctl create nothing
	qpush $url/q a
	first=$(qpop -l 1s $url/q | cut -f 1)
	run -0 qpop -W 20 -l 1h $url/q
	second=${output%%$'\t'*}
	run -1 qctl nack $url/q "$first"
	run -1 qctl extend -l 1ms $url/q "$first"
	# As if its first end were near.
	extend() {
		second=${second%.*}.$(($(date +%s%3N) + 2000))
		qctl extend -l 100000d $url/q "$second"
	}
	wait_until 20 extend
	run -1 qpop -W 2s nothing
	run -1 qpop $url/q
	run -0 qctl nack $url/q "$second"
	run -0 qpop -W 20 -l 1h $url/q
	assert_eq "${output#*$'\t'}" a
	run -1 qctl nack $url/q "$second"
	run -1 qctl extend -l 1ms $url/q "$second"
	run -1 qpop $url/q
}

@test "nats: nack is no try, and ack removes its notes" {
	local i receipt
	start_server
	qctl create $url/q tries=2
	qpush $url/q dead
	run -123 qpop $url/q sh -c 'exit 65'
	lease() { receipt=$(qpop -W 20 -l 1h $url/q | cut -f 1); }
	qpush $url/q a
	for i in 1 2; do
		lease
		qctl nack $url/q "$receipt"
	done
	lease
	qctl ack $url/q "$receipt"
	wait_until 20 aside_has 1
	assert_eq "$(qctl dead peek $url/q)" dead

	qpush $url/q b
	for i in '' '-D 0' ''; do
		lease
		# shellcheck disable=SC2086
		qctl nack $i $url/q "$receipt"
	done
	run -0 qpop -W 20 -l 1h -o %a $url/q
	assert_eq "${output#*$'\t'}" 2
	qctl nack $url/q "${output%$'\t'*}"
	run -0 qpop -W 20 $url/q sh -c 'echo $Q_ATTEMPT'
	assert_eq "$output" 2
}

@test "nats: each message of a claim has its own tries" {
	start_server
	seq 60 | qpush $url/q
	qpop -n 60 -l 1h $url/q | cut -f 1 >receipts
	head -n 20 receipts | xargs qctl nack -D 0 $url/q
	tail -n 40 receipts | xargs qctl nack $url/q
	qpop -W 20 -n 60 -l 1h -o '%s %a\n' $url/q >out
	cut -f 2 out | sort -n | cmp - <(seq -f '%g 2' 20; seq -f '%g 1' 21 60)
	cut -f 1 out | xargs qctl ack $url/q
	wait_until 20 aside_has 0
}

@test "nats: more bytes come again than one claim takes, each once" {
	local how
	start_server
	qctl create $url/q partitions=1
	{ seq 20; seq -f %0100000g 21 28; seq 29 48; } >in
	for how in '-l 1h' -m ''; do
		qpush $url/q <in
		qpop -n 28 -l 1h $url/q | cut -f 1 | xargs qctl nack $url/q
		# shellcheck disable=SC2086
		qpop -n 48 $how $url/q | cut -f 2 | cmp - in
		qctl purge $url/q
	done
}

@test "nats: ack removes the notes of many leases" {
	start_server
	qpush $url/q a
	for _ in {1..9}; do
		qctl nack $url/q "$(qpop -W 20 -l 1h $url/q | cut -f 1)"
	done
	qctl ack $url/q "$(qpop -W 20 -l 1h $url/q | cut -f 1)"
	wait_until 20 aside_has 0
}

@test "nats: put back uncounted is no try" {
	start_server
	qpush $url/q a
	for i in 1 2 3; do
		run -123 qpop -B 0 $url/q sh -c 'exit 75'
	done
	printf '#!/no/such/interpreter\n' >script
	chmod +x script
	run -127 qpop $url/q ./script
	run -123 qpop -B 0 $url/q sh -c 'exit 1'
	run -0 qpop -W 10 $url/q sh -c 'echo $Q_ATTEMPT'
	assert_eq "$output" 2
}

# bats test_tags=quick
@test "nats: a full queue makes the producer wait, and nothing is stored twice" {
	start_server
	qctl create $url/q max-messages=10
	seq 300 >lines
	spawn qpush $url/q <lines
	wait_until 10 depth_is $url/q 10
	qpop -f -n 300 -o '%s %o %a\n' $url/q >out
	wait_status 0
	cut -d ' ' -f 1 out | cmp - lines || { sed -n 25,45p out; false; }
}

# bats test_tags=timed
@test "nats: a wait for room that outlasts dedup-time stores nothing twice" {
	start_server
	qctl create $url/q max-per-key=1 dedup-time=100ms
	spawn qpush -F 1:: $url/q a:1 a:2 b:1
	wait_until 10 depth_is $url/q 2
	run -0 qpop -l 1h $url/q
	receipt=${output%$'\t'a:1}
	assert_eq "$(qpop $url/q)" b:1
	run -1 qpop -W 2s $url/q
	qctl ack $url/q "$receipt"
	wait_status 0
	assert_eq "$(qpop -a $url/q)" a:2
}

@test "nats: numbers that cannot be printed: what is stored is counted once" {
	start_server
	qctl create $url/q max-messages=2
	run -74 sh -c 'seq 5 | qpush -W 0 --print-seq "$1" >/dev/full' - $url/q
	assert_eq "$(last_line)" 'qpush: stored 2'
	assert_eq "$(qdepth $url/q)" 2
}

# A thread of libnats may still use OpenSSL then.
@test "nats: tls:// frees nothing of OpenSSL at the exit" {
	! sanitized || skip 'a library that is loaded first'
	${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o exit.so -x c - <<-'EOF'
		#include <dlfcn.h>
		#include <stdio.h>
		int __cxa_atexit(void *fn, void *arg, void *dso) {
			Dl_info of;
			if (dladdr(fn, &of)) fprintf(stderr, "%s\n", of.dli_fname);
			return 0;
		}
	EOF
	nats_ports
	LD_PRELOAD=$PWD/exit.so run -69 qpush "tls://127.0.0.1:$base/q" a
	[[ $stderr != *libcrypto* ]]
}

@test "nats: tls:// wants a certificate for the name it asked" {
	local name
	command -v openssl >/dev/null || skip 'no openssl'
	for name in localhost elsewhere; do
		openssl req -x509 -newkey rsa:2048 -nodes -days 2 -keyout key \
		    -out $name -subj /CN=$name \
		    -addext "subjectAltName=DNS:$name" 2>openssl.err
		nats_ports
		server_config 1 "tls { cert_file: \"$PWD/$name\"," \
		    "key_file: \"$PWD/key\" }"
		restart 1
		url=tls://localhost:$((base + 1))
		wait_until 30 grep -q 'Server is ready' "$spawn_err"
		run -69 qpush $url/q untrusted
		export NATS_CA=$PWD/$name
		if [ $name = localhost ]; then
			run -0 qpush $url/q trusted
			NATS_URL=${url/tls/TLS} run -0 qpop nats:///q
			assert_eq "$output" trusted
			NATS_CA=gone run -69 qpop $url/q
			assert_match "$stderr" 'NATS_CA: gone: No such file'
			NATS_CERT=$name NATS_KEY=gone run -69 qpop $url/q
			assert_match "$stderr" 'NATS_KEY: gone: No such file'
		else
			run -69 qpush $url/q 'not who it should be'
		fi
		unset NATS_CA
		stop "$spawned"
	done
	# Nor does it speak in the clear with a server that does.
	start_single
	run -69 qpush "tls://${url#nats://}/q" clear
	NATS_URL=$url run -69 qpush tls:///q clear
	NATS_URL=${url^^} run -69 qpush tls:///q clear
	NATS_URL=${url/nats/TLS} run -69 qpush nats:///q clear
	NATS_URL=127.0.0.1:$base,${url/nats/TLS} run -69 qpush nats:///q clear
	NATS_URL=${url#nats://} run -69 qpush tls:///q clear
	run -69 qpush "nats://127.0.0.1:$base,tls://${url#nats://}/q" clear
	depth_is $url/q 0
}

@test "nats: NATS_URL needs no scheme" {
	start_server
	NATS_URL=${url#nats://} qpush nats:///q a
	NATS_URL=127.0.0.1:$base,$url qpush nats:///q b
	NATS_URL=${url^^} qpush nats:///q c
	NATS_URL="127.0.0.1:$base, ${url#nats://}" qpush nats:///q d
	assert_eq "$(qpop -a $url/q)" $'a\nb\nc\nd'
}
