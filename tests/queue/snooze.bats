#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# qctl-snooze(1).  Without a backoff, only a snooze makes a message wait.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue
load ../support/terminal

setup() {
	setup_test
	qctl create q backoff=0
}

# Print each message with its tries, and the hours until it is ready.
list_waits() {
	qctl ls -J "${1-q}" | jq -r 'if .ready_at
	    then ((.ready_at[:19] + "Z" | fromdate) - now) / 3600 | round
	    else .state end' | paste <(qctl ls "${1-q}" | cut -f 1,4) - |
	    tr '\t' : | xargs
}

# bats test_tags=quick,nats
@test "snooze: the job waits, and keeps its id, its tries and its key's order" {
	cat >job <<-'EOF'
	echo "$Q_ID:$Q_ATTEMPT" >>runs
	date +%s%3N >>clock
	[ -e snoozed ] || { : >snoozed; cd /; qctl snooze 300ms; }
	EOF
	qpush -k key -I 1 q a b
	qctl close q
	run -0 qpop -f -P 2 q sh job
	assert_eq "$(xargs <runs)$stderr" 'a:1 a:1 b:1'
	(($(sed -n 2p clock) - $(sed -n 1p clock) >= 300))
}

# bats test_tags=nats
@test "snooze: a wait of days outlasts qpop, and holds no keyless message up" {
	qpush q a
	run -123 qpop -a q qctl snooze 3d
	qpush q b
	run -0 qpop -a q
	assert_eq "$output $(qdepth q)" 'b 1'
}

# bats test_tags=no-nats
@test "snooze: the exit status decides whether the try counts" {
	qpush q 'qctl snooze 1h; qctl snooze 2d' 'qctl snooze 4h; exit 1' \
	    'qctl snooze 5h; exit 3' 'qctl snooze 6h; exit 65' \
	    "qctl snooze @$((EPOCHSECONDS + 7 * 3600)); exit 75" \
	    'qctl snooze 8h; kill $$'
	run -123 qpop -a -P 3 --ok 3,75 --results r q sh
	assert_eq "$(list_waits)" '0:0:48 1:1:4 2:0:5 3:1:dead 4:0:7 5:1:8'
	assert_eq "$(cat r/*/status | xargs)" '75 1 75 65 75 143'
	assert_eq "$(qctl kick q 0)" 1
}

# bats test_tags=no-nats
@test "snooze: in a batch, it spares the messages that are reported done" {
	qpush q a b c d
	run -123 qpop -a -b 4 q sh -c 'printf "2 0\n3 1\n" >&3; qctl snooze 2h'
	assert_eq "$(list_waits)$stderr" '0:0:2 2:1:2 3:0:2'
}

# bats test_tags=nats
@test "snooze: -k prints only the try that succeeds, in its place" {
	qpush q a b
	run -0 qpop -k -P 2 -x q sh -c 'echo "$1"; [ "$1" = b ] ||
	    [ -e snoozed ] || { : >snoozed; qctl snooze 50ms; }' sh
	assert_eq "$output$stderr" $'a\nb'
}

# bats test_tags=no-nats
@test "snooze: the wait outlasts ^C, but under -k it ends with qpop" {
	qpush q a
	run -143 qpop -k q sh -c 'qctl snooze 1d; kill $PPID'
	assert_eq "$(list_waits)" 0:0:ready
	echo 'qctl snooze 1d; echo snoozed; read -r line' >job
	terminal
	keys 'qpop -x q sh job\r'
	sees snoozed
	keys '\003'
	sees '% '
	assert_eq "$(list_waits)" 0:0:24
}

# bats test_tags=nats
@test "snooze: a worker snoozes the message that it has read and not answered" {
	qpush q a b
	run -123 qpop -a --worker q sh -c 'while qctl snooze 1h; echo $?; read -r m
	    do [ "$m" = b ] || qctl snooze 1h; echo 0 >&3; done'
	assert_eq "${lines[*]} $(qctl peek -a q)" '69 69 69 a'
}

# bats test_tags=no-nats
@test "snooze: it reaches only the innermost job, and none that has ended" {
	qpush q outer
	qpush inner a
	run -0 qpop q sh -c 'qpop inner qctl snooze 1h; exit 0'
	assert_eq "$(list_waits inner) $(qdepth q)" '0:0:1 0'
	qpush q 'export -p >old' '. ./old; qctl snooze 1h; echo $?'
	run -0 qpop -a q sh
	assert_match "$output $stderr" '^69 .*the job is not running'
	run -69 sh -c '. ./old; qctl snooze 1h'
	assert_match "$stderr" 'qpop has ended'
}

# bats test_tags=no-nats
@test "snooze: an old qpop refuses it, even within a new one, but obeys a wait" {
	old=$("$REPO/tests/support/release.sh" 1f7ee995 qpop) ||
	    skip 'the release cannot be built'
	qpush q outer
	qpush inner a b
	for outer in env 'qpop q'; do
		# shellcheck disable=SC2086
		run -0 $outer "$old/qpop" inner sh -c 'qctl snooze 1h; echo $?'
		assert_match "$output $stderr" '^69 .*older than 0.7.0'
	done
	qpush q a
	run -123 qpop q qctl snooze 1h
	run -1 "$old/qpop" q
}

@test "snooze: it fails clearly where it cannot work" {
	run -64 qctl snooze 1h
	assert_match "$stderr" 'only inside a job'
	for delay in '' soon 3651d 2200-01-01T00:00; do
		run -64 qctl snooze "$delay"
		assert_match "$stderr" 'not a duration|longest delay'
	done
	for ticket in '' / 1/ 1/1/1 "$(printf 'f%.0s' {1..200})"; do
		DSQUEUE_JOB=$ticket run -69 qctl snooze 1h
	done
	qpush q a b
	run -0 qpop -m q sh -c 'qctl snooze 1h; echo $?'
	assert_match "$output $stderr" '^64 .*-m allows no further try'
	run -0 qpop -J -b 2 --worker q sh -c \
	    'read -r m; qctl snooze 1h; echo $?; echo 1 0 >&3'
	assert_match "$output $stderr" '^64 .*several messages'
}

@test "snooze: another user cannot snooze a job" {
	need_nobody
	qpush q a
	export -f as_nobody
	run -0 qpop q bash -c 'as_nobody qctl snooze 1h; echo $?'
	assert_eq "$output $(qdepth q)" '77 0'
}

# bats test_tags=nats
@test "snooze: it leaves the rule on duplicates alone" {
	qpush -J q '{"payload":"m","id":"id","ts":"2021-01-01T00:00:00Z"}'
	qpush -J other '{"payload":"m","id":"id","ts":"2022-01-01T00:00:00Z"}'
	run -123 qpop q sh -c 'qctl snooze 1h; unset DSQUEUE_PARENT
	    qpop -J other | qpush -J q'
	assert_match "$(qdepth q) $stderr" '^1 .*discarded a duplicate'
}

# bats test_tags=no-nats
@test "snooze: qpop names it once if the backoff exceeds ten minutes" {
	count_warnings() {
		qpush q a b
		"$@" 2>&1 </dev/null | grep -c '10 minutes.*qctl snooze'
	}
	assert_eq "$(count_warnings qpop -a -v -B 4h q false)" 1
	assert_eq "$(list_waits)" '0:1:0 1:1:0'
	qctl set q backoff=11m
	assert_eq "$(count_warnings script -qc 'qpop -a q false' /dev/null)" 1
	assert_eq "$(count_warnings qpop -a -v -B 10m q false)" 0
	assert_eq "$(count_warnings qpop -a q false)" 0
	assert_eq "$(count_warnings script -qc 'qpop -aq q false' /dev/null)" 0
}

# bats test_tags=nats,timed
@test "snooze: the webhook recipe obeys Retry-After, through a kill of qpop" {
	local count=20
	[ -z "${TORTURE-}" ] || count=200
	PATH=$("$REPO/tests/support/peers.sh" curl):$PATH
	sed -n '/^... file: post/,/^.Ed/{ s/\\e/\\/; /^\./!p; }' \
	    "$REPO/man/dsutils-recipes.7" >post
	qctl create hooks ${DSQUEUE_AT:+ack-wait=3s}
	no_proxy=127.0.0.1 run -0 python3 "$REPO/tests/queue/retry_after.py" \
	    "$count" hooks post
	assert_match "$output" "^delivered $count, snoozed $((count / 5)), keys out of order 0, early 0, "
}
